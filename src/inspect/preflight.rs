//! Reads all hosts, etcd and the nodes in parallel.

use futures::{StreamExt as _, stream};

use super::{
    HostObserved, Observed,
    findings::findings,
    host::inspect_host,
    joining::{self, Joining},
    nodes::{Ready, apiservers, read_nodes},
};
use crate::{
    cluster::{Cluster, HostName},
    remote::{Reader, etcd::Membership},
};

/// Maximum number of hosts that are read at the same time.
pub const SIDE_BY_SIDE: usize = 16;

/// Reads all hosts, etcd and the nodes in parallel and derives the findings. Calls `progress` for each host that was read.
pub async fn preflight(
    cluster: &Cluster,
    remote: &Reader,
    etcd: impl Future<Output = Result<Membership, String>> + Send,
    progress: &(dyn Fn(&HostName) + Sync),
) -> Observed {
    let apiservers = apiservers(cluster);
    let mut last = None;
    let nodes = read_nodes(remote, &apiservers, &mut last);
    let (hosts, etcd, nodes) = tokio::join!(inspect_hosts(cluster, remote, progress), etcd, nodes);
    let mut observed = Observed { hosts, etcd, nodes, joining: Joining::default(), findings: Vec::new() };
    observed.joining = Box::pin(joining::read(cluster, remote, &observed, last.as_ref())).await;
    read_proxies(cluster, remote, &mut observed).await;
    observed.findings = findings(cluster, &observed, jiff::Timestamp::now().as_second());
    observed
}

/// Compares the proxy with its file on the workers that are not Ready. Asking docker on all of them would take long.
async fn read_proxies(cluster: &Cluster, remote: &Reader, observed: &mut Observed) {
    let lost: Vec<_> =
        observed.nodes.iter().flat_map(|seen| &seen.nodes).filter(|node| node.ready != Ready::Yes).collect();
    let mut looks = Vec::new();
    for (node, host) in cluster.hosts().zip(&mut observed.hosts) {
        let is_lost = lost.iter().any(|lost| lost.name == cluster.node_name(node));
        let Some(seen) = host.seen.as_mut().ok().filter(|seen| is_lost && seen.proxy == Some(true)) else { continue };
        looks.push(async move {
            let host = remote.on(&node.name);
            let kube = &cluster.layout(node).kube;
            let on_host = host.stat_any_mode(vec![kube.nginx_conf.clone()]).await.ok()?.pop()?.sha256?;
            let in_container = host.container(&kube.nginx_container, &kube.nginx_conf).await.ok()?.sha256?;
            seen.proxy_is_stale = in_container != on_host;
            Some(())
        });
    }
    stream::iter(looks).buffered(SIDE_BY_SIDE).count().await;
}

/// Reads all hosts in parallel, and calls `progress` for each one.
pub async fn inspect_hosts(
    cluster: &Cluster,
    remote: &Reader,
    progress: &(dyn Fn(&HostName) + Sync),
) -> Vec<HostObserved> {
    // Created before the stream: a closure in it that borrows the node would make the whole future `!Send`.
    let looks: Vec<_> = cluster.hosts().map(|node| inspect_host(cluster, node, remote)).collect();
    stream::iter(looks).buffered(SIDE_BY_SIDE).inspect(|host| progress(&host.name)).collect().await
}
