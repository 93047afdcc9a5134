//! Selects masters by their part in the run.

use std::sync::Arc;

use crate::{
    cluster::{Installed, Role},
    formats::new_master::Who,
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

    /// The addresses of the hosts that a restore has found lost or empty. Their restored Nodes are even Ready at first.
    pub fn offline_in_restore(&self) -> Vec<std::net::IpAddr> {
        let Some(recovery) = &self.observed.recovery else { return Vec::new() };
        let unreachable = self.cluster.workers.iter().filter(|worker| self.observed.host(&worker.name).is_none());
        let listed = unreachable.chain(&self.cluster.masters.remove).map(|node| node.address);
        let all = listed.chain(recovery.record.lost.iter().copied());
        all.filter(|address| self.staying_hosts().all(|host| host.address != *address)).collect()
    }

    /// Whether a restore keeps the Node of an offline host. A rollout would wait for the pod there forever.
    pub fn keeps_offline_nodes(&self) -> bool {
        let Some(recovery) = &self.observed.recovery else { return false };
        self.offline_in_restore().into_iter().any(|address| !recovery.has_left(address))
    }

    /// All hosts that answered the preflight check, and that the run does not remove.
    pub fn staying_hosts(&self) -> impl Iterator<Item = &Node> {
        self.cluster.hosts().filter(|node| node.role != Role::Removed && self.observed.host(&node.name).is_some())
    }

    /// Whether a new member gets certificates of its own. Copies of a master get those of the others, with more addresses.
    pub fn has_own_certs(&self) -> bool {
        self.cluster.installed() == Installed::Kubeadm || self.source().role == Role::Etcd
    }

    /// The source master as etcd's files name it.
    pub fn source_in_files(&self) -> Node {
        let source = self.source();
        Node { name: self.layout(source).name_in_files(&source.name), ..source.clone() }
    }

    /// The same run for the steps that only concern an external etcd: its hosts take the place of the masters.
    #[must_use]
    pub fn of_etcd(&self) -> Self {
        let mut cluster = (*self.cluster).clone();
        cluster.masters = std::mem::take(&mut cluster.etcd_hosts);
        let mut cx = Self { cluster: Arc::new(cluster), ..self.clone() };
        let layout = cx.layout(cx.source()).clone();
        Arc::make_mut(&mut cx.cluster).layouts.set_usual(layout);
        cx
    }

    /// The same run while an external etcd has lost its dead members, and has no new ones yet.
    #[must_use]
    pub fn before_members_join(&self) -> Self {
        let mut cluster = (*self.cluster).clone();
        cluster.etcd_hosts.add.clear();
        Self { cluster: Arc::new(cluster), ..self.with_backups_in("dead-members") }
    }

    /// The existing master that files are copied from.
    pub fn source(&self) -> &Node {
        let chosen = self.observed.source_among(&self.cluster, &self.cluster.masters.keep);
        // Cannot panic: without an existing master there are no steps.
        chosen.unwrap_or_else(|| &self.cluster.masters.keep[0])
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

    /// Names and addresses of the source master, of `node` and of all masters.
    pub fn who(&self, node: &Node) -> Who {
        self.who_among(&MasterList::of(&self.cluster), node)
    }

    /// Like [`Self::who`], with the masters of a list.
    pub fn who_among(&self, masters: &MasterList, node: &Node) -> Who {
        let names = |n: &Node| (n.name.to_string(), self.cluster.node_name(n), n.address);
        Who {
            source: names(self.source()),
            new_master: names(node),
            existing: masters.serving.iter().map(|n| (n.name.to_string(), n.address)).collect(),
            all: masters.listed().map(|n| n.address).collect(),
        }
    }
}
