//! Tells which host an etcd member or a node belongs to. Findings and steps must agree on that, so both ask here.

use std::net::IpAddr;

use super::{HostSeen, NodeSeen, Ready, kubelet::host_in};
use crate::{
    cluster::{Cluster, Node},
    remote::{
        etcd::{Member, Membership},
        script::processes::Program,
    },
};

/// The host that a member runs on.
pub(super) fn owner<'a>(cluster: &'a Cluster, member: &Member) -> Option<&'a Node> {
    // Until its start, a member is only its URL. With another one, the host's etcd could not join as this member.
    if !member.started() {
        return cluster.hosts().find(|node| member.peer_urls.contains(&cluster.peer_url(node)));
    }
    let urls = if dns_urls(member) { &member.client_urls } else { &member.peer_urls };
    let by_address = |node: &&Node| urls.iter().any(|url| host_in(url).parse() == Ok(node.address));
    let by_name = |node: &&Node| {
        let mut names = member.peer_urls.iter().map(|url| host_in(url)).chain([member.name.clone()]);
        dns_urls(member) && names.any(|name| is_named(node, &name))
    };
    // An empty machine with the name or the address of a removed master has never started a member.
    let is_old = !member.learner && member.status.is_err();
    let on_host = cluster.hosts().find(|node| member.host.as_ref() == Some(&node.name));
    let is_gone = |old: &&Node| by_address(old) || (on_host.is_none() && by_name(old));
    let removed = if is_old { cluster.etcd().remove.iter().find(is_gone) } else { None };
    removed.or(on_host).or_else(|| cluster.hosts().find(by_address)).or_else(|| cluster.hosts().find(by_name))
}

pub(super) fn member_of<'m>(cluster: &Cluster, seen: &'m Membership, node: &Node) -> Option<&'m Member> {
    seen.members.iter().find(|member| owner(cluster, member).is_some_and(|owner| owner.name == node.name))
}

/// Whether no peer URL contains an IP address.
pub(super) fn dns_urls(member: &Member) -> bool {
    !member.peer_urls.iter().any(|url| host_in(url).parse::<IpAddr>().is_ok())
}

/// Whether this is the name of the host, in any domain.
fn is_named(node: &Node, name: &str) -> bool {
    name.split('.').next() == Some(node.name.plain())
}

/// A master that the cluster file removes, as the preflight check has found it.
pub struct Leaving<'a> {
    pub cluster: &'a Cluster,
    pub host: &'a Node,
    /// `None` if it did not answer.
    pub seen: Option<&'a HostSeen>,
    pub member: Option<&'a Member>,
    /// Whether the master that takes its name is a voter. Then the node with this name is that master's.
    pub is_succeeded: bool,
}

/// Result of the search for the node of a master.
pub enum NodeOf<'n> {
    /// No node has one of its names or addresses.
    Absent,
    Found(&'n NodeSeen),
    /// These nodes can be the master's, or those of other machines.
    Unclear(Vec<&'n NodeSeen>),
}

impl Leaving<'_> {
    pub fn node<'n>(&self, nodes: &'n [NodeSeen]) -> NodeOf<'n> {
        let fits = |node: &&NodeSeen| (self.has_name(node) || self.has_address(node)) && !self.is_of_another(node);
        let fitting: Vec<_> = nodes.iter().filter(|node| node.superseded_by.is_none()).filter(fits).collect();
        let own: Vec<_> = fitting.iter().copied().filter(|node| self.is_own(node)).collect();
        match own[..] {
            [node] => NodeOf::Found(node),
            _ if fitting.is_empty() => NodeOf::Absent,
            _ => NodeOf::Unclear(fitting),
        }
    }

    /// Whether the node has the name from the cluster file, or that of the host's member or kubelet.
    fn has_name(&self, node: &NodeSeen) -> bool {
        let kubelet = self.seen.and_then(|seen| seen.kubelet.as_ref());
        is_named(self.host, &node.name)
            || kubelet == Some(&node.name)
            || self.member.is_some_and(|member| member.name == node.name)
    }

    fn has_address(&self, node: &NodeSeen) -> bool {
        node.has_address(self.host.address)
    }

    /// Whether the node is that of another host in the cluster file.
    fn is_of_another(&self, node: &NodeSeen) -> bool {
        let cluster = self.cluster;
        if cluster.takes_name(self.host).is_some_and(|new| cluster.node_name(new) == node.name) {
            return self.is_succeeded || !self.has_address(node);
        }
        let mut others = cluster.hosts().filter(|other| other.name != self.host.name);
        if self.has_address(node) {
            others.any(|other| cluster.node_name(other) == node.name)
        } else {
            others.any(|other| node.has_address(other.address))
        }
    }

    fn is_own(&self, node: &NodeSeen) -> bool {
        // kubelet can register with the address of another network interface.
        let is_on_host =
            self.seen.is_some_and(|seen| seen.facts.addresses.iter().any(|address| node.has_address(*address)));
        let is_master = node.is_control_plane()
            || self.seen.is_some_and(|seen| seen.has_master_files)
            || (self.member.is_some() && !self.is_worker(node));
        if self.has_name(node) {
            let has_ssh_address = self.host.ssh_address().is_some_and(|address| node.has_address(address));
            is_master && (self.has_address(node) || is_on_host || has_ssh_address)
        } else {
            self.has_address(node) && node.is_control_plane()
        }
    }

    /// Whether the machine serves as a node without the files of a master.
    fn is_worker(&self, node: &NodeSeen) -> bool {
        let runs_kubelet = |seen: &HostSeen| seen.components.runs(Program::Kubelet);
        node.ready == Ready::Yes && self.seen.is_some_and(runs_kubelet)
    }
}
