//! The controllers, the scheduler and kubelet, as far as banister's test pod needs them. Each does its part only if it works.

use serde_json::{Value, json};

use super::{
    api::{Asked, Reply},
    objects::rfc3339,
};
use crate::practice::world::World;

const DEPLOYMENT: &str = "/apis/apps/v1/namespaces/kube-system/deployments/banister-canary";
const POD: &str = "/api/v1/namespaces/kube-system/pods/banister-canary-0";
const EVENT: &str = "/api/v1/namespaces/kube-system/events/banister-canary-0";

/// Brings the pod up to date, and answers the requests that delete pods or ReplicaSets by its label.
pub(super) fn answer(world: &mut World, etcd: u64, asked: &Asked<'_>, now: i64) -> Option<Reply> {
    if asked.method == "DELETE" && asked.query.ends_with("banister-canary") {
        let store = world.kube.stores.get_mut(&etcd)?;
        for path in [POD, EVENT].into_iter().filter(|_| asked.path.ends_with("/pods")) {
            store.remove(path);
        }
        return Some(Reply::success());
    }
    reconcile(world, etcd, now);
    None
}

fn leads(world: &World, program: &str) -> bool {
    let serves = world.kube.processes.iter().any(|one| one.program() == program && one.serves(world.clock.now()));
    serves && !world.kube.without_leader.contains(program)
}

fn reconcile(world: &mut World, etcd: u64, now: i64) -> Option<()> {
    let store = world.kube.stores.get(&etcd)?;
    let mut pod = store.objects.get(DEPLOYMENT)?.value["spec"]["template"].clone();
    let old = store.objects.get(POD).map(|old| &old.value);
    if old.map_or(!leads(world, "kube-controller-manager"), |old| old["status"]["phase"] == "Running") {
        return None;
    }
    let terms =
        &pod["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"];
    let mut nodes =
        terms.as_array()?.iter().filter_map(|term| store.nodes.get(term["matchFields"][0]["values"][0].as_str()?));
    // The pod tolerates a cordon.
    let node = nodes.find(|node| node.condition(world)[0] == "True" && leads(world, "kube-scheduler"));
    let error = node.and_then(|node| world.kube.sandbox_errors.get(&node.host));
    pod["metadata"]["name"] = POD.rsplit('/').next().into();
    pod["metadata"]["namespace"] = "kube-system".into();
    pod["spec"]["nodeName"] = node.map_or(Value::Null, |node| node.name.as_str().into());
    pod["status"] = match node.filter(|_| error.is_none()) {
        Some(node) => json!({
            "phase": "Running", "hostIP": node.address, "podIP": "192.168.0.2",
            "conditions": [{ "type": "Ready", "status": "True" }],
        }),
        None => json!({ "phase": "Pending" }),
    };
    let event = error.map(|message| {
        json!({
            "involvedObject": { "name": pod["metadata"]["name"] }, "type": "Warning",
            "reason": "FailedCreatePodSandBox", "message": message, "lastTimestamp": rfc3339(now),
        })
    });
    if old.is_none_or(|old| old["status"] != pod["status"] || old["spec"] != pod["spec"]) {
        let store = world.kube.stores.get_mut(&etcd)?;
        store.put(POD, pod, now, "");
        store.put(EVENT, event?, now, "");
    }
    Some(())
}
