//! The steps that change the hosts of an external etcd. Their order is that for masters, and they come before those.

use std::sync::Arc;

use super::joining;
use crate::{
    cluster::{EtcdRuns, Node},
    engine::SharedStep,
    steps::{
        Ctx,
        backup::{external::External, snapshot::Snapshot},
        clients::lists::{self, MasterList},
        control_plane::rollout::Rollout,
        etcd::{self, conf::UpdateConf, remove::Remove},
        host::{prepare::PrepareHost, retire::Retire},
        kubeadm::member::JoinEtcd,
        step::{on_cluster, on_cluster_as, on_host, on_host_as},
    },
};

/// With etcd's own tools, which also test it. Without a login on its hosts, through its API.
pub(super) fn snapshot(cx: &Arc<Ctx>) -> SharedStep {
    let has_tools = |node: &Node| {
        cx.observed.host(&node.name).and_then(|seen| seen.etcd.as_ref()).is_some_and(|etcd| etcd.version.is_some())
    };
    if cx.cluster.members().all(has_tools) {
        on_cluster(&Arc::new(cx.of_etcd()), Snapshot)
    } else {
        on_cluster(cx, External)
    }
}

pub(super) fn change(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let hosts = &cx.cluster.etcd_hosts;
    if hosts.is_none() {
        return Vec::new();
    }
    let members = &Arc::new(cx.of_etcd());
    let (reached, dead): (Vec<_>, Vec<_>) = hosts.remove.iter().partition(|old| cx.observed.host(&old.name).is_some());
    let (living, broken): (Vec<_>, Vec<_>) = reached.into_iter().partition(|old| cx.observed.works(&cx.cluster, old));
    let mut steps: Vec<_> = dead.into_iter().map(|old| on_host(cx, old, Remove::default())).collect();
    steps.extend(broken.into_iter().map(|old| on_host(cx, old, Retire)));
    // A learner at the old address would refuse the requests of the apiservers.
    if hosts.add.iter().any(|new| cx.cluster.has_old_address(new)) {
        let early = &Arc::new(cx.before_members_join());
        steps.extend(
            serving(cx).answering(cx).map(|node| on_host_as(&lists::MEMBERS_EARLY, early, node, Rollout(serving(cx)))),
        );
    }
    steps.extend(join(members));
    steps.extend(joining::point_clients_at_members(&Arc::new(cx.with_backups_in("members")), serving(cx)));
    steps.extend(living.into_iter().map(|old| on_host(cx, old, Retire)));
    if !hosts.remove.is_empty() && members.cluster.etcd_runs() == EtcdRuns::Unit {
        let later = &Arc::new(members.after_adding());
        steps.push(on_cluster_as(&lists::CONF, later, UpdateConf(MasterList::of(&later.cluster))));
    }
    steps
}

/// `members` is [`Ctx::of_etcd`].
fn join(members: &Arc<Ctx>) -> Vec<SharedStep> {
    let new = &members.cluster.masters.add;
    if !new.is_empty() && members.cluster.etcd_runs() == EtcdRuns::Unit {
        return joining::join_etcd_as_unit(members, &MasterList::of(&members.cluster));
    }
    let as_pod = |node: &Node| {
        [
            on_host(members, node, PrepareHost),
            on_host(members, node, etcd::kubelet::Kubelet),
            on_host(members, node, etcd::own_certs::OwnCerts),
            on_host(members, node, JoinEtcd),
        ]
    };
    new.iter().flat_map(as_pod).collect()
}

/// The masters whose apiservers run, before any master changes.
fn serving(cx: &Ctx) -> MasterList {
    let serving = cx.cluster.masters.keep.iter().chain(cx.living()).cloned().collect();
    MasterList { serving, new: Vec::new(), gone: Vec::new() }
}
