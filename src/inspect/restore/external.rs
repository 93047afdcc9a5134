//! A restore treats the hosts of an external etcd like masters that have only etcd. The real masters are its clients: they
//! stop before the restore, and start after it.

use std::sync::Arc;

use super::{Lost, limits::check_off};
use crate::{
    cluster::{Change, Node, Role},
    inspect::{Checked, Components, Finding},
    remote::Reader,
};

/// A reachable master of a cluster with an external etcd.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Served {
    pub node: Node,
    pub components: Components,
}

#[derive(Default)]
pub(super) struct Masters {
    pub served: Vec<Served>,
    pub lost: Vec<Lost>,
    pub blockers: Vec<Finding>,
}

/// Makes the etcd hosts the masters of `checked`, and lists the real masters among its workers.
pub(super) async fn swap_roles(checked: &mut Checked, remote: &Reader) -> Masters {
    let mut masters = Masters::default();
    if !checked.cluster.has_external_etcd() {
        return masters;
    }
    masters.blockers = super::of_preflight(checked);
    let cluster = Arc::make_mut(&mut checked.cluster);
    for node in &cluster.masters.keep {
        match checked.observed.host(&node.name) {
            Some(seen) => masters.served.push(Served { node: node.clone(), components: seen.components.clone() }),
            None => masters.lost.push(Lost { name: node.name.clone(), address: Some(node.address) }),
        }
    }
    if let Some(first) = masters.served.first() {
        masters.blockers.extend(check_off(cluster, remote, &first.node.name, &masters.lost).await);
    }
    let as_workers = cluster.masters.keep.iter().map(|node| Node { role: Role::Worker, ..node.clone() });
    cluster.workers = as_workers.chain(cluster.workers.iter().cloned()).collect::<Vec<_>>().into();
    let Change { keep, remove, .. } = std::mem::take(&mut cluster.etcd_hosts);
    let keep = keep.into_iter().map(|node| Node { role: Role::Existing, ..node }).collect();
    cluster.masters = Change { keep, add: Vec::new(), remove };
    masters
}
