//! Simulated file system with owners, modes, times and links, and with the error messages of the usual tools.

use std::path::{Component, Path, PathBuf};

use bytes::Bytes;
use jiff::Timestamp;

use super::entries::Entries;
use crate::remote::op::{Owner, sha256_hex};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    File(Bytes),
    Dir,
    /// Symbolic link with its target.
    Link(PathBuf),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub kind: Kind,
    /// Permission bits, without the file type.
    pub mode: u32,
    pub owner: Owner,
    /// Modification time, by the host's clock.
    pub mtime: Timestamp,
}

/// Errors of the file system, with the messages of the C library (`LC_ALL=C`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Errno {
    /// ENOENT.
    NotThere,
    /// EROFS.
    ReadOnly,
    /// ENOSPC.
    NoSpace,
    /// EISDIR.
    IsDir,
    /// ENOTDIR.
    NotDir,
}

impl Errno {
    /// Message of strerror(3).
    pub const fn words(self) -> &'static str {
        match self {
            Self::NotThere => "No such file or directory",
            Self::ReadOnly => "Read-only file system",
            Self::NoSpace => "No space left on device",
            Self::IsDir => "Is a directory",
            Self::NotDir => "Not a directory",
        }
    }
}

#[derive(Debug, Clone)]
pub struct Files {
    entries: Entries,
    pub read_only: bool,
    /// Free space in bytes.
    pub free: u64,
    /// Number of changes so far, by which kubelet notices new manifests.
    pub changes: u64,
    /// Modification time for new entries.
    pub now: Timestamp,
    /// The value of `now` when a file was last written.
    pub(super) written: Timestamp,
}

/// Maximum number of links in a path, as in Linux.
const MOST_LINKS: usize = 40;

impl Files {
    /// Creates an empty file system with this free space in bytes.
    pub fn new(free: u64, now: Timestamp) -> Self {
        let mut entries = Entries::default();
        entries.insert(PathBuf::from("/"), directory(0o755, now));
        Self { entries, read_only: false, free, changes: 0, now, written: now }
    }

    /// Entry at a path. Does not follow a link in the last part.
    pub fn entry(&self, path: &Path) -> Option<&Entry> {
        self.entries.get(&self.real_parent(path)?)
    }

    /// Entry at a path, with all links followed.
    pub fn followed(&self, path: &Path) -> Option<&Entry> {
        self.entries.get(&self.real(path)?)
    }

    /// Path with all links followed; `None` for a loop. Parts that do not exist stay as they are.
    pub fn real(&self, path: &Path) -> Option<PathBuf> {
        self.resolve(path, true)
    }

    /// Same as [`Self::real`], but does not follow a link in the last part.
    fn real_parent(&self, path: &Path) -> Option<PathBuf> {
        self.resolve(path, false)
    }

    fn resolve(&self, path: &Path, follow_last: bool) -> Option<PathBuf> {
        // The path of an entry has no link before its last part.
        if let Some((real, entry)) = self.entries.get_key_value(path)
            && !(follow_last && matches!(entry.kind, Kind::Link(_)))
        {
            return Some(real.clone());
        }
        let mut real = PathBuf::from("/");
        let mut rest = parts_reversed(path);
        let mut links = 0;
        while let Some(part) = rest.pop() {
            if part.as_os_str() == ".." {
                real.pop();
                continue;
            }
            let next = real.join(&part);
            match self.entries.get(&next) {
                Some(Entry { kind: Kind::Link(to), .. }) if follow_last || !rest.is_empty() => {
                    links += 1;
                    if links > MOST_LINKS {
                        return None;
                    }
                    if to.is_absolute() {
                        real = PathBuf::from("/");
                    }
                    rest.extend(parts_reversed(to));
                }
                _ => real = next,
            }
        }
        Some(real)
    }

    /// Reads a file. Follows links.
    pub fn read(&self, path: &Path) -> Result<Bytes, Errno> {
        match self.followed(path).map(|e| &e.kind) {
            Some(Kind::File(bytes)) => Ok(bytes.clone()),
            Some(_) => Err(Errno::IsDir),
            None => Err(Errno::NotThere),
        }
    }

    /// Reads a file. The error has the wording of Go.
    pub fn open(&self, path: &Path) -> Result<Bytes, String> {
        self.read(path).map_err(|e| format!("open {}: {}", path.display(), e.words().to_lowercase()))
    }

    /// Reads a text file; `None` if there is no file.
    pub fn text(&self, path: impl AsRef<Path>) -> Option<String> {
        self.read(path.as_ref()).ok().map(|b| String::from_utf8_lossy(&b).into_owned())
    }

    pub fn is_dir(&self, path: &Path) -> bool {
        self.followed(path).is_some_and(|e| e.kind == Kind::Dir)
    }

    /// Whether the path is an executable file.
    pub fn is_program(&self, path: &Path) -> bool {
        self.followed(path).is_some_and(|e| matches!(e.kind, Kind::File(_)) && e.mode & 0o111 != 0)
    }

    /// Entry with exactly this path, and everything below it.
    fn tree<'a>(&'a self, root: &Path) -> impl Iterator<Item = (&'a PathBuf, &'a Entry)> + use<'a> {
        let root = root.to_owned();
        self.entries.starting_at(&root).take_while(move |(path, _)| path.starts_with(&root))
    }

    /// Entries below a directory, by path. Does not follow links to directories.
    pub fn below<'a>(&'a self, dir: &Path) -> impl Iterator<Item = (&'a PathBuf, &'a Entry)> + use<'a> {
        self.tree(&self.real(dir).unwrap_or_else(|| dir.to_owned())).skip(1)
    }

    /// Paths directly in a directory.
    pub fn children(&self, dir: &Path) -> Vec<PathBuf> {
        let real = self.real(dir).unwrap_or_else(|| dir.to_owned());
        self.below(dir).map(|(p, _)| p).filter(|p| p.parent() == Some(&real)).cloned().collect()
    }

    fn note_change(&mut self) {
        self.changes += 1;
        self.written = self.now;
    }

    /// Fails if the file system is read-only.
    pub fn writable(&self) -> Result<(), Errno> {
        if self.read_only { Err(Errno::ReadOnly) } else { Ok(()) }
    }

    /// Writes a file, and replaces an existing one. The directory must exist.
    pub fn put(&mut self, path: &Path, bytes: Bytes, mode: u32, owner: Owner) -> Result<(), Errno> {
        self.writable()?;
        let path = self.real_parent(path).ok_or(Errno::NotThere)?;
        match path.parent().and_then(|d| self.entries.get(d)).map(|e| &e.kind) {
            Some(Kind::Dir) => {}
            Some(_) => return Err(Errno::NotDir),
            None => return Err(Errno::NotThere),
        }
        let old = self.entries.get(&path);
        if old.is_some_and(|e| e.kind == Kind::Dir) {
            return Err(Errno::IsDir);
        }
        let size = length(&bytes);
        let freed = old.map_or(0, held);
        // Both files need space: the new one is complete before it replaces the old one.
        if self.free < size.max(1) {
            return Err(Errno::NoSpace);
        }
        self.free = self.free - size + freed;
        let entry = Entry { kind: Kind::File(bytes), mode, owner, mtime: self.now };
        self.entries.insert(path, entry);
        self.note_change();
        Ok(())
    }

    /// Adds an entry without any checks. Missing parent directories belong to root.
    pub fn lay(&mut self, path: &Path, entry: Entry) {
        for dir in path.ancestors().skip(1) {
            if !self.entries.contains_key(dir) {
                self.entries.insert(dir.to_owned(), directory(0o755, self.now));
            }
        }
        self.entries.insert(path.to_owned(), entry);
        self.note_change();
    }

    /// `mkdir -p`, with this mode for new directories.
    pub fn make_dirs(&mut self, dir: &Path, mode: u32) -> Result<(), Errno> {
        let real = self.real(dir).ok_or(Errno::NotThere)?;
        match self.entries.get(&real).map(|e| &e.kind) {
            Some(Kind::Dir) => return Ok(()),
            Some(_) => return Err(Errno::NotDir),
            None => {}
        }
        self.writable()?;
        if let Some(up) = real.parent() {
            self.make_dirs(up, mode)?;
        }
        if self.free == 0 {
            return Err(Errno::NoSpace);
        }
        self.entries.insert(real, directory(mode, self.now));
        Ok(())
    }

    /// `chmod` and `chown`. Follows links.
    pub fn set(&mut self, path: &Path, mode: u32, owner: &Owner) -> Result<(), Errno> {
        let real = self.real(path).ok_or(Errno::NotThere)?;
        if self.entries.get(&real).is_some_and(|e| e.mode == mode && e.owner == *owner) {
            return Ok(());
        }
        self.writable()?;
        let old = self.entries.get(&real).ok_or(Errno::NotThere)?.clone();
        self.entries.insert(real, Entry { mode, owner: owner.clone(), ..old });
        Ok(())
    }

    /// Creates a symbolic link, and replaces an existing entry.
    pub fn link(&mut self, path: &Path, to: &Path) -> Result<(), Errno> {
        self.writable()?;
        if let Some(dir) = path.parent() {
            self.make_dirs(dir, 0o755)?;
        }
        let entry = Entry { kind: Kind::Link(to.to_owned()), mode: 0o777, owner: Owner::root(), mtime: self.now };
        self.entries.insert(self.real_parent(path).ok_or(Errno::NotThere)?, entry);
        self.note_change();
        Ok(())
    }

    /// Removes an entry and everything below it. A missing entry is not an error.
    pub fn remove(&mut self, path: &Path) -> Result<(), Errno> {
        let Some(real) = self.real_parent(path).filter(|r| self.entries.contains_key(r)) else { return Ok(()) };
        self.writable()?;
        let gone: Vec<_> = self.tree(&real).map(|(path, entry)| (path.clone(), held(entry))).collect();
        for (path, freed) in gone {
            self.entries.remove(&path);
            self.free += freed;
        }
        self.note_change();
        Ok(())
    }

    /// `mv`: moves an entry and everything below it, and replaces an existing target.
    pub fn rename(&mut self, from: &Path, to: &Path) -> Result<(), Errno> {
        self.writable()?;
        let from = self.real_parent(from).ok_or(Errno::NotThere)?;
        let to = self.real_parent(to).ok_or(Errno::NotThere)?;
        if !self.entries.contains_key(&from) {
            return Err(Errno::NotThere);
        }
        if from == to {
            return Ok(());
        }
        self.remove(&to)?;
        self.note_change();
        let paths: Vec<_> = self.tree(&from).map(|(path, _)| path.clone()).collect();
        for path in paths {
            if let Some(entry) = self.entries.remove(&path) {
                self.entries.insert(moved(&path, &from, &to), entry);
            }
        }
        Ok(())
    }

    /// `cp -a`: copies an entry and everything below it, except for `except`. Keeps owner, mode and time.
    pub fn copy(&mut self, from: &Path, to: &Path, except: Option<&Path>) -> Result<(), Errno> {
        self.writable()?;
        let from = self.real_parent(from).ok_or(Errno::NotThere)?;
        let copied = self.tree(&from).filter(|(path, _)| except.is_none_or(|e| !path.starts_with(e)));
        let copied: Vec<_> = copied.map(|(path, entry)| (moved(path, &from, to), entry.clone())).collect();
        if copied.is_empty() {
            return Err(Errno::NotThere);
        }
        let needed: u64 = copied.iter().map(|(_, e)| held(e)).sum();
        if self.free < needed.max(1) {
            return Err(Errno::NoSpace);
        }
        self.free -= needed;
        self.note_change();
        for (path, entry) in copied {
            self.entries.insert(path, entry);
        }
        Ok(())
    }
}

fn directory(mode: u32, mtime: Timestamp) -> Entry {
    Entry { kind: Kind::Dir, mode, owner: Owner::root(), mtime }
}

/// Parts of a path from the last to the first, without a leading `/` and without `.`.
fn parts_reversed(path: &Path) -> Vec<PathBuf> {
    let named = path.components().rev().filter(|c| matches!(c, Component::Normal(_) | Component::ParentDir));
    named.map(|c| PathBuf::from(c.as_os_str())).collect()
}

/// Path of an entry below `from` after a move to `to`.
fn moved(path: &Path, from: &Path, to: &Path) -> PathBuf {
    to.iter().chain(path.iter().skip(from.iter().count())).collect()
}

const SPARSE: &[u8] = b"\0sparse";

/// The content of a file that takes this much space on the simulated disk, but none in memory.
pub fn sparse(size: u64) -> Bytes {
    [SPARSE, &size.to_be_bytes()].concat().into()
}

fn length(bytes: &[u8]) -> u64 {
    bytes.strip_prefix(SPARSE).and_then(|size| size.try_into().ok()).map_or(bytes.len() as u64, u64::from_be_bytes)
}

/// Size that `stat` prints. For a directory, this is one block.
pub fn size(entry: &Entry) -> u64 {
    match &entry.kind {
        Kind::File(bytes) => length(bytes),
        Kind::Dir => 4096,
        Kind::Link(to) => to.as_os_str().len() as u64,
    }
}

/// Disk space that an entry uses, in bytes.
fn held(entry: &Entry) -> u64 {
    if let Kind::File(bytes) = &entry.kind { length(bytes) } else { 0 }
}

/// SHA-256 of a regular file; `None` for other entries.
pub fn sha256(entry: &Entry) -> Option<String> {
    if let Kind::File(bytes) = &entry.kind { Some(sha256_hex(bytes)) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files() -> Files {
        let mut files = Files::new(1000, Timestamp::UNIX_EPOCH);
        files.make_dirs(Path::new("/etc/a"), 0o755).unwrap();
        files
    }

    fn put(files: &mut Files, path: &str, text: &str) -> Result<(), Errno> {
        files.put(Path::new(path), Bytes::copy_from_slice(text.as_bytes()), 0o644, Owner::root())
    }

    #[test]
    fn links_are_followed_where_the_tools_follow_them() {
        let mut files = files();
        put(&mut files, "/etc/a/f", "one").unwrap();
        files.link(Path::new("/var/l"), Path::new("../etc/a")).unwrap();
        files.link(Path::new("/var/m"), Path::new("m")).unwrap();
        assert_eq!(files.text("/var/l/f").as_deref(), Some("one"));
        assert_eq!(files.real(Path::new("/var/l")), Some(PathBuf::from("/etc/a")));
        assert!(matches!(files.entry(Path::new("/var/l")).map(|e| &e.kind), Some(Kind::Link(_))));
        assert_eq!(files.real(Path::new("/var/m")), None, "a loop");
    }

    #[test]
    fn space_is_taken_and_given_back() {
        let mut files = files();
        assert_eq!(put(&mut files, "/etc/a/big", &"x".repeat(1001)), Err(Errno::NoSpace));
        put(&mut files, "/etc/a/big", &"x".repeat(900)).unwrap();
        assert_eq!(files.copy(Path::new("/etc/a"), Path::new("/etc/b"), None), Err(Errno::NoSpace));
        files.remove(Path::new("/etc/a/big")).unwrap();
        assert_eq!(files.free, 1000);
        files.read_only = true;
        assert_eq!(put(&mut files, "/etc/a/x", "x"), Err(Errno::ReadOnly));
        assert_eq!(put(&mut files, "/nowhere/x", "x"), Err(Errno::ReadOnly));
    }

    #[test]
    fn a_moved_tree_keeps_what_is_below_and_replaces_a_file() {
        let mut files = files();
        put(&mut files, "/etc/a/f", "one").unwrap();
        files.rename(Path::new("/etc/a"), Path::new("/etc/c")).unwrap();
        assert_eq!(files.text("/etc/c/f").as_deref(), Some("one"));
        assert!(files.entry(Path::new("/etc/a")).is_none());
        assert_eq!(put(&mut files, "/nowhere/x", "x"), Err(Errno::NotThere));
    }
}
