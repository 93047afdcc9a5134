//! Selects masters by their part in the run.

use std::sync::Arc;

use crate::{
    cluster::Role,
    formats::new_master::{Conversion, Master},
    steps::prelude::*,
};

impl Ctx {
    /// The existing masters that answered the preflight check. It reports the others.
    pub fn answering(&self) -> impl Iterator<Item = &Node> + Clone {
        self.cluster.masters.keep.iter().filter(move |m| self.observed.host(&m.name).is_some())
    }

    /// [`Self::answering`], then the new masters.
    pub fn with_new(&self) -> impl Iterator<Item = &Node> + Clone {
        self.answering().chain(&self.cluster.masters.add)
    }

    /// The masters to remove whose host and etcd member answered the preflight check.
    pub fn living(&self) -> impl Iterator<Item = &Node> {
        let reached = self.cluster.masters.remove.iter().filter(|old| self.observed.host(&old.name).is_some());
        reached.filter(|old| self.observed.works(&self.cluster, old))
    }

    pub fn answering_workers(&self) -> impl Iterator<Item = &Node> {
        self.cluster.workers.iter().filter(|node| self.observed.host(&node.name).is_some())
    }

    /// All hosts that answered the preflight check, and that the run does not remove.
    pub fn staying_hosts(&self) -> impl Iterator<Item = &Node> {
        self.cluster.hosts().filter(|node| node.role != Role::Removed && self.observed.host(&node.name).is_some())
    }

    /// The hosts that can store keys of a rotation: the reachable masters and etcd hosts that stay.
    pub fn vault_hosts(&self) -> impl Iterator<Item = &Node> {
        let of_etcd = self.cluster.etcd_hosts.keep.iter().filter(|node| self.observed.host(&node.name).is_some());
        self.answering().chain(of_etcd)
    }

    /// The existing master that files are copied from.
    pub fn source(&self) -> &Node {
        let chosen = self.observed.source_among(&self.cluster, &self.cluster.masters.keep);
        // Cannot panic: without an existing master there are no steps.
        chosen.unwrap_or_else(|| &self.cluster.masters.keep[0])
    }

    /// The existing host that a new master or a new etcd host is modeled on.
    pub fn source_for(&self, host: &impl AsRef<HostName>) -> &Node {
        let is_of_etcd = self.cluster.etcd_hosts.all().any(|node| node.name == *host.as_ref());
        if is_of_etcd { self.etcd_source() } else { self.source() }
    }

    /// How the files of the source master become those of a new master.
    pub fn conversion_for(&self, node: &Node) -> Conversion {
        let named = |node: &Node| Master { host: node.into(), node_name: self.cluster.node_name(node) };
        Conversion::new(named(self.source()), named(node), MasterList::of(&self.cluster).completion())
    }

    /// The same run after its new masters have joined: they are existing ones then, also for the safety checks.
    #[must_use]
    pub fn after_adding(&self) -> Self {
        let cluster = Arc::new((*self.cluster).clone().adding(|_| false));
        let added = self.cluster.masters.add.iter().map(|node| node.name.clone()).collect();
        Self { cluster, added, ..self.with_backups_in("leave") }
    }

    /// The masters while new ones join: the dead ones have left, and the others serve until the new ones do.
    pub fn while_adding(&self) -> MasterList {
        let mut list = MasterList::of(&self.cluster);
        list.gone.retain(|old| self.living().all(|living| living != old));
        list
    }
}
