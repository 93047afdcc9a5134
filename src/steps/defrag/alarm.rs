//! Clears the NOSPACE alarm, and verifies writes and data.

use std::sync::{Arc, atomic::Ordering};

use super::{Work, blockers};
use crate::{
    actions::alarm::{ClearNoSpace, TestWrites},
    inspect::{differing_hashes, has_comparable_hashes},
    remote::etcd::Membership,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("defrag.alarm", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct ClearAlarm {
    pub work: Arc<Work>,
    pub test: TestWrites,
}

impl StepOn<Cluster> for ClearAlarm {
    const ABOUT: &'static About = &ABOUT;
    type State = Membership;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Membership> {
        cx.membership().await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Membership) -> Probe {
        match seen.alarms.first() {
            Some(alarm) => Probe::Todo(tr!("alarm {kind} is active", kind = alarm.kind)),
            None if self.test.has_passed.load(Ordering::SeqCst) => {
                Probe::Done(tr!("each member accepts writes, and no alarm is active"))
            }
            None => Probe::Todo(tr!("writes are not tested yet")),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Membership, plan: &mut Plan) -> Result<()> {
        let mut test = self.test.clone();
        if seen.alarms.is_empty() {
            test.watch = Duration::ZERO;
        } else {
            plan.call_etcd(&cx.etcdctl(), ClearNoSpace);
        }
        plan.view.expected += test.watch;
        plan.call_etcd(&cx.etcdctl(), test);
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let seen = cx.membership().await?;
        let mut findings = blockers::of_members(&cx.observed, &seen);
        // Below its quota, etcd can write for a while, which is better than not at all.
        if let Some(full) = cx.observed.databases_in(&seen).iter().find(|db| db.reaches(100)) {
            findings.push(blockers::too_full(cx, &self.work, &seen, full.to_string()).await);
        }
        Ok(findings)
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        blockers::now(cx).await
    }

    fn remarks(&self, _: &Ctx, seen: &Membership) -> Vec<Remark> {
        let task = |name: &String| {
            tr!(
                "{name} was down and was not defragmented. If it comes back with its old data, run `banister defrag` again.",
                name
            )
        };
        let hashes = (!has_comparable_hashes(seen)).then(|| {
            tr!("whether the members hold the same data, because these etcd versions do not provide comparable hashes")
        });
        self.work.absent.iter().map(task).map(Remark::Task).chain(hashes.map(Remark::NotTested)).collect()
    }

    async fn verify(&self, cx: &Ctx, _: &Cluster, seen: Membership, found: String) -> Result<Vec<String>> {
        let mut results = vec![found];
        results.extend(cx.observed.databases_in(&seen).iter().map(ToString::to_string));
        let mut findings = blockers::of_members(&cx.observed, &seen);
        if has_comparable_hashes(&seen) {
            let hashes = cx.etcd.same_hash().await?;
            findings.extend(differing_hashes(&hashes));
            results.push(hashes.to_string());
        }
        if findings.is_empty() { Ok(results) } else { Err(ActionError::Blocked(findings)) }
    }
}
