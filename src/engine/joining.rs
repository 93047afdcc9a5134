//! The parts of a plan with which a host joins etcd, whether its etcd is a unit or a static pod.

use std::time::Duration;

use super::plan::{Plan, QuorumChange};
use crate::{
    actions::{
        Etcdctl, UndoAction,
        etcd::{MemberAdd, MemberInSync, MemberPromote},
    },
    cluster::{HostName, Voters},
    remote::etcd::{Member, Membership},
};

/// The time for etcd to start and to respond.
const RESPONDS: Duration = Duration::from_mins(3);

/// A new member fetches the database at least this fast, in bytes per second.
const SLOWEST_FETCH: u64 = 5_000_000;

/// A host that joins etcd. An interrupted run can have added its member already.
pub(crate) struct Joining<'a> {
    pub members: &'a Membership,
    pub host: &'a HostName,
    pub peer_url: String,
    /// Whether all members support learners.
    pub has_learners: bool,
    /// On the host of a current member.
    pub etcdctl: Etcdctl,
}

impl Joining<'_> {
    pub fn member(&self) -> Option<&Member> {
        self.members.by_peer_url(&self.peer_url)
    }

    pub fn is_learner(&self) -> bool {
        self.member().map_or(self.has_learners, |member| member.learner)
    }

    /// The time to start and catch up. It is in whole minutes, so that the plan stays the same while the database changes.
    fn time_limit(&self) -> Duration {
        let sizes = self.members.members.iter().filter_map(|one| u64::try_from(one.status.as_ref().ok()?.db_size).ok());
        RESPONDS + Duration::from_mins(sizes.max().unwrap_or(0) / SLOWEST_FETCH / 60)
    }

    fn in_sync(&self, voter: bool) -> MemberInSync {
        MemberInSync { host: self.host.clone(), peer_url: self.peer_url.clone(), voter }
    }

    pub fn quorum_change(&self) -> QuorumChange {
        let before = self.members.voters();
        let with_healthy = |more: usize| match self.member() {
            Some(_) => before,
            None if self.has_learners => Voters { learners: before.learners + 1, ..before },
            None => Voters { total: before.total + 1, healthy: before.healthy + more, ..before },
        };
        QuorumChange { before, during: with_healthy(0), after: with_healthy(1) }
    }
}

impl Plan {
    /// Adds the member, lets `start` plan the start of its etcd, and waits until that has caught up. The member comes first,
    /// because an etcd that is not a member exits.
    pub(crate) fn join_member(&mut self, new: &Joining<'_>, start: impl FnOnce(&mut Self)) {
        let learner = new.is_learner();
        self.view.quorum = Some(new.quorum_change());
        if new.member().is_none() {
            self.call_etcd(&new.etcdctl, MemberAdd { host: new.host.clone(), peer_url: new.peer_url.clone(), learner });
            if !learner {
                self.warn(tr!(
                    "this etcd version has no learners: {host} counts as a voter as soon as it is added, before it starts",
                    host = new.host
                ));
            }
        }
        start(self);
        self.wait(new.in_sync(!learner), new.time_limit());
    }

    /// Adds the removal of the new member to the undo.
    pub(crate) fn undo_member(&mut self, new: &Joining<'_>) {
        let host = new.etcdctl.host.to_string();
        self.undo(UndoAction::MemberRemove { host, name: new.host.to_string(), peer_url: new.peer_url.clone() });
        if let Some(shown) = self.view.undo.actions.last_mut() {
            shown.short = new.etcdctl.running(&shown.short);
        }
    }

    /// Promotes the learner that this plan or an earlier step has added. It does nothing for a voter.
    pub(crate) fn promote_member(&mut self, new: &Joining<'_>) {
        if !new.is_learner() {
            return;
        }
        let before = new.members.voters();
        let joined = self.view.quorum.map_or(before, |quorum| quorum.after);
        let after = Voters {
            total: joined.total + 1,
            healthy: joined.healthy + 1,
            learners: joined.learners.saturating_sub(1),
        };
        let during = self.view.quorum.map_or(after, |quorum| quorum.during);
        self.view.quorum = Some(QuorumChange { before, during, after });
        self.call_etcd(
            &new.etcdctl,
            MemberPromote { host: new.host.clone(), peer_url: new.peer_url.clone(), deadline: new.time_limit() },
        );
        self.wait(new.in_sync(true), RESPONDS);
    }
}
