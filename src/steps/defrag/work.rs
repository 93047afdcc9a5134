//! What the steps of one run share: the members to defragment, and the resources that fill them.

use std::sync::{Arc, OnceLock};

use tokio::sync::OnceCell;

use crate::{
    actions::defrag::{Candidate, Compact},
    cluster::Thresholds,
    inspect::{Database, Observed},
    remote::etcd::{Alarm, Member, Membership, Usage},
    steps::prelude::*,
};

/// The databases that need a defragmentation. After a stopped run, the finished ones are not among them.
pub fn due(observed: &Observed) -> Vec<Database> {
    let has_alarm = observed.etcd.iter().flat_map(|seen| &seen.alarms).any(Alarm::is_no_space);
    let is_due = |db: &&Database| {
        db.reaches(Thresholds::USUAL.db_percent.warning) || db.is_fragmented() || (has_alarm && db.quota.is_none())
    };
    let mut all = observed.databases();
    let Some(smallest) = all.iter().filter(is_due).map(|db| db.size).min() else { return Vec::new() };
    // One just below the threshold would be due tomorrow.
    all.retain(|db| db.size >= smallest / 4 * 3);
    all
}

fn absent_names(observed: &Observed) -> Vec<String> {
    let members = observed.etcd.iter().flat_map(|seen| &seen.members);
    members.filter(|member| observed.absent_members.contains(&member.id)).map(|member| member.name.clone()).collect()
}

pub struct Work {
    pub candidates: Arc<[Candidate]>,
    /// To the revision of the preflight check, so that the plan stays the same while clients write.
    pub(super) compact: Compact,
    /// The names of the members that the run leaves out.
    pub(super) absent: Vec<String>,
    /// Whether it runs even if it frees up little space.
    pub(super) is_forced: bool,
    usage: OnceCell<Result<Usage>>,
}

impl Work {
    pub fn new(observed: &Observed, is_forced: bool) -> Self {
        let databases = if is_forced { observed.databases() } else { due(observed) };
        let candidate = |Database { id, name, size, .. }| Candidate { id, name, size, size_after: OnceLock::new() };
        let statuses = observed.etcd.iter().flat_map(|seen| &seen.members).flat_map(|member| &member.status);
        Self {
            candidates: databases.into_iter().map(candidate).collect(),
            compact: Compact {
                revision: statuses.map(|status| status.revision).min().unwrap_or(1),
                absent: observed.absent_members.clone(),
            },
            absent: absent_names(observed),
            is_forced,
            usage: OnceCell::new(),
        }
    }

    pub(super) fn open(&self) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(|candidate| candidate.is_open())
    }

    /// Read once in a run.
    pub(super) async fn usage(&self, cx: &Ctx) -> &Result<Usage> {
        let read = || async {
            let seen = cx.membership().await?;
            Ok(cx.etcd.usage(&seen, follower(&seen)?).await?)
        };
        self.usage.get_or_init(read).await
    }

    /// The repair also works without these numbers.
    pub(super) async fn show_usage(&self, cx: &Ctx, plan: &mut Plan) {
        match self.usage(cx).await {
            Ok(usage) => plan.view.usage = Some(usage.clone()),
            Err(why) => plan.warn(tr!("cannot count the resources in etcd: {why}", why)),
        }
    }
}

/// A member for long reads: the leader only if there is no other.
pub(in crate::steps) fn follower(seen: &Membership) -> Result<&Member> {
    let voters = seen.members.iter().filter(|member| member.in_quorum() && !member.learner);
    voters.min_by_key(|member| seen.leader() == Some(member.id)).map_or_else(|| fail(tr!("etcd has no leader")), Ok)
}
