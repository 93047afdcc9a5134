//! Finds the private keys that other users of a host can read: files of their own, and those inside kubeconfigs.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use super::{answer::or_default, certificates::is_key_name};
use crate::{
    cluster::HostName,
    remote::{
        Reader, RemoteError,
        script::stat::{FileKind, FileState},
    },
};

const READ: u32 = 0o4;
const ENTER: u32 = 0o1;

/// Those of `files` that have a key, and that another user than root, their owner and `etcd_user` can read.
pub(super) async fn open_keys(
    remote: &Reader,
    host: &HostName,
    mut files: Vec<FileState>,
    etcd_user: &str,
) -> Result<Vec<FileState>, RemoteError> {
    files.retain(|file| file.kind == FileKind::File && is_open(file, &[], etcd_user));
    files.sort_by(|a, b| a.path.cmp(&b.path));
    files.dedup_by(|a, b| a.path == b.path);
    let mut keys = Vec::new();
    for file in files {
        if is_key_name(&file.path) || has_key(remote, host, &file.path).await? {
            keys.push(file);
        }
    }
    if keys.is_empty() {
        return Ok(keys);
    }
    let above: BTreeSet<_> = keys.iter().flat_map(|key| key.path.ancestors().skip(1)).map(PathBuf::from).collect();
    let dirs = or_default(remote.on(host).stat_any_mode(above.into_iter().collect()).await)?;
    keys.retain(|key| is_open(key, &dirs, etcd_user));
    Ok(keys)
}

async fn has_key(remote: &Reader, host: &HostName, path: &Path) -> Result<bool, RemoteError> {
    let Some(content) = or_default(remote.on(host).secret(path).await)? else { return Ok(false) };
    let has = |word: &&str| memchr::memmem::find(content.expose(), word.as_bytes()).is_some();
    Ok(["PRIVATE KEY-----", "client-key-data"].iter().any(has))
}

/// Whether a user can enter all directories above a file, and read it. A group with the name of a user has only that user.
fn is_open(file: &FileState, dirs: &[FileState], etcd_user: &str) -> bool {
    let allows = |entry: &FileState, right: u32| {
        let has_strangers = !["root", &file.user, etcd_user].contains(&entry.group.as_str());
        entry.mode & right != 0 || (has_strangers && entry.mode & (right << 3) != 0)
    };
    let mut above = dirs.iter().filter(|dir| dir.kind == FileKind::Dir && file.path.starts_with(&dir.path));
    allows(file, READ) && above.all(|dir| allows(dir, ENTER))
}
