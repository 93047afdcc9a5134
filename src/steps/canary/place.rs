//! Chooses the nodes for the canary, and an image that they already have.

use futures::future::join_all;

use crate::{
    actions::kube::{CanaryPlace, MASTER_TAINTS},
    inspect::{NodeSeen, Ready, function::Sandbox, nodes::list_nodes},
    remote::{Program, kube::KubeLook},
    steps::prelude::*,
};

/// The scheduler gets a choice, because a node can be full.
const NODES: usize = 3;

/// The error says why no pod can be started.
pub(super) async fn choose(cx: &Ctx, api: &KubeLook) -> Result<CanaryPlace, &'static str> {
    let stays = |node: &NodeSeen| cx.cluster.removed_hosts().all(|old| !node.has_address(old.address));
    let is_usable = |node: &&NodeSeen| takes_pods(node) && stays(node) && !has_stopped_kubelet(cx, node);
    let mut nodes: Vec<_> = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes).filter(is_usable).collect();
    // The run may have brought the API or the Nodes back.
    let current = if nodes.is_empty() { list_nodes(api).await.unwrap_or_default() } else { Vec::new() };
    nodes.extend(current.iter().filter(is_usable));
    if nodes.is_empty() {
        return Err(trs!("every Node is cordoned, tainted or not Ready"));
    }
    prefer_live_workers(cx, &mut nodes);
    among(cx, api, nodes).await
}

/// The place for a test of nodes that are in maintenance. `None` if their taints keep pods away, or if they have no image.
pub(in crate::steps) async fn in_maintenance(
    cx: &Ctx,
    api: &KubeLook,
    mut nodes: Vec<&NodeSeen>,
) -> Option<CanaryPlace> {
    nodes.retain(|node| has_usual_taints(node));
    among(cx, api, nodes).await.ok()
}

async fn among(cx: &Ctx, api: &KubeLook, mut nodes: Vec<&NodeSeen>) -> Result<CanaryPlace, &'static str> {
    nodes.truncate(NODES);
    let reads: Vec<_> = nodes.iter().map(|node| sandbox_image(cx, api, node)).collect();
    let images = join_all(reads).await;
    let image = images.iter().flatten().next().ok_or(trs!("the sandbox image of the Nodes is unknown"))?;
    let having = nodes.iter().zip(&images).filter(|(_, own)| own.as_ref() == Some(image));
    Ok(CanaryPlace { nodes: having.map(|(node, _)| node.name.clone()).collect(), image: image.clone() })
}

fn takes_pods(node: &NodeSeen) -> bool {
    node.ready == Ready::Yes && !node.unschedulable && has_usual_taints(node)
}

/// The controller-manager has to remove Kubernetes's own taints from a Ready Node, so those are part of the test.
fn has_usual_taints(node: &NodeSeen) -> bool {
    let is_no_obstacle = |taint: &String| {
        let key = taint.split(['=', ':']).next().unwrap_or_default();
        taint.ends_with(":PreferNoSchedule") || key.starts_with("node.kubernetes.io/") || MASTER_TAINTS.contains(&key)
    };
    node.taints.iter().all(is_no_obstacle)
}

/// A worker stays Ready for a while without its kubelet. That of a master may have been started by the run.
fn has_stopped_kubelet(cx: &Ctx, node: &NodeSeen) -> bool {
    let worker = cx.host_of(node).filter(|host| cx.cluster.is_worker(&host.name));
    let seen = worker.and_then(|host| cx.observed.host(&host.name));
    seen.is_some_and(|seen| seen.unread.is_none() && !seen.components.runs(Program::Kubelet))
}

async fn sandbox_image(cx: &Ctx, api: &KubeLook, node: &NodeSeen) -> Option<String> {
    if let Some(Node { name, .. }) = cx.host_of(node)
        && let Some(Sandbox { image, is_missing: false }) =
            Sandbox::configured(&cx.remote, name, cx.observed.host(name)).await
    {
        return Some(image);
    }
    Sandbox::reported(api, &node.name).await
}

fn prefer_live_workers(cx: &Ctx, nodes: &mut Vec<&NodeSeen>) {
    // A Node can be Ready only in restored data, and applications run on the workers.
    let answers = |node: &&NodeSeen| cx.host_of(node).is_some_and(|host| cx.observed.host(&host.name).is_some());
    let is_worker = |node: &&NodeSeen| {
        !node.is_control_plane() && cx.cluster.masters.all().all(|master| !node.has_address(master.address))
    };
    for is_preferred in [&answers as &dyn Fn(&&NodeSeen) -> bool, &is_worker] {
        if nodes.iter().any(is_preferred) {
            nodes.retain(is_preferred);
        }
    }
}
