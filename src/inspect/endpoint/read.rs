//! Reads where the endpoint leads: the one in use, and the one in the cluster file.

use std::net::IpAddr;

use futures::{StreamExt as _, future::join_all};
use tokio::time::timeout;

use super::{ApiMap, MapSeen};
use crate::{
    cluster::{ApiEndpoint, Cluster, HostName, Installed, Node, Role},
    inspect::{ApiOfNode, HostSeen, Observed, Ready, side_by_side},
    pki::CertInfo,
    remote::{
        Reader, RemoteError, Target,
        kube::{KubeLook, read_kubeconfig},
        tls::{self, Served, TlsClient},
    },
};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Endpoints {
    /// `None` if they were not asked for: kubeadm did not create the cluster, or the API does not answer.
    pub maps: Option<Result<Vec<MapSeen>, String>>,
    /// Their endpoints, as each master that stays resolves them.
    pub uses: Vec<MapUse>,
    /// Addresses among them that belong to no master, and at which no master reaches an apiserver.
    pub silent: Vec<IpAddr>,
    /// Where the endpoint of the cluster file leads. Empty if all nodes use it already.
    pub wanted: Vec<Reached>,
    /// The address in Calico's `can-reach`.
    pub calico_reaches: Option<IpAddr>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MapUse {
    pub map: ApiMap,
    /// Address of the master that has resolved it.
    pub from: IpAddr,
    pub api: ApiOfNode,
}

/// The addresses of an endpoint at which a host reaches an apiserver of this cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reached {
    pub from: HostName,
    pub addresses: Vec<IpAddr>,
}

async fn resolve(remote: &Reader, host: &HostName, endpoint: &ApiEndpoint) -> Result<Vec<IpAddr>, RemoteError> {
    match endpoint.address() {
        Some(address) => Ok(vec![address]),
        None => remote.on(host).resolve(&endpoint.host).await,
    }
}

/// The certificates that a host gets for an endpoint, from each of its addresses that answers.
pub async fn served_to(
    remote: &Reader,
    host: &HostName,
    client: &TlsClient,
    endpoint: &ApiEndpoint,
) -> Result<Vec<(IpAddr, Served)>, RemoteError> {
    let client = &client.clone().with_name(&endpoint.host);
    let probe = |address| async move {
        let dial = remote.dial(host, Target { address, port: endpoint.port });
        let stream = timeout(tls::DEADLINE, dial).await.ok()?.ok()?;
        Some((address, client.probe(stream, address).await.ok()?))
    };
    let probes: Vec<_> = resolve(remote, host, endpoint).await?.into_iter().map(probe).collect();
    Ok(join_all(probes).await.into_iter().flatten().collect())
}

/// Connects to an endpoint from these hosts. An apiserver counts if its certificate is from one of the CAs in the file `ca`; it can still lack the name.
pub async fn reach_from(
    remote: &Reader,
    nodes: &[&Node],
    client: &TlsClient,
    ca: &[u8],
    endpoint: &ApiEndpoint,
) -> Vec<Reached> {
    let (first, rest) = CertInfo::with_rest(ca).ok().unzip();
    let cas = &first.into_iter().chain(rest.into_iter().flatten()).collect::<Vec<_>>();
    let tests = nodes.iter().map(|node| async move {
        let served = served_to(remote, &node.name, client, endpoint).await.unwrap_or_default();
        let ours = served.into_iter().filter(|(_, served)| cas.iter().any(|ca| served.cert.is_from(ca)));
        Reached { from: node.name.clone(), addresses: ours.map(|(address, _)| address).collect() }
    });
    side_by_side(tests).collect().await
}

impl Endpoints {
    /// Reads the part that is in the API.
    pub(in crate::inspect) async fn in_api(cluster: &Cluster, api: &KubeLook) -> Self {
        let has_maps = cluster.installed() == Installed::Kubeadm || cluster.endpoint.is_some();
        let maps = async { if has_maps { Some(ApiMap::read_all(api).await.map_err(|e| e.to_string())) } else { None } };
        let (maps, calico_reaches) =
            tokio::join!(maps, super::calico::read_can_reach(api, &cluster.usual_layout().kube.calico));
        Self { maps, calico_reaches, ..Self::default() }
    }

    /// Adds where they lead from the hosts. `api` is the apiserver that has listed the nodes.
    pub(in crate::inspect) async fn tested(
        self,
        cluster: &Cluster,
        remote: &Reader,
        observed: &Observed,
        api: Option<&KubeLook>,
    ) -> Self {
        let Some(api) = api.filter(|_| self.maps.is_some()) else { return self };
        let mut seen = self;
        let tester = Tester { cluster, remote, observed, asked: &api.route().via };
        seen.uses = tester.resolve_maps(seen.all_maps()).await;
        seen.silent = tester.find_silent(&seen.uses).await;
        if let Some(wanted) = cluster.endpoint.as_ref().filter(|wanted| seen.must_move(observed, wanted)) {
            seen.wanted = tester.reach_from_all(wanted).await;
        }
        seen
    }

    pub fn all_maps(&self) -> &[MapSeen] {
        self.maps.as_ref().and_then(|maps| maps.as_deref().ok()).unwrap_or_default()
    }

    /// kubeadm's `controlPlaneEndpoint`.
    pub fn configured(&self) -> Option<&ApiEndpoint> {
        ApiMap::SETTINGS.among(self.all_maps())?.endpoint.as_ref()
    }

    /// Whether a ConfigMap, or a kubelet without an API on its own host, has another endpoint.
    fn must_move(&self, observed: &Observed, wanted: &ApiEndpoint) -> bool {
        let is_other = |host: &HostSeen| {
            let used = host.api.as_ref().and_then(|api| ApiEndpoint::in_url(&api.url));
            used.is_some_and(|used| used != *wanted && !host.facts.addresses.iter().any(|own| used.is_local(*own)))
        };
        let mut hosts = observed.hosts.iter().filter_map(|host| host.seen.as_ref().ok());
        ApiMap::SETTINGS.among(self.all_maps()).is_some()
            && (self.all_maps().iter().any(|map| !map.names(wanted) && !map.is_local()) || hosts.any(is_other))
    }
}

struct Tester<'a> {
    cluster: &'a Cluster,
    remote: &'a Reader,
    observed: &'a Observed,
    /// The master whose apiserver answers.
    asked: &'a HostName,
}

impl Tester<'_> {
    fn answering<'n>(&self, nodes: impl IntoIterator<Item = &'n Node>) -> Vec<&'n Node> {
        nodes.into_iter().filter(|node| self.observed.host(&node.name).is_some()).collect()
    }

    async fn resolve_maps(&self, maps: &[MapSeen]) -> Vec<MapUse> {
        let mut uses = Vec::new();
        for seen in maps {
            let Some(endpoint) = &seen.endpoint else { continue };
            let mut answers = Vec::new();
            for master in self.answering(&self.cluster.masters.keep) {
                answers.push(async move {
                    let addresses = resolve(self.remote, &master.name, endpoint).await.unwrap_or_default();
                    MapUse { map: seen.map, from: master.address, api: ApiOfNode { url: endpoint.url(), addresses } }
                });
            }
            // One ConfigMap after the other, so that a host resolves each name once.
            uses.extend(join_all(answers).await);
        }
        uses
    }

    /// Nothing if the files of the master cannot be read, which other findings report.
    async fn reach(&self, nodes: &[&Node], endpoint: &ApiEndpoint) -> Vec<Reached> {
        let kube = &self.cluster.layout(self.asked).kube;
        let client = read_kubeconfig(self.remote, self.asked, &kube.admin_conf).await;
        let ca = self.remote.on(self.asked).need_bytes(&kube.ca()).await;
        let (Ok((client, _)), Ok(ca)) = (client, ca) else { return Vec::new() };
        reach_from(self.remote, nodes, &client, &ca, endpoint).await
    }

    fn has_silent_node(&self) -> bool {
        let mut nodes = self.observed.nodes.iter().flat_map(|seen| &seen.nodes);
        nodes.any(|node| matches!(node.ready, Ready::Unknown(_)))
    }

    /// Tests only while a kubelet is silent: behind some load balancers, the masters themselves get no connection.
    async fn find_silent(&self, uses: &[MapUse]) -> Vec<IpAddr> {
        let Some(MapUse { api, .. }) = uses.first() else { return Vec::new() };
        let is_master = |at: &IpAddr| at.is_loopback() || self.cluster.masters.all().any(|node| node.address == *at);
        let endpoint = ApiEndpoint::in_url(&api.url);
        let Some(endpoint) = endpoint.filter(|_| self.has_silent_node() && !api.addresses.iter().any(is_master)) else {
            return Vec::new();
        };
        let reached = self.reach(&self.answering(&self.cluster.masters.keep), &endpoint).await;
        if reached.is_empty() || reached.iter().any(|one| !one.addresses.is_empty()) {
            return Vec::new();
        }
        api.addresses.clone()
    }

    /// Asks the workers only if a master gets an answer, because each of them would wait for its timeout.
    async fn reach_from_all(&self, endpoint: &ApiEndpoint) -> Vec<Reached> {
        let serves = |node: &&Node| node.role != Role::Removed || self.observed.works(self.cluster, node);
        let mut reached = self.reach(&self.answering(self.cluster.masters.all().filter(serves)), endpoint).await;
        if reached.iter().any(|one| !one.addresses.is_empty()) {
            reached.extend(self.reach(&self.answering(&self.cluster.workers), endpoint).await);
        }
        reached
    }
}
