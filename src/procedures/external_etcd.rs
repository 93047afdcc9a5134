//! The steps that change the hosts of an external etcd. Their order is that for masters, and they come before those.

use super::{
    Steps,
    clients::{Client, Clients, Stage},
    joining,
    list::Heading,
};
use crate::{
    cluster::Node,
    engine::Phase,
    steps::{
        Ctx,
        clients::lists::MasterList,
        etcd::{self, remove::Remove},
        host::{prepare::PrepareHost, retire::Retire},
        kubeadm::member::JoinEtcd,
    },
};

/// Whether banister can log in to the etcd hosts and use etcd's own tools, which also test a snapshot.
pub(super) fn has_tools(cx: &Ctx) -> bool {
    let has_version = |node: &Node| {
        cx.observed.host(&node.name).and_then(|seen| seen.etcd.as_ref()).is_some_and(|etcd| etcd.version.is_some())
    };
    cx.cluster.members().all(has_version)
}

pub(super) fn change(cx: &Ctx, steps: &mut Steps) {
    let cluster = &cx.cluster;
    let hosts = &cluster.etcd_hosts;
    if hosts.is_none() {
        return;
    }
    let (reached, dead): (Vec<_>, Vec<_>) = hosts.remove.iter().partition(|old| cx.observed.host(&old.name).is_some());
    let (living, broken): (Vec<_>, Vec<_>) = reached.into_iter().partition(|old| cx.observed.works(cluster, old));
    // The apiservers that run before any master changes.
    let serving = cluster.masters.keep.iter().chain(cx.living()).cloned().collect();
    let list = &MasterList { serving, new: Vec::new(), gone: Vec::new(), etcd_hosts: hosts.clone() };

    steps.heading(Heading::Remove).on_each(dead, |_| Remove::default());
    // The last phase begins when no host is left to join.
    if cluster.new_hosts().next().is_none() {
        steps.phase(Phase::WORKERS);
    }
    steps.on_each(broken, |_| Retire);
    // A learner at the old address would refuse the requests of the apiservers.
    if hosts.add.iter().any(|new| cluster.has_old_address(new)) {
        let mut without_new = list.clone();
        without_new.etcd_hosts.add.clear();
        steps.extend(Clients::find(cx, Stage::BeforeMembersJoin).point_at(&without_new, &[Client::Apiservers]));
    }
    if !hosts.add.is_empty() {
        join(cx, steps.heading(Heading::Add));
    }

    if cluster.masters.add.is_empty() {
        steps.phase(Phase::WORKERS);
    }
    steps.extend(Clients::find(cx, Stage::AfterMembersJoin).point_at(list, &Client::OF_MEMBERS));
    steps.heading(if hosts.add.is_empty() { Heading::Remove } else { Heading::CleanUp }).on_each(living, |_| Retire);
    if !hosts.remove.is_empty() {
        steps.extend(Clients::find(cx, Stage::AfterMembersLeave).point_at(list, &[Client::EtcdSettings]));
    }
}

fn join(cx: &Ctx, steps: &mut Steps) {
    if !cx.layout(cx.etcd_source()).etcd.is_pod() {
        joining::join_etcd_as_unit(cx, steps);
        return;
    }
    for node in &cx.cluster.etcd_hosts.add {
        steps.on_host(node, PrepareHost);
        steps.on_host(node, etcd::kubelet::Kubelet);
        steps.on_host(node, etcd::own_certs::OwnCerts);
        // As on a kubeadm master, a static pod joins in the phase `start`.
        steps.phase(Phase::START).on_host(node, JoinEtcd);
    }
}
