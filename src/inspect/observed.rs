//! Everything that the preflight check has read.

use super::{
    Finding, HostObserved, HostSeen, NodesLook, Severity,
    balancers::Balancers,
    endpoint::Endpoints,
    joining,
    owner::{member_of, owner},
    parity::Parity,
    restore::{LastRestore, Recovery},
};
use crate::{
    cluster::{Cluster, HostName, Installed, Node},
    remote::etcd::{Member, Membership},
};

/// Result of the preflight check.
#[derive(Debug, Clone, PartialEq)]
pub struct Observed {
    /// All hosts, in the order of the cluster file.
    pub hosts: Vec<HostObserved>,
    /// Member list and health, or the reason why no existing master answered.
    pub etcd: Result<Membership, String>,
    /// Nodes of Kubernetes.
    pub nodes: NodesLook,
    pub last_restore: Option<LastRestore>,
    /// Only for a restore that can run.
    pub recovery: Option<std::sync::Arc<Recovery>>,
    /// The newest one on this machine, after [`Checked::read_backups`](super::Checked::read_backups).
    pub backup: Option<crate::backups::Listed>,
    pub rebuild: super::rebuild::Rebuilding,
    pub joining: joining::Joining,
    /// haproxy, keepalived and kube-vip on the masters.
    pub balancers: Balancers,
    pub endpoints: Endpoints,
    pub parity: Parity,
    /// The worst first, and causes before consequences.
    pub findings: Vec<Finding>,
}

impl Observed {
    /// State of a host; `None` if it could not be reached.
    pub fn host(&self, name: &HostName) -> Option<&HostSeen> {
        self.hosts.iter().find(|h| &h.name == name).and_then(|h| h.seen.as_ref().ok())
    }

    /// The member of a host at the time of the preflight check.
    pub fn member(&self, cluster: &Cluster, node: &Node) -> Option<&Member> {
        member_of(cluster, self.etcd.as_ref().ok()?, node)
    }

    /// The host that a member of a later list runs on. A known member keeps its host, even if it no longer answers.
    pub fn owner<'c>(&self, cluster: &'c Cluster, member: &Member) -> Option<&'c Node> {
        match self.etcd.iter().flat_map(|seen| &seen.members).find(|known| known.id == member.id) {
            Some(known) => owner(cluster, known),
            None => owner(cluster, member).map(|node| cluster.takes_address(node).unwrap_or(node)),
        }
    }

    /// The workers that need a proxy for the API. One that cannot be read counts as one, unless the cluster is of kubeadm
    /// and no other worker has a proxy.
    pub fn with_proxy<'c>(&self, cluster: &'c Cluster) -> impl Iterator<Item = &'c Node> {
        let proxy = move |worker: &Node| self.host(&worker.name).and_then(|seen| seen.proxy);
        let is_usual =
            cluster.installed() != Installed::Kubeadm || cluster.workers.iter().any(|w| proxy(w) == Some(true));
        cluster.workers.iter().filter(move |worker| proxy(worker).unwrap_or(is_usual))
    }

    pub fn blocking(&self) -> Vec<Finding> {
        self.findings.iter().filter(|f| f.severity == Severity::Block).cloned().collect()
    }
}
