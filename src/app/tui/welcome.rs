//! The data of the first screen: cluster files, their last checks, and the scores of the training.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::Visit;
use crate::{
    app::{
        commands::{dispatch::load, practice},
        paths,
        session::Hosts,
    },
    cluster::{Cluster, Node, file},
    inspect::{Checked, Severity},
    procedures::{
        RunLogDir, Task,
        history::{self, Summary},
    },
    remote::clean,
    training::drill::Drill,
    ui::{Known, Lesson, Place, Start},
};

/// Maximum number of files to read per directory, because it can be any directory.
const MOST: usize = 200;

/// Scenarios that the first screen opens with one key.
const EMERGENCIES: [(&str, &str); 4] = [
    ("dead-master", mark!("A master is dead")),
    ("all-expired", mark!("All certificates have expired")),
    ("dead-endpoint", mark!("The master whose address all nodes use is dead")),
    ("etcd-3.4", mark!("Scale from three masters to five")),
];

/// Scenarios of the guided walks.
const WALKS: [(&str, &str); 7] = [
    ("etcd-3.4", mark!("Add two masters to a hand-built cluster")),
    ("kubeadm", mark!("Add masters to a kubeadm cluster")),
    ("dead-master", mark!("Replace a dead master")),
    ("all-expired", mark!("The cluster is down on Monday: renew certificates")),
    ("lost-quorum", mark!("Two of three masters are lost: restore etcd")),
    ("full-etcd", mark!("Writes fail: free up space in etcd")),
    ("no-backup", mark!("Back up the cluster")),
];

#[derive(Serialize, Deserialize)]
struct LastCheck {
    /// In seconds since the epoch.
    at: i64,
    worst: Option<Severity>,
    summary: String,
}

fn recall<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_slice(&std::fs::read(path).ok()?).ok()
}

/// Ignores errors: only the first screen needs it.
fn keep(path: &Path, value: &impl Serialize) {
    let _ = paths::write_private(path, &serde_json::to_string(value).unwrap_or_default());
}

fn last_check(cluster: &Cluster) -> PathBuf {
    paths::run_logs(cluster).join("last-check.json")
}

fn scores() -> PathBuf {
    paths::all_run_logs().join("scores.json")
}

pub fn keep_check(Checked { cluster, observed, .. }: &Checked) {
    let first = observed.findings.first().filter(|finding| finding.severity > Severity::Info);
    let etcd = || observed.etcd.as_ref().map(|etcd| etcd.voters().sentence()).unwrap_or_default();
    let worst = first.map(|finding| finding.severity);
    let summary = first.map_or_else(etcd, crate::inspect::Finding::headline);
    keep(&last_check(cluster), &LastCheck { at: jiff::Timestamp::now().as_second(), worst, summary });
}

/// Keeps the best result of a drill or a guided walk.
pub fn keep_score(name: &str, points: usize) {
    let mut all: BTreeMap<String, usize> = recall(&scores()).unwrap_or_default();
    let best = all.entry(name.into()).or_default();
    *best = points.max(*best);
    keep(&scores(), &all);
}

pub fn read() -> Start {
    let scores: BTreeMap<String, usize> = recall(&scores()).unwrap_or_default();
    let lesson = |name: &str, title: String| Lesson { name: name.into(), title, points: scores.get(name).copied() };
    let drill =
        |drill: Drill| lesson(&drill.name, format!("{:3} {}", "*".repeat(drill.level.into()), drill.title.get()));
    Start {
        clusters: find(&[std::env::current_dir().unwrap_or_default(), paths::config()], &paths::all_run_logs()),
        emergencies: EMERGENCIES
            .map(|(name, title)| Lesson { name: name.into(), title: crate::lang::words(title).into(), points: None })
            .into(),
        walks: WALKS.map(|(name, title)| lesson(name, crate::lang::words(title).into())).into(),
        drills: Drill::names().filter_map(|name| Drill::find(name).ok()?).map(drill).collect(),
    }
}

/// The cluster file sets the language, unless `--lang` was given (`has_lang`).
pub fn open(place: Place, has_lang: bool) -> Result<Visit, String> {
    match place {
        Place::Start => Ok(Visit::default()),
        Place::Address(address) => Ok(Visit { address: Some(address), ..Visit::default() }),
        Place::File(path, goal) => {
            let cluster = load(&path, has_lang).map_err(|e| e.to_string())?;
            Ok(Visit::of(Hosts::Real(cluster), goal.map(Task::whole)))
        }
        Place::Walk(name) => practice::lesson(&name, true),
        Place::Practice(name) | Place::Drill(name) => practice::lesson(&name, false),
    }
}

/// Cluster files in the directories, then those that run logs name. Those with a stopped run come first. Of several files for
/// one cluster, it lists only the first, or the one that a stopped run has used.
fn find(dirs: &[PathBuf], run_logs: &Path) -> Vec<Known> {
    let mut seen = BTreeSet::new();
    let named = named_by_run_logs(run_logs);
    let used: BTreeSet<_> = named.iter().filter_map(|path| path.canonicalize().ok()).collect();
    let all = dirs.iter().flat_map(|dir| yaml_files(dir)).chain(named);
    let mut found: Vec<_> =
        all.filter(|path| path.canonicalize().is_ok_and(|real| seen.insert(real))).filter_map(known).collect();
    found.sort_by_cached_key(|(known, _)| {
        let is_stopped = known.history.stopped.is_some();
        (!is_stopped, is_stopped && !known.path.canonicalize().is_ok_and(|real| used.contains(&real)))
    });
    let mut listed = BTreeSet::new();
    found.retain(|(_, masters)| {
        let is_new = listed.is_disjoint(masters);
        listed.extend(masters.iter().cloned());
        is_new
    });
    found.into_iter().map(|(known, _)| known).collect()
}

/// Identifies a master by its address and the way to it: clusters behind different bastions can have the same addresses.
type Master = (IpAddr, u16, [Option<String>; 3]);

fn masters(cluster: &Cluster) -> BTreeSet<Master> {
    let all = &cluster.ssh;
    let master = |Node { address, ssh, .. }: &Node| {
        let way = [(&ssh.host, &all.host), (&ssh.jump, &all.jump), (&ssh.like, &all.like)];
        (
            *address,
            ssh.port.or(all.port).unwrap_or(22),
            way.map(|(own, usual)| own.as_ref().or(usual.as_ref()).cloned()),
        )
    };
    cluster.masters.keep.iter().map(master).collect()
}

fn known(path: PathBuf) -> Option<(Known, BTreeSet<Master>)> {
    let stem = clean::line(&path.file_stem()?.to_string_lossy());
    let read = file::load(&path);
    let masters = read.as_ref().map(masters).unwrap_or_default();
    // Several clusters can have the same name.
    let name = match &read {
        Ok(cluster) if stem.ends_with(&cluster.name) => cluster.name.clone(),
        Ok(cluster) => format!("{} ({stem})", cluster.name),
        Err(_) => stem,
    };
    let (state, checked, history) = match read {
        Ok(cluster) => match recall(&last_check(&cluster)) {
            Some(LastCheck { at, worst, summary }) => {
                ((worst, clean::line(&summary)), Some(at), paths::history(&cluster))
            }
            None => ((Some(Severity::Info), tr!("not checked yet")), None, paths::history(&cluster)),
        },
        // Any directory can contain other YAML files.
        Err(_) if !looks_like_one(&path) => return None,
        Err(errors) => {
            let first = errors.problems.first()?;
            let problem = format!("{}; {}", first.what, first.fix);
            let problem = first.line.map(|line| tr!("line {line}: {problem}", line, problem)).unwrap_or(problem);
            ((Some(Severity::Block), problem), None, Summary::default())
        }
    };
    Some((Known { path, name, state, checked, history }, masters))
}

/// YAML files of a directory, sorted by name.
pub fn yaml_files(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(dir) else { return Vec::new() };
    let yaml = |p: &PathBuf| p.extension().is_some_and(|e| e == "yaml" || e == "yml") && p.is_file();
    let mut files: Vec<PathBuf> = entries.filter_map(|e| Some(e.ok()?.path())).filter(yaml).take(MOST).collect();
    files.sort();
    files
}

/// Existing cluster files that the run logs on this machine name.
fn named_by_run_logs(run_logs: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(run_logs) else { return Vec::new() };
    let file = |dir: PathBuf| history::cluster_file(&RunLogDir(dir)).filter(|f| f.is_absolute() && f.is_file());
    let mut files: Vec<PathBuf> = entries.filter_map(|e| file(e.ok()?.path())).collect();
    files.sort();
    files
}

/// Whether an invalid file was probably meant as a cluster file.
fn looks_like_one(path: &Path) -> bool {
    let small = std::fs::metadata(path).is_ok_and(|m| m.len() <= file::MAX_BYTES as u64);
    small && std::fs::read_to_string(path).is_ok_and(|text| text.lines().any(|l| l.starts_with("masters:")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::RunLog;
    use crate::engine::run_log::Record;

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
        assert_eq!(names, ["broken.yml", "prod.yaml"]);
        assert!(found[0].state.1.starts_with("line 3"), "{found:?}");
    }

    #[test]
    fn a_cluster_with_several_files_is_listed_once() {
        let here = dir_with(&[("prod.yaml", GOOD)]);
        let saved = dir_with(&[
            ("cluster-10.0.0.1.yaml", GOOD.replace("prod", "10.0.0.1").replace("10.0.0.5", "10.0.0.6").as_str()),
            ("other-site.yaml", format!("{GOOD}ssh: {{ proxy_jump: bastion }}\n").as_str()),
            ("prod.yaml", GOOD),
        ]);
        let found = find(&[here.path().to_owned(), saved.path().to_owned()], Path::new("/nonexistent"));
        let paths: Vec<_> = found.into_iter().map(|known| known.path).collect();
        assert_eq!(paths, [here.path().join("prod.yaml"), saved.path().join("other-site.yaml")]);
    }

    fn run(file: PathBuf) -> Record {
        Record::Run {
            cluster: "prod".into(),
            file,
            operator: "ops@jump".into(),
            banister: "0.1.0".into(),
            stamp: "20260314".into(),
            has_all_phases: None,
        }
    }

    #[test]
    fn a_run_log_leads_to_its_file_in_any_directory() {
        let dir = dir_with(&[("prod.yaml", GOOD)]);
        let state = tempfile::tempdir().unwrap();
        let file = dir.path().join("prod.yaml");
        let run_log = state.path().join("prod/20260314T031500.000Z-1.jsonl");
        RunLog::create(&run_log).unwrap().write(run(file.clone())).unwrap();
        assert_eq!(named_by_run_logs(state.path()), std::slice::from_ref(&file));
        std::fs::remove_file(file).unwrap();
        assert!(named_by_run_logs(state.path()).is_empty());
    }
}
