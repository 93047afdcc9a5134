//! Finds the endpoint that leads to one master only. Findings, menus and steps must agree on that, so all ask here.

use super::{ApiMap, MapSeen};
use std::net::IpAddr;

use crate::{
    cluster::{ApiEndpoint, Cluster, HostName, Installed, Node, Role},
    inspect::{ApiOfNode, Observed},
    remote::script::processes::Program,
};

/// An endpoint that ends with a master, and its users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SingleEndpoint<'a> {
    pub endpoint: ApiEndpoint,
    /// Where it leads.
    pub address: IpAddr,
    /// The existing or removed master with this address.
    pub master: Option<&'a Node>,
    /// The new master that gets this address.
    pub successor: Option<&'a Node>,
    /// Whether an apiserver runs there now.
    pub answers: bool,
    /// Hosts whose kubelets use it.
    pub nodes: Vec<&'a HostName>,
    /// ConfigMaps that name it.
    pub maps: Vec<&'static str>,
    /// Whether only joins and administrators use this address of a master. Then its removal needs no decision: another
    /// master takes its place.
    pub moves_by_itself: bool,
}

impl<'a> SingleEndpoint<'a> {
    /// The endpoint that leads only to masters that are down, leave or do not exist yet.
    pub fn lost(cluster: &'a Cluster, observed: &Observed) -> Option<Self> {
        Self::find(cluster, observed, |address, port| match cluster.masters.all().find(|m| m.address == address) {
            // If no apiserver answers, the endpoint is not the cause.
            Some(master) if master.role == Role::Existing => {
                observed.nodes.is_ok() && is_down(cluster, observed, master, port)
            }
            Some(_) => true,
            None => observed.endpoints.silent.contains(&address),
        })
    }

    /// The endpoint that leads only to this master.
    pub fn on(cluster: &'a Cluster, observed: &Observed, master: &Node) -> Option<Self> {
        Self::find(cluster, observed, |address, _| address == master.address)
    }

    /// The endpoint that has no other addresses than those that `ends` chooses.
    fn find(cluster: &'a Cluster, observed: &Observed, ends: impl Fn(IpAddr, u16) -> bool) -> Option<Self> {
        let is_it = |api: &ApiOfNode, own: IpAddr| {
            let port = api.port();
            !api.addresses.is_empty() && !api.is_on(own) && api.addresses.iter().all(|address| ends(*address, port))
        };
        let uses: Vec<_> = observed.endpoints.uses.iter().filter(|one| is_it(&one.api, one.from)).collect();
        let kubelet = |node: &'a Node| {
            let api = observed.host(&node.name)?.api.as_ref()?;
            is_it(api, node.address).then_some((&node.name, api))
        };
        let kubelets: Vec<_> = cluster.masters.keep.iter().chain(&cluster.workers).filter_map(kubelet).collect();
        let api = uses.iter().map(|one| &one.api).chain(kubelets.iter().map(|(_, api)| *api)).next()?;
        let endpoint = ApiEndpoint::in_url(&api.url)?;
        let address = *api.addresses.first()?;
        let masters = &cluster.masters;
        let master = masters.remove.iter().chain(&masters.keep).find(|node| node.address == address);
        let mut maps: Vec<_> = uses.iter().map(|one| one.map.name).collect();
        maps.dedup();
        let have_proxies = nodes_have_proxies(cluster, observed, observed.endpoints.all_maps());
        Some(Self {
            address,
            moves_by_itself: have_proxies && kubelets.is_empty() && master.is_some() && endpoint.address().is_some(),
            master,
            successor: masters.add.iter().find(|node| node.address == address),
            answers: master.is_some_and(|master| !is_down(cluster, observed, master, endpoint.port)),
            nodes: kubelets.into_iter().map(|(name, _)| name).collect(),
            maps,
            endpoint,
        })
    }

    /// Whether a new master at its address would answer it. Another port is that of a proxy.
    pub fn can_return(&self, cluster: &Cluster) -> bool {
        !self.answers && (cluster.installed() != Installed::Kubeadm || self.endpoint.port == cluster.ports.api)
    }

    /// Whether the cluster file sets another endpoint.
    pub fn is_replaced(&self, cluster: &Cluster) -> bool {
        cluster.endpoint.as_ref().is_some_and(|wanted| *wanted != self.endpoint)
    }

    /// Whether the cluster file brings it back with a new master.
    pub fn returns(&self, cluster: &Cluster) -> bool {
        self.successor.is_some() && self.can_return(cluster) && !self.is_replaced(cluster)
    }

    /// The apiserver of a master that stays and works, as a proposal for a new endpoint.
    pub fn other(&self, cluster: &Cluster, observed: &Observed) -> Option<ApiEndpoint> {
        let works =
            |node: &&Node| observed.host(&node.name).is_some_and(|seen| seen.components.runs(Program::Apiserver));
        let master = cluster.masters.keep.iter().filter(|node| node.address != self.address).find(works)?;
        Some(ApiEndpoint::at(master.address, cluster.api_port(master)))
    }
}

/// Whether each node has a way to the API on its own host. kube-proxy's setting also tells about nodes without a login.
pub fn nodes_have_proxies(cluster: &Cluster, observed: &Observed, maps: &[MapSeen]) -> bool {
    ApiMap::PROXY.among(maps).map_or_else(|| observed.with_proxy(cluster).next().is_some(), MapSeen::is_local)
}

/// Whether it is known that this port of a master does not lead to the API. A host can refuse a login and still work.
fn is_down(cluster: &Cluster, observed: &Observed, master: &Node, port: u16) -> bool {
    match observed.host(&master.name) {
        Some(seen) => {
            let listens = seen.facts.listeners.iter().any(|(open, _)| *open == port);
            let runs = listens || seen.components.runs(Program::Apiserver);
            port == cluster.api_port(master) && seen.unread.is_none() && !runs
        }
        None if observed.is_part(cluster, master) => !observed.works(cluster, master),
        None => master.role == Role::Removed,
    }
}
