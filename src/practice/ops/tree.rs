//! Operations on directory trees: real tar streams, listings, and replacing a tree.

use std::{
    fmt::Write as _,
    io::Read as _,
    path::{Component, Path, PathBuf},
};

use super::{
    Done, check_depth, complain,
    files::{suffixed, target},
    look,
};
use crate::{
    practice::{
        files::{Entry, Errno, Files, Kind, size},
        host::Host,
    },
    remote::{
        op::{Owner, sha256_hex},
        script::{shell::NOT_THERE, tree::staging},
    },
};

/// Number of bytes that decide whether a file is text.
const SNIFFED: usize = 32 << 10;

/// ID of all users and groups except root. Its value does not matter, because tar uses the names.
const SOMEBODY: u64 = 990;

/// Directory with everything below it except for `except`, by the paths that `find .` prints.
fn walk<'a>(files: &'a Files, dir: &Path, except: &[PathBuf]) -> Vec<(PathBuf, &'a Entry)> {
    let Some(real) = files.real(dir).filter(|real| files.is_dir(real)) else { return Vec::new() };
    let own = files.followed(dir).map(|e| (PathBuf::from("."), e));
    let below = files.below(dir).filter_map(|(path, entry)| {
        let rest = path.strip_prefix(&real).ok()?;
        let shown = dir.join(rest);
        let out = except.iter().any(|e| shown.starts_with(e)) || rest.to_string_lossy().contains('\n');
        (!out).then(|| (Path::new(".").join(rest), entry))
    });
    own.into_iter().chain(below).collect()
}

pub fn pack(host: &Host, root: &Path, except: &[PathBuf]) -> Done {
    if !host.files.is_dir(root) {
        return Done::not_there();
    }
    match packed(&host.files, root, except) {
        Ok(bytes) => Done::out(bytes),
        Err(e) => Done::failed(2, format!("tar: {e}\n")),
    }
}

fn packed(files: &Files, root: &Path, except: &[PathBuf]) -> std::io::Result<Vec<u8>> {
    let mut tar = tar::Builder::new(Vec::new());
    for (shown, entry) in walk(files, root, except) {
        let mut header = tar::Header::new_gnu();
        let id = |name: &str| if name == "root" { 0 } else { SOMEBODY };
        header.set_mode(entry.mode);
        header.set_uid(id(&entry.owner.user));
        header.set_gid(id(&entry.owner.group));
        header.set_username(&entry.owner.user)?;
        header.set_groupname(&entry.owner.group)?;
        header.set_mtime(u64::try_from(entry.mtime.as_second()).unwrap_or(0));
        header.set_size(0);
        match &entry.kind {
            Kind::File(bytes) => {
                header.set_size(bytes.len() as u64);
                tar.append_data(&mut header, &shown, &bytes[..])?;
            }
            Kind::Dir => {
                header.set_entry_type(tar::EntryType::Directory);
                tar.append_data(&mut header, &shown, std::io::empty())?;
            }
            Kind::Link(to) => {
                header.set_entry_type(tar::EntryType::Symlink);
                tar.append_link(&mut header, &shown, to)?;
            }
        }
    }
    tar.into_inner()
}

pub fn unpack(host: &mut Host, root: &Path, input: &[u8]) -> Result<(), Done> {
    check_depth(&[root])?;
    let stage = staging(root);
    host.files.remove(&stage).map_err(complain(format!("rm: cannot remove '{}'", stage.display())))?;
    let parent = root.parent().map_or(Ok(()), |d| host.files.make_dirs(d, 0o755));
    let cannot = complain(format!("mkdir: cannot create directory '{}'", stage.display()));
    parent.and_then(|()| host.files.make_dirs(&stage, 0o700)).map_err(cannot)?;
    unpacked(&mut host.files, &stage, input).map_err(|why| {
        // The trap in the shell script does this.
        let _ = host.files.remove(&stage);
        Done::failed(2, why + "\n")
    })
}

fn unpacked(files: &mut Files, stage: &Path, input: &[u8]) -> Result<(), String> {
    let eof = || "tar: Unexpected EOF in archive\ntar: Error is not recoverable: exiting now".to_owned();
    let failed = |why: &str| Err(format!("tar: {why}\ntar: Exiting with failure status due to previous errors"));
    if input.get(257..262) != Some(b"ustar") {
        return failed("This does not look like a tar archive");
    }
    if !input.ends_with(&[0; 512]) {
        return Err(eof());
    }
    let mut archive = tar::Archive::new(input);
    for entry in archive.entries().map_err(|_| eof())? {
        let mut entry = entry.map_err(|_| eof())?;
        let path = entry.path().map_err(|_| eof())?.into_owned();
        let kind = match entry.header().entry_type() {
            tar::EntryType::Directory => Kind::Dir,
            tar::EntryType::Symlink => Kind::Link(entry.link_name().ok().flatten().unwrap_or_default().into_owned()),
            _ => {
                let mut bytes = Vec::new();
                entry.read_to_end(&mut bytes).map_err(|_| eof())?;
                let size = bytes.len() as u64;
                if files.free < size.max(1) {
                    return failed(&format!("{}: Cannot write: {}", path.display(), Errno::NoSpace.words()));
                }
                files.free -= size;
                Kind::File(bytes.into())
            }
        };
        let header = entry.header();
        let user = header.username().ok().flatten().unwrap_or("root").to_owned();
        let group = header.groupname().ok().flatten().unwrap_or("root").to_owned();
        let mode = header.mode().unwrap_or(0o644);
        let mtime = jiff::Timestamp::from_second(header.mtime().unwrap_or(0).cast_signed()).unwrap_or_default();
        let parts = path.components().filter(|c| matches!(c, Component::Normal(_)));
        let target = stage.components().chain(parts).collect::<PathBuf>();
        files.lay(&target, Entry { kind, mode, owner: Owner { user, group }, mtime });
    }
    Ok(())
}

pub fn list(host: &Host, dir: &Path, except: &[PathBuf]) -> Done {
    let mut stats = String::new();
    let mut sums = String::new();
    let mut links = String::new();
    for (shown, entry) in walk(&host.files, dir, except) {
        let shown = shown.display();
        // File types as in stat(2).
        let kind = match &entry.kind {
            Kind::File(bytes) => {
                let _ = writeln!(sums, "H {}  {shown}", sha256_hex(bytes));
                0o100_000
            }
            Kind::Dir => 0o040_000,
            Kind::Link(to) => {
                let _ = writeln!(links, "L {shown}\n{}", to.display());
                0o120_000
            }
        };
        let owner = look::owner(host, entry);
        let size = size(entry);
        let _ = writeln!(stats, "S {:x} {owner} {size} {} {shown}", kind | entry.mode, entry.mtime.as_second());
    }
    Done::out(stats + &sums + &links)
}

/// Path of the old tree until the new one is in place.
fn set_aside(root: &Path) -> PathBuf {
    suffixed(&staging(root), "-old")
}

/// Moves the old tree to `kept`. If an older backup exists, keeps that and deletes the old tree.
fn keep(files: &mut Files, old: &Path, kept: &Path) -> Result<(), Errno> {
    if files.followed(kept).is_some() || files.followed(&suffixed(kept, ".absent")).is_some() {
        files.remove(old)
    } else {
        files.rename(old, kept)
    }
}

pub fn place(files: &mut Files, root: &Path, kept: &Path) -> Result<(), Done> {
    check_depth(&[root, kept])?;
    let real = target(files, root)?;
    let stage = staging(root);
    let cannot = complain(format!("mv: cannot move '{}' to '{}'", stage.display(), root.display()));
    if placed(files, &real, &stage, kept).map_err(cannot)? {
        return Ok(());
    }
    Err(Done::failed(NOT_THERE, format!("nothing is staged at {}\n", stage.display())))
}

/// Returns false if there is no new tree.
fn placed(files: &mut Files, root: &Path, stage: &Path, kept: &Path) -> Result<bool, Errno> {
    let old = set_aside(root);
    if let Some(dir) = kept.parent() {
        files.make_dirs(dir, 0o700)?;
    }
    if !files.is_dir(stage) {
        return Ok(false);
    }
    if files.followed(&old).is_some() {
        if files.followed(root).is_some() {
            keep(files, &old, kept)?;
        } else {
            files.rename(&old, root)?;
        }
    }
    if files.entry(root).is_some() {
        files.rename(root, &old)?;
        files.rename(stage, root)?;
        keep(files, &old, kept)?;
    } else {
        if files.followed(kept).is_none() {
            files.put(&suffixed(kept, ".absent"), bytes::Bytes::new(), 0o600, Owner::root())?;
        }
        files.rename(stage, root)?;
    }
    Ok(true)
}

pub fn restore(files: &mut Files, root: &Path, kept: &Path) -> Result<Done, Done> {
    check_depth(&[root, kept])?;
    let real = target(files, root)?;
    let cannot = complain(format!("mv: cannot move '{}' to '{}'", kept.display(), root.display()));
    let stderr = restored(files, &real, &staging(root), kept).map_err(cannot)?;
    Ok(Done { stderr, ..Done::default() })
}

/// Returns a message if the tree was never replaced.
fn restored(files: &mut Files, root: &Path, stage: &Path, kept: &Path) -> Result<String, Errno> {
    let old = set_aside(root);
    let absent = suffixed(kept, ".absent");
    let backup = [kept, &absent, &old].into_iter().find(|p| files.followed(p).is_some());
    if let Some(backup) = backup {
        files.remove(root)?;
        if backup == absent {
            files.remove(&absent)?;
        } else {
            files.rename(backup, root)?;
        }
    }
    files.remove(stage)?;
    files.remove(&old)?;
    Ok(if backup.is_some() { String::new() } else { format!("{} was never replaced\n", root.display()) })
}

/// `grep -lIF`: lists text files that contain one of the words.
pub fn mentions(files: &Files, roots: &[PathBuf], except: &[PathBuf], words: &[String]) -> Done {
    let mut out = String::new();
    for root in roots {
        for (shown, entry) in walk(files, root, except) {
            let Kind::File(bytes) = &entry.kind else { continue };
            let binary = bytes[..bytes.len().min(SNIFFED)].contains(&0);
            if !binary && words.iter().any(|w| memchr::memmem::find(bytes, w.as_bytes()).is_some()) {
                let path = root.join(shown.strip_prefix(".").unwrap_or(&shown));
                let _ = writeln!(out, "{}", path.display());
            }
        }
    }
    Done::out(out)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cluster::{HostName, Role},
        remote::script::tree::parse_listing,
    };

    fn host() -> Host {
        let address = "10.0.0.1".parse().unwrap();
        let mut host = Host::new(HostName::new("m"), address, Role::Existing, 1 << 20, 1);
        host.users.insert("etcd".into());
        host.groups.insert("etcd".into());
        for (name, text, mode, owner) in [
            ("a.conf", "10.0.0.1 is here", 0o640, "etcd"),
            ("bin", "\0 10.0.0.1", 0o755, "root"),
            ("pki/key", "secret", 0o600, "root"),
        ] {
            let kind = Kind::File(text.into());
            let owner = Owner::both(owner);
            host.files.lay(&root().join(name), Entry { kind, mode, owner, mtime: jiff::Timestamp::constant(5, 0) });
        }
        host.files.link(&root().join("link"), Path::new("a.conf")).unwrap();
        host
    }

    fn root() -> PathBuf {
        "/etc/kubernetes".into()
    }

    #[test]
    fn a_tree_arrives_as_it_was_sent() {
        let from = host();
        let mut to = host();
        let except = [root().join("pki")];
        let stream = pack(&from, &root(), &except).stdout;
        assert_eq!(unpack(&mut to, &root(), &stream), Ok(()));
        let listed = |host: &Host, dir: &Path, except: &[PathBuf]| {
            parse_listing(&String::from_utf8(list(host, dir, except).stdout).unwrap()).unwrap()
        };
        let theirs = listed(&from, &root(), &except);
        assert_eq!(theirs.len(), 4, "{theirs:?}");
        assert_eq!(theirs, listed(&to, &staging(&root()), &[]));
        assert_eq!(theirs[Path::new("a.conf")].mode, 0o100_640);
        assert_eq!(theirs[Path::new("link")].target.as_deref(), Some("a.conf"));

        let kept = PathBuf::from("/root/backup/x/etc/kubernetes");
        assert_eq!(place(&mut to.files, &root(), &kept), Ok(()));
        assert!(to.files.entry(&root().join("pki")).is_none(), "what was there is not mixed in");
        assert!(to.files.entry(&kept.join("pki/key")).is_some());
        assert_eq!(restore(&mut to.files, &root(), &kept), Ok(Done::default()));
        assert!(to.files.entry(&root().join("pki/key")).is_some());
    }

    #[test]
    fn half_a_stream_leaves_nothing_behind() {
        let mut host = host();
        let stream = pack(&host, &root(), &[]).stdout;
        let failed = unpack(&mut host, &root(), &stream[..stream.len() / 2]).unwrap_err();
        assert_eq!(failed.status, 2, "{failed:?}");
        assert!(host.files.entry(&staging(&root())).is_none());
        let failed = place(&mut host.files, &root(), Path::new("/root/backup/k")).unwrap_err();
        assert_eq!(failed.status, NOT_THERE);
    }

    #[test]
    fn only_text_is_searched() {
        let found = mentions(&host().files, &[root(), "/nowhere".into()], &[], &["10.0.0.1".into()]);
        assert_eq!(found.stdout, b"/etc/kubernetes/a.conf\n");
    }
}
