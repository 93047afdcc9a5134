//! Takes removed masters out of the lists that clients use. The steps that add masters to these lists do that, too, if their
//! cluster has no new master. So they run once more, under other names and with the cluster before or after the additions.

use std::sync::Arc;

use crate::{
    cluster::{Change, Cluster},
    steps::prelude::*,
};

/// Start of the kinds of these steps.
pub const PREFIX: &str = "leave.";

pub struct Kinds {
    pub proxies: About,
    pub apiserver: About,
    pub calico: About,
    pub pods: About,
}

const fn kinds(phase: Phase) -> Kinds {
    Kinds {
        proxies: About::new("leave.proxies", phase, Risk::Disruptive),
        apiserver: About::new("leave.apiserver", phase, Risk::Disruptive),
        calico: About::new("leave.calico", phase, Risk::Reversible),
        pods: About::new("leave.calico-pods", phase, Risk::Disruptive),
    }
}

/// Before new masters join.
pub const EARLY: Kinds = kinds(Phase::Etcd);
pub const LATE: Kinds = kinds(Phase::Workers);
pub const CONF: About = About::new("leave.etcd-conf", Phase::Workers, Risk::Reversible);

fn with_cluster(cx: &Ctx, cluster: Cluster) -> Arc<Ctx> {
    // The same files change twice, and each change has its own backup.
    Arc::new(Ctx { cluster: Arc::new(cluster), stamp: format!("{}/leave", cx.stamp), ..cx.clone() })
}

pub fn before_adding(cx: &Ctx) -> Arc<Ctx> {
    let masters = Change { add: Vec::new(), ..cx.cluster.masters.clone() };
    with_cluster(cx, Cluster { masters, ..(*cx.cluster).clone() })
}

pub fn after_adding(cx: &Ctx) -> Arc<Ctx> {
    with_cluster(cx, (*cx.cluster).clone().adding(|_| false))
}
