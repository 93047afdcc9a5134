//! Copies directory trees between hosts, and compares them. A tree is first unpacked in a directory next to its
//! destination ([`staging`]) and compared there. A rename then moves it into place, so that a broken connection leaves
//! nothing half-written.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{
    Script, script,
    shell::{deep_enough, refuse},
};
use crate::remote::clean;

/// Directory to unpack a tree in before it is moved into place. It is next to the destination, so that a rename is
/// enough.
pub fn staging(root: &Path) -> PathBuf {
    let name = root.file_name().unwrap_or_default().to_string_lossy();
    root.with_file_name(format!(".{name}.banister"))
}

/// Returns `find` arguments that leave out the paths `except` below `at`, which `find` shows as `as_seen`. Special
/// characters in the paths are escaped. Names with a newline are left out too, because they would break the listing;
/// the trees that banister copies have none.
fn pruned(at: &Path, as_seen: &str, except: &[PathBuf]) -> Vec<String> {
    let always = "-xdev ( -type s -o -type p -o -type b -o -type c -o -name *\n*";
    let mut words: Vec<_> = always.split(' ').map(String::from).collect();
    for path in except.iter().filter_map(|p| p.strip_prefix(at).ok()) {
        let mut pattern = format!("{as_seen}/");
        for c in path.to_string_lossy().chars() {
            if "*?[]\\".contains(c) {
                pattern.push('\\');
            }
            pattern.push(c);
        }
        words.extend(["-o".into(), "-path".into(), pattern]);
    }
    words.extend([")", "-prune", "-o"].map(String::from));
    words
}

/// Returns the arguments with which `find` searches a directory without the paths `except`.
pub(super) fn find_arguments(root: &Path, except: &[PathBuf]) -> Vec<String> {
    let start = root.to_string_lossy();
    [vec![start.to_string()], pruned(root, &start, except)].concat()
}

pub fn pack(root: &Path, except: &[PathBuf]) -> String {
    script!("lib/tar.sh", "pack-tree.sh").path("dir", root).args(pruned(root, ".", except)).render()
}

pub fn unpack(root: &Path) -> String {
    if !deep_enough(root) {
        return refuse(root);
    }
    script!("lib/tar.sh", "lib/sync.sh", "unpack-tree.sh").path("staged", &staging(root)).render()
}

pub fn list(dir: &Path, except: &[PathBuf]) -> String {
    script!("list-entries.sh").path("dir", dir).args(pruned(dir, ".", except)).render()
}

pub fn place(root: &Path, kept: &Path) -> String {
    swap(root, kept, script!("place-tree.sh"))
}

pub fn restore(root: &Path, kept: &Path) -> String {
    swap(root, kept, script!("restore-tree.sh"))
}

fn swap(root: &Path, kept: &Path, body: Script) -> String {
    if !deep_enough(root) || !deep_enough(kept) {
        return refuse(root);
    }
    script!("lib/paths.sh", "lib/sync.sh", "lib/tree.sh")
        .then(body)
        .path("tree", root)
        .path("staged", &staging(root))
        .path("kept", kept)
        .render()
}

pub fn mentions(roots: &[PathBuf], except: &[PathBuf], words: &[String]) -> String {
    let trees = roots.iter().map(|root| find_arguments(root, except));
    script!("find-mentions.sh").word("words", words.join("\n")).each("each_tree", trees).render()
}

/// An entry of a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Type and permission bits, as in stat(2).
    pub mode: u32,
    pub user: String,
    pub group: String,
    /// In bytes; 0 for anything but a file.
    pub size: u64,
    /// In seconds since the epoch.
    pub mtime: i64,
    /// Lower-case hex; only for files.
    pub sha256: Option<String>,
    /// Target of a link.
    pub target: Option<String>,
}

impl Entry {
    pub fn is_file(&self) -> bool {
        self.mode & 0o170_000 == 0o100_000
    }

    /// Whether both are the same except for their times. Ignores the mode of links, which have none of their own.
    pub fn same(&self, other: &Self) -> bool {
        let mode = |e: &Self| if e.target.is_some() { 0 } else { e.mode };
        (mode(self), &self.user, &self.group, &self.sha256, &self.target)
            == (mode(other), &other.user, &other.group, &other.sha256, &other.target)
    }
}

/// Entries of a directory, by relative path; the directory itself has an empty path.
pub type Listing = BTreeMap<PathBuf, Entry>;

/// Parses the output of [`Look::ListEntries`](crate::remote::Look::ListEntries); returns `None` if it is invalid or incomplete.
pub fn parse_listing(stdout: &str) -> Option<Listing> {
    let mut listing = Listing::new();
    let below = |shown: &str| -> PathBuf {
        let shown = clean::line(shown);
        Path::new(&shown).strip_prefix(".").map_or_else(|_| PathBuf::from(&shown), Path::to_owned)
    };
    let mut lines = stdout.lines();
    while let Some(line) = lines.next() {
        match line.split_at_checked(2)? {
            ("S ", rest) => {
                let fields: Vec<_> = rest.splitn(6, ' ').collect();
                let [mode, user, group, size, mtime, path] = fields.try_into().ok()?;
                let mode = u32::from_str_radix(mode, 16).ok()?;
                let user = clean::line(user);
                let group = clean::line(group);
                let size = size.parse().ok()?;
                let mtime = mtime.parse().ok()?;
                let mut entry = Entry { mode, user, group, size, mtime, sha256: None, target: None };
                entry.size *= u64::from(entry.is_file());
                listing.insert(below(path), entry);
            }
            ("H ", rest) => {
                // sha256sum starts a line with a backslash if backslashes in the name are doubled.
                let (rest, odd) = rest.strip_prefix('\\').map_or((rest, false), |r| (r, true));
                let (sum, path) = rest.split_at_checked(66)?;
                let path = if odd { path.replace("\\\\", "\\") } else { path.to_owned() };
                listing.get_mut(&below(&path))?.sha256 = Some(sum.trim_end_matches([' ', '*']).to_owned());
            }
            ("L ", rest) => listing.get_mut(&below(rest))?.target = Some(clean::line(lines.next()?)),
            _ => return None,
        }
    }
    Some(listing)
}

#[cfg(test)]
mod tests;
