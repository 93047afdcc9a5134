//! The controllers of the applications' Deployments, DaemonSets and StatefulSets. They act when the API is asked about
//! pods or workloads, and replace one pod at a time. Like the real ones, they ignore disruption budgets.

use std::{borrow::Cow, time::Duration};

use serde_json::{Value, json};

use super::{
    evictions::{budgets, is_ready, selects},
    objects::Store,
};
use crate::{practice::clock::epoch_ms, remote::op::sha256_hex};

/// Marks the workloads that these controllers run. Calico's agents have their own.
pub(super) const SIMULATED: &str = "practice/simulated";
/// Marks a workload whose first pod never becomes Ready.
const UNREADY: &str = "practice/unready";
/// Marks a workload whose first pod fits on no node.
const PENDING: &str = "practice/pending";
/// Marks a workload whose operator also reverts the annotation of `kubectl rollout restart`.
const REVERTS: &str = "practice/reverts-restarts";
/// Marks a budget that a rolling update has exceeded.
pub(super) const EXCEEDED: &str = "practice/exceeded";
/// The simulated time in seconds at which a pod becomes Ready.
const READY_AT: &str = "practice/ready-at";
const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";
const HASH: &str = "pod-template-hash";
const STARTS: Duration = Duration::from_secs(3);

/// The nodes without taints.
pub(super) fn schedulable(store: &Store) -> Vec<String> {
    store.nodes.values().filter(|node| node.taints.is_empty()).map(|node| node.name.clone()).collect()
}

/// Runs a pod on a node with a projected token, or leaves it Pending without one. `serial` makes its container unique.
pub(super) fn start(pod: &mut Value, node: Option<&str>, serial: u64) {
    let mut volumes = pod["spec"]["volumes"].as_array().cloned().unwrap_or_default();
    volumes.push(json!({ "name": "kube-api-access", "projected": { "sources": [{ "serviceAccountToken": {} }] } }));
    pod["spec"]["volumes"] = volumes.into();
    pod["spec"]["nodeName"] = node.into();
    let container = format!("containerd://{}", sha256_hex(format!("{} {serial}", pod["metadata"]["name"]).as_bytes()));
    pod["status"] = match node {
        Some(_) => json!({ "phase": "Running", "containerStatuses": [{ "containerID": container }] }),
        None => json!({ "phase": "Pending" }),
    };
    set_ready(pod, node.is_some());
}

fn set_ready(pod: &mut Value, is_ready: bool) {
    pod["status"]["conditions"] = json!([{ "type": "Ready", "status": if is_ready { "True" } else { "False" } }]);
}

pub(super) fn reconcile(store: &mut Store, now: Duration) {
    let simulated = store.objects.iter().filter(|(_, one)| one.value["metadata"]["annotations"][SIMULATED].is_string());
    for (path, set) in simulated.map(|(path, one)| (path.clone(), one.value.clone())).collect::<Vec<_>>() {
        let mut workload = Workload { set: set.clone(), now };
        workload.revert_foreign_edits();
        workload.reconcile(store);
        if workload.set != set {
            store.put(&path, workload.set, epoch_ms() / 1000, "");
        }
    }
}

struct Workload {
    set: Value,
    now: Duration,
}

impl Workload {
    fn meta(&self, field: &str) -> &str {
        self.set["metadata"][field].as_str().unwrap_or_default()
    }

    fn is(&self, mark: &str) -> bool {
        self.set["metadata"]["annotations"][mark].is_string()
    }

    fn hash(&self) -> String {
        sha256_hex(self.set["spec"]["template"].to_string().as_bytes())[..10].into()
    }

    /// The operator that owns a workload removes the annotations of other programs from its template.
    fn revert_foreign_edits(&mut self) {
        let keeps_restarts = !self.is(REVERTS);
        if self.set["metadata"]["ownerReferences"].is_array()
            && let Some(meta) = self.set["spec"]["template"]["metadata"].as_object_mut()
            && let Some(old) = meta.remove("annotations")
            && let Some(time) = old.get(RESTARTED_AT).filter(|_| keeps_restarts)
        {
            meta.insert("annotations".into(), json!({ RESTARTED_AT: time }));
        }
    }

    /// The path of each pod that it should have, with its node.
    fn places(&self, store: &Store) -> Vec<(String, Option<String>)> {
        let nodes: Vec<_> = match self.set["spec"]["replicas"].as_u64().and_then(|count| count.try_into().ok()) {
            Some(count) => {
                let nodes = schedulable(store);
                let mut turns = nodes.iter().cycle();
                (0..count).map(|at: usize| (at.to_string(), turns.next().cloned())).collect()
            }
            None => store.nodes.keys().map(|node| (node.clone(), Some(node.clone()))).collect(),
        };
        let path =
            |suffix| format!("/api/v1/namespaces/{}/pods/{}-{suffix}", self.meta("namespace"), self.meta("name"));
        nodes.into_iter().map(|(suffix, node)| (path(suffix), node)).collect()
    }

    fn new_pod(&self, path: &str, node: Option<&str>, serial: u64) -> Value {
        let mut pod = self.set["spec"]["template"].clone();
        let (kind, name) = match self.set["kind"].as_str().unwrap_or_default() {
            "Deployment" => ("ReplicaSet", format!("{}-{}", self.meta("name"), self.hash())),
            kind => (kind, self.meta("name").to_owned()),
        };
        let meta = &mut pod["metadata"];
        meta["name"] = path.rsplit('/').next().into();
        meta["namespace"] = self.meta("namespace").into();
        meta["ownerReferences"] = json!([{ "kind": kind, "name": name, "controller": true }]);
        meta["labels"][HASH] = self.hash().into();
        meta["annotations"][READY_AT] = (self.now + STARTS).as_secs().into();
        start(&mut pod, node, serial);
        pod
    }

    fn reconcile(&mut self, store: &mut Store) {
        let places = self.places(store);
        for (at, (path, node)) in places.iter().enumerate() {
            let node = node.as_deref().filter(|_| at > 0 || !self.is(PENDING));
            let mut pod = match store.objects.get(path) {
                Some(old) => Cow::Borrowed(&old.value),
                None => Cow::Owned(self.new_pod(path, node, store.version)),
            };
            let has_started = pod["metadata"]["annotations"][READY_AT].as_u64() <= Some(self.now.as_secs());
            let works = has_started && pod["status"]["phase"] == "Running" && (at > 0 || !self.is(UNREADY));
            if is_ready(&pod) != works {
                set_ready(pod.to_mut(), works);
            }
            if let Cow::Owned(pod) = pod {
                store.put(path, pod, epoch_ms() / 1000, "");
            }
        }
        let pods: Vec<_> = places.iter().map(|(path, _)| (path, &store.objects[path].value)).collect();
        let hash = self.hash();
        let is_updated = |pod: &Value| pod["metadata"]["labels"][HASH] == hash;
        let count = |test: &dyn Fn(&Value) -> bool| pods.iter().filter(|(_, pod)| test(pod)).count();
        let (all, updated, ready) = (pods.len(), count(&is_updated), count(&is_ready));
        self.set["status"] = json!({
            "replicas": all, "updatedReplicas": updated, "readyReplicas": ready,
            "desiredNumberScheduled": all, "updatedNumberScheduled": updated, "numberReady": ready,
        });
        // A pod that is not Ready uses up `maxUnavailable`, so the healthy ones stay.
        let next = pods.iter().find(|(_, pod)| !is_updated(pod) && (ready == all || !is_ready(pod)));
        if let Some(&(path, pod)) = next.filter(|_| self.set["spec"]["updateStrategy"]["type"] != "OnDelete") {
            let pod = pod.clone();
            self.delete(store, path, &pod);
        }
    }

    fn delete(&self, store: &mut Store, path: &str, pod: &Value) {
        let namespace = self.meta("namespace");
        for budget in budgets(store, namespace) {
            let name = budget["metadata"]["name"].as_str().unwrap_or_default();
            let stored = format!("/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets/{name}");
            if let Some(stored) = store.objects.get_mut(&stored)
                && is_ready(pod)
                && selects(&budget, pod)
                && budget["status"]["disruptionsAllowed"] == 0
            {
                stored.value["metadata"]["annotations"][EXCEEDED] = "".into();
            }
        }
        store.remove(path);
    }
}
