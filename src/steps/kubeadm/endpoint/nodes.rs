//! Tests an endpoint from the nodes, and counts those that are Ready.

use crate::{
    actions::endpoint::TestEndpoint,
    cluster::ApiEndpoint,
    inspect::{NodeSeen, Ready, nodes::list_nodes},
    remote::kube::KubeLook,
    steps::prelude::*,
};

pub(super) fn test_from(cx: &Ctx, endpoint: &ApiEndpoint, nodes: &[&Node]) -> TestEndpoint {
    let kube = &cx.layout(cx.source()).kube;
    TestEndpoint {
        endpoint: endpoint.clone(),
        from: nodes.iter().map(|node| node.name.clone()).collect(),
        master: cx.source().name.clone(),
        ca: kube.ca(),
        admin_conf: kube.admin_conf.clone(),
    }
}

/// The result for the operator. The nodes of dead masters do not count.
pub(super) async fn count_ready(cx: &Ctx, api: &KubeLook) -> Result<Remark> {
    let mut nodes = list_nodes(api).await?;
    let leaves = |node: &NodeSeen| cx.cluster.masters.remove.iter().any(|old| node.has_address(old.address));
    nodes.retain(|node| node.ready == Ready::Yes || !leaves(node));
    let late = join(nodes.iter().filter(|node| node.ready != Ready::Yes).map(|node| &node.name));
    Ok(if late.is_empty() {
        Remark::Verified(tr!("all {n} nodes are Ready", n = nodes.len()))
    } else {
        Remark::Task(tr!("Check the nodes that were not Ready after the endpoint changed: {nodes}", nodes = late))
    })
}
