//! Reads the proxy through which a worker reaches the API.

use std::net::IpAddr;

use futures::StreamExt as _;

use super::lists::spellings;
use crate::{
    actions::{
        apiserver::{loopback, ready},
        proxy::{self, Proxy},
    },
    cluster::DnsNames,
    formats::{
        EditError,
        balancers::{ListChange, Master, haproxy},
        nginx_conf,
    },
    inspect::{balancers::LocalProxy, kubelet::host_in, side_by_side},
    remote::{RemoteError, Target, op::sha256_hex, script::processes::Program, tls::TlsClient},
    steps::{context::cannot_edit, prelude::*},
};

/// Current and expected state of a worker's proxy.
pub struct WorkerProxy {
    pub node: Node,
    pub proxy: Proxy,
    /// The file with the masters.
    pub file: FileState,
    pub text: Listed,
    /// Where kubelet connects to the proxy, and a client that accepts the same certificates.
    pub api: Target,
    pub client: TlsClient,
    /// Reason why the proxy does not use the current file, or why the API does not answer through it.
    pub behind: Option<String>,
}

/// A file before and after it gets a list of masters.
pub struct Listed {
    pub before: String,
    pub after: String,
    /// Number of servers in each list of masters, before.
    pub servers: Vec<usize>,
}

impl Listed {
    pub fn changes(&self) -> bool {
        self.before != self.after
    }

    pub fn of_nginx(cluster: &Cluster, list: &MasterList, text: &str) -> Result<Self, EditError> {
        let port = cluster.ports.api;
        let spelled = |nodes: &[Node]| nodes.iter().map(|n| spellings(cluster, n, port)).collect::<Vec<_>>();
        let serving = spelled(&list.serving);
        let existing = nginx_conf::known_masters(text, &serving)?;
        let after = nginx_conf::with_servers(text, &existing, &[serving, spelled(&list.new)].concat())?;
        let after = nginx_conf::without_servers(&after, &existing, &list.stale_spellings(cluster, port))?;
        Ok(Self { before: text.to_owned(), after, servers: nginx_conf::server_counts(text, &existing)? })
    }

    fn of_haproxy(cluster: &Cluster, list: &MasterList, text: &str) -> Result<Self, EditError> {
        let port = cluster.ports.api;
        let master = |node: &Node| {
            let names = cluster.names_of(node);
            Master { name: node.name.plain().to_owned(), address: node.address, names, addresses: vec![node.address] }
        };
        let add: Vec<_> = list.listed().map(master).collect();
        let remove = list.gone.iter().map(|old| master(old).without_those_of(&add)).collect();
        let change = ListChange { known: cluster.masters.all().map(master).collect(), add, remove };
        let conf = haproxy::Haproxy::parse(text)?;
        let servers = conf.pools(&change.known, port).iter().map(|pool| pool.servers.len()).collect();
        Ok(Self { before: text.to_owned(), after: haproxy::with_change(text, &change, port)?, servers })
    }
}

impl WorkerProxy {
    pub fn done(&self) -> bool {
        !self.text.changes() && self.behind.is_none()
    }

    /// Reason why the worker is not done.
    pub fn why(&self) -> String {
        self.behind.clone().unwrap_or_else(|| trs!("its proxy has an outdated list of masters").into())
    }
}

/// The workers and serving masters whose kubelet connects to the API through a proxy. A new master gets its list with the proxy.
pub fn proxied(cx: &Ctx, list: &MasterList) -> Vec<Node> {
    let masters = if cx.observed.masters_have_proxy(&cx.cluster) { list.answering(cx).collect() } else { Vec::new() };
    cx.observed.with_proxy(&cx.cluster).chain(masters).cloned().collect()
}

/// Reads the proxies of these hosts in parallel. The results are in their order.
pub async fn read_all(cx: &Ctx, list: &MasterList, client: &TlsClient, nodes: &[Node]) -> Vec<Result<WorkerProxy>> {
    side_by_side(nodes.iter().map(|node| Worker { cx, list, client, node }.read())).collect().await
}

#[derive(Clone, Copy)]
struct Worker<'a> {
    cx: &'a Ctx,
    list: &'a MasterList,
    client: &'a TlsClient,
    node: &'a Node,
}

impl Worker<'_> {
    /// The container that the layout names comes first, because it is also found while it is stopped.
    async fn read(self) -> Result<WorkerProxy> {
        let host = &self.node.name;
        let kube = &self.cx.layout(self.node).kube;
        let (path, container) = (&kube.nginx_conf, &kube.nginx_container);
        let why = match self.cx.on(host).text(path).await? {
            None => tr!("{path} does not exist", path = path.display()),
            Some(text) => match self.cx.on(host).container(container, path).await {
                Ok(seen) if seen.inside.is_some() => return self.read_container(&text).await,
                Ok(seen) if seen.state != "absent" => {
                    tr!("container {container} does not mount {path}", container, path = path.display())
                }
                Ok(_) => tr!("container {container} does not exist", container),
                Err(RemoteError::Failed { .. }) => tr!("docker does not respond"),
                Err(error) => return Err(error.into()),
            },
        };
        match self.read_running().await? {
            Some(found) => Ok(found),
            None => fail(tr!(
                "{name}: {why}, and no other nginx or haproxy runs with a list of the masters; start the proxy as on the other workers, or fix `layout.kubernetes`",
                name = host,
                why
            )),
        }
    }

    async fn read_container(self, text: &str) -> Result<WorkerProxy> {
        let Self { cx, list, node, .. } = self;
        let host = &node.name;
        let kube = &cx.layout(node).kube;
        let (path, container) = (&kube.nginx_conf, &kube.nginx_container);
        let file = cx.on(host).stat(path).await?;
        let listed = Listed::of_nginx(&cx.cluster, list, text).map_err(cannot_edit(host, path))?;
        let behind = proxy::behind(&cx.remote, host, path, container, &sha256_hex(text.as_bytes())).await?;
        Ok(self.with_api(Proxy::Docker(container.clone()), file, listed, behind).await)
    }

    /// The nginx or haproxy whose files list the masters.
    async fn read_running(self) -> Result<Option<WorkerProxy>> {
        let host = &self.node.name;
        let mut found = Vec::new();
        let mut errors = Vec::new();
        for proxy in LocalProxy::read_all(&self.cx.remote, host).await? {
            match proxy {
                Err(why) => errors.push(ActionError::NotVerified(format!("{host}: {why}"))),
                Ok(proxy) => {
                    for (path, text) in proxy.setup.files() {
                        match self.listed(proxy.setup.program(), text) {
                            Ok(listed) => found.extend(listed.map(|listed| (proxy.clone(), path.to_owned(), listed))),
                            Err(error) => errors.push(cannot_edit(host, path)(error)),
                        }
                    }
                }
            }
        }
        if found.len() > 1 {
            let paths = join(found.iter().map(|(_, path, _)| path.display()));
            return fail(tr!(
                "{host}: several files list the masters ({paths}); keep the list in one, then run again",
                host,
                paths
            ));
        }
        match (found.pop(), errors.pop()) {
            (Some((proxy, path, listed)), _) => self.read_reloading(proxy, &path, listed).await.map(Some),
            (None, Some(error)) => Err(error),
            (None, None) => Ok(None),
        }
    }

    /// `None` if the text has no list of masters.
    fn listed(self, program: Program, text: &str) -> Result<Option<Listed>, EditError> {
        let cluster = &self.cx.cluster;
        let lower = text.to_lowercase();
        let mut names = cluster.masters.all().flat_map(|master| spellings(cluster, master, cluster.ports.api));
        let listed = match program {
            Program::Haproxy => Listed::of_haproxy(cluster, self.list, text)?,
            _ if names.any(|name| lower.contains(&name)) => Listed::of_nginx(cluster, self.list, text)?,
            _ => return Ok(None),
        };
        Ok(Some(listed).filter(|listed| !listed.servers.is_empty()))
    }

    async fn read_reloading(self, found: LocalProxy, path: &Path, listed: Listed) -> Result<WorkerProxy> {
        let Self { cx, node, .. } = self;
        let host = &node.name;
        let name = found.setup.balancer.name();
        if LocalProxy::is_in_image(path) {
            return fail(tr!(
                "{host}: the list of masters is in the image of {name}; mount its file from the host, then run again",
                host,
                name
            ));
        }
        if found.replaced.iter().any(|replaced| replaced == path) {
            return fail(tr!(
                "{host}: the container of {name} has an older version of {path}; restart it, then run again",
                host,
                name,
                path = path.display()
            ));
        }
        let file = cx.on(host).stat(path).await?;
        let behind = found
            .setup
            .is_older_than(&file, &cx.observed)
            .then(|| tr!("{name} has not reloaded its configuration since the last change", name));
        let mut balancer = found.setup.balancer;
        balancer.files.retain(|file| balancer.program == Program::Haproxy || file.on_host == path);
        let tolerated = if listed.changes() { cx.on(host).complaints(&balancer).await? } else { None };
        Ok(self.with_api(Proxy::Reloading { balancer, tolerated }, file, listed, behind).await)
    }

    /// Unless the proxy is `behind` already, asks the API through it, as kubelet does.
    async fn with_api(self, proxy: Proxy, file: FileState, text: Listed, behind: Option<String>) -> WorkerProxy {
        let Self { cx, node, .. } = self;
        let mut api = loopback(&cx.cluster);
        let mut names = DnsNames::default();
        let like = if cx.added.contains(&node.name) { cx.source() } else { node };
        if let Some(own) =
            cx.observed.host(&like.name).and_then(|seen| seen.api.as_ref()).filter(|own| own.is_on(node.address))
        {
            let address = own.addresses.iter().copied().min_by_key(IpAddr::is_ipv6).unwrap_or(api.address);
            api = Target { address, port: own.port() };
            names.add(address, host_in(&own.url));
        }
        let client = self.client.clone().with_names(names);
        let behind = match behind {
            Some(behind) => Some(behind),
            None => ready(&cx.remote, &client, &node.name, api).await.err(),
        };
        WorkerProxy { node: node.clone(), proxy, file, text, api, client, behind }
    }
}
