//! Reads the run logs of past scale-outs. A scale-out consists of all runs that share one dated directory.

use std::path::{Path, PathBuf};

use super::{
    Code,
    cli::{Output, ReportArgs},
    no_tui::print_lines,
    paths,
};
use crate::{
    cluster::{Cluster, Stamp},
    engine::{
        RunLog,
        event::Outcome,
        report::{Report, report},
        run_log::{Line, Record},
        undo::{Begun, undone},
    },
    inspect::SOON_DAYS,
    procedures::{Procedure, RENEW},
    steps,
    ui::{Goal, History},
};

/// The run logs of one scale-out, oldest first.
pub(super) struct ScaleOut {
    /// Name of the dated directory.
    pub stamp: String,
    pub lines: Vec<Line>,
}

impl ScaleOut {
    /// Steps that an undo reverses.
    pub fn begun(&self) -> Vec<Begun> {
        steps::begun(&self.lines)
    }

    fn has_changes(&self) -> bool {
        !self.begun().is_empty() || steps::last_removal(&self.lines).is_some()
    }

    pub fn report(&self, cluster: &Cluster) -> Report {
        report(&self.lines, paths::backups(cluster).display().to_string(), steps::begun)
    }
}

/// Scale-outs in a directory of run logs, oldest first. Fails if a run log cannot be read: its steps would be missing.
fn scale_outs(dir: &Path) -> Result<Vec<ScaleOut>, String> {
    let mut files: Vec<PathBuf> = match std::fs::read_dir(dir) {
        Ok(entries) => entries.filter_map(|e| e.ok().map(|e| e.path())).collect(),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(e) => return Err(tr!("cannot read {dir}: {e}; fix this, then run again", dir = dir.display(), e)),
    };
    // File names start with the time of the run.
    files.retain(|f| f.extension().is_some_and(|e| e == "jsonl"));
    files.sort();
    let mut all: Vec<ScaleOut> = Vec::new();
    for file in files {
        let lines = RunLog::read(&file).map_err(|e| e.to_string())?;
        let Some(Line { record: Record::Run { stamp, .. }, .. }) = lines.first() else { continue };
        match all.iter_mut().find(|g| g.stamp == *stamp) {
            Some(scale_out) => scale_out.lines.extend(lines),
            None => all.push(ScaleOut { stamp: stamp.clone(), lines }),
        }
    }
    Ok(all)
}

/// Latest scale-out with steps to undo or a removal, otherwise the latest one. `None` if there are no run logs.
pub(super) fn latest(dir: &Path) -> Result<Option<ScaleOut>, String> {
    let mut all = scale_outs(dir)?;
    let at = all.iter().rposition(ScaleOut::has_changes).or(all.len().checked_sub(1));
    Ok(at.map(|at| all.swap_remove(at)))
}

pub(super) fn with_stamp(dir: &Path, stamp: &str) -> Result<Option<ScaleOut>, String> {
    Ok(scale_outs(dir)?.into_iter().find(|g| g.stamp == stamp))
}

/// Scale-out that a run of this procedure for this cluster file continues, however old it is.
pub(super) fn unfinished(dir: &Path, procedure: &Procedure, cluster: &Cluster) -> Result<Option<ScaleOut>, String> {
    let latest = latest(dir)?;
    Ok(latest.filter(|g| steps::stamp::unfinished(procedure.id, procedure.last, cluster, &g.lines).is_some()))
}

/// Whether there is something to undo or to continue.
pub(super) fn summary(cluster: &Cluster) -> History {
    let all = scale_outs(&paths::run_logs(cluster)).unwrap_or_default();
    let undoable = all.iter().rfind(|run| run.has_changes()).map_or(0, |run| run.begun().len());
    // A run without an approval has changed nothing, and a complete one ends all earlier ones.
    let counts = |line: &Line| matches!(line.record, Record::Intent { .. } | Record::End { code: 0, .. });
    let lines = all.iter().flat_map(|run| run.lines.iter().map(move |line| (run, line)));
    let last = lines.filter(|(_, line)| counts(line)).max_by_key(|(_, line)| line.at.parse::<jiff::Timestamp>().ok());
    let Some((run, Line { record: Record::Intent { step, confirmed_by, .. }, .. })) = last else {
        return History { undoable, stopped: None };
    };
    // The undo of a failed step belongs to its run.
    let is_undo = undone(step).is_some() && confirmed_by != "undo";
    let goal = match Stamp::parse(&run.stamp) {
        _ if is_undo => Goal::Undo,
        Some(stamp) if stamp.procedure == RENEW.id => Goal::Renew(u16::try_from(SOON_DAYS).ok()),
        _ => Goal::Apply,
    };
    let is_done = |line: &&Line| matches!(&line.record, Record::Outcome { step, error: None, .. } if undone(step).is_some() == is_undo);
    History { undoable, stopped: Some((goal, run.lines.iter().filter(is_done).count())) }
}

/// Writes the report of the last run next to its run log. `None` if there is none.
pub(super) fn write_report(cluster: &Cluster) -> Result<Option<PathBuf>, String> {
    let dir = paths::run_logs(cluster);
    let last = scale_outs(&dir)?
        .into_iter()
        .max_by_key(|run| run.lines.last().and_then(|line| line.at.parse::<jiff::Timestamp>().ok()));
    let Some(run) = last else { return Ok(None) };
    let path = dir.join("report.md");
    paths::write_private(&path, &run.report(cluster).markdown())
        .map_err(|why| tr!("{path}: {why}; check free space and permissions", path = path.display(), why))?;
    Ok(Some(path))
}

/// Prints the report of the latest scale-out. Returns the exit code.
pub(super) fn print(cluster: &Cluster, args: &ReportArgs) -> Code {
    let run_logs = paths::run_logs(cluster);
    let latest = latest(&run_logs).map_err(|e| {
        eprintln!("banister: {e}");
        Outcome::Failed.code()
    })?;
    let Some(scale_out) = latest else {
        let (name, path) = (&cluster.name, run_logs.display());
        print_lines([tr!("no run logs of {name} in {cluster}", name, cluster = path)]);
        return Err(Outcome::Failed.code());
    };
    let report = scale_out.report(cluster);
    let text = match args.output {
        Output::Json => serde_json::to_string_pretty(&report).unwrap_or_default(),
        Output::Markdown => report.markdown(),
    };
    print_lines(text.trim_end().lines());
    Ok(Outcome::Done.code())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{actions::UndoAction, cluster::HostName, engine::Risk, remote::Do};

    fn intent(step: &str) -> Record {
        Record::Intent {
            step: step.into(),
            risk: Risk::Reversible,
            confirmed_by: "operator".into(),
            actions: Vec::new(),
            undo: vec![UndoAction::run(&HostName::new("m2"), Do::DaemonReload)],
            changes: Vec::new(),
        }
    }

    fn write(dir: &Path, day: u8, stamp: &str, records: Vec<Record>) {
        let mut run_log = RunLog::create(&dir.join(format!("202611{day}T180000.000Z-1.jsonl"))).unwrap();
        let run = Record::Run {
            cluster: "c".into(),
            file: "c.yaml".into(),
            operator: "ops@jump".into(),
            banister: "0".into(),
            stamp: stamp.into(),
        };
        for record in std::iter::once(run).chain(records) {
            run_log.write(record).unwrap();
        }
    }

    #[test]
    fn a_later_run_hides_nothing_that_can_be_undone() {
        let dir = tempfile::tempdir().unwrap();
        assert!(latest(dir.path()).unwrap().is_none());
        write(dir.path(), 10, "old", vec![intent("etcd.host@m2"), intent("etcd.install@m2")]);
        write(dir.path(), 12, "new", Vec::new());
        let scale_out = latest(dir.path()).unwrap().unwrap();
        assert_eq!((&*scale_out.stamp, scale_out.begun().len()), ("old", 2));
        write(dir.path(), 13, "newest", vec![intent("backup.files")]);
        assert_eq!(latest(dir.path()).unwrap().unwrap().stamp, "old", "a backup is never undone");
        write(dir.path(), 14, "other", vec![intent("etcd.host@m3")]);
        assert_eq!(latest(dir.path()).unwrap().unwrap().stamp, "other");
    }
}
