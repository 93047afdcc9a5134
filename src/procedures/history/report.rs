//! The report of all changes to a cluster, which is read one change at a time.

use std::path::Path;

use super::{
    begun,
    runs::{Runs, latest_in, read_runs, split_by_file},
};
use crate::{
    cluster::{BackupName, Cluster, backup_name},
    engine::report::{Report, Run, report},
    procedures::RunLogs,
    remote::script::lock::Lock,
};

pub struct FullReport<'a> {
    /// All fields except the runs.
    pub frame: Report,
    /// The cluster lock, if a run is known to be working.
    pub lock: Option<Lock>,
    changes: Vec<Runs>,
    run_logs: &'a dyn RunLogs,
}

fn report_of(change: &Runs, run_logs: &dyn RunLogs, backups: String) -> Result<Report, String> {
    let mut lines = Vec::new();
    change.replay(run_logs, |more| lines.extend(more))?;
    Ok(report(&lines, backups, begun))
}

impl<'a> FullReport<'a> {
    /// Returns `None` if there are no run logs. `backups` is the directory of the fetched backups.
    pub fn open(run_logs: &'a dyn RunLogs, cluster: &Cluster, backups: &Path) -> Result<Option<Self>, String> {
        let (changes, _) = split_by_file(read_runs(run_logs, cluster)?, cluster);
        let Some(latest) = latest_in(&changes) else { return Ok(None) };
        let mut frame = report_of(&changes[latest], run_logs, backups.display().to_string())?;
        frame.runs.clear();
        // A rotation goes back by rounds, and deletes its rollback copies.
        if BackupName::parse(&frame.stamp).is_some_and(|name| name.procedure == backup_name::ROTATE) {
            frame.undo.clear();
        }
        // A colleague can have a different name for the cluster.
        frame.cluster.clone_from(&cluster.name);
        Ok(Some(Self { frame, lock: None, changes, run_logs }))
    }

    /// Passes each run to `visit`, oldest first.
    pub fn for_each_run(&self, mut visit: impl FnMut(&Run) -> Result<(), String>) -> Result<(), String> {
        let mut order = Vec::new();
        for (change, runs) in self.changes.iter().enumerate() {
            order.extend(runs.logs.iter().enumerate().map(|(run, log)| Position { began: log.began, change, run }));
        }
        order.sort_by_key(|position| position.began);
        for together in order.chunk_by(|one, next| one.change == next.change) {
            let change = &self.changes[together[0].change];
            let mut report = report_of(change, self.run_logs, String::new())?;
            for (run, log) in report.runs.iter_mut().zip(&change.logs) {
                run.findings.extend(log.damage.iter().map(|why| format!("warning: {why}")));
                run.is_running = run.end.is_none() && self.lock.as_ref().is_some_and(|lock| log.holds(lock));
            }
            together.iter().filter_map(|position| report.runs.get(position.run)).try_for_each(&mut visit)?;
        }
        Ok(())
    }

    /// Passes the Markdown text to `write` in parts, which end with a line break.
    pub fn markdown(&self, mut write: impl FnMut(&str) -> Result<(), String>) -> Result<(), String> {
        write(&self.frame.markdown_title())?;
        let mut previous = None;
        self.for_each_run(|run| {
            write(&self.frame.markdown_of_run(run, previous.replace(run.stamp.clone()).as_deref()))
        })?;
        write(&self.frame.markdown_undo())
    }
}

/// The place of a run among the runs of all changes.
struct Position {
    began: Option<jiff::Timestamp>,
    change: usize,
    run: usize,
}
