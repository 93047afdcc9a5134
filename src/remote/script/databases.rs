//! Finds etcd's databases and snapshots on a host, and reads parts of them.

use std::{
    ops::Range,
    path::{Path, PathBuf},
};

use super::shell::{NOT_THERE, qp, qps};
use crate::remote::clean;

/// Where administrators and installers keep snapshots. Directories of users and volumes of pods are left out: their data must
/// not become that of the cluster.
pub const USUAL: &str = "/root /var/backups /backup* /etc/kubernetes/tmp /etc/kubeasz /var/lib/etcd?* /opt/*backup* /data/*backup* /mnt/*backup* /srv/*backup*";
/// Size of the SHA-256 at the end of a snapshot.
pub const SUM: u64 = 32;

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

/// Prints `SIZE TIME PATH` lines, the newest first. Others than root and the owner of `data` cannot have written these files.
pub fn find(data: &Path, backups: &Path, named: &[PathBuf]) -> String {
    format!(
        r#"exec 2>/dev/null
d={data}
stat -L -c '%s %Y %n' -- "$d/member/snap/db" {named}
timeout 10 find -H "$d"* {backups} {USUAL} -maxdepth 6 -name '.*' -prune -o -type f -size +16k ! -perm -o+w ! -path '*
*' \( -uid 0 -o -uid "$(stat -L -c %u -- "$d" || echo 0)" \) -printf '%s %Ts %p\n' |
while read -r s t p; do
  case $((s % 512)):$p in
    {SUM}:* | *:*/snap/db) case $(od -An -tx4 -j 16 -N 4 -- "$p") in *ed0cdaed) printf '%s\n' "$s $t $p" ;; esac ;;
  esac
done | sort -k2,2nr -k3 | uniq | head -n 1000"#,
        data = qp(data),
        backups = qp(backups),
        named = qps(named),
    )
}

pub fn parse(text: &str) -> Vec<DatabaseFile> {
    let file = |line: &str| {
        let mut words = line.splitn(3, ' ');
        let size = words.next()?.parse().ok()?;
        let changed = words.next()?.parse().ok()?;
        Some(DatabaseFile { size, changed, path: clean::line(words.next()?).into() })
            .filter(|file| file.path.is_absolute())
    };
    let mut all: Vec<DatabaseFile> = Vec::new();
    for file in text.lines().take(2000).filter_map(file) {
        if all.iter().all(|known| known.path != file.path) {
            all.push(file);
        }
    }
    all
}

pub fn read_parts(path: &Path, parts: &[Range<u64>]) -> String {
    let reads: Vec<_> = parts.iter().map(|part| format!("part {} {}", part.start, part.end - part.start)).collect();
    format!(
        "f={}\n[ -e \"$f\" ] || exit {NOT_THERE}\npart() {{ dd if=\"$f\" bs=64K iflag=skip_bytes,count_bytes skip=$1 count=$2 2>/dev/null; }}\n{}",
        qp(path),
        reads.join("\n")
    )
}
