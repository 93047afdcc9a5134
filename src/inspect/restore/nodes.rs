//! Relates the Nodes in the restored data to the hosts that exist now. An address alone does not identify a Node, because
//! a new host can have the address of an old one.

use std::{collections::BTreeMap, net::IpAddr};

use super::{Departed, Recovery};
use crate::{
    cluster::{Cluster, Node},
    inspect::{Observed, kubelet::NAME_FLAG},
    remote::{kube, script::processes::Program},
};

/// The Nodes of a cluster by their names.
pub type NodesByName = BTreeMap<String, kube::Node>;

pub async fn nodes_by_name(api: &kube::KubeLook) -> Result<NodesByName, kube::KubeError> {
    Ok(api.nodes().await?.into_iter().map(|node| (node.name.clone(), node)).collect())
}

/// What identifies the Node of one kubelet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KubeletIdentity {
    /// The name under which it registers.
    pub name: String,
    /// The Node name in its client certificate. It differs if the hostname has changed since kubelet started.
    certified: Option<String>,
    addresses: Vec<IpAddr>,
}

impl KubeletIdentity {
    /// Returns `None` if the host is unreachable or has no kubelet.
    pub fn of(observed: &Observed, host: &Node) -> Option<Self> {
        let seen = observed.host(&host.name)?;
        let kubelet = seen.components.get(Program::Kubelet)?;
        let certificates = seen.certificates.iter().flat_map(|file| &file.cert);
        let mut users = certificates.flat_map(|cert| cert.subject_values("CN"));
        let certified = users.find_map(|user| user.strip_prefix("system:node:"));
        // A built-in cloud provider chooses the name itself.
        let has_cloud_name = kubelet.flag("cloud-provider").is_some_and(|name| !["", "external"].contains(&name));
        let configured = kubelet.flag(NAME_FLAG).filter(|name| !name.is_empty() && !name.contains(['$', '%']));
        let name = certified.filter(|_| has_cloud_name).or(configured).unwrap_or(&seen.facts.hostname);
        Some(Self {
            name: name.to_lowercase(),
            certified: certified.map(str::to_owned),
            addresses: seen.facts.addresses.iter().copied().chain([host.address]).collect(),
        })
    }

    /// Its Node, if that exists.
    pub fn find<'n>(&self, nodes: &'n NodesByName) -> Option<&'n kube::Node> {
        nodes.get(&self.name).or_else(|| nodes.get(self.certified.as_ref()?).filter(|node| self.is_at(node)))
    }

    /// Whether a Node has an address of this host.
    pub fn is_at(&self, node: &kube::Node) -> bool {
        self.addresses.iter().any(|address| has_address(node, *address))
    }

    fn may_own(&self, node: &kube::Node) -> bool {
        node.name == self.name || (self.certified.as_ref() == Some(&node.name) && self.is_at(node))
    }
}

pub fn has_address(node: &kube::Node, address: IpAddr) -> bool {
    node.addresses.iter().any(|own| own.parse() == Ok(address))
}

/// Whether a Node has one of the labels with which installers mark a master.
pub fn has_master_role(node: &kube::Node) -> bool {
    ["control-plane", "master"].into_iter().any(|role| {
        node.labels.contains_key(&format!("node-role.kubernetes.io/{role}"))
            || node.labels.get("kubernetes.io/role").is_some_and(|own| own == role)
    })
}

/// The Nodes in restored data that describe no current host.
#[derive(Debug, Clone, Default)]
pub struct ObsoleteNodes {
    departed: Vec<Departed>,
    masters: Vec<Node>,
}

impl Recovery {
    pub fn obsolete_nodes(&self) -> ObsoleteNodes {
        let masters = self.survivors.iter().map(|one| one.node.clone()).collect();
        ObsoleteNodes { departed: self.departed().cloned().collect(), masters }
    }
}

impl ObsoleteNodes {
    /// Whether a Node describes a master that has left, or the previous host at the address of a current master.
    pub fn include(&self, cluster: &Cluster, observed: &Observed, node: &kube::Node) -> bool {
        let has_left = self.departed.iter().any(|old| {
            old.address.is_some_and(|address| has_address(node, address))
                || (node.name.split('.').next() == old.name.split('.').next() && has_master_role(node))
        });
        let is_replaced =
            |host: &Node| has_address(node, host.address) && KubeletIdentity::of(observed, host).is_some();
        let masters = self.masters.iter();
        let is_owned = |host: &Node| match KubeletIdentity::of(observed, host) {
            Some(kubelet) => kubelet.may_own(node),
            None => cluster.node_name(host) == node.name,
        };
        (has_left || masters.clone().any(is_replaced)) && !masters.chain(&cluster.workers).any(is_owned)
    }
}
