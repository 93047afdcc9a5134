//! Finds etcd's databases and snapshots, and reads parts of them.

use std::{
    cmp::Reverse,
    fmt::Write as _,
    ops::Range,
    path::{Path, PathBuf},
};

use super::Done;
use crate::{
    practice::{
        etcd::{bolt, disk},
        files::{Entry, Kind, size},
        host::Host,
        world::World,
    },
    remote::script::databases::{USUAL, has_sum},
};

/// `-maxdepth` of the search.
const DEPTH: usize = 6;

/// A pattern of the shell, with `*` and `?`.
fn matches(pattern: &[u8], path: &[u8]) -> bool {
    let is_in_name = path.first().is_some_and(|byte| *byte != b'/');
    match pattern.split_first() {
        None => path.is_empty(),
        Some((b'*', rest)) => matches(rest, path) || (is_in_name && matches(pattern, &path[1..])),
        Some((b'?', rest)) => is_in_name && matches(rest, &path[1..]),
        Some((byte, rest)) => path.first() == Some(byte) && matches(rest, &path[1..]),
    }
}

pub fn find(world: &World, host: &Host, data: &Path, backups: &Path, named: &[PathBuf]) -> Done {
    let roots = format!("{}* {} {USUAL}", data.display(), backups.display());
    let is_searched = |path: &Path| {
        let is_shown = |dir: &&Path| dir.file_name().is_some_and(|name| !name.to_string_lossy().starts_with('.'));
        let mut dirs = path.ancestors().take(DEPTH + 1).take_while(is_shown).map(|dir| dir.to_string_lossy());
        !path.to_string_lossy().contains(' ')
            && dirs.any(|dir| roots.split(' ').any(|root| matches(root.as_bytes(), dir.as_bytes())))
    };
    let user = host.files.followed(data).map_or("root", |dir| &dir.owner.user);
    let is_database = |(path, entry): &(PathBuf, Entry)| {
        matches!(&entry.kind, Kind::File(bytes) if bytes.len() > 16 << 10 && bolt::has_magic(bytes))
            && entry.mode & 0o002 == 0
            && ["root", user].contains(&entry.owner.user.as_str())
            && is_searched(path)
            && !host.slow_dirs.iter().any(|dir| path.starts_with(dir))
    };
    let stat = |path: &PathBuf| Some((path.clone(), disk::entry(world, host, path)?));
    let likely =
        host.files.below("/".as_ref()).filter(|(path, entry)| has_sum(size(entry)) || path.ends_with("snap/db"));
    let mut found: Vec<_> = likely.filter_map(|(path, _)| stat(path)).filter(is_database).collect();
    found.sort_by_key(|(_, entry)| Reverse(entry.mtime));
    let mut out = String::new();
    for (path, entry) in [data.join(disk::DATABASE)].iter().chain(named).filter_map(stat).chain(found) {
        let _ = writeln!(out, "{} {} {}", size(&entry), entry.mtime.as_second(), path.display());
    }
    for dir in &host.slow_dirs {
        let _ = writeln!(out, "begin {}", dir.display());
    }
    Done::out(out)
}

/// `dd` prints less for a part beyond the end of the file.
pub fn read_parts(world: &World, host: &Host, path: &Path, parts: &[Range<u64>]) -> Done {
    let Some(bytes) = disk::read(world, host, path) else {
        return if host.files.is_dir(path) { Done::failed(1, "") } else { Done::not_there() };
    };
    let within = |at: u64| usize::try_from(at).unwrap_or(usize::MAX).min(bytes.len());
    Done::out(parts.iter().map(|part| &bytes[within(part.start)..within(part.end)]).collect::<Vec<_>>().concat())
}
