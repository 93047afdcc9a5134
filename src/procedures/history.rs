//! What the run logs tell about earlier runs: which one to continue, and what an undo reverses.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use futures::future::join_all;

use super::{Goal, RunLogs, Undo, catalog};
use crate::{
    cluster::{BackupName, Cluster},
    engine::{
        About,
        report::{self, Report},
        run_log::{Line, Record},
        undo::{self, Begun, keep_etcd_data, undone},
    },
    guard::Identity,
    old_names,
    remote::Reader,
    steps::{clients, etcd, host, restore},
};

/// All runs that share one backup directory, oldest first.
pub struct Runs {
    pub backup_name: String,
    /// `None` for run logs before format 4.
    identity: Option<Identity>,
    pub lines: Vec<Line>,
}

impl Runs {
    /// Steps that an undo reverses.
    pub fn begun(&self) -> Vec<Begun> {
        begun(&self.lines)
    }

    fn has_changes(&self) -> bool {
        !self.begun().is_empty() || last_removal(&self.lines).is_some()
    }

    /// Whether they have changed something for the same work as `new`, and have not reached the `last` step.
    fn is_unfinished(&self, new: &BackupName, last: &About, cluster: &Cluster) -> bool {
        let mut has_ended = false;
        for line in &self.lines {
            match &line.record {
                Record::Outcome { step, error: None, .. } | Record::Found { step, .. } => {
                    has_ended |= old_names::STEP_KINDS.today(step) == last.kind;
                }
                Record::ActionUndone { .. } => has_ended = false,
                _ => {}
            }
        }
        let is_same = BackupName::of_cluster(&self.backup_name, cluster).is_some_and(|name| name.has_same_work(new));
        is_same && !has_ended && self.has_changes()
    }

    fn has_file(&self, cluster: &Cluster) -> bool {
        let path = std::path::absolute(&cluster.path).unwrap_or_default();
        self.lines.iter().any(|line| matches!(&line.record, Record::Run { file, .. } if *file == path))
    }

    /// Whether a run with this identity can be one of them.
    fn has_same_ca(&self, other: Option<&Identity>) -> bool {
        self.identity.as_ref().zip(other).is_none_or(|(own, other)| own.has_same_ca(other))
    }

    /// Why these are not the run logs of the live cluster. `backups` are the backup directories on its masters: they are all
    /// that tells the cluster of an old run log.
    fn difference(&self, now: &Identity, backups: &BTreeSet<String>) -> Option<String> {
        match &self.identity {
            Some(then) => then.difference(now),
            None if backups.contains(&self.backup_name) => None,
            None => Some(tr!(
                "the run log does not identify its cluster, and no master here has its rollback copies {name}",
                name = self.backup_name
            )),
        }
    }
}

/// The steps that an undo reverses, latest first. `lines` are those of [`Runs`].
pub fn begun(lines: &[Line]) -> Vec<Begun> {
    let removal = last_removal(lines);
    let mut steps = undo::begun(&lines[removal.unwrap_or(0)..]);
    steps.retain(|begun| catalog::undo_phase(kind_of(&begun.step)).is_some());
    if removal.is_some() {
        steps.retain(|begun| !begun.step.starts_with(clients::lists::PREFIX));
    }
    steps
}

/// The line at which the removal of a member began, or at which the API became ready on restored data. An undo cannot go back
/// further, because the older files name a master that is gone.
fn last_removal(lines: &[Line]) -> Option<usize> {
    let starts_api = |step: &str| kind_of(step) == restore::start::API.kind;
    let mut can_stop_api = false;
    let mut last = None;
    for (at, line) in lines.iter().enumerate() {
        let is_final = match &line.record {
            // In the run logs of 36ba000f, this step has no undo.
            Record::Intent { step, undo, .. } if starts_api(step) => {
                can_stop_api = !undo.is_empty();
                false
            }
            Record::ActionIntent { step, .. } if starts_api(step) => !can_stop_api,
            Record::ActionIntent { step, .. } => {
                [etcd::remove::ABOUT.kind, host::retire::ABOUT.kind].contains(&kind_of(step))
            }
            Record::Outcome { step, error: None, .. } | Record::Found { step, .. } => starts_api(step) && can_stop_api,
            _ => false,
        };
        if is_final {
            last = Some(at);
        }
    }
    last
}

fn kind_of(step: &str) -> &str {
    step.split('@').next().unwrap_or_default()
}

fn identity_in(lines: &[Line]) -> Option<Identity> {
    lines.iter().find_map(|line| match &line.record {
        Record::Cluster(identity) => Some(identity.clone()),
        _ => None,
    })
}

fn time(line: &Line) -> Option<jiff::Timestamp> {
    line.at.parse().ok()
}

/// Groups the run logs by their backup directory, oldest first.
fn read_runs(run_logs: &dyn RunLogs, backup_dir: &Path) -> Result<Vec<Runs>, String> {
    let mut all: Vec<Runs> = Vec::new();
    for mut lines in run_logs.read()? {
        let Some(Line { record: Record::Run { stamp, .. }, .. }) = lines.first() else { continue };
        let backup_name = stamp.clone();
        let identity = identity_in(&lines);
        keep_etcd_data(&mut lines, &backup_dir.join(&backup_name));
        match all.iter_mut().find(|runs| runs.backup_name == backup_name && runs.has_same_ca(identity.as_ref())) {
            Some(runs) => {
                runs.identity = runs.identity.take().or(identity);
                runs.lines.extend(lines);
            }
            None => all.push(Runs { backup_name, identity, lines }),
        }
    }
    Ok(all)
}

/// Index of the latest runs with steps to undo or a removal, otherwise of the latest ones.
fn latest_in(all: &[Runs]) -> Option<usize> {
    all.iter().rposition(Runs::has_changes).or(all.len().checked_sub(1))
}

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
        let all = read_runs(run_logs, &cluster.backup_dir)?;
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
        let is_complete = runs.lines.iter().any(|line| matches!(line.record, Record::End { code: 0, .. }));
        (name.has_same_work(new) && name.is_recent(new.at) && !is_complete).then_some(runs)
    }

    /// The runs that the operator wants to undo if this cluster was never changed from here.
    pub(super) fn mistaken(&self) -> Option<&ForeignRuns> {
        let mut own_lines = self.own.iter().flat_map(|runs| &runs.lines);
        if own_lines.any(|line| matches!(line.record, Record::Intent { .. })) {
            return None;
        }
        self.foreign.iter().rfind(|foreign| !foreign.runs.begun().is_empty())
    }

    pub(super) fn with_backup(&self, name: &str) -> Option<&Runs> {
        self.own.iter().find(|runs| runs.backup_name == name)
    }
}

/// The runs of a cluster, as far as its file tells: those with the CA of the latest run on one of its masters.
fn of_file(run_logs: &dyn RunLogs, cluster: &Cluster) -> Result<Vec<Runs>, String> {
    let mut all = read_runs(run_logs, &cluster.backup_dir)?;
    let has_master =
        |identity: &Identity| cluster.masters.all().any(|m| identity.hosts.values().any(|at| *at == m.address));
    let known = all.iter().filter(|runs| runs.identity.as_ref().is_some_and(has_master));
    let latest = known.max_by_key(|runs| (runs.has_file(cluster), runs.lines.last().and_then(time)));
    let own = latest.and_then(|runs| runs.identity.clone());
    all.retain(|runs| runs.identity.as_ref().is_none_or(|then| own.as_ref().is_some_and(|own| own.has_same_ca(then))));
    Ok(all)
}

/// The cluster file that the latest run has used.
pub fn cluster_file(run_logs: &dyn RunLogs) -> Option<PathBuf> {
    let all = read_runs(run_logs, Path::new("")).ok()?;
    match &all[latest_in(&all)?].lines.first()?.record {
        Record::Run { file, .. } => Some(file.clone()),
        _ => None,
    }
}

/// Report of all changes. `backups` is the directory of the fetched ones. `None` if there are no run logs.
pub fn report(run_logs: &dyn RunLogs, cluster: &Cluster, backups: &Path) -> Result<Option<Report>, String> {
    let of = |runs: &Runs| report::report(&runs.lines, backups.display().to_string(), begun);
    let mut all = of_file(run_logs, cluster)?;
    let latest = latest_in(&all).map(|at| of(&all.remove(at)));
    Ok(latest.map(|latest| latest.with_runs_of(all.iter().map(of))))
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
    let mut all = of_file(run_logs, cluster).unwrap_or_default();
    if all.is_empty() {
        // The file can have other addresses by now. Only the live cluster tells whose run logs these are.
        all = read_runs(run_logs, &cluster.backup_dir).unwrap_or_default();
    }
    let undoable = all.iter().rfind(|runs| runs.has_changes()).map_or(0, |runs| runs.begun().len());
    Summary { undoable, stopped: find_stopped(&all) }
}

fn find_stopped(all: &[Runs]) -> Option<Stopped> {
    // A run without an approval has changed nothing, and a complete one ends all earlier ones.
    let counts = |line: &Line| matches!(line.record, Record::Intent { .. } | Record::End { code: 0, .. });
    let lines = all.iter().flat_map(|runs| runs.lines.iter().map(move |line| (runs, line)));
    let (runs, last) = lines.filter(|(_, line)| counts(line)).max_by_key(|(_, line)| time(line))?;
    let Record::Intent { step, confirmed_by, .. } = &last.record else { return None };
    // The undo of a failed step belongs to its run.
    let is_undo = undone(step).is_some() && confirmed_by != "undo";
    let goal = if is_undo { Undo.into() } else { Goal::of_backup(&runs.backup_name) };
    let is_done = |line: &&Line| match &line.record {
        Record::Outcome { step, error: None, .. } => undone(step).is_some() == is_undo,
        _ => false,
    };
    Some(Stopped { goal, done: runs.lines.iter().filter(is_done).count() })
}

#[cfg(test)]
mod tests;
