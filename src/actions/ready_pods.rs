//! Protects applications while kubelets restart. Up to Kubernetes 1.34, a kubelet that starts reports each pod with a
//! readiness probe as not Ready until the probe has passed again, and the pod leaves its Services for that time.

use std::{collections::BTreeSet, time::Duration};

use futures::StreamExt as _;
use serde_json::Value;

use super::{ActionContext, ActionError, wait::Timer};
use crate::{
    cluster::{Cluster, HostName},
    guard::Impact,
    inspect::{Observed, Ready, apiservers, side_by_side, transition::ProcessId},
    lang::listed,
    remote::{
        Program, Reader, clean,
        etcd::Version,
        kube::{KubeError, KubeLook, encoded},
        op::{Effect, Service},
    },
};

/// The first version whose kubelet keeps the readiness of its pods when it restarts.
const KEEPS_READINESS: Version = Version(1, 35, 0);

/// The time in which a new kubelet reports its pods. One that is still Ready afterwards has not left its Services.
const REPORTS: Duration = Duration::from_secs(15);

/// The time limit for the pods of one batch.
const PATIENCE: Duration = Duration::from_mins(3);

/// The number of pods that a message names.
const NAMED: usize = 5;

/// A kubelet whose restart makes its pods unready.
pub struct OldKubelet {
    host: HostName,
    node: String,
}

impl OldKubelet {
    /// Finds those that an action with these impacts can restart. A node that was not Ready has no Ready pods to lose.
    pub fn among(impacts: impl IntoIterator<Item = Impact>, cluster: &Cluster, observed: &Observed) -> Vec<Self> {
        let restarted = |impact| {
            let Impact::OnHost(host, Effect::Restarts(Service::Unit(unit))) = impact else { return None };
            let host = cluster.node(&host).filter(|host| cluster.layout(*host).kube.kubelet_unit() == unit)?;
            let seen = observed.host(&host.name)?;
            let mut nodes = observed.nodes.iter().flat_map(|all| &all.nodes);
            let node = nodes.find(|node| node.ready == Ready::Yes && node.is_of(cluster, host, seen))?;
            (Version::parse(&node.version)? < KEEPS_READINESS)
                .then(|| Self { host: host.name.clone(), node: node.name.clone() })
        };
        impacts.into_iter().filter_map(restarted).collect()
    }

    async fn processes(&self, remote: &Reader) -> Option<Vec<ProcessId>> {
        let all = remote.on(&self.host).processes(&[Program::Kubelet]).await.ok()?;
        Some(all.iter().map(|process| ProcessId { pid: process.pid, start: process.start }).collect())
    }

    async fn pods(&self, api: &KubeLook) -> Result<Vec<ProbedPod>, KubeError> {
        let on_node = encoded(&format!("spec.nodeName={}", self.node));
        api.list(&format!("/api/v1/pods?fieldSelector={on_node}"), ProbedPod::read).await
    }
}

/// A running pod with a readiness or startup probe. Static pods are left out, because their steps verify them.
struct ProbedPod {
    uid: String,
    /// `NAMESPACE/NAME`.
    name: String,
    is_ready: bool,
    /// The time at which its readiness last changed. It is only compared with its own earlier value.
    transition: Value,
}

impl ProbedPod {
    fn read(value: &Value) -> Option<Self> {
        let (meta, status) = (&value["metadata"], &value["status"]);
        let lists = ["containers", "initContainers"].into_iter().filter_map(|key| value["spec"][key].as_array());
        let has_probe = lists.flatten().any(|one| one["readinessProbe"].is_object() || one["startupProbe"].is_object());
        let is_static = meta["annotations"]["kubernetes.io/config.source"] == "file";
        let runs = status["phase"] == "Running" && meta["deletionTimestamp"].is_null();
        let ready = status["conditions"].as_array()?.iter().find(|condition| condition["type"] == "Ready")?;
        (has_probe && runs && !is_static).then_some(())?;
        Some(Self {
            uid: meta["uid"].as_str()?.to_owned(),
            name: clean::line(&format!("{}/{}", meta["namespace"].as_str()?, meta["name"].as_str()?)),
            is_ready: ready["status"] == "True",
            transition: ready["lastTransitionTime"].clone(),
        })
    }
}

/// A node before the restart of its kubelet.
struct Before {
    kubelet: OldKubelet,
    processes: Option<Vec<ProcessId>>,
    /// The pods that were Ready, until they are known to be Ready again.
    pods: Vec<ProbedPod>,
}

impl Before {
    async fn read(kubelet: OldKubelet, api: &KubeLook, remote: &Reader) -> Result<Self, KubeError> {
        let mut pods = kubelet.pods(api).await?;
        pods.retain(|pod| pod.is_ready);
        let processes = if pods.is_empty() { None } else { kubelet.processes(remote).await };
        Ok(Self { kubelet, processes, pods })
    }

    /// Whether there is something to wait for. Some actions restart kubelet only if that is needed.
    async fn is_affected(&self, remote: &Reader) -> bool {
        !self.pods.is_empty() && (self.processes.is_none() || self.kubelet.processes(remote).await != self.processes)
    }

    /// Forgets the pods that are gone or Ready again. Until kubelet `has_reported`, an unchanged status proves nothing.
    async fn update(&mut self, api: &KubeLook, has_reported: bool) -> Result<(), KubeError> {
        let now = self.kubelet.pods(api).await?;
        self.pods.retain(|old| {
            let same = now.iter().find(|pod| pod.uid == old.uid);
            same.is_some_and(|pod| !pod.is_ready || (!has_reported && pod.transition == old.transition))
        });
        Ok(())
    }
}

/// The pods that were Ready before an action restarted their kubelets.
pub struct ReadyPods {
    api: KubeLook,
    nodes: Vec<Before>,
}

impl ReadyPods {
    /// Returns `None` if there are no kubelets, or if no apiserver responds. Restarts must also work during an outage.
    pub async fn read(cx: &ActionContext, kubelets: Vec<OldKubelet>, observed: &Observed) -> Option<Self> {
        if kubelets.is_empty() {
            return None;
        }
        let remote = &cx.reader();
        let Some(api) = healthy_api(remote, &cx.cluster, observed).await else {
            cx.say(tr!("the API does not respond, so the readiness of pods is not verified"));
            return None;
        };
        let reads = kubelets.into_iter().map(|kubelet| Before::read(kubelet, &api, remote));
        let nodes: Vec<_> = side_by_side(reads).collect().await;
        if let Some(why) = nodes.iter().find_map(|node| node.as_ref().err()) {
            cx.say(tr!("the readiness of some pods is not verified: {why}", why));
        }
        Some(Self { api, nodes: nodes.into_iter().flatten().collect() })
    }

    /// Waits until they are Ready again. A pod that stays unready or an API that fails ends the wait with a remark, because
    /// the remaining restarts are still needed.
    pub async fn wait(self, cx: &ActionContext) -> Result<(), ActionError> {
        let (api, remote) = (&self.api, &cx.reader());
        let checks = self.nodes.into_iter().map(|node| async move { node.is_affected(remote).await.then_some(node) });
        let mut nodes: Vec<_> = side_by_side(checks).collect::<Vec<_>>().await.into_iter().flatten().collect();
        let timer = Timer::start(PATIENCE, Duration::from_secs(1));
        loop {
            let has_reported = timer.elapsed() >= REPORTS;
            let updates: Vec<_> = nodes.iter_mut().map(|node| node.update(api, has_reported)).collect();
            let results: Vec<_> = side_by_side(updates).collect().await;
            nodes.retain(|node| !node.pods.is_empty());
            if nodes.is_empty() {
                return Ok(());
            }
            if has_reported && let Some(Err(why)) = results.first().filter(|_| results.iter().all(Result::is_err)) {
                cx.say(tr!("the readiness of some pods is not verified: {why}", why));
                return Ok(());
            }
            let names: BTreeSet<_> = nodes.iter().flat_map(|node| &node.pods).map(|pod| &pod.name).collect();
            let late = tr!(
                "{n} pod is not Ready again after the restart of its kubelet: {pods}"
                    | "{n} pods are not Ready again after the restart of their kubelets, including {pods}"
                        % names.len(),
                pods = listed(names.iter().take(NAMED))
            );
            match timer.pause(cx, &late).await {
                Err(_) if timer.elapsed() >= PATIENCE => {
                    cx.say(late);
                    return cx.lock.still().await;
                }
                result => result?,
            }
        }
    }
}

async fn healthy_api(remote: &Reader, cluster: &Cluster, observed: &Observed) -> Option<KubeLook> {
    for at in apiservers(cluster) {
        if observed.host(&HostName::new(&at.host)).is_some()
            && let Ok(api) = KubeLook::open(remote, &at).await
            && api.ready().await.is_ok()
        {
            return Some(api);
        }
    }
    None
}
