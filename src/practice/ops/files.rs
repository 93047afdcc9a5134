//! Operations that change files.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
};

use bytes::Bytes;

use super::{Done, check_depth, complain, sh};
use crate::{
    practice::{
        files::{Entry, Errno, Files, Kind},
        host::Host,
    },
    remote::{
        op::{Owner, sha256_hex},
        script::{shell::NOT_THERE, tree::staging},
    },
};

pub fn suffixed(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Path with links resolved. Fails if a link does not belong to root.
pub fn target(files: &Files, path: &Path) -> Result<PathBuf, Done> {
    let Some(real) = files.real(path) else {
        return Err(Done::failed(1, format!("{} is a link to itself\n", path.display())));
    };
    match foreign_link(files, path) {
        Some(link) => Err(Done::failed(1, format!("{} is a link that does not belong to root\n", link.display()))),
        None => Ok(real),
    }
}

/// First link on a path that does not belong to root.
fn foreign_link(files: &Files, path: &Path) -> Option<PathBuf> {
    let ways: Vec<_> = path.ancestors().collect();
    ways.into_iter().rev().find_map(|way| match files.entry(way) {
        Some(Entry { kind: Kind::Link(_), owner, .. }) if owner.user != "root" => Some(way.to_owned()),
        Some(Entry { kind: Kind::Link(to), .. }) => foreign_link(files, &way.parent()?.join(to)),
        _ => None,
    })
}

/// Same as [`target`], for a file whose directory must exist.
pub fn target_file(files: &Files, path: &Path) -> Result<PathBuf, Done> {
    let file = target(files, path)?;
    match file.parent() {
        Some(dir) if !files.is_dir(dir) => Err(Done::failed(1, format!("{} is not a directory\n", dir.display()))),
        _ => Ok(file),
    }
}

fn check_owner(host: &Host, owner: &Owner) -> Result<(), Done> {
    let unknown = |what: &str| Err(Done::failed(1, format!("chown: invalid {what}: '{owner}'\n")));
    if !host.users.contains(&owner.user) && owner.user.parse::<u32>().is_err() {
        return unknown("user");
    }
    if host.groups.contains(&owner.group) || owner.group.parse::<u32>().is_ok() { Ok(()) } else { unknown("group") }
}

/// `mkdir -p`. The error names the part that is in the way, or the first part that could not be created.
fn make_dirs(files: &mut Files, dir: &Path, mode: u32) -> Result<(), Done> {
    let Err(why) = files.make_dirs(dir, mode) else { return Ok(()) };
    let part = if why == Errno::NotDir {
        dir.ancestors().find(|p| files.followed(p).is_some_and(|e| e.kind != Kind::Dir))
    } else {
        dir.ancestors().take_while(|p| files.followed(p).is_none()).last()
    };
    let part = part.unwrap_or(dir);
    let words = if why == Errno::NotDir && part == dir { "File exists" } else { why.words() };
    Err(Done::failed(1, format!("mkdir: cannot create directory '{}': {words}\n", part.display())))
}

pub fn link(host: &mut Host, path: &Path, target: &Path) -> Result<(), Done> {
    if host.files.entry(path).is_some_and(|entry| !matches!(entry.kind, Kind::Link(_))) {
        return Err(Done::failed(1, format!("{} is not a link\n", path.display())));
    }
    host.files.link(path, target).map_err(complain(format!("ln: failed to create symbolic link '{}'", path.display())))
}

/// Backs up the old file, unless there is a backup already.
fn keep_old(host: &mut Host, file: &Path, backup: &Path) -> Result<(), Done> {
    let none = suffixed(backup, ".absent");
    if host.files.entry(backup).is_some() || host.files.entry(&none).is_some() {
        return Ok(());
    }
    make_dirs(&mut host.files, backup.parent().unwrap_or(Path::new("/")), 0o700)?;
    if host.files.entry(file).is_some() {
        let cannot = complain(format!("cp: cannot create regular file '{}'", backup.display()));
        return host.files.copy(file, backup, None).map_err(cannot);
    }
    let cannot = |e: Errno| Done::failed(2, sh(34, &format!("cannot create {}: {}", none.display(), e.words())));
    host.files.put(&none, Bytes::new(), 0o600, Owner::root()).map_err(cannot)
}

/// Replaces a file as a whole, or not at all.
pub fn write(
    host: &mut Host,
    path: &Path,
    bytes: &[u8],
    mode: u32,
    owner: &Owner,
    sha256: &str,
    backup: Option<&Path>,
) -> Result<(), Done> {
    let file = target_file(&host.files, path)?;
    if host.files.entry(&file).is_some_and(|e| matches!(e.kind, Kind::File(_)) && e.mode & 0o002 != 0) {
        return Err(Done::failed(1, format!("everyone can write {}\n", file.display())));
    }
    if let Some(backup) = backup {
        keep_old(host, &file, backup)?;
    }
    let temporary = staging(&file);
    host.files.put(&temporary, Bytes::copy_from_slice(bytes), mode, owner.clone()).map_err(|e| match e {
        Errno::NoSpace => complain("cat: write error")(e),
        e => no_temporary(&file, e),
    })?;
    let checked = if sha256_hex(bytes) == sha256 {
        check_owner(host, owner)
    } else {
        Err(Done::failed(1, "incomplete content\n"))
    };
    replace(host, &temporary, &file, checked)
}

/// Error of `mktemp` for the temporary directory next to a file.
pub fn no_temporary(file: &Path, why: Errno) -> Done {
    complain(format!("mktemp: failed to create directory via template '{}.XXXXXX'", name(&staging(file))))(why)
}

fn name(path: &Path) -> std::borrow::Cow<'_, str> {
    path.file_name().unwrap_or_default().to_string_lossy()
}

/// `mv -fT` of a temporary file to its target, if it passed the checks. After an error, the trap in the shell script
/// removes the temporary file.
fn replace(host: &mut Host, temporary: &Path, target: &Path, checked: Result<(), Done>) -> Result<(), Done> {
    let done = checked.and_then(|()| {
        if host.files.is_dir(target) {
            let why = format!("mv: cannot overwrite directory '../{}' with non-directory\n", name(target));
            return Err(Done::failed(1, why));
        }
        let cannot = complain(format!("mv: cannot move 'new' to '../{}'", name(target)));
        host.files.rename(temporary, target).map_err(cannot)
    });
    if done.is_err() {
        let _ = host.files.remove(temporary);
    }
    done
}

pub fn make_dir(host: &mut Host, path: &Path, mode: u32, owner: &Owner) -> Result<(), Done> {
    let path = target(&host.files, path)?;
    make_dirs(&mut host.files, &path, 0o755)?;
    check_owner(host, owner)?;
    host.files.set(&path, mode, owner).map_err(complain("chown: changing ownership of '.'"))
}

pub fn remove(host: &mut Host, paths: &[PathBuf]) -> Result<(), Done> {
    let mut errors = String::new();
    for path in paths {
        let is_dir = host.files.entry(path).is_some_and(|e| e.kind == Kind::Dir);
        let removed = if is_dir { Err(Errno::IsDir) } else { host.files.remove(path) };
        if let Err(e) = removed {
            let _ = writeln!(errors, "rm: cannot remove '{}': {}", path.display(), e.words());
        }
    }
    if errors.is_empty() { Ok(()) } else { Err(Done::failed(1, errors)) }
}

pub fn remove_tree(host: &mut Host, path: &Path) -> Result<(), Done> {
    check_depth(&[path])?;
    host.files.remove(path).map_err(complain(format!("rm: cannot remove '{}'", path.display())))
}

pub fn remove_empty_dir(host: &mut Host, path: &Path) -> Result<(), Done> {
    if !host.files.is_dir(path) || !host.files.children(path).is_empty() {
        return Ok(());
    }
    host.files.remove(path).map_err(complain(format!("rmdir: failed to remove '{}'", path.display())))
}

pub fn set_aside(host: &mut Host, dir: &Path, to: &Path) -> Result<(), Done> {
    check_depth(&[dir, to])?;
    if !host.files.is_dir(dir) {
        return Ok(());
    }
    make_dirs(&mut host.files, to, 0o700)?;
    for child in host.files.children(dir).into_iter().filter(|child| !child.ends_with("lost+found")) {
        let target = to.join(child.file_name().unwrap_or_default());
        let cannot = complain(format!("mv: cannot move '{}' to '{}'", child.display(), target.display()));
        host.files.rename(&child, &target).map_err(cannot)?;
    }
    Ok(())
}

pub fn move_to_backup(host: &mut Host, path: &Path, backup: &Path) -> Result<(), Done> {
    check_depth(&[path, backup])?;
    if host.files.followed(path).is_none() {
        return Ok(());
    }
    make_dirs(&mut host.files, backup.parent().unwrap_or(backup), 0o700)?;
    let mut names = std::iter::once(backup.to_owned()).chain((2..u32::MAX).map(|n| suffixed(backup, &format!(".{n}"))));
    let target = names.find(|name| host.files.followed(name).is_none()).unwrap_or_default();
    let cannot = complain(format!("mv: cannot move '{}' to '{}'", path.display(), target.display()));
    host.files.rename(path, &target).map_err(cannot)
}

pub fn restore(host: &mut Host, path: &Path, backup: &Path) -> Result<(), Done> {
    let none = suffixed(backup, ".absent");
    if host.files.followed(backup).is_some() {
        let path = target_file(&host.files, path)?;
        let temporary = staging(&path);
        let cannot = complain(format!("cp: cannot create regular file '{}'", temporary.display()));
        host.files.copy(backup, &temporary, None).map_err(&cannot)?;
        replace(host, &temporary, &path, Ok(()))?;
        return host.files.rename(backup, &suffixed(backup, ".restored")).map_err(cannot);
    }
    if host.files.followed(&none).is_some() {
        let path = target(&host.files, path)?;
        return remove(host, &[path, none]);
    }
    Err(Done::failed(NOT_THERE, format!("no backup at {}\n", backup.display())))
}

pub fn backup(host: &mut Host, from: &[PathBuf], except: &Path, to: &Path) -> Result<(), Done> {
    if host.files.followed(&to.join("SHA256SUMS")).is_some() {
        return Ok(());
    }
    let partial = suffixed(to, ".partial");
    host.files.remove(&partial).map_err(complain(format!("rm: cannot remove '{}'", partial.display())))?;
    make_dirs(&mut host.files, &partial, 0o700)?;
    let mut sums = String::new();
    for root in from {
        if host.files.followed(root).is_none() {
            continue;
        }
        let real = target(&host.files, root)?;
        let except = except.strip_prefix(root).map_or_else(|_| except.to_owned(), |below| real.join(below));
        let copy = partial.join(root.strip_prefix("/").unwrap_or(root));
        // tar creates missing parent directories, but does not copy their mode and owner.
        if let Some(dir) = copy.parent() {
            let cannot = complain(format!("tar: cannot mkdir '{}'", dir.display()));
            host.files.make_dirs(dir, 0o700).map_err(cannot)?;
        }
        let cannot = complain(format!("tar: cannot write '{}'", copy.display()));
        host.files.copy(&real, &copy, Some(&except)).map_err(cannot)?;
        let own = host.files.entry(&copy).into_iter().map(|e| (&copy, e));
        for (path, entry) in own.chain(host.files.below(&copy)) {
            if let (Kind::File(bytes), Ok(below)) = (&entry.kind, path.strip_prefix(&partial)) {
                let _ = writeln!(sums, "{}  ./{}", sha256_hex(bytes), below.display());
            }
        }
    }
    let file = partial.join("SHA256SUMS");
    let cannot = complain(format!("sh: cannot create '{}'", file.display()));
    host.files.put(&file, sums.into(), 0o600, Owner::root()).map_err(cannot)?;
    if let Some(dir) = to.parent() {
        make_dirs(&mut host.files, dir, 0o700)?;
    }
    host.files.rename(&partial, to).map_err(complain(format!("mv: cannot move '{}'", partial.display())))
}
