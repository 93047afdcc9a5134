//! Defragments the members, one at a time.

use std::sync::Arc;

use super::{Work, blockers};
use crate::{
    actions::defrag::{Candidate, DefragmentNext},
    cluster::Voters,
    engine::plan::QuorumChange,
    remote::etcd::Membership,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("defrag.members", Risk::Disruptive, EtcdNeed::NotNeeded);

/// Speed of a defragmentation on a slow disk.
const BYTES_PER_SECOND: u64 = 200 << 20;

pub struct Defragment {
    pub work: Arc<Work>,
    /// Whether the operator has accepted the risk of a version with a known defect.
    pub accepts_risk: bool,
}

impl StepOn<Cluster> for Defragment {
    const ABOUT: &'static About = &ABOUT;
    type State = Membership;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Membership> {
        cx.membership().await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, _: &Membership) -> Probe {
        if self.work.open().next().is_none() {
            return Probe::Done(join(self.work.candidates.iter().filter_map(Candidate::result)));
        }
        Probe::Todo(tr!("not defragmented yet: {names}", names = join(self.work.open().map(|open| &open.name))))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Membership, plan: &mut Plan) -> Result<()> {
        let work = &self.work;
        work.show_usage(cx, plan).await;
        let all = work.candidates.len();
        for done in all - work.open().count()..all {
            plan.call_etcd(
                &cx.etcdctl(),
                DefragmentNext {
                    candidates: work.candidates.clone(),
                    compacted: work.compact.clone(),
                    number: done + 1,
                },
            );
        }
        plan.view.hosts.extend(work.open().filter_map(|open| seen.by_id(open.id)?.host.clone()));
        show_pause(cx, work, seen.voters(), plan);
        warn(cx, &seen, plan);
        for name in &work.absent {
            plan.warn(tr!("{name} is down, and will not be defragmented", name));
        }
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let seen = cx.membership().await?;
        Ok([blockers::of_members(&cx.observed, &seen), blockers::of_disks(cx, &self.work, &seen).await?].concat())
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let seen = cx.membership().await?;
        let mut findings = blockers::of_disks(cx, &self.work, &seen).await?;
        findings.extend(blockers::of_current_data(cx, &self.work, &seen).await);
        findings.extend(blockers::of_version(cx, &seen).filter(|_| !self.accepts_risk));
        Ok(findings)
    }
}

fn show_pause(cx: &Ctx, work: &Work, before: Voters, plan: &mut Plan) {
    let time = |open: &Candidate| open.size / BYTES_PER_SECOND + 1;
    let seconds = work.open().map(time).max().unwrap_or_default();
    let during = Voters { healthy: before.healthy.saturating_sub(1), ..before };
    plan.view.expected = Duration::from_secs(work.open().map(time).sum());
    plan.view.quorum = Some(QuorumChange { before, during, after: before });
    plan.view.unavailable = Some(if during.margin() < 0 {
        plan.warn(if work.absent.is_empty() {
            tr!("the Kubernetes API pauses, because etcd has only one voter"
                | "the Kubernetes API pauses, because etcd needs each of its {n} voters" % before.total)
        } else {
            tr!(
                "the Kubernetes API pauses: without {names}, etcd needs each of the other voters",
                names = join(&work.absent)
            )
        });
        tr!("etcd and the Kubernetes API, for about {seconds} s per member; pods keep running", seconds)
    } else if cx.cluster.etcd_runs() == EtcdRuns::StaticPod {
        tr!("one etcd member and its apiserver at a time, for about {seconds} s each; the leader is last", seconds)
    } else {
        tr!("one etcd member at a time, for about {seconds} s each; the leader is last", seconds)
    });
}

fn warn(cx: &Ctx, seen: &Membership, plan: &mut Plan) {
    if let Some(risk) = blockers::of_version(cx, seen) {
        plan.warn(risk.what);
    }
    let unread = cx.observed.databases_in(seen).into_iter().filter(|db| blockers::readable_host(cx, db).is_none());
    let names = join(unread.map(|db| db.name));
    if !names.is_empty() {
        plan.warn(tr!(
            "cannot log in to {names}: check that the disk has space for a second copy of the database",
            names
        ));
    }
}
