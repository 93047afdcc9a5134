//! Everything that the preflight check has read.

use super::{
    Code, Subject,
    needs::HostNeeds,
    outage::{Outage, State},
};
use super::{
    Finding, HostObserved, HostSeen, NodesLook, Severity,
    balancers::Balancers,
    configuration::Suspects,
    endpoint::Endpoints,
    joining,
    owner::{member_of, owner},
    parity::Parity,
    restore::LastRestore,
};
use crate::{
    cluster::{Cluster, HostList, HostName, Installed, Node, Role},
    inspect::{Component, NodeSeen, Ready, Runs},
    remote::{
        etcd::{Member, Membership},
        script::processes::Program,
    },
};
use std::net::IpAddr;

/// Result of the preflight check.
#[derive(Debug, Clone, PartialEq)]
pub struct Observed {
    /// All hosts, in the order of the cluster file.
    pub hosts: HostList<HostObserved>,
    /// Member list and health, or the reason why no existing master answered.
    pub etcd: Result<Membership, String>,
    /// IDs of the members that a defragmentation of a full etcd leaves out, because they cannot be started.
    pub absent_members: Vec<u64>,
    /// Nodes of Kubernetes.
    pub nodes: NodesLook,
    /// The tests of whether the cluster does its job.
    pub proof: super::function::Proof,
    pub last_restore: Option<LastRestore>,
    /// The newest one on any machine, after [`Checked::read_backups`](super::Checked::read_backups).
    pub backup: Option<crate::backups::Listed>,
    /// The newest one that the masters know of, if another machine has taken it.
    pub backup_elsewhere: Option<crate::backups::Listed>,
    /// The history of the data in etcd. It is only read if there are backups to compare it with.
    pub live: Option<crate::backups::Live>,
    pub joining: joining::Joining,
    /// haproxy, keepalived and kube-vip on the masters.
    pub balancers: Balancers,
    pub endpoints: Endpoints,
    pub parity: Parity,
    /// Empty until [`Checked::review_configuration`](super::Checked::review_configuration).
    pub suspects: Suspects,
    /// The worst first, and causes before consequences.
    pub findings: Vec<Finding>,
}

impl Observed {
    /// State of a host; `None` if it could not be reached.
    pub fn host(&self, name: &HostName) -> Option<&HostSeen> {
        self.hosts.named(name).and_then(|h| h.seen.as_ref().ok())
    }

    /// Whether a host only runs etcd as a unit, so that an installed kubelet has no job there.
    pub(super) fn has_spare_kubelet(&self, node: &Node) -> bool {
        let Some(seen) = self.host(&node.name).filter(|_| node.role == Role::Etcd) else { return false };
        let mut registered = self.nodes.iter().flat_map(|seen| &seen.nodes);
        seen.components.get(Program::Etcd).is_some_and(|etcd| matches!(etcd.runs, Runs::Unit(_)))
            && !seen.components.get(Program::Kubelet).is_some_and(Component::is_listening)
            && !registered.any(|one| one.has_address(node.address))
    }

    /// Whether the last restore has left out the master with this address, and no host has taken its place.
    pub fn is_lost(&self, cluster: &Cluster, address: IpAddr) -> bool {
        let mut hosts = cluster.hosts().filter(|node| node.address == address);
        self.last_restore.as_ref().is_some_and(|last| last.record.lost.contains(&address))
            && hosts.all(|node| self.host(&node.name).is_none() && self.member(cluster, node).is_none())
    }

    /// Whether a Node belongs to such a master, and not to a host that has joined at its address since.
    pub fn is_lost_node(&self, cluster: &Cluster, node: &NodeSeen) -> bool {
        let restored = || self.last_restore.as_ref().map(|last| last.name.at.as_second() + self.median_clock_offset());
        node.address.is_some_and(|address| self.is_lost(cluster, address)) && node.created <= restored()
    }

    /// The member of a host at the time of the preflight check.
    pub fn member(&self, cluster: &Cluster, node: &Node) -> Option<&Member> {
        member_of(cluster, self.etcd.as_ref().ok()?, node)
    }

    /// The host that files are copied from. With kubeadm, that is the master most like the others. Otherwise it is the
    /// first host with a healthy etcd member, or else the first one that was reachable.
    pub fn source_among<'c>(&self, cluster: &Cluster, hosts: &'c [Node]) -> Option<&'c Node> {
        hosts.iter().filter(|node| self.host(&node.name).is_some()).min_by_key(|node| {
            let is_model = self.parity.model.as_ref() == Some(&node.name);
            (!is_model, !self.member(cluster, node).is_some_and(Member::healthy))
        })
    }

    /// Whether the cluster still has a master or an etcd host: its member, or with an external etcd a master's node.
    pub fn is_part(&self, cluster: &Cluster, node: &Node) -> bool {
        if cluster.has_etcd(node) {
            return self.member(cluster, node).is_some();
        }
        self.node_at(node).is_some() || self.works(cluster, node)
    }

    /// Whether its member is healthy, or with an external etcd, a master's apiserver runs.
    pub fn works(&self, cluster: &Cluster, node: &Node) -> bool {
        if cluster.has_etcd(node) {
            return self.member(cluster, node).is_some_and(Member::healthy);
        }
        match self.host(&node.name) {
            Some(seen) => seen.components.runs(Program::Apiserver),
            None => node.role != Role::Removed && self.node_at(node).is_some_and(|seen| seen.ready == Ready::Yes),
        }
    }

    /// Whether it [is a part](Self::is_part) of the cluster, and does not [work](Self::works).
    pub fn is_down(&self, cluster: &Cluster, node: &Node) -> bool {
        self.is_part(cluster, node) && !self.works(cluster, node)
    }

    fn node_at(&self, host: &Node) -> Option<&NodeSeen> {
        self.nodes.iter().flat_map(|seen| &seen.nodes).find(|node| node.has_address(host.address))
    }

    /// Whether the components of each master reach the API through an nginx on their own host.
    pub fn masters_have_proxy(&self, cluster: &Cluster) -> bool {
        let mut masters =
            cluster.masters.keep.iter().filter(|node| !self.balancers.runs_on(&node.name, Program::Haproxy));
        cluster.usual_layout().kube.units.apiserver.is_some()
            && masters.any(|node| self.host(&node.name).is_some_and(|seen| uses_local_proxy(cluster, node, seen)))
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

    /// The hosts whose needs were read.
    pub fn needs<'a>(&'a self, cluster: &'a Cluster) -> Vec<HostNeeds<'a>> {
        let read = self.hosts.iter().filter_map(|host| Some((&host.name, host.seen.as_ref().ok()?.needs.as_deref()?)));
        read.filter_map(|(name, needs)| Some(HostNeeds { node: cluster.node(name)?, needs })).collect()
    }

    /// The findings, including those that are listed as effects of others.
    pub fn all_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().flat_map(Finding::with_causes)
    }

    /// Whether the components of a master would start again after a reboot. `None` if its files were not read, if
    /// the CA was replaced, or if the reboot would turn on a firewall or SELinux, whose effect is unknown.
    pub fn survives_reboot(&self, host: &HostName) -> Option<bool> {
        let seen = self.host(host).filter(|seen| seen.needs.is_some())?;
        let prevents_start = |finding: &Finding| match finding.code {
            Code::UnitDisabled
            | Code::EtcdUnitDisabled
            | Code::HostReadOnly
            | Code::EtcdForceNewCluster
            | Code::EtcdDataDamaged
            | Code::EtcdDataMissing
            | Code::HostAddressChanged
            | Code::NodeNameChanged
            | Code::ApiNameUnresolved
            | Code::ApiserverWrongEtcd
            | Code::CertOfKubeletLost
            | Code::EtcdUnitMissing => true,
            _ => finding.severity == Severity::Block && matches!(finding.subject, Some(Subject::File(_))),
        };
        let mut own = self.all_findings().filter(|finding| finding.host.as_ref() == Some(host));
        let now = seen.now();
        let files = seen.needs.iter().flat_map(|needs| needs.pairs.iter().map(|pair| &needs.files[&pair.cert]));
        let mut certs = files.filter(|file| !file.readers.is_empty()).filter_map(|file| file.parsed.certs.first());
        let is_stopped = |outage: &Outage| outage.state == State::Unit("inactive".into());
        let keeps_failing = seen.outages.iter().any(|outage| outage.has_own_cause() && !is_stopped(outage));
        let starts = !keeps_failing && !own.any(prevents_start) && certs.all(|cert| cert.valid_at(now));
        let has_new_ca = self.findings.iter().any(|finding| finding.code == Code::CaReplaced);
        if starts && (has_new_ca || !seen.facts.off_until_reboot.is_none()) { None } else { Some(starts) }
    }

    /// The fingerprints of the public keys of all CAs on the reachable hosts.
    pub fn ca_keys(&self) -> std::collections::BTreeSet<String> {
        let files = self.hosts.iter().flat_map(|host| &host.seen).flat_map(HostSeen::all_certificates);
        files.flat_map(super::CertOnDisk::cas).map(|ca| ca.key_fingerprint.clone()).collect()
    }

    /// Whether another process holds the cluster lock.
    pub fn has_active_run(&self) -> bool {
        self.findings.iter().any(|finding| finding.code == Code::RunActive)
    }

    pub fn blocking(&self) -> Vec<Finding> {
        self.findings.iter().filter(|f| f.severity == Severity::Block).cloned().collect()
    }
}

/// Whether a master's kubelet connects to its own host, but not to the apiserver there.
fn uses_local_proxy(cluster: &Cluster, node: &Node, seen: &HostSeen) -> bool {
    let Some(api) = seen.api.as_ref().filter(|api| api.is_on(node.address)) else { return false };
    let bound = seen.components.get(Program::Apiserver).and_then(|apiserver| apiserver.flag("bind-address"));
    let bound = bound.and_then(|address| address.parse::<IpAddr>().ok()).filter(|address| !address.is_unspecified());
    api.port() != cluster.api_port(node) || bound.is_some_and(|address| !api.addresses.contains(&address))
}
