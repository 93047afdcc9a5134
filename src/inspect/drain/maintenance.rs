//! The annotation that banister keeps on a Node from its drain until its workloads are back. It is written together with the
//! cordon, so any machine can end the maintenance of a run that was killed.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::NodePods;
use crate::remote::{
    clean,
    kube::{AppPod, KubeError, KubeLook, encoded, list},
};

/// The command that has drained a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Job {
    Reboot,
    Upgrade,
}

/// The names of the fields are the format of the annotation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Maintenance {
    pub job: Job,
    pub was_cordoned: bool,
    /// For each workload with a ready pod on the node, the number of its ready pods in the cluster.
    workloads: BTreeMap<String, usize>,
    /// The DaemonSets with a ready pod on the node.
    daemons: BTreeSet<String>,
}

/// A pod with a controller, as its kubelet has last reported it.
struct Reported {
    workload: String,
    is_daemon: bool,
    is_ready: bool,
    /// When its oldest running container started, by the clock of its node.
    started: Option<i64>,
}

impl Reported {
    fn read(pod: &Value) -> Option<Self> {
        let (meta, status) = (&pod["metadata"], &pod["status"]);
        let owner = list(&meta["ownerReferences"]).find(|owner| owner["controller"] == true)?;
        let [namespace, kind, name] = [&meta["namespace"], &owner["kind"], &owner["name"]].map(Value::as_str);
        let start = |one: &Value| one["state"]["running"]["startedAt"].as_str()?.parse::<jiff::Timestamp>().ok();
        Some(Self {
            workload: clean::line(&format!("{}/{}/{}", namespace?, kind?, name?)),
            is_daemon: kind? == "DaemonSet",
            is_ready: list(&status["conditions"]).any(|one| one["type"] == "Ready" && one["status"] == "True"),
            started: list(&status["containerStatuses"]).filter_map(start).map(jiff::Timestamp::as_second).min(),
        })
    }

    async fn on_node(api: &KubeLook, node: &str) -> Result<Vec<Self>, KubeError> {
        api.list(&format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{}", encoded(node)), Self::read).await
    }
}

impl Job {
    pub fn command(self) -> &'static str {
        match self {
            Self::Reboot => "reboot",
            Self::Upgrade => "upgrade",
        }
    }
}

impl Maintenance {
    pub const ANNOTATION: &str = "banister/maintenance";

    pub fn of(node: &Value) -> Option<Self> {
        serde_json::from_str(node["metadata"]["annotations"][Self::ANNOTATION].as_str()?).ok()
    }

    /// Describes a node before its drain. `pods` must include those of this node.
    pub async fn before(api: &KubeLook, job: Job, node: &str, pods: &NodePods) -> Result<Self, KubeError> {
        // The pods of a Job are meant to end.
        let serves =
            |pod: &&AppPod| pod.is_ready() && !pod.controller.as_ref().is_some_and(|own| own.starts_with("Job/"));
        let own = pods.leaving.iter().filter(|pod| pod.node == node).filter(serves);
        let workloads = own.filter_map(|pod| Some((pod.workload()?, pods.ready_replicas(pod).count() + 1))).collect();
        let daemons = Reported::on_node(api, node).await?.into_iter().filter(|pod| pod.is_daemon && pod.is_ready);
        Ok(Self { job, was_cordoned: false, workloads, daemons: daemons.map(|pod| pod.workload).collect() })
    }

    /// A DaemonSet that has no ready pod on the node yet, or a workload whose pod there has not reported since `booted`.
    pub async fn late_on_node(&self, api: &KubeLook, node: &str, booted: i64) -> Result<Option<String>, KubeError> {
        let is_late = |pod: &Reported| {
            let is_stale = pod.is_ready && pod.started.is_some_and(|started| started < booted);
            let is_daemon = self.daemons.contains(&pod.workload);
            (is_daemon && !pod.is_ready) || (is_stale && (is_daemon || self.workloads.contains_key(&pod.workload)))
        };
        Ok(Reported::on_node(api, node).await?.into_iter().find(is_late).map(|pod| pod.workload))
    }

    /// A workload that has fewer ready pods than before. One that was scaled down since has no other pods.
    pub async fn late_workload(all: &[Self], api: &KubeLook) -> Result<Option<String>, KubeError> {
        let workloads: BTreeMap<_, _> = all.iter().flat_map(|one| &one.workloads).collect();
        let namespaces: BTreeSet<_> = workloads.keys().filter_map(|name| name.split('/').next()).collect();
        for namespace in namespaces {
            let mut counts = BTreeMap::<_, [usize; 2]>::new();
            for pod in AppPod::of_namespace(api, namespace).await? {
                counts.entry(pod.workload().unwrap_or_default()).or_default()[usize::from(pod.is_ready())] += 1;
            }
            let is_late = |(name, [others, ready]): &(String, [usize; 2])| {
                *others > 0 && workloads.get(name).is_some_and(|before| ready < *before)
            };
            if let Some((name, _)) = counts.into_iter().find(is_late) {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }
}
