//! The masters and the hosts of etcd, before and after a change.

use std::net::IpAddr;

use crate::{
    cluster::{Cluster, HostName, Node, Role, SshSettings},
    inspect::Observed,
    remote::etcd::Membership,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Stays,
    Added,
    Removed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Host {
    /// That of its node.
    pub name: String,
    pub address: IpAddr,
    pub ssh: SshSettings,
    pub fate: Fate,
    pub is_master: bool,
    pub runs_etcd: bool,
    /// Name of its member after the change. `None` for a static pod, which has the name of its node.
    pub member: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Roster {
    pub(super) hosts: Vec<Host>,
    pub(super) is_undo: bool,
}

impl Roster {
    /// `before` is from the start of the last run, and `after` from its end. For an undo, `undone` are the hosts whose
    /// addition it has reversed.
    pub fn of(cluster: &Cluster, before: &Observed, after: &Membership, undone: Option<&[HostName]>) -> Self {
        let host = |node: &Node| {
            let is_master = !cluster.is_etcd_host(node);
            let runs_etcd = cluster.has_etcd(node);
            let member = after.members.iter().find(|member| before.owner(cluster, member) == Some(node));
            let was_member = before.member(cluster, node).is_some();
            let is_undone = undone.is_some_and(|hosts| hosts.contains(&node.name));
            let is_in = match node.role {
                _ if runs_etcd => member.is_some(),
                Role::Removed => undone.is_some(),
                Role::New => undone.is_none(),
                _ => !is_undone,
            };
            let fate = match is_in {
                true if node.role == Role::New || (runs_etcd && !was_member) => Fate::Added,
                true => Fate::Stays,
                false if node.role == Role::Removed || was_member || is_undone => Fate::Removed,
                false => return None,
            };
            let member = member.filter(|_| !cluster.layout(node).etcd.is_pod()).map(|member| member.name.clone());
            let name = cluster.node_name(node);
            Some(Host { name, address: node.address, ssh: cluster.ssh_for(node), fate, is_master, runs_etcd, member })
        };
        let hosts = cluster.hosts().filter(|node| node.role != Role::Worker).filter_map(host).collect();
        Self { hosts, is_undo: undone.is_some() }
    }

    pub fn has_change(&self) -> bool {
        self.hosts.iter().any(|host| host.fate != Fate::Stays)
    }

    pub(super) fn with(&self, fate: Fate) -> impl Iterator<Item = &Host> {
        self.hosts.iter().filter(move |host| host.fate == fate)
    }
}
