//! The lists of masters that clients use. The same steps add masters to them and take removed ones out: each gets the list
//! that it is to write. For a removal, they run under other names.

use crate::steps::{calico, control_plane, etcd, prelude::*};

/// The masters that clients are to use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MasterList {
    /// Their control planes run.
    pub serving: Vec<Node>,
    /// They are being added.
    pub new: Vec<Node>,
    /// They must go from the lists.
    pub gone: Vec<Node>,
}

impl MasterList {
    /// The masters that a cluster has after its change.
    pub fn of(cluster: &Cluster) -> Self {
        let masters = &cluster.masters;
        Self { serving: masters.keep.clone(), new: masters.add.clone(), gone: masters.remove.clone() }
    }

    /// The hosts of the members that go with these masters.
    #[must_use]
    pub fn members(&self, cluster: &Cluster) -> Self {
        if !cluster.has_external_etcd() {
            return self.clone();
        }
        let hosts = &cluster.etcd_hosts;
        Self { serving: hosts.keep.clone(), new: hosts.add.clone(), gone: hosts.remove.clone() }
    }

    pub fn listed(&self) -> impl Iterator<Item = &Node> + Clone {
        self.serving.iter().chain(&self.new)
    }

    /// The serving masters that answered the preflight check. It reports the others.
    pub fn answering<'a>(&'a self, cx: &'a Ctx) -> impl Iterator<Item = &'a Node> + Clone {
        self.serving.iter().filter(move |master| cx.observed.host(&master.name).is_some())
    }

    /// The masters whose own files have the list: [`Self::answering`], then the new ones.
    pub fn hosts<'a>(&'a self, cx: &'a Ctx) -> impl Iterator<Item = &'a Node> + Clone {
        self.answering(cx).chain(&self.new)
    }

    /// The [`spellings`] that must go. A listed master can have the name or the address of one that is gone.
    pub fn stale_spellings(&self, cluster: &Cluster, port: u16) -> Vec<String> {
        let used: Vec<_> = self.listed().flat_map(|node| spellings(cluster, node, port)).collect();
        let old = self.gone.iter().flat_map(|node| spellings(cluster, node, port));
        old.filter(|name| !used.contains(name)).collect()
    }
}

/// Forms in which a list can name a port of a node. The first has its address.
pub fn spellings(cluster: &Cluster, node: &Node, port: u16) -> Vec<String> {
    let address = std::net::SocketAddr::new(node.address, port).to_string();
    std::iter::once(address).chain(cluster.names_of(node).iter().map(|name| format!("{name}:{port}"))).collect()
}

/// Start of the kinds of these steps.
pub const PREFIX: &str = "leave.";

pub struct Kinds {
    pub proxies: About,
    pub apiserver: About,
    pub calico: About,
    pub pods: About,
}

const fn kinds([proxies, apiserver, calico, pods]: [&'static str; 4]) -> Kinds {
    Kinds {
        proxies: super::proxies::ABOUT.renamed(proxies),
        apiserver: control_plane::rollout::ABOUT.renamed(apiserver),
        calico: calico::endpoints::ENDPOINTS.renamed(calico),
        pods: calico::pods::ABOUT.renamed(pods),
    }
}

/// For dead masters, before new ones join. A run can have both sets.
pub const EARLY: Kinds =
    kinds(["leave.dead-proxies", "leave.dead-apiserver", "leave.dead-calico", "leave.dead-calico-pods"]);
pub const LATE: Kinds = kinds(["leave.proxies", "leave.apiserver", "leave.calico", "leave.calico-pods"]);
pub const CONF: About = etcd::conf::ABOUT.renamed("leave.etcd-conf");

/// For a change of members that needs no other certificate of the apiservers.
pub const MEMBERS_EARLY: About = control_plane::rollout::ABOUT.renamed("leave.dead-members");
pub const MEMBERS_APISERVER: About = control_plane::rollout::ABOUT.renamed("members.apiserver");
pub const MEMBERS_CALICO: About = calico::endpoints::ENDPOINTS.renamed("members.calico");
pub const MEMBERS_PODS: About = calico::pods::ABOUT.renamed("members.calico-pods");
