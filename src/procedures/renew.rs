//! Renews certificates: the files on all hosts first, then what still uses the old ones. Calico's Secret has a client
//! certificate for etcd.

use std::sync::Arc;

use crate::{
    engine::step::SharedStep,
    steps::{
        Ctx, backup, calico,
        certs::{self, foreign::Foreign},
        step::on_cluster,
    },
};

pub fn steps(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let foreign = Foreign::find(cx);
    let masters = cx.cluster.masters.keep.len();
    let cx = &Arc::new(foreign.leave_out(cx));
    let is_due = cx.has_due();
    // An etcd on hosts of its own has its own backups.
    let snapshot = || (is_due && cx.cluster.etcd_hosts.is_empty()).then(|| on_cluster(cx, backup::Snapshot));
    let all_answer = cx.answering().count() == masters;
    let steps = [
        is_due.then(|| on_cluster(cx, backup::Files)),
        // Its safety check blocks while etcd cannot lose a member. With expired certificates, the repair comes first.
        snapshot().filter(|_| !cx.has_expired()),
        Some(on_cluster(cx, certs::renew::Renew(foreign.clone()))),
        Some(on_cluster(cx, certs::restart::RestartNodes)),
        Some(on_cluster(cx, certs::restart::RestartRest)),
        Some(on_cluster(cx, calico::secret::UpdateSecret::ForRenewal)),
        Some(on_cluster(cx, calico::pods::RestartPods)),
        snapshot().filter(|_| cx.has_expired() && all_answer),
        Some(on_cluster(cx, certs::verify::Verify(foreign))),
    ];
    steps.into_iter().flatten().collect()
}
