//! Replaces the pods of kube-proxy, which reads its endpoint only at its start. `kubectl rollout restart` cannot do that
//! while a node is dead: it waits for the pod there.

use std::{collections::HashSet, time::Duration};

use super::{
    kubectl::{restart_pods, shown},
    pod_batch::PodSet,
};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        wait::{Check, Timer},
    },
    cluster::{ApiEndpoint, HostName, MaxUnavailable},
    guard::Impact,
    inspect::endpoint::{ApiMap, MapSeen, Requests},
    remote::{
        kube::{ApiAt, KubeError, KubeLook, Pod},
        script::shell::q,
    },
};

const NAMESPACE: &str = "kube-system";
const DAEMON_SET: &str = "kube-proxy";

/// Maximum time for a batch of new pods.
const DEADLINE: Duration = Duration::from_mins(3);
const PAUSE: Duration = Duration::from_millis(500);

/// kube-proxy in a cluster.
pub struct ProxyPods {
    pub config: MapSeen,
    selector: String,
    /// Those on nodes that are Ready. No other one would be replaced.
    pub pods: Vec<Pod>,
}

impl ProxyPods {
    /// `None` if the cluster has no kube-proxy of kubeadm.
    pub async fn read(api: &KubeLook) -> Result<Option<Self>, KubeError> {
        let (config, set) = tokio::try_join!(ApiMap::PROXY.read(api), api.daemon_set(NAMESPACE, DAEMON_SET))?;
        let (Some(config), Some(set)) = (config, set) else { return Ok(None) };
        let (mut pods, nodes) = tokio::try_join!(api.pods(NAMESPACE, &set.selector), api.nodes())?;
        let ready: HashSet<_> = nodes.iter().filter(|node| node.ready.is_ok()).map(|node| &node.name).collect();
        pods.retain(|pod| !pod.ending && ready.contains(&pod.node));
        pods.sort_by(|a, b| a.node.cmp(&b.node));
        Ok(Some(Self { config, selector: set.selector, pods }))
    }

    /// Whether a pod was created before the last change of its ConfigMap. `spread` is that of the masters' clocks.
    pub fn is_older(&self, pod: &Pod, spread: i64) -> bool {
        self.config.changed.is_some_and(|change| change.follows(pod, spread))
    }
}

/// A pod to replace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OldProxy {
    pub pod: Pod,
    /// Its host, if kube-proxy can be asked there.
    pub host: Option<HostName>,
}

/// Replaces pods in batches. The rules of a node stay while its kube-proxy restarts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestartProxies {
    pub at: ApiAt,
    pub limit: MaxUnavailable,
    pub old: Vec<OldProxy>,
}

impl RestartProxies {
    /// For an undo: the pods that are older than their ConfigMap.
    pub(super) async fn of_older(cx: &ActionContext, at: &ApiAt) -> Result<Self, ActionError> {
        let proxies = ProxyPods::read(&KubeLook::open(&cx.reader(), at).await?).await?;
        let older = proxies.iter().flat_map(|all| all.pods.iter().filter(|pod| all.is_older(pod, cx.clock_spread)));
        Ok(Self {
            at: at.clone(),
            limit: cx.max_unavailable,
            old: older.map(|pod| OldProxy { pod: pod.clone(), host: None }).collect(),
        })
    }
}

/// Checks whether the node of `old` has a new pod, which the endpoint has answered.
async fn check_replaced(
    cx: &ActionContext,

    endpoint: Option<&ApiEndpoint>,
    old: &OldProxy,
    here: Vec<Pod>,
) -> Result<Check, ActionError> {
    let node = &old.pod.node;

    let Some(new) = here.iter().find(|pod| pod.uid != old.pod.uid) else {
        return Ok(Check::NotYet(tr!("{node}: no new pod yet", node)));
    };
    if !new.ready {
        return Ok(Check::NotYet(tr!("{node}: {name} is {state}", node, name = new.name, state = new.state)));
    }
    let (Some(host), Some(endpoint)) = (&old.host, endpoint) else { return Ok(Check::Done(())) };
    let is_answered = Requests::of_proxy(&cx.reader(), host, endpoint).await == Requests::Answered;
    Ok(Check::unless(
        (!is_answered).then(|| tr!("{node}: kube-proxy has no response from {endpoint} yet", node, endpoint)),
    ))
}

impl Action for RestartProxies {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let title = tr!(
            "restart {pods} pods of {daemonset}, in batches of 1, 2, 4 and so on up to {limit}, and wait until each is Ready (at most {seconds} s)",
            pods = self.old.len(),
            daemonset = DAEMON_SET,
            limit = self.limit,
            seconds = DEADLINE.as_secs()
        );
        let exact = shown(
            &self.at,
            title,
            self.old.iter().map(|old| format!("-n {NAMESPACE} delete pod {}", q(&old.pod.name))),
        );
        Shown { short: restart_pods(NAMESPACE, DAEMON_SET), ..exact }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let Some(ProxyPods { config, selector, pods }) = ProxyPods::read(&api).await? else { return Ok(()) };
        let set = PodSet { api: &api, namespace: NAMESPACE, selector: &selector };
        for batch in self.limit.of(pods.len()).split(&self.old) {
            let old: Vec<_> = batch.iter().map(|old| &old.pod).collect();
            let check = |place: usize, here| check_replaced(cx, config.endpoint.as_ref(), batch[place], here);
            set.replace(cx, &old, Timer::start(DEADLINE, PAUSE), check).await?;
        }
        Ok(())
    }
}
