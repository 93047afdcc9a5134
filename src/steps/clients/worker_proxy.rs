//! Reads the proxy through which a worker reaches the API.

use super::lists::spellings;
use crate::{
    actions::{
        apiserver::{loopback, ready},
        proxy,
    },
    formats::nginx_conf,
    remote::{op::sha256_hex, tls::TlsClient},
    steps::{context::cannot_edit, prelude::*},
};

/// Maximum number of workers that are read in parallel.
const AT_ONCE: usize = 16;

/// Current and expected state of a worker's proxy.
pub struct WorkerProxy {
    pub node: Node,
    pub file: FileState,
    pub before: String,
    /// Expected text of the file.
    pub after: String,
    /// Number of servers in each upstream.
    pub servers: Vec<usize>,
    /// Reason why the container does not use the current file, or why the API does not answer through it.
    pub behind: Option<String>,
}

impl WorkerProxy {
    pub fn done(&self) -> bool {
        self.before == self.after && self.behind.is_none()
    }

    /// Reason why the worker is not done.
    pub fn why(&self) -> String {
        self.behind.clone().unwrap_or_else(|| trs!("its proxy has an old list of masters").into())
    }
}

/// The workers whose kubelet connects to the API through a proxy.
pub fn proxied(cx: &Ctx) -> Vec<Node> {
    cx.observed.with_proxy(&cx.cluster).cloned().collect()
}

/// Reads the workers with a proxy in parallel. The results are in the order of the cluster file.
pub async fn read_all(cx: &Ctx, list: &MasterList, client: &TlsClient) -> Vec<(Node, Result<WorkerProxy>)> {
    let mut seen = Vec::new();
    for some in proxied(cx).chunks(AT_ONCE) {
        let results = futures::future::join_all(some.iter().map(|w| read(cx, list, client, w))).await;
        seen.extend(some.iter().cloned().zip(results));
    }
    seen
}

pub async fn read(cx: &Ctx, list: &MasterList, client: &TlsClient, worker: &Node) -> Result<WorkerProxy> {
    let cluster = &cx.cluster;
    let host = &worker.name;
    let path = &cluster.layout(worker).kube.nginx_conf;
    let container = &cluster.layout(worker).kube.nginx_container;
    let before = cx.on(host).need_text(path).await?;
    let file = cx.on(host).stat(path).await?;
    let port = cluster.ports.api;
    let spelled = |nodes: &[Node]| nodes.iter().map(|n| spellings(cluster, n, port).to_vec()).collect::<Vec<_>>();
    let existing = spelled(&list.serving);
    let new_masters = spelled(&list.new);
    let after = nginx_conf::with_servers(&before, &existing, &new_masters).map_err(cannot_edit(host, path))?;
    let after = nginx_conf::without_servers(&after, &existing, &list.stale_spellings(cluster, port))
        .map_err(cannot_edit(host, path))?;
    let servers = nginx_conf::server_counts(&before, &existing).map_err(cannot_edit(host, path))?;
    let seen = cx.on(host).container(container, path).await?;
    if seen.inside.is_none() {
        let why = match seen.state.as_str() {
            "absent" => tr!("container {container} does not exist", container),
            _ => tr!("container {container} does not mount {path}", container, path = path.display()),
        };
        return fail(tr!(
            "{name}: {why}; start the proxy as on the other workers, or fix `layout.kubernetes`",
            name = host,
            why
        ));
    }
    let behind = match proxy::behind(&cx.remote, host, path, container, &sha256_hex(before.as_bytes())).await? {
        Some(behind) => Some(behind),
        None => ready(&cx.remote, client, host, loopback(cluster)).await.err(),
    };
    Ok(WorkerProxy { node: worker.clone(), file, before, after, servers, behind })
}
