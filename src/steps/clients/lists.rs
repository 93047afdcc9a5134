//! Takes removed masters out of the lists that clients use. The steps that add masters to these lists do that, too, if their
//! cluster has no new master. So they run once more, under other names and with the cluster before or after the additions.

use std::sync::Arc;

use crate::{
    cluster::Change,
    steps::{calico, control_plane, etcd, prelude::*},
};

/// Start of the kinds of these steps.
pub const PREFIX: &str = "leave.";

pub struct Kinds {
    pub proxies: About,
    pub apiserver: About,
    pub calico: About,
    pub pods: About,
}

const fn kinds([proxies, apiserver, calico, pods]: [&'static str; 4]) -> Kinds {
    Kinds {
        proxies: super::proxies::ABOUT.renamed(proxies),
        apiserver: control_plane::rollout::ABOUT.renamed(apiserver),
        calico: calico::endpoints::ENDPOINTS.renamed(calico),
        pods: calico::pods::ABOUT.renamed(pods),
    }
}

/// For dead masters, before new ones join. A run can have both sets.
pub const EARLY: Kinds =
    kinds(["leave.dead-proxies", "leave.dead-apiserver", "leave.dead-calico", "leave.dead-calico-pods"]);
pub const LATE: Kinds = kinds(["leave.proxies", "leave.apiserver", "leave.calico", "leave.calico-pods"]);
pub const CONF: About = etcd::conf::ABOUT.renamed("leave.etcd-conf");

/// The same files change several times, and each change has its own directory for `backups`.
fn with_cluster(cx: &Ctx, cluster: Cluster, backups: &str) -> Arc<Ctx> {
    let cluster = Arc::new(cluster.adding(|_| false));
    Arc::new(Ctx { cluster, backup_name: format!("{}/{backups}", cx.backup_name), ..cx.clone() })
}

/// The `living` masters still serve then.
pub fn before_adding(cx: &Ctx, living: &[&Node]) -> Arc<Ctx> {
    let (serving, remove) = cx.cluster.masters.remove.iter().cloned().partition(|old| living.contains(&old));
    let masters = Change { keep: [cx.cluster.masters.keep.clone(), serving].concat(), add: Vec::new(), remove };
    with_cluster(cx, Cluster { masters, ..(*cx.cluster).clone() }, "dead")
}

pub fn after_adding(cx: &Ctx) -> Arc<Ctx> {
    with_cluster(cx, (*cx.cluster).clone(), "leave")
}
