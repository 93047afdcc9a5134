//! Reads the run logs of past scale-outs. A scale-out consists of all runs that share one dated directory.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use futures::future::join_all;

use super::{
    Code,
    cli::{Output, ReportArgs, old_json},
    commands::no_tui::print_lines,
    paths,
};
use crate::{
    cluster::{Cluster, Stamp},
    engine::{
        RunLog,
        event::Outcome,
        report::{Report, report},
        run_log::{Line, Record},
        undo::{Begun, keep_etcd_data, undone},
    },
    guard::Identity,
    inspect::SOON_DAYS,
    procedures::{Procedure, RENEW},
    remote::{Look, Reader},
    steps,
    ui::{Goal, History},
};

/// The run logs of one scale-out, oldest first.
pub(super) struct ScaleOut {
    /// Name of the dated directory.
    pub stamp: String,
    /// `None` for run logs before format 4.
    identity: Option<Identity>,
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

    fn report(&self, cluster: &Cluster) -> Report {
        report(&self.lines, paths::backups(cluster).display().to_string(), steps::begun)
    }

    fn has_file(&self, cluster: &Cluster) -> bool {
        let path = std::path::absolute(&cluster.path).unwrap_or_default();
        self.lines.iter().any(|line| matches!(&line.record, Record::Run { file, .. } if *file == path))
    }

    /// Why these are not the run logs of the live cluster. `backups` are the backup directories on its masters: they are all
    /// that tells the cluster of an old run log.
    fn difference(&self, now: &Identity, backups: &BTreeSet<String>) -> Option<String> {
        match &self.identity {
            Some(then) => then.difference(now),
            None if backups.contains(&self.stamp) => None,
            None => {
                Some(tr!("the run log names no cluster, and no master here has its backup {name}", name = self.stamp))
            }
        }
    }
}

fn identity_in(lines: &[Line]) -> Option<Identity> {
    lines
        .iter()
        .find_map(|line| if let Record::Cluster(identity) = &line.record { Some(identity.clone()) } else { None })
}

/// Scale-outs in a directory of run logs, oldest first. Fails if a run log cannot be read: its steps would be missing.
fn scale_outs(dir: &Path, backup_dir: &Path) -> Result<Vec<ScaleOut>, String> {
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
        let mut lines = RunLog::read(&file).map_err(|e| e.to_string())?;
        let Some(Line { record: Record::Run { stamp, .. }, .. }) = lines.first() else { continue };
        let stamp = stamp.clone();
        let identity = identity_in(&lines);
        keep_etcd_data(&mut lines, &backup_dir.join(&stamp));
        let is_same =
            |known: &ScaleOut| known.identity.as_ref().zip(identity.as_ref()).is_none_or(|(a, b)| a.has_same_ca(b));
        match all.iter_mut().find(|known| known.stamp == stamp && is_same(known)) {
            Some(known) => {
                known.identity = known.identity.take().or(identity);
                known.lines.extend(lines);
            }
            None => all.push(ScaleOut { stamp, identity, lines }),
        }
    }
    Ok(all)
}

/// Index of the latest scale-out with steps to undo or a removal, otherwise of the latest one.
fn latest_in(all: &[ScaleOut]) -> Option<usize> {
    all.iter().rposition(ScaleOut::has_changes).or(all.len().checked_sub(1))
}

/// The cluster file that the latest run in a directory has used.
pub(super) fn file_of(dir: &Path) -> Option<PathBuf> {
    let all = scale_outs(dir, Path::new("")).ok()?;
    match &all[latest_in(&all)?].lines.first()?.record {
        Record::Run { file, .. } => Some(file.clone()),
        _ => None,
    }
}

/// The run logs in the directory of a cluster's name. Two clusters can have the same name.
pub(super) struct Logs {
    own: Vec<ScaleOut>,
    /// Each with the reason.
    foreign: Vec<(ScaleOut, String)>,
}

impl Logs {
    /// Sorts them by the live cluster.
    pub async fn read(dir: &Path, cluster: &Cluster, now: &Identity, remote: &Reader) -> Result<Self, String> {
        let all = scale_outs(dir, &cluster.backup_dir)?;
        let mut backups = BTreeSet::new();
        if all.iter().any(|run| run.identity.is_none() && run.has_changes()) {
            let list = Look::ListDir { dir: cluster.backup_dir.clone() };
            for out in join_all(cluster.masters.target().map(|m| remote.ok(&m.name, &list))).await.into_iter().flatten()
            {
                backups.extend(out.text().lines().map(str::to_owned));
            }
        }
        let mut logs = Self { own: Vec::new(), foreign: Vec::new() };
        for run in all {
            match run.difference(now, &backups) {
                None => logs.own.push(run),
                Some(why) => logs.foreign.push((run, why)),
            }
        }
        Ok(logs)
    }

    /// The scale-out that an undo reverses.
    pub fn latest(&self) -> Option<&ScaleOut> {
        latest_in(&self.own).map(|at| &self.own[at])
    }

    /// The scale-out that the operator wants to undo if this cluster was never changed from here, and why it is not its own.
    pub fn mistaken(&self) -> Option<&(ScaleOut, String)> {
        let is_change = |line: &Line| matches!(line.record, Record::Intent { .. });
        let was_changed = self.own.iter().any(|run| run.lines.iter().any(is_change));
        self.foreign.iter().rfind(|(run, _)| !was_changed && !run.begun().is_empty())
    }

    pub fn with_stamp(&self, stamp: &str) -> Option<&ScaleOut> {
        self.own.iter().find(|run| run.stamp == stamp)
    }

    /// Scale-out that a run of this procedure for this cluster file continues, however old it is.
    pub fn unfinished(&self, procedure: &Procedure, cluster: &Cluster) -> Option<&ScaleOut> {
        self.latest()
            .filter(|run| steps::stamp::unfinished(procedure.id, procedure.last, cluster, &run.lines).is_some())
    }
}

/// The scale-outs of a cluster, as far as its file tells: those with the CA of the latest run on one of its masters.
fn of_file(dir: &Path, cluster: &Cluster) -> Result<Vec<ScaleOut>, String> {
    let mut all = scale_outs(dir, &cluster.backup_dir)?;
    let has_master =
        |identity: &Identity| cluster.masters.all().any(|m| identity.hosts.values().any(|at| *at == m.address));
    let known = all.iter().filter(|run| run.identity.as_ref().is_some_and(has_master));
    let own = known
        .max_by_key(|run| (run.has_file(cluster), run.lines.last().and_then(time)))
        .and_then(|run| run.identity.clone());
    all.retain(|run| run.identity.as_ref().is_none_or(|then| own.as_ref().is_some_and(|own| own.has_same_ca(then))));
    Ok(all)
}

fn time(line: &Line) -> Option<jiff::Timestamp> {
    line.at.parse().ok()
}

/// Report of all changes. `None` if there are no run logs.
fn whole_report(dir: &Path, cluster: &Cluster) -> Result<Option<Report>, String> {
    let mut all = of_file(dir, cluster)?;
    let latest = latest_in(&all).map(|at| all.remove(at).report(cluster));
    Ok(latest.map(|latest| latest.with_runs_of(all.iter().map(|run| run.report(cluster)))))
}

/// Whether there is something to undo or to continue.
pub(super) fn summary(cluster: &Cluster) -> History {
    let dir = paths::run_logs(cluster);
    let mut all = of_file(&dir, cluster).unwrap_or_default();
    if all.is_empty() {
        // The file can have other addresses by now. Only the live cluster tells whose run logs these are.
        all = scale_outs(&dir, &cluster.backup_dir).unwrap_or_default();
    }
    let undoable = all.iter().rfind(|run| run.has_changes()).map_or(0, |run| run.begun().len());
    // A run without an approval has changed nothing, and a complete one ends all earlier ones.
    let counts = |line: &Line| matches!(line.record, Record::Intent { .. } | Record::End { code: 0, .. });
    let lines = all.iter().flat_map(|run| run.lines.iter().map(move |line| (run, line)));
    let last = lines.filter(|(_, line)| counts(line)).max_by_key(|(_, line)| time(line));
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

/// Writes the report next to the run logs. `None` if there are none.
pub(super) fn write_report(cluster: &Cluster) -> Result<Option<PathBuf>, String> {
    let dir = paths::run_logs(cluster);
    let Some(report) = whole_report(&dir, cluster)? else { return Ok(None) };
    let path = dir.join("report.md");
    paths::write_private(&path, &report.markdown())
        .map_err(|why| tr!("{path}: {why}; check free space and permissions", path = path.display(), why))?;
    Ok(Some(path))
}

/// Prints the report. Returns the exit code.
pub(super) fn print(cluster: &Cluster, args: &ReportArgs) -> Code {
    let run_logs = paths::run_logs(cluster);
    let report = whole_report(&run_logs, cluster).map_err(|e| {
        eprintln!("banister: {e}");
        Outcome::Failed.code()
    })?;
    let Some(report) = report else {
        let name = &cluster.name;
        let path = run_logs.display();
        print_lines([tr!("no run logs of {name} in {cluster}", name, cluster = path)]);
        return Err(Outcome::Failed.code());
    };
    let text = match args.output {
        Output::Json if args.has_old_keys => old_json(&report),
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
    fn the_report_has_every_change_of_its_cluster_and_none_of_another() {
        let dir = tempfile::tempdir().unwrap();
        let of = |ca: &str, address: &str| {
            let hosts = [("m1".to_owned(), address.parse().unwrap())].into();
            Record::Cluster(Identity { ca: [ca.to_owned()].into(), etcd: None, hosts })
        };
        write(dir.path(), 10, "in-an-old-format", vec![intent("etcd.host@m2")]);
        write(dir.path(), 11, "replace", vec![of("ours", "10.0.0.9"), intent("master.remove@m3")]);
        write(dir.path(), 12, "renew", vec![of("ours", "10.0.0.1"), intent("certs.renew")]);
        write(dir.path(), 13, "elsewhere", vec![of("theirs", "10.9.0.1"), intent("etcd.host@m7")]);
        let text = "cluster: c\nmasters: [{name: m1, address: 10.0.0.1}]\n";
        let cluster = crate::cluster::file::parse(text, Path::new("c.yaml"), None).unwrap();
        let report = whole_report(dir.path(), &cluster).unwrap().unwrap();
        let steps: Vec<_> = report.runs.iter().flat_map(|run| &run.steps).map(|step| step.step.as_str()).collect();
        assert_eq!(steps, ["etcd.host@m2", "master.remove@m3", "certs.renew"]);
        assert_eq!((report.stamp.as_str(), report.undo.len()), ("renew", 1));
        let markdown = report.markdown();
        assert!(
            ["`replace`", "### master.remove@m3", "`renew`"].iter().all(|text| markdown.contains(text)),
            "{markdown}"
        );
    }

    #[test]
    fn a_later_run_hides_nothing_that_can_be_undone() {
        let dir = tempfile::tempdir().unwrap();
        let latest = || {
            let mut all = scale_outs(dir.path(), Path::new("/root/backup")).unwrap();
            latest_in(&all).map(|at| all.remove(at))
        };
        assert!(latest().is_none());
        write(dir.path(), 10, "old", vec![intent("etcd.host@m2"), intent("etcd.install@m2")]);
        write(dir.path(), 12, "new", Vec::new());
        let scale_out = latest().unwrap();
        assert_eq!((&*scale_out.stamp, scale_out.begun().len()), ("old", 2));
        write(dir.path(), 13, "newest", vec![intent("backup.files")]);
        assert_eq!(latest().unwrap().stamp, "old", "a backup is never undone");
        write(dir.path(), 14, "other", vec![intent("etcd.host@m3")]);
        assert_eq!(latest().unwrap().stamp, "other");
    }
}
