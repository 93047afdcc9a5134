//! What the run logs tell about earlier runs: which one to continue, and what an undo reverses.

mod report;
mod runs;
mod undoable;

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

use futures::future::join_all;

pub(super) use self::runs::Continued;
use self::runs::{ActivityKind, latest_in, read_runs, split_by_file};
pub use self::{report::FullReport, runs::Runs, undoable::begun};
use super::{Goal, RunLogs, Undo};
use crate::{
    cluster::{BackupName, Cluster},
    engine::About,
    guard::Identity,
    remote::Reader,
};

/// The runs under the name of a cluster, sorted by the live cluster: two clusters can have the same name.
pub struct History {
    cluster: Arc<Cluster>,
    own: Vec<Runs>,
    foreign: Vec<ForeignRuns>,
}

/// Runs on another cluster.
pub(super) struct ForeignRuns {
    pub runs: Runs,
    /// How that cluster differs.
    pub why: String,
}

impl History {
    pub(super) async fn read(
        run_logs: &dyn RunLogs,
        cluster: &Arc<Cluster>,
        now: &Identity,
        remote: &Reader,
    ) -> Result<Self, String> {
        let all = read_runs(run_logs, cluster)?;
        let mut backups = BTreeSet::new();
        if all.iter().any(|runs| runs.identity.is_none() && runs.has_changes()) {
            let reads = cluster.masters.target().map(|master| remote.on(&master.name).names(&cluster.backup_dir));
            backups.extend(join_all(reads).await.into_iter().flatten().flatten());
        }
        let mut history = Self { cluster: cluster.clone(), own: Vec::new(), foreign: Vec::new() };
        for runs in all {
            match runs.difference(now, &backups) {
                None => history.own.push(runs),
                Some(why) => history.foreign.push(ForeignRuns { runs, why }),
            }
        }
        Ok(history)
    }

    /// The runs that an undo reverses.
    pub(super) fn latest(&self) -> Option<&Runs> {
        latest_in(&self.own).map(|at| &self.own[at])
    }

    /// The latest runs, if they have begun the same work as `new` and have not reached the `last` step.
    pub(super) fn unfinished(&self, new: &BackupName, last: &About) -> Option<&Runs> {
        self.latest().filter(|runs| runs.is_unfinished(new, last, &self.cluster))
    }

    /// The last runs, with or without steps to undo, if they have recently begun the same work as `new` and have ended early.
    pub(super) fn just_stopped(&self, new: &BackupName) -> Option<&Runs> {
        let runs = self.own.last()?;
        let name = BackupName::parse(&runs.backup_name)?;
        (name.has_same_work(new) && name.is_recent(new.at) && !runs.is_complete).then_some(runs)
    }

    /// The runs that the operator wants to undo if this cluster was never changed from here.
    pub(super) fn mistaken(&self) -> Option<&ForeignRuns> {
        if self.own.iter().any(|runs| runs.has_approval) {
            return None;
        }
        self.foreign.iter().rfind(|foreign| foreign.runs.undoable > 0)
    }

    pub(super) fn with_backup(&self, name: &str) -> Option<&Runs> {
        self.own.iter().find(|runs| runs.backup_name == name)
    }
}

/// The cluster file that the latest run has used.
pub fn cluster_file(run_logs: &dyn RunLogs) -> Option<PathBuf> {
    let all = read_runs(run_logs, &Cluster::default()).ok()?;
    Some(all[latest_in(&all)?].logs.first()?.cluster_file.clone())
}

/// Whether there is something to undo or to continue.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Summary {
    /// Number of steps that an undo reverses.
    pub undoable: usize,
    pub stopped: Option<Stopped>,
}

/// The last run, which has ended early.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stopped {
    pub goal: Goal,
    /// Number of its finished steps.
    pub done: usize,
}

pub fn summary(run_logs: &dyn RunLogs, cluster: &Cluster) -> Summary {
    let (own, others) = split_by_file(read_runs(run_logs, cluster).unwrap_or_default(), cluster);
    // The file can have other addresses by now. Only the live cluster tells whose run logs these are.
    let all = if own.is_empty() { others } else { own };
    let undoable = all.iter().rfind(|runs| runs.has_changes()).map_or(0, |runs| runs.undoable);
    Summary { undoable, stopped: find_stopped(&all) }
}

fn find_stopped(all: &[Runs]) -> Option<Stopped> {
    let (runs, last) =
        all.iter().filter_map(|runs| Some((runs, runs.last_activity?))).max_by_key(|(_, last)| last.at)?;
    match last.kind {
        ActivityKind::Change => Some(Stopped { goal: Goal::of_backup(&runs.backup_name), done: runs.finished_steps }),
        ActivityKind::Undo => Some(Stopped { goal: Undo.into(), done: runs.finished_undo_steps }),
        // A complete run ends all earlier ones.
        ActivityKind::Completion => None,
    }
}

#[cfg(test)]
mod tests;
