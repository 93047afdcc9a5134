//! Finds the pods of the Calico agent that use old settings, and replaces them.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Mutex,
    time::Duration,
};

use futures::TryStreamExt as _;

use super::{
    calico::{Calico, ENTRY, gone},
    kubectl::{restart_pods, shown},
    pod_batch::PodSet,
};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        wait::{Check, Timer, poll},
    },
    cluster::{HostName, MaxUnavailable},
    guard::Impact,
    inspect::{nodes::list_nodes, side_by_side},
    remote::{
        Reader,
        kube::{ApiAt, KubeApi, KubeLook, LastChange, Pod},
        locked,
    },
};

/// Environment variable of the Calico agent with the etcd endpoints.
const VARIABLE: &str = "ETCD_ENDPOINTS";

/// After this number of restarts, a pod in `CrashLoopBackOff` counts as failed. kubelet restarts it at once, and again
/// after 10 s. Anything that was only late at the start of the pod is there by then.
const CRASHES: u64 = 2;

/// Maximum time between two checks for the new pod.
const PAUSE: Duration = Duration::from_millis(200);

/// Pods of the Calico agent.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Pods {
    /// Started with other endpoints than in the ConfigMap, or before the Secret was changed.
    pub stale: Vec<Pod>,
    /// Started with the current endpoints and Secret.
    pub fresh: Vec<Pod>,
    /// Nodes whose pod could not be checked, because they are not in the cluster file.
    pub unseen: Vec<String>,
    /// Nodes that are known to be off. Their pods are left out.
    pub off: BTreeSet<String>,
}

impl Pods {
    /// The stale pods in the order and number in which they are replaced.
    pub fn batches(&self, limit: MaxUnavailable) -> Vec<Vec<&Pod>> {
        limit.of(self.stale.len() + self.fresh.len()).split(&self.stale)
    }
}

/// Checks every pod of the DaemonSet, except at the addresses that are `off`. `spread` is that of the masters' clocks.
/// Returns `None` if there is no such DaemonSet, ConfigMap or entry.
pub async fn stale_pods(
    remote: &Reader,
    api: &KubeLook,
    calico: &Calico,
    hosts: &[(String, HostName)],
    off: &[IpAddr],
    spread: i64,
) -> Result<Option<Pods>, ActionError> {
    let set = api.daemon_set(&calico.namespace, &calico.daemonset).await?;
    let (Some(set), Some(config)) = (set, api.find(&calico.configmap_path()).await?) else { return Ok(None) };
    let Some(wanted) = config["data"][ENTRY].as_str() else { return Ok(None) };
    let secret = api.secret(&calico.secret_path()).await?.and_then(|s| s.changed);
    let settings = LastChange::of(&config);
    let mut pods = api.pods(&calico.namespace, &set.selector).await?;
    let nodes = list_nodes(api).await?;
    // The pod of a deleted node stays for a minute, and no other one replaces it.
    let existing: BTreeSet<_> = nodes.iter().map(|node| &node.name).collect();
    pods.retain(|pod| pod.node.is_empty() || existing.contains(&pod.node));
    let silent = nodes.into_iter().filter(|node| off.iter().any(|address| node.has_address(*address)));
    let off: BTreeSet<_> = silent.map(|node| node.name).collect();
    pods.retain(|pod| !off.contains(&pod.node));
    let hosts: BTreeMap<_, _> = hosts.iter().rev().map(|(node, host)| (node, host)).collect();
    let reads = pods.iter().map(|pod| started_with(remote, calico, hosts.get(&pod.node).copied(), pod));
    let endpoints: Vec<_> = side_by_side(reads).try_collect().await?;
    let mut sorted = Pods { off, ..Pods::default() };
    for (pod, endpoints) in pods.into_iter().zip(endpoints) {
        let old = |change: Option<LastChange>| change.is_some_and(|change| change.follows(&pod, spread));
        if !hosts.contains_key(&pod.node) {
            sorted.unseen.push(pod.node.clone());
        }
        let stale = old(secret) || endpoints.map_or_else(|| old(settings), |own| own != wanted);
        if stale { sorted.stale.push(pod) } else { sorted.fresh.push(pod) }
    }
    Ok(Some(sorted))
}

/// Reads the endpoints from the environment of a pod's agent; `None` if that is not possible.
async fn started_with(
    remote: &Reader,
    calico: &Calico,
    host: Option<&HostName>,
    pod: &Pod,
) -> Result<Option<String>, ActionError> {
    let Some(host) = host else { return Ok(None) };
    let agent = pod.containers.get(&calico.daemonset).or_else(|| pod.containers.values().next());
    let Some(container) = agent else { return Ok(None) };
    Ok(remote.on(host).container_env(container, VARIABLE).await?)
}

/// Replaces the stale pods in batches. Each new pod must be Ready before the next batch begins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollPods {
    pub at: ApiAt,
    pub calico: Calico,
    /// Node name and host of each node.
    pub hosts: Vec<(String, HostName)>,
    /// See [`stale_pods`].
    pub off: Vec<IpAddr>,
    /// Whether old pods that are not Ready are replaced, too: their certificate can have expired.
    pub repairs: bool,
    pub limit: MaxUnavailable,
    /// Maximum time per batch.
    pub deadline: Duration,
}

impl Action for RollPods {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let namespace = &self.calico.namespace;
        let exact = shown(
            &self.at,
            tr!(
                "restart the pods of {daemonset} that use old settings, in batches of 1, 2, 4 and so on up to {limit}, and wait until each is Ready (at most {seconds} s)",
                daemonset = self.calico.daemonset,
                limit = self.limit,
                seconds = self.deadline.as_secs()
            ),
            [format!("-n {namespace} delete pod NAME")],
        );
        Shown { short: restart_pods(namespace, &self.calico.daemonset), ..exact }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let Some(pods) = self.all_ready(cx, &api).await? else { return Ok(()) };
        let set = api.daemon_set(&self.calico.namespace, &self.calico.daemonset).await?;
        let selector = set.ok_or_else(|| gone(&self.calico.daemonset))?.selector;
        let set = PodSet { api: &api, namespace: &self.calico.namespace, selector: &selector };
        for batch in pods.batches(self.limit) {
            let check = |place: usize, here| self.check_replaced(cx, &api, batch[place], here);
            set.replace(cx, &batch, Timer::start(self.deadline, PAUSE), check).await?;
        }
        Ok(())
    }
}

impl RollPods {
    /// Waits until every pod is Ready, and returns all pods. A pod on a new node needs some time.
    async fn all_ready(&self, cx: &ActionContext, api: &KubeApi) -> Result<Option<Pods>, ActionError> {
        let first_restarts: Mutex<BTreeMap<String, u64>> = Mutex::default();
        // The environment of a container never changes, and reading it on every node slows down the pods that are starting.
        let hosts = cx.reader().cached();
        poll(cx, Timer::start(self.deadline, Duration::from_millis(500)), || async {
            let Some(pods) = stale_pods(&hosts, api, &self.calico, &self.hosts, &self.off, cx.clock_spread).await?
            else {
                return Ok(Check::Done(None));
            };
            let stale = if self.repairs { &[] } else { pods.stale.as_slice() };
            let Some(late) = stale.iter().chain(&pods.fresh).find(|pod| !pod.ready) else {
                return Ok(Check::Done(Some(pods)));
            };
            // Count only new restarts: the causes of earlier ones may be fixed.
            let before = *locked(&first_restarts).entry(late.uid.clone()).or_insert(late.restarts);
            if crashes(late, before) {
                return Err(self.crash_error(api, late).await);
            }
            Ok(Check::NotYet(describe(late)))
        })
        .await
    }

    /// Creates the error for a pod that keeps crashing. More waiting does not help there.
    async fn crash_error(&self, api: &KubeApi, pod: &Pod) -> ActionError {
        let namespace = &self.calico.namespace;
        // The log comes from the node's kubelet, which may not answer. The error names the `kubectl` command for it.
        let log = api.pod_log(namespace, &pod.name, 20).await.unwrap_or_default();
        let said = log
            .lines()
            .rfind(|l| !l.trim().is_empty())
            .map_or_else(String::new, |line| tr!("; last log line: {line}", line = line.trim()));
        ActionError::NotVerified(tr!(
            "{node}: {name} is in {state} after {restarts} restarts{said}; find the cause with kubectl -n {namespace} logs {name}, fix it, then delete the pod",
            node = pod.node,
            name = pod.name,
            state = pod.state,
            restarts = pod.restarts,
            said,
            namespace
        ))
    }

    /// Checks whether a new pod is Ready on the node of `old`, and is the only one there.
    async fn check_replaced(
        &self,
        cx: &ActionContext,
        api: &KubeApi,
        old: &Pod,
        here: Vec<Pod>,
    ) -> Result<Check, ActionError> {
        match here.iter().find(|pod| pod.uid != old.uid) {
            Some(new) if new.ready && here.len() == 1 => {
                cx.say(tr!("{node}: {name} is Ready", node = new.node, name = new.name));
                Ok(Check::Done(()))
            }
            Some(new) if crashes(new, 0) => Err(self.crash_error(api, new).await),
            Some(new) => Ok(Check::NotYet(describe(new))),
            None => Ok(Check::NotYet(tr!("{node}: no new pod yet", node = old.node))),
        }
    }
}

fn describe(pod: &Pod) -> String {
    tr!("{node}: {name} is {state}", node = pod.node, name = pod.name, state = pod.state)
}

/// Whether a pod keeps crashing, with at least `CRASHES` restarts more than `before`.
fn crashes(pod: &Pod, before: u64) -> bool {
    pod.state == "CrashLoopBackOff" && pod.restarts >= before + CRASHES
}
