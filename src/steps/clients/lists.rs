//! The lists of masters that clients use. The same steps add masters to them and take removed ones out: each gets the list
//! that it is to write. For a removal, they run under other names.

use crate::{
    cluster::Change,
    formats::master_lists::Completion,
    steps::{balancers, calico, control_plane, etcd, prelude::*},
};

/// The masters that clients are to use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MasterList {
    /// Their control planes run.
    pub serving: Vec<Node>,
    /// They are being added.
    pub new: Vec<Node>,
    /// They must go from the lists.
    pub gone: Vec<Node>,
    /// The hosts of an external etcd that go with these masters. It is empty with stacked etcd.
    pub etcd_hosts: Change<Node>,
}

impl MasterList {
    /// The masters that a cluster has after its change.
    pub fn of(cluster: &Cluster) -> Self {
        let masters = &cluster.masters;
        Self {
            serving: masters.keep.clone(),
            new: masters.add.clone(),
            gone: masters.remove.clone(),
            etcd_hosts: cluster.etcd_hosts.clone(),
        }
    }

    /// The hosts of the members that go with these masters.
    #[must_use]
    pub fn members(&self) -> Self {
        let hosts = &self.etcd_hosts;
        if hosts.all().next().is_none() {
            return self.clone();
        }
        Self {
            serving: hosts.keep.clone(),
            new: hosts.add.clone(),
            gone: hosts.remove.clone(),
            etcd_hosts: hosts.clone(),
        }
    }

    /// The edit that adds the new masters to the lists in a file.
    pub fn completion(&self) -> Completion {
        Completion {
            existing: self.serving.iter().map(Into::into).collect(),
            new: self.new.iter().map(|node| node.address).collect(),
        }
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

/// The kinds under which the run log has these steps at one stage of a run.
pub struct Kinds {
    pub balancers: About,
    pub proxies: About,
    pub apiserver: About,
    pub calico: About,
    pub pods: About,
}

pub const JOIN: Kinds = Kinds {
    balancers: balancers::lists::ABOUT,
    proxies: super::proxies::ABOUT,
    apiserver: control_plane::rollout::ABOUT,
    calico: calico::endpoints::ENDPOINTS,
    pods: calico::pods::ABOUT,
};

/// For dead masters, before new ones join.
pub const EARLY: Kinds = Kinds {
    balancers: balancers::lists::EARLY,
    proxies: JOIN.proxies.renamed("leave.dead-proxies"),
    apiserver: JOIN.apiserver.renamed("leave.dead-apiserver"),
    calico: JOIN.calico.renamed("leave.dead-calico"),
    pods: JOIN.pods.renamed("leave.dead-calico-pods"),
};

pub const LATE: Kinds = Kinds {
    balancers: balancers::lists::LATE,
    proxies: JOIN.proxies.renamed("leave.proxies"),
    apiserver: JOIN.apiserver.renamed("leave.apiserver"),
    calico: JOIN.calico.renamed("leave.calico"),
    pods: JOIN.pods.renamed("leave.calico-pods"),
};

/// For a change of members that needs no other certificate of the apiservers.
pub const MEMBERS: Kinds = Kinds {
    apiserver: JOIN.apiserver.renamed("members.apiserver"),
    calico: JOIN.calico.renamed("members.calico"),
    pods: JOIN.pods.renamed("members.calico-pods"),
    ..JOIN
};

pub const MEMBERS_EARLY: Kinds = Kinds { apiserver: JOIN.apiserver.renamed("leave.dead-members"), ..EARLY };

pub const CONF: About = etcd::conf::ABOUT.renamed("leave.etcd-conf");
