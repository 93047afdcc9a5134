//! The rules for choosing among copies of etcd's data that may belong to different histories. They do no I/O.

use jiff::SignedDuration;

use super::examine::BUMP;
use crate::backups::{KubeSystem, Lineage, Listed, Point, Suspicion};

/// Seconds for which a new cluster beside the data of an older one is assumed to be an accident.
const YOUNG: i64 = 24 * 3600;
/// Seconds of use after which even a suspect cluster may have valuable data, so that the operator must choose.
const ESTABLISHED: i64 = 30 * YOUNG;
/// The amount by which clocks and the last writes of members can differ.
const SAME_TIME: SignedDuration = SignedDuration::from_mins(10);
/// Files and Leases give their times in whole seconds.
const ROUNDING: SignedDuration = SignedDuration::from_secs(2);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// An etcd runs or starts with it.
    Current,
    /// Its time is exact, and comes from the clock of this machine.
    Backup,
    Other,
}

#[derive(Debug, Clone)]
pub(super) struct Candidate {
    /// The value for `--snapshot`.
    pub name: String,
    pub kind: Kind,
    pub point: Point,
    pub lineage: Lineage,
    /// Whether it comes from other hosts than these masters, for example from the test of a restore.
    pub is_foreign: bool,
    /// The raised revision, if it results from the last restore that the masters know of.
    pub restored_here: Option<i64>,
}

impl Candidate {
    pub fn of_backup(listed: &Listed, is_foreign: bool) -> Self {
        Self {
            name: listed.path.display().to_string(),
            kind: Kind::Backup,
            point: listed.point(),
            lineage: listed.summary.lineage.clone().unwrap_or_default(),
            is_foreign,
            restored_here: None,
        }
    }

    /// Returns the reason why this one must not be chosen, whatever its revision. `now` is in seconds since the epoch.
    pub fn rejection(&self, all: &[Self], now: i64) -> Option<String> {
        let witnesses: Vec<_> = all.iter().filter(|other| self.is_foreign || !other.is_foreign).collect();
        if self.is_empty_start(&witnesses, now) {
            return Some(match self.kind {
                Kind::Current => tr!("etcd has started empty here, after its data was lost"),
                Kind::Backup | Kind::Other => tr!("it comes from an etcd that had started empty"),
            });
        }
        let is_replaced = self.kind != Kind::Current && witnesses.iter().any(|other| other.replaces(self));
        is_replaced.then(|| tr!("it belongs to an earlier history, which --accept-new-history has replaced"))
    }

    fn is_empty_start(&self, all: &[&Self], now: i64) -> bool {
        let history = &self.point.history;
        let (same, others): (Vec<&Self>, Vec<&Self>) =
            all.iter().partition(|other| other.point.history.kube_system == history.kube_system);
        let last_backup = all.iter().max_by_key(|one| one.lineage.sequence);
        let continues_accepted =
            last_backup.is_some_and(|last| last.is_accepted() && self.point.continues(&last.point));
        match history.kube_system {
            KubeSystem::Unknown => false,
            _ if self.is_restored() || self.is_accepted() || continues_accepted => false,
            KubeSystem::Absent => {
                let has_more = |other: &&Self| other.point.revision > self.point.revision;
                others.iter().any(|other| other.point.history.created().is_some() || has_more(other))
                    || (self.point.revision <= 1 && same.iter().any(has_more))
            }
            KubeSystem::Present { created, .. } => {
                let is_wanted = same.iter().any(|one| one.lineage.accepted.is_some() || one.is_restored());
                let is_reported = same.iter().any(|one| one.lineage.suspicion == Some(Suspicion::OtherCluster));
                let is_established = same.iter().any(|one| one.point.time.as_second() - created > ESTABLISHED);
                let has_predecessor = others.iter().any(|other| {
                    self.point.break_since(&other.point) == Some(Suspicion::OtherCluster)
                        && other.point.history.created() < Some(created)
                });
                has_predecessor && !is_wanted && (now - created < YOUNG || (is_reported && !is_established))
            }
        }
    }

    /// Whether no apiserver has written to it, and the operator has not chosen it before.
    pub fn lacks_objects(&self) -> bool {
        self.point.history.kube_system == KubeSystem::Absent && !self.is_restored() && !self.is_accepted()
    }

    fn is_accepted(&self) -> bool {
        self.lineage.accepted.is_some() && self.lineage.suspicion.is_none()
    }

    fn is_restored(&self) -> bool {
        self.restored_here.or(self.lineage.restored).is_some()
    }

    /// Whether the operator has accepted this history in place of that of `other`.
    fn replaces(&self, other: &Self) -> bool {
        self.lineage.suspicion.is_none()
            && self.lineage.accepted.is_some_and(|accepted| other.lineage.sequence < accepted)
            && other.point.time < self.point.time
            && !self.point.continues(&other.point)
    }

    /// Whether a higher revision is not enough to prefer this one to `lower`.
    pub fn conflicts_with(&self, lower: &Self) -> bool {
        if self.restored_here.is_some_and(|first| lower.point.revision < first) && lower.kind != Kind::Backup {
            return false;
        }
        let gap = self.point.break_since(&lower.point);
        if gap.is_none() && self.kind == Kind::Current && lower.kind == Kind::Current {
            return false;
        }
        let reverse_gap = lower.point.break_since(&self.point).filter(|_| lower.point.time > self.point.time);
        let is_other_cluster = [gap, reverse_gap].contains(&Some(Suspicion::OtherCluster))
            || (lower.kind == Kind::Backup && self.point.history.may_have_lost_kube_system(&lower.point.history));
        let has_forked = gap.is_some() || self.point.revision - lower.point.revision > BUMP / 2;
        let tolerance = match (self.kind, lower.kind) {
            (Kind::Backup, Kind::Backup) => SignedDuration::ZERO,
            _ if has_forked => ROUNDING,
            _ => SAME_TIME,
        };
        let is_older =
            self.point.revision > lower.point.revision && lower.point.time.duration_since(self.point.time) > tolerance;
        let is_from_elsewhere = lower.kind == Kind::Current || (self.is_foreign && !lower.is_foreign);
        // A restore shows that the operator wanted this data, but they may not have had the backup of the original cluster.
        let is_wanted = self.is_restored() && !self.point.history.has_started_after(&lower.point.history);
        is_older || (is_other_cluster && !is_wanted) || (has_forked && is_from_elsewhere)
    }

    /// The latest of the candidates with a lower revision that the operator may want instead of this one.
    pub fn rival<'c>(&self, lower: &'c [Self]) -> Option<&'c Self> {
        let is_safer = |other: &Self| self.lineage.suspicion.is_some() && other.lineage.suspicion.is_none();
        let rivals = lower.iter().filter(|other| self.conflicts_with(other) || is_safer(other));
        rivals.max_by_key(|other| (other.point.time, other.point.revision))
    }
}
