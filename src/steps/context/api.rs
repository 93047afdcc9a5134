//! Reaches the Kubernetes API.

use crate::{
    actions::{apiserver::client_of, kube::Calico},
    cluster::ApiEndpoint,
    inspect::{NodeSeen, endpoint::nodes_have_proxies},
    remote::{
        kube::{ApiAt, KubeLook},
        tls::TlsClient,
    },
    steps::prelude::*,
};

impl Ctx {
    /// TLS client for all apiservers.
    pub async fn client(&self) -> Result<TlsClient> {
        let kube = &self.layout(self.source()).kube;
        client_of(&self.remote, &self.source().name, &kube.ca(), &kube.admin_conf).await
    }

    pub fn api_at(&self, master: &Node) -> ApiAt {
        crate::inspect::api_at(&self.cluster, master)
    }

    /// Connects to the first existing master with a healthy apiserver.
    pub async fn kube(&self) -> Result<(ApiAt, KubeLook)> {
        let mut errors = Vec::new();
        // With the source master again at the end, the list is never empty.
        for master in self.answering().chain([self.source()]) {
            let at = self.api_at(master);
            let answer = match KubeLook::open(&self.remote, &at).await {
                Ok(api) => api.ready().await.map(|()| api),
                Err(e) => Err(e),
            };
            match answer {
                Ok(api) => return Ok((at, api)),
                Err(e) => errors.push(e),
            }
        }
        Err(errors.remove(0).into())
    }

    /// Whether kubeadm's endpoint is the address of one master, while each node has its own way to the API.
    pub fn has_unused_endpoint(&self) -> bool {
        let endpoints = &self.observed.endpoints;
        let address = self.cluster.endpoint.as_ref().or(endpoints.configured()).and_then(ApiEndpoint::address);
        self.cluster.masters.all().any(|master| Some(master.address) == address)
            && nodes_have_proxies(&self.cluster, &self.observed, endpoints.all_maps())
    }

    pub fn calico(&self) -> Calico {
        Calico::from(&self.cluster.usual_layout().kube.calico)
    }

    /// The Nodes of the preflight check. A plan that took unread Nodes for none would skip their drains and their kubelets.
    pub fn nodes(&self) -> Result<&[NodeSeen]> {
        let unread = || {
            Finding::block(
                None,
                tr!("the preflight check could not list the Nodes"),
                trs!("banister does not know which hosts run pods."),
                trs!("Run again once `banister check` reports that the API responds."),
            )
        };
        self.observed.nodes.as_ref().map(|seen| &seen.nodes[..]).map_err(|_| ActionError::Blocked(vec![unread()]))
    }

    /// The node of a host that answered the preflight check, as it was then.
    pub fn node_of(&self, host: &Node) -> Option<&NodeSeen> {
        let seen = self.observed.host(&host.name)?;
        let nodes = &self.observed.nodes.as_ref().ok()?.nodes;
        let places = seen.facts.addresses.iter().chain([&host.address]).flat_map(|own| self.node_index.places(*own));
        nodes.get(places.filter(|place| nodes[*place].is_of(&self.cluster, host, seen)).min()?)
    }

    /// The host of a node, if it answered the preflight check.
    pub fn host_of(&self, node: &NodeSeen) -> Option<&Node> {
        let mut reached = self.observed.hosts.iter().filter_map(|host| Some((&host.name, host.seen.as_ref().ok()?)));
        reached.find_map(|(name, seen)| {
            let is_here = seen.facts.addresses.iter().any(|own| node.has_address(*own));
            is_here.then(|| self.cluster.node(name)).flatten().filter(|host| node.is_of(&self.cluster, host, seen))
        })
    }

    /// Node name and host name of every host that answered the preflight check.
    pub fn node_hosts(&self) -> Vec<(String, HostName)> {
        let hosts = self.cluster.hosts().filter(|n| self.observed.host(&n.name).is_some());
        hosts.map(|n| (self.cluster.node_name(n), n.name.clone())).collect()
    }
}
