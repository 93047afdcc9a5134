//! What the screens show about earlier runs, without reading the cluster.

use std::path::PathBuf;

use super::{
    choice::Choice,
    runs::{ActivityKind, Runs, latest_in, read_runs, split_by_file},
};
use crate::{
    cluster::Cluster,
    engine::Pace,
    procedures::{Goal, RunLogs, Undo},
};

/// The existing cluster file that the latest run has used.
pub fn cluster_file(run_logs: &dyn RunLogs) -> Option<PathBuf> {
    let all = read_runs(run_logs, &Cluster::default()).ok()?;
    let logs = all[latest_in(&all)?].logs.iter().chain(all.iter().rev().flat_map(|runs| &runs.logs));
    // A damaged run log may have lost the path, and that of another machine names a file that is not here.
    logs.map(|log| &log.cluster_file).find(|file| file.is_file()).cloned()
}

/// Whether there is something to undo or to continue.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Summary {
    /// Number of steps that an undo reverses.
    pub undoable: usize,
    /// Why the last change cannot be rolled back.
    pub objection: Option<String>,
    pub stopped: Option<Stopped>,
}

/// The last run, which has ended early.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stopped {
    pub goal: Goal,
    /// Number of its finished steps.
    pub done: usize,
    /// `None` if it had no prompts.
    pub pace: Option<Pace>,
}

pub fn summary(run_logs: &dyn RunLogs, cluster: &Cluster) -> Summary {
    let (own, others) = split_by_file(read_runs(run_logs, cluster).unwrap_or_default(), cluster);
    // The file can have other addresses by now. Only the live cluster tells whose run logs these are.
    let all = if own.is_empty() { others } else { own };
    let choice = Choice::among(&all);
    let objection = choice.objection(None, cluster).map(|finding| finding.what);
    let objection = objection.or_else(|| refusal(choice.runs(None).filter(|runs| runs.undoable > 0)?, cluster));
    let undoable = choice.runs(None).filter(|_| objection.is_none()).map_or(0, |runs| runs.undoable);
    Summary { undoable, objection, stopped: find_stopped(&all) }
}

/// Why the procedure of these runs would refuse their undo, as far as that is known without the hosts.
pub(super) fn refusal(runs: &Runs, cluster: &Cluster) -> Option<String> {
    let goal = Goal::of_known_backup(&runs.backup_name)?;
    if matches!(goal, Goal::Extend(_)) && runs.retention.restores_expired_certs() {
        return Some(tr!("the old CA certificates have expired"));
    }
    let reversal = goal.reversal(cluster)?;
    Some(if reversal.command.is_some() {
        tr!("a CA rotation is rolled back one round at a time")
    } else {
        reversal.text
    })
}

/// The runs with the latest activity, unless that was a completion. A complete run ends all earlier ones.
pub(super) fn last_unfinished(all: &[Runs]) -> Option<(&Runs, ActivityKind)> {
    let (runs, last) =
        all.iter().filter_map(|runs| Some((runs, runs.last_activity?))).max_by_key(|(_, last)| last.at)?;
    (!matches!(last.kind, ActivityKind::Completion)).then_some((runs, last.kind))
}

fn find_stopped(all: &[Runs]) -> Option<Stopped> {
    let (runs, kind) = last_unfinished(all)?;
    let (goal, done) = match kind {
        ActivityKind::Undo => (Undo.into(), runs.finished_undo_steps),
        _ => (Goal::of_backup(&runs.backup_name), runs.finished_steps),
    };
    Some(Stopped { goal, done, pace: runs.pace })
}
