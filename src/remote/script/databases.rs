//! Finds etcd's databases and snapshots on a host, and reads parts of them.

use std::{
    cmp::Reverse,
    collections::BTreeSet,
    ops::Range,
    path::{Path, PathBuf},
};

use super::{as_words, script};
use crate::remote::clean;

/// Where administrators and installers keep snapshots. Directories of users and volumes of pods are left out: their data must
/// not become that of the cluster.
pub const USUAL: &str = "/root /var/backups /backup* /etc/kubernetes/tmp /etc/kubeasz /var/lib/etcd?* /opt/*backup* /data/*backup* /mnt/*backup* /srv/*backup*";
/// Size of the SHA-256 at the end of a snapshot.
pub const SUM: u64 = 32;
const SEARCH_SECONDS: u32 = 10;
/// Limits for the answer of a host.
const MOST_FILES: usize = 2000;
const MOST_DIRS: usize = 1000;

/// A file that can be a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseFile {
    pub path: PathBuf,
    pub size: u64,
    /// In seconds since the epoch.
    pub changed: i64,
}

/// Whether a file has the size of a snapshot: whole pages and a checksum.
pub fn has_sum(size: u64) -> bool {
    size % 512 == SUM
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// The current database and the named files, then the others with the newest first.
    pub files: Vec<DatabaseFile>,
    /// The directories, or their patterns, whose search failed or reached the deadline.
    pub unsearched: BTreeSet<String>,
}

/// Prints `SIZE TIME PATH` for the current database and the named files, and then the output of the search.
pub fn find(data: &Path, backups: &Path, named: &[PathBuf]) -> String {
    find_in(data, backups, named, USUAL)
}

fn find_in(data: &Path, backups: &Path, named: &[PathBuf], patterns: &str) -> String {
    script!("find-databases.sh")
        .path("data", data)
        .path("backups", backups)
        .args(as_words(named))
        .list("with_patterns", patterns.split(' '))
        .word("seconds", SEARCH_SECONDS)
        .word("search", script!("search-databases.sh").render())
        .render()
}

fn parse_file(line: &str) -> Option<DatabaseFile> {
    let mut words = line.splitn(3, ' ');
    let size = words.next()?.parse().ok()?;
    let changed = words.next()?.parse().ok()?;
    Some(DatabaseFile { size, changed, path: clean::line(words.next()?).into() }).filter(|file| file.path.is_absolute())
}

pub fn parse(text: &str) -> Found {
    let mut lines = text.lines();
    let mut files: Vec<_> =
        lines.by_ref().take_while(|line| !line.starts_with("begin ")).filter_map(parse_file).collect();
    let mut hits: Vec<_> = lines.filter_map(parse_file).collect();
    hits.sort_by_cached_key(|file| (Reverse(file.changed), file.path.clone()));
    files.extend(hits);
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.len() < MOST_FILES && seen.insert(file.path.clone()));

    // A directory is searched once for each pattern that matches it.
    let mut open: Vec<_> = text.lines().filter_map(|line| line.strip_prefix("begin ")).take(MOST_DIRS).collect();
    for dir in text.lines().filter_map(|line| line.strip_prefix("end ")) {
        if let Some(at) = open.iter().position(|begun| *begun == dir) {
            open.swap_remove(at);
        }
    }
    Found { files, unsearched: open.into_iter().map(clean::line).collect() }
}

pub fn read_parts(path: &Path, parts: &[Range<u64>]) -> String {
    let parts = parts.iter().map(|part| format!("{}+{}", part.start, part.end - part.start));
    script!("read-parts.sh").path("file", path).args(parts).render()
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt, process::Command};

    use super::*;
    use crate::remote::script::shell::qp;

    #[test]
    fn a_search_that_hangs_or_fails_keeps_its_hits_and_names_the_directory() {
        let root = tempfile::tempdir().unwrap();
        let at = |name: &str| root.path().join(name);
        let mut snapshot = vec![0; (32 << 10) + 32];
        snapshot[16..20].copy_from_slice(&0xED0C_DAED_u32.to_ne_bytes());
        let dirs = ["data", "slow", "more broken", "more fine"];
        for dir in dirs {
            fs::create_dir(at(dir)).unwrap();
            fs::write(at(dir).join("etcd.db"), &snapshot).unwrap();
        }
        let find = r#"#!/bin/sh
PATH=${PATH#*:}
find "$@"
case $2 in */slow) sleep 600 ;; *broken) exit 1 ;; esac"#;
        fs::write(at("find"), find).unwrap();
        fs::set_permissions(at("find"), fs::Permissions::from_mode(0o755)).unwrap();
        let patterns = format!("{0}/more* {0}/none*", root.path().display());
        let script = format!("PATH={}:$PATH\n{}", qp(root.path()), find_in(&at("data"), &at("slow"), &[], &patterns));
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        assert!(output.status.success());

        let found = parse(&String::from_utf8(output.stdout).unwrap());
        let paths: BTreeSet<_> = found.files.into_iter().map(|file| file.path).collect();
        assert_eq!(paths, dirs.map(|dir| at(dir).join("etcd.db")).into());
        assert_eq!(found.unsearched, ["slow", "more broken"].map(|dir| at(dir).display().to_string()).into());
    }
}
