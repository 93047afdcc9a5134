//! Finds the masters whose Nodes are missing from the restored data, or lack the labels and taints of a master.

use serde_json::Value;

use crate::{
    actions::{
        bootstrap::MarkRole,
        kube::MarkNode,
        restore::{InitialSettings, RegisterMaster},
    },
    inspect::{
        Component, POD_PROGRAMS, Runs,
        restore::{KubeletIdentity, NodesByName, Recovery, Survivor, has_address, has_master_role},
    },
    remote::{
        kube::{self, ApiAt, KubeLook, Taint},
        script::processes::Program,
    },
    steps::{kubeadm::role, node::mark, prelude::*},
};

/// The taint that asks an external cloud provider to initialize a Node.
const UNINITIALIZED: &str = "node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule";

/// Whether the restore stops and starts the kubelet of this master anyway.
fn has_static_pods(one: &Survivor) -> bool {
    let mut components = POD_PROGRAMS.into_iter().filter_map(|program| one.components.get(program));
    components.any(|component| matches!(component.runs, Runs::StaticPod(_)))
}

/// The kubelet of a master, if it runs and registers a Node after the restore.
fn registering_kubelet(one: &Survivor) -> Option<&Component> {
    let kubelet = one.components.get(Program::Kubelet).filter(|_| one.has_apiserver())?;
    let registers = kubelet.flag("kubeconfig").is_some() && kubelet.flag("register-node") != Some("false");
    (registers && (kubelet.is_running() || has_static_pods(one))).then_some(kubelet)
}

fn initial_settings(kubelet: &Component) -> InitialSettings {
    let items = |flag| kubelet.flag(flag).unwrap_or_default().split(',');
    let label = |item: &str| item.split_once('=').map(|(key, value)| (key.to_owned(), value.to_owned()));
    let taint = |item: &str| {
        let (pair, effect) = item.rsplit_once(':')?;
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        Some(Taint { key: key.into(), value: value.into(), effect: effect.into() })
    };
    let of_cloud = (kubelet.flag("cloud-provider") == Some("external")).then_some(UNINITIALIZED);
    InitialSettings {
        labels: items("node-labels").filter_map(label).collect(),
        taints: items("register-with-taints").chain(of_cloud).filter_map(taint).collect(),
        provider_id: kubelet.flag("provider-id").map(str::to_owned),
    }
}

/// The Nodes that were masters when the restored data was written.
fn find_models(cx: &Ctx, recovery: &Recovery, nodes: &NodesByName) -> Vec<kube::Node> {
    let is_at = |node: &kube::Node, host: &Node| has_address(node, host.address);
    let (joined, earlier): (Vec<_>, Vec<_>) =
        cx.cluster.masters.all().partition(|host| recovery.record.changes.joined.contains(&host.address));
    // A Node without a version was created by this restore, and its kubelet has not reported yet.
    let old = nodes.values().filter(|node| !node.version.is_empty() && !joined.iter().any(|host| is_at(node, host)));
    if old.clone().any(has_master_role) {
        return old.filter(|node| has_master_role(node)).cloned().collect();
    }
    old.filter(|node| earlier.iter().any(|host| is_at(node, host))).cloned().collect()
}

/// Returns one action for each master whose Node is missing or incomplete.
pub(super) async fn find_unregistered(
    cx: &Ctx,
    recovery: &Recovery,
    at: &ApiAt,
    api: &KubeLook,
    nodes: &NodesByName,
) -> Result<Vec<RegisterMaster>> {
    let models = find_models(cx, recovery, nodes);
    let is_kubeadm = cx.cluster.installed() == Installed::Kubeadm;
    let model = match models.first() {
        Some(model) => api.find(&kube::Node::path(&model.name)).await?.unwrap_or_default(),
        None if is_kubeadm => Value::Null,
        // The masters of this cluster have no Nodes.
        None => return Ok(Vec::new()),
    };
    let (mut marks, _) = mark::shared(&models);
    marks.unschedulable.take_if(|is_cordoned| !*is_cordoned);
    let like = role::like(&model, String::new(), at);
    if is_kubeadm && !models.is_empty() {
        marks.labels.extend(like.mark.marks.labels.clone());
    }

    let mut actions = Vec::new();
    for one in &recovery.survivors {
        let Some(kubelet) = registering_kubelet(one) else { continue };
        let Some(identity) = KubeletIdentity::of(&cx.observed, &one.node) else { continue };
        let node = identity.find(nodes);
        let initial = initial_settings(kubelet);
        let mut marks = marks.clone();
        if models.is_empty() && !node.is_some_and(has_master_role) {
            marks = like.mark.marks.clone();
        }
        marks.labels.retain(|key, _| !initial.labels.contains_key(key));
        // A Node with the address of a different host is left alone until this kubelet has taken it over.
        let is_foreign = |node: &kube::Node| !node.addresses.is_empty() && !identity.is_at(node);
        if node.is_some_and(|node| models.contains(node) || marks.missing(node).is_empty() || is_foreign(node)) {
            continue;
        }
        let name = node.map_or(&identity.name, |node| &node.name).clone();
        actions.push(RegisterMaster {
            role: MarkRole { mark: MarkNode { at: at.clone(), node: name, marks }, socket: like.socket.clone() },
            initial,
            restart: (node.is_none() && !has_static_pods(one)).then(|| cx.kubelet(one.host()).restart()),
        });
    }
    Ok(actions)
}
