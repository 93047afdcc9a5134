//! Summarizes the run logs of each change. A log can be many megabytes long, so only one is in memory at a time.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use jiff::Timestamp;

use super::{choice::Effects, outdated::Retention, undoable::Undoable};
use crate::{
    cluster::{BackupName, Cluster},
    engine::{
        About, Pace, extend_ledger,
        run_log::{Line, Record, VERSION, current_kind},
        undo::{Begun, keep_etcd_data, undone},
    },
    guard::{Identity, Ledger},
    procedures::RunLogs,
};

/// A summary of all runs that share one backup directory.
#[derive(Default)]
pub struct Runs {
    pub backup_name: String,
    backup_dir: PathBuf,
    /// `None` for run logs before format 4. Its hosts include only those at the address of a current master.
    pub(super) identity: Option<Identity>,
    /// Oldest first.
    pub(super) logs: Vec<Log>,
    /// The number of steps that an undo reverses.
    pub(super) undoable: usize,
    pub(super) has_permanent_change: bool,
    pub(super) effects: Effects,
    /// The cluster-wide steps that have succeeded since the last undo action.
    reached: BTreeSet<String>,
    pub(super) has_approval: bool,
    pub(super) is_complete: bool,
    pub(super) retention: Retention,
    pub(super) last_time: Option<Timestamp>,
    pub(super) last_activity: Option<Activity>,
    pub(super) finished_steps: usize,
    pub(super) finished_undo_steps: usize,
    /// The pace of the last approval.
    pub(super) pace: Option<Pace>,
}

/// The log of one run.
#[derive(Default)]
pub(super) struct Log {
    pub name: PathBuf,
    /// As `user@host`.
    pub operator: String,
    pub last_step: Option<LastStep>,
    pub last_time: Option<Timestamp>,
    /// It is false if the run was killed, or is still working.
    pub has_ended: bool,
    pub cluster_file: PathBuf,
    pub began: Option<Timestamp>,
    /// Why some of its lines cannot be read.
    pub damage: Option<String>,
}

/// The last step that a run has begun.
pub(super) struct LastStep {
    pub name: String,
    pub has_succeeded: bool,
}

impl Log {
    fn of(name: PathBuf, lines: &[Line], damage: Option<String>) -> Self {
        let mut log =
            Self { name, damage, last_time: lines.last().and_then(|line| line.at.parse().ok()), ..Self::default() };
        for Line { at, record, .. } in lines {
            match record {
                Record::Run { file, operator, .. } if log.operator.is_empty() => {
                    (log.cluster_file, log.operator, log.began) = (file.clone(), operator.clone(), at.parse().ok());
                }
                Record::Intent { step, .. } => {
                    log.last_step = Some(LastStep { name: step.clone(), has_succeeded: false });
                }
                Record::Outcome { step, error, .. } => {
                    log.last_step = Some(LastStep { name: step.clone(), has_succeeded: error.is_none() });
                }
                Record::End { .. } => log.has_ended = true,
                _ => {}
            }
        }
        log
    }
}

/// A record that decides whether work is left. A run without an approval has none, because it has changed nothing.
#[derive(Clone, Copy)]
pub(super) struct Activity {
    pub at: Option<Timestamp>,
    pub kind: ActivityKind,
}

#[derive(Clone, Copy)]
pub(super) enum ActivityKind {
    Change,
    Undo,
    Completion,
}

/// What a new run needs from the runs that it continues.
#[derive(Default)]
pub(in crate::procedures) struct Continued {
    pub ledger: Ledger,
    /// The steps that an undo reverses, latest first.
    pub earlier: Vec<Begun>,
}

impl Runs {
    /// Reads the run logs again, and passes the records of each to `visit`, oldest first.
    pub(super) fn replay(&self, run_logs: &dyn RunLogs, mut visit: impl FnMut(Vec<Line>)) -> Result<(), String> {
        for log in &self.logs {
            let mut lines = match log.damage {
                Some(_) => salvage(run_logs, &log.name),
                None => run_logs.read(&log.name)?,
            };
            keep_etcd_data(&mut lines, &self.backup_dir);
            visit(lines);
        }
        Ok(())
    }

    pub(in crate::procedures) fn load(&self, run_logs: &dyn RunLogs) -> Result<Continued, String> {
        let mut ledger = Ledger::default();
        let mut undoable = Undoable::default();
        self.replay(run_logs, |lines| {
            extend_ledger(&mut ledger, &lines);
            undoable.add(&lines);
        })?;
        Ok(Continued { ledger, earlier: undoable.into_steps() })
    }

    /// Whether they have started a change, even one that has no rollback.
    pub(in crate::procedures) fn has_begun(&self) -> bool {
        self.has_approval
    }

    pub(in crate::procedures) fn has_changes(&self) -> bool {
        self.undoable > 0 || self.has_permanent_change
    }

    pub(in crate::procedures) fn has_reached(&self, step: &About) -> bool {
        self.reached.contains(step.kind)
    }

    pub(super) fn damage(&self) -> Option<&str> {
        self.logs.iter().find_map(|log| log.damage.as_deref())
    }

    /// Whether they have changed something for the same work as `new`, and have not reached the `last` step.
    pub(super) fn is_unfinished(&self, new: &BackupName, last: &About, cluster: &Cluster) -> bool {
        let is_same = BackupName::of_cluster(&self.backup_name, cluster).is_some_and(|name| name.has_same_work(new));
        is_same && !self.has_reached(last) && self.has_changes()
    }

    pub(super) fn has_file(&self, cluster: &Cluster) -> bool {
        let path = std::path::absolute(&cluster.path).unwrap_or_default();
        self.logs.iter().any(|log| log.cluster_file == path)
    }

    /// Whether a run with this identity can be one of them.
    fn has_same_ca(&self, other: Option<&Identity>) -> bool {
        self.identity.as_ref().zip(other).is_none_or(|(own, other)| own.has_same_ca(other))
    }

    /// Why these are not the run logs of the live cluster. `backups` are the backup directories on its masters: they are all
    /// that tells the cluster of an old run log.
    pub(super) fn difference(&self, now: &Identity, backups: &BTreeSet<String>) -> Option<String> {
        match &self.identity {
            Some(then) => then.difference(now),
            None if backups.contains(&self.backup_name) || self.damage().is_some() => None,
            None => Some(tr!(
                "the run log does not identify its cluster, and no master here has its rollback copies {name}",
                name = self.backup_name
            )),
        }
    }

    fn add(&mut self, line: &Line) {
        self.last_time = line.at.parse().ok();
        self.retention.add(&line.record);
        match &line.record {
            Record::Intent { step, confirmed_by, pace, .. } => {
                self.has_approval = true;
                self.pace = *pace;
                // The undo of a failed step belongs to its run.
                let is_undo = undone(step).is_some() && confirmed_by != "undo";
                self.add_activity(if is_undo { ActivityKind::Undo } else { ActivityKind::Change });
            }
            Record::Outcome { step, error: None, .. } if undone(step).is_some() => self.finished_undo_steps += 1,
            Record::Outcome { step, error: None, .. } => {
                self.finished_steps += 1;
                self.reach(step);
            }
            Record::Found { step, .. } => self.reach(step),
            Record::ActionUndone { .. } => self.reached.clear(),
            Record::End { code: 0, .. } => {
                self.is_complete = true;
                self.add_activity(ActivityKind::Completion);
            }
            _ => {}
        }
    }

    fn add_activity(&mut self, kind: ActivityKind) {
        if self.last_activity.is_none_or(|last| last.at <= self.last_time) {
            self.last_activity = Some(Activity { at: self.last_time, kind });
        }
    }

    fn reach(&mut self, step: &str) {
        if !step.contains('@') {
            self.reached.insert(current_kind(step).to_owned());
        }
    }
}

fn identity_in(lines: &[Line], cluster: &Cluster) -> Option<Identity> {
    let mut identity = lines.iter().find_map(|line| match &line.record {
        Record::Cluster(identity) => Some(identity.clone()),
        _ => None,
    })?;
    identity.hosts.retain(|_, address| cluster.masters.all().any(|master| master.address == *address));
    Some(identity)
}

/// Returns the index of the runs that a log belongs to, and adds them if it is their first log.
fn find_or_add(all: &mut Vec<Runs>, name: &str, identity: Option<Identity>, backups: &Path) -> usize {
    let known = all.iter().position(|runs| runs.backup_name == name && runs.has_same_ca(identity.as_ref()));
    let at = known.unwrap_or_else(|| {
        all.push(Runs { backup_name: name.to_owned(), backup_dir: backups.join(name), ..Runs::default() });
        all.len() - 1
    });
    all[at].identity = all[at].identity.take().or(identity);
    at
}

/// The readable lines of a damaged run log. If it has lost its first line, it counts as a change of its own.
fn salvage(run_logs: &dyn RunLogs, name: &Path) -> Vec<Line> {
    let mut lines = run_logs.salvage(name);
    if !matches!(lines.first(), Some(Line { record: Record::Run { .. }, .. })) {
        let record = Record::Run {
            cluster: String::new(),
            file: PathBuf::new(),
            operator: "?".into(),
            banister: String::new(),
            stamp: name.file_name().unwrap_or_default().display().to_string(),
            has_all_phases: None,
        };
        let at = lines.first().map(|line| line.at.clone()).unwrap_or_default();
        lines.insert(0, Line { v: VERSION, at, record });
    }
    lines
}

/// Groups the run logs by their backup directory, oldest first.
pub(super) fn read_runs(run_logs: &dyn RunLogs, cluster: &Cluster) -> Result<Vec<Runs>, String> {
    let mut all = Vec::new();
    // Undo actions are large, too, so only those of the current change are kept.
    let mut current = None;
    let mut undoable = Undoable::default();
    for (position, name) in run_logs.names()?.into_iter().enumerate() {
        let (mut lines, damage) = match run_logs.read(&name) {
            Ok(lines) => (lines, None),
            Err(why) => (salvage(run_logs, &name), Some(why)),
        };
        let Some(Line { record: Record::Run { stamp, .. }, .. }) = lines.first() else { continue };
        let index = find_or_add(&mut all, stamp, identity_in(&lines, cluster), &cluster.backup_dir);
        let runs = &mut all[index];
        if current.replace(index) != Some(index) {
            undoable = Undoable::default();
            runs.replay(run_logs, |earlier| undoable.add(&earlier))?;
        }
        runs.effects.add(position, &lines, damage.is_some());
        runs.logs.push(Log::of(name, &lines, damage));
        keep_etcd_data(&mut lines, &runs.backup_dir);
        undoable.add(&lines);
        runs.undoable = undoable.steps.len();
        runs.has_permanent_change = undoable.has_permanent_change();
        for line in &lines {
            runs.add(line);
        }
    }
    Ok(all)
}

/// Index of the latest runs with steps to undo or a removal, otherwise of the latest ones.
pub(super) fn latest_in(all: &[Runs]) -> Option<usize> {
    all.iter().rposition(Runs::has_changes).or(all.len().checked_sub(1))
}

/// Splits runs into those of a cluster, as far as its file tells, and the others. Its own have the CA of the latest run on one of
/// its masters.
pub(super) fn split_by_file(all: Vec<Runs>, cluster: &Cluster) -> (Vec<Runs>, Vec<Runs>) {
    let known = all.iter().filter(|runs| runs.identity.as_ref().is_some_and(|identity| !identity.hosts.is_empty()));
    let latest = known.max_by_key(|runs| (runs.has_file(cluster), runs.last_time));
    let own = latest.and_then(|runs| runs.identity.clone());
    all.into_iter().partition(|runs| {
        runs.identity.as_ref().is_none_or(|then| own.as_ref().is_some_and(|own| own.has_same_ca(then)))
    })
}
