//! Renews certificates: the files on all hosts first, then what still uses the old ones. Calico's Secret has a client
//! certificate for etcd.

use std::sync::Arc;

use crate::{
    engine::step::SharedStep,
    steps::{
        Ctx, backup,
        renew::{self, foreign::Foreign},
        start,
        task::on_cluster,
    },
};

pub fn steps(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let (foreign, masters) = (Foreign::find(cx), cx.cluster.masters.keep.len());
    let cx = &Arc::new(foreign.leave_out(cx));
    let is_due = cx.has_due();
    // An etcd on hosts of its own has its own backups.
    let snapshot = || (is_due && cx.cluster.etcd_hosts.is_empty()).then(|| on_cluster(cx, backup::Snapshot));
    let all_answer = cx.answering().count() == masters;
    let steps = [
        is_due.then(|| on_cluster(cx, backup::Files)),
        // Its safety check blocks while etcd cannot lose a member. With expired certificates, the repair comes first.
        snapshot().filter(|_| !cx.has_expired()),
        Some(on_cluster(cx, renew::certs::Renew(foreign.clone()))),
        Some(on_cluster(cx, renew::restart::RestartNodes)),
        Some(on_cluster(cx, renew::restart::RestartRest)),
        Some(on_cluster(cx, start::calico_secret::UpdateSecret::ForRenewal)),
        Some(on_cluster(cx, start::pods::RestartPods)),
        snapshot().filter(|_| cx.has_expired() && all_answer),
        Some(on_cluster(cx, renew::verify::Verify(foreign))),
    ];
    steps.into_iter().flatten().collect()
}
