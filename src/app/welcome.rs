//! `banister` without a command: a list of cluster files and scenarios, then the wizard in the same terminal.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use super::{
    Code, Extras, Task, history, load, paths, practice,
    screen::Taken,
    session::Hosts,
    wizard::{self, now},
};
use crate::{
    cluster::{Cluster, file},
    engine::{
        event::Outcome,
        run_log::{Line, Record},
    },
    practice::Scenario,
    procedures::RENEW,
    remote::clean,
    steps,
    ui::{
        Msg, Theme,
        welcome::{Chosen, Entry, FoundFile, LastRun, Welcome, update, view},
    },
};

/// Interval between two updates of the clock.
const TICK: Duration = Duration::from_secs(1);

/// Maximum number of files to read per directory, because it can be any directory.
const MOST: usize = 200;

/// Shows the first screen and opens the selected entry. Returns the exit code. The cluster file sets the language,
/// unless `--lang` was given (`has_lang`).
pub(super) async fn run(theme: Theme, has_lang: bool) -> Code {
    let extras = Extras { theme, ..Extras::default() };
    let otherwise = trs!("the start screen needs a terminal; run it in one, or see banister --help");
    let mut taken = Taken::take(extras, "", otherwise)?;
    let began = Instant::now();
    let mut welcome = Welcome::new(theme, now(began), taken.size());
    search(&mut welcome).await;
    let mut tick = tokio::time::interval(TICK);
    loop {
        let _ = taken.screen.draw(|frame| view(&welcome, frame));
        let msg = tokio::select! {
            msg = taken.inputs.next() => msg,
            _ = tick.tick() => Msg::Tick(now(began)),
        };
        let (path, task) = match update(&mut welcome, &msg) {
            None => continue,
            Some(Chosen::Leave) => return Ok(Outcome::Done.code()),
            Some(Chosen::LookAgain) => {
                search(&mut welcome).await;
                continue;
            }
            Some(Chosen::Practice(name)) => {
                welcome.say(tr!("creating the simulated hosts of {name}", name));
                let _ = taken.screen.draw(|frame| view(&welcome, frame));
                return practice::at_screen(&name, taken).await;
            }
            Some(Chosen::Open(path)) => (path, Task::ALL),
            Some(Chosen::Undo(path)) => (path, Task::Undo),
        };
        if let Ok(cluster) = load(&path, has_lang) {
            let renewal = history::unfinished(&RENEW, &cluster).ok().flatten().filter(|_| task == Task::ALL);
            let task = renewal.map_or(task, |_| Task::Renew { within: Some(30), through: task.through() });
            return Ok(wizard::run(&Hosts::Real(cluster), task, taken).await);
        }
        search(&mut welcome).await;
        welcome.say(tr!("{file} was changed and now has errors", file = path.display()));
    }
}

/// Finds cluster files and run logs. Runs on a separate thread, because the disk can be slow.
async fn search(welcome: &mut Welcome) {
    let found = tokio::task::spawn_blocking(|| {
        let dirs = [std::env::current_dir().unwrap_or_default(), paths::config()];
        (find(&dirs, &paths::all_run_logs()), dirs)
    });
    let Ok((files, dirs)) = found.await else { return };
    let practice =
        Scenario::names().map(|name| Entry::Practice { name: name.to_owned(), about: practice::about(name) });
    let looked_in = dirs.iter().map(|d| clean::line(&d.display().to_string())).collect();
    welcome.found(files.into_iter().map(Entry::File).chain(practice).collect(), looked_in);
}

/// Cluster files in the directories, then those that run logs name. Unfinished ones come first.
fn find(dirs: &[PathBuf], run_logs: &Path) -> Vec<FoundFile> {
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    let here = std::env::current_dir().unwrap_or_default();
    let candidates = dirs.iter().flat_map(|d| yaml_files(d)).chain(named_by_run_logs(run_logs));
    for path in candidates {
        let real = path.canonicalize().unwrap_or_else(|_| path.clone());
        if !seen.insert(real) {
            continue;
        }
        let shown = path.strip_prefix(&here).unwrap_or(&path).display().to_string();
        let file = |cluster, run| FoundFile { path: path.clone(), shown: clean::line(&shown), cluster, run };
        match file::load(&path) {
            Ok(cluster) => {
                let run = history::latest(&paths::run_logs(&cluster)).ok().flatten().and_then(|g| last_run(&g.lines));
                found.push(file(Ok(words(&cluster)), run));
            }
            // Ignore other YAML files: any directory can contain them.
            Err(problems) if looks_like_one(&path) => {
                let problem = |p: &file::Problem| {
                    let words = format!("{}; {}", p.what, p.remedy);
                    match p.line {
                        Some(line) => tr!("line {line}: {problem}", line, problem = words),
                        None => words,
                    }
                };
                found.push(file(Err(problems.problems.iter().map(problem).collect()), None));
            }
            Err(_) => {}
        }
    }
    let finished = |f: &FoundFile| f.run.as_ref().is_none_or(|r| r.complete);
    found.sort_by_key(|f| (f.cluster.is_err(), finished(f)));
    found
}

/// YAML files of a directory, sorted by name.
fn yaml_files(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(dir) else { return Vec::new() };
    let yaml = |p: &PathBuf| p.extension().is_some_and(|e| e == "yaml" || e == "yml") && p.is_file();
    let mut files: Vec<PathBuf> = entries.filter_map(|e| Some(e.ok()?.path())).filter(yaml).take(MOST).collect();
    files.sort();
    files
}

/// Existing cluster files that the run logs on this machine name.
fn named_by_run_logs(run_logs: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(run_logs) else { return Vec::new() };
    let file = |dir: PathBuf| match history::latest(&dir).ok()??.lines.first()?.record.clone() {
        Record::Run { file, .. } => Some(file).filter(|f| f.is_absolute() && f.is_file()),
        _ => None,
    };
    let mut files: Vec<PathBuf> = entries.filter_map(|e| file(e.ok()?.path())).collect();
    files.sort();
    files
}

/// Whether an invalid file was probably meant as a cluster file.
fn looks_like_one(path: &Path) -> bool {
    let small = std::fs::metadata(path).is_ok_and(|m| m.len() <= file::MAX_BYTES as u64);
    small && std::fs::read_to_string(path).is_ok_and(|text| text.lines().any(|l| l.starts_with("masters:")))
}

/// `prod: 5 masters, 3 workers`
fn words(cluster: &Cluster) -> String {
    tr!(
        "{cluster}: {masters} masters, {workers} workers",
        cluster = clean::line(&cluster.name),
        masters = cluster.masters.target().count(),
        workers = cluster.workers.len()
    )
}

/// Summary of a scale-out, from the lines of its run logs.
fn last_run(lines: &[Line]) -> Option<LastRun> {
    let last = lines.iter().rposition(|l| matches!(l.record, Record::Run { .. }))?;
    let Record::Run { operator, .. } = &lines[last].record else { return None };
    let end = lines[last..].iter().find_map(|l| match &l.record {
        Record::End { code, why } => Some((*code, clean::line(why))),
        _ => None,
    });
    let done: BTreeSet<&str> = lines
        .iter()
        .filter_map(|l| match &l.record {
            Record::Outcome { step, error: None, .. } | Record::Found { step, .. } => Some(step.as_str()),
            _ => None,
        })
        .collect();
    let at = lines.last().and_then(|l| l.at.parse::<jiff::Timestamp>().ok());
    Some(LastRun {
        operator: clean::line(operator),
        at: at
            .map(|at| at.to_zoned(jiff::tz::TimeZone::system()).strftime("%Y-%m-%d %H:%M").to_string())
            .unwrap_or_default(),
        complete: end.as_ref().is_some_and(|(code, _)| *code == Outcome::Done.code()),
        end: end.map(|(_, why)| why),
        done: done.len(),
        undoable: steps::begun(lines).len(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::RunLog;

    const GOOD: &str = "cluster: prod\nmasters:\n  - { name: m1, address: 10.0.0.1 }\n  - { name: m2, address: 10.0.0.2 }\n  - { name: m3, address: 10.0.0.3 }\n  - { name: m4, address: 10.0.0.4 }\n  - { name: m5, address: 10.0.0.5 }\n";

    fn dir_with(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        dir
    }

    #[test]
    fn cluster_files_are_found_and_others_left_alone() {
        let dir = dir_with(&[
            ("prod.yaml", GOOD),
            ("broken.yml", "cluster: x\nmasters:\n  - { name: m1, adress: 10.0.0.1 }\n"),
            ("pod.yaml", "kind: Pod\napiVersion: v1\n"),
            ("notes.txt", GOOD),
        ]);
        let found = find(&[dir.path().to_owned()], Path::new("/nonexistent"));
        let names: Vec<_> = found.iter().map(|f| f.path.file_name().unwrap().to_str().unwrap()).collect();
        assert_eq!(names, ["prod.yaml", "broken.yml"]);
        assert_eq!(found[0].cluster.as_deref(), Ok("prod: 5 masters, 0 workers"));
        let problems = found[1].cluster.as_ref().unwrap_err();
        assert!(problems.iter().any(|p| p.contains("adress")), "{problems:?}");
    }

    fn run(file: PathBuf) -> Record {
        Record::Run {
            cluster: "prod".into(),
            file,
            operator: "ops@jump".into(),
            banister: "0.1.0".into(),
            stamp: "20260314".into(),
        }
    }

    #[test]
    fn a_run_log_leads_to_its_file_in_any_directory() {
        let (dir, state) = (dir_with(&[("prod.yaml", GOOD)]), tempfile::tempdir().unwrap());
        let file = dir.path().join("prod.yaml");
        let run_log = state.path().join("prod/20260314T031500.000Z-1.jsonl");
        RunLog::create(&run_log).unwrap().write(run(file.clone())).unwrap();
        assert_eq!(named_by_run_logs(state.path()), std::slice::from_ref(&file));
        std::fs::remove_file(file).unwrap();
        assert!(named_by_run_logs(state.path()).is_empty());
    }

    #[test]
    fn a_run_without_an_end_is_told_from_one_that_stopped_and_one_that_is_done() {
        let line = |record| Line { v: 1, at: "2026-03-14T03:15:00Z".into(), record };
        let run = || line(run("/prod.yaml".into()));
        let found = |step: &str| line(Record::Found { step: step.into(), seen: "there".into() });
        let end = |code| line(Record::End { code, why: "why".into() });
        let of = |lines: &[Line]| last_run(lines).unwrap();
        let cut = of(&[run(), found("backup.files"), found("backup.files")]);
        assert_eq!((cut.end, cut.complete, cut.done), (None, false, 1));
        let stopped = of(&[run(), end(3)]);
        assert_eq!((stopped.end.as_deref(), stopped.complete), (Some("why"), false));
        // The end of an earlier run does not count for a later one.
        assert_eq!(of(&[run(), end(0), run()]).end, None);
        assert!(of(&[run(), end(3), run(), end(0)]).complete);
        assert_eq!(last_run(&[]), None);
    }
}
