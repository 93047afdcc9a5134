//! Brings the history on the masters to this machine. Everything else then reads only the local run logs.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::{self, DirBuilder},
    io::{self, Write as _},
    os::unix::fs::DirBuilderExt as _,
    path::Path,
};

use futures::future::join_all;

use crate::{
    actions::lock,
    backups::Listed,
    cluster::HostName,
    engine::{
        run_log::{Line, Record},
        share::size_of_file,
    },
    procedures::operator_name,
    remote::{
        Look, Reader,
        script::{
            history::{BACKUP, path, within_limits},
            lock::Lock,
        },
    },
};

/// What the masters know besides the run logs.
pub struct Fetched {
    /// The lock of a run that is still working.
    pub lock: Option<Lock>,
    /// The newest backup, if another machine has taken it.
    pub backup: Option<Listed>,
    /// Why run logs may be missing on this machine.
    pub problem: Option<String>,
}

/// Stores the run logs that are new, or have grown, in `run_logs`. `backups` is the cluster's directory for backups.
pub async fn fetch(masters: &[HostName], remote: &Reader, run_logs: &Path, backups: &Path) -> Fetched {
    let remote = &remote.cached();
    let record = &path(BACKUP);
    // The lock comes first, because a run stores the end of its log before it releases the lock.
    let looks = [&lock::looks()[..], &[Look::History, Look::ReadFile { path: record.clone() }]].concat();
    join_all(masters.iter().map(|host| remote.prepare(host, looks.clone()))).await;
    let lock = lock::active(remote, masters).await;
    let records = join_all(masters.iter().map(|host| remote.on(host).bytes(record))).await;
    let records = records.into_iter().flatten().flatten();
    let backup = records.filter_map(|json| Listed::from_shared(&json, &operator_name(), backups));
    Fetched {
        lock,
        backup: backup.max_by_key(|listed| listed.summary.taken),
        problem: fetch_logs(masters, remote, run_logs).await.err(),
    }
}

async fn fetch_logs(masters: &[HostName], remote: &Reader, dir: &Path) -> Result<(), String> {
    let listings = join_all(masters.iter().map(|host| remote.on(host).history())).await;
    if let Some(Err(error)) = listings.first().filter(|_| listings.iter().all(Result::is_err)) {
        return Err(error.to_string());
    }
    let mut copies = BTreeMap::<_, Vec<_>>::new();
    for (host, sizes) in masters.iter().zip(listings) {
        for (name, size) in sizes.unwrap_or_default() {
            copies.entry(name).or_default().push((size, host));
        }
    }
    // A run log only grows, so the longest copy is the best one.
    for all in copies.values_mut() {
        all.sort_by_key(|(size, _)| Reverse(*size));
    }
    let mut wanted = within_limits(copies.iter().map(|(name, all)| (name.clone(), all[0].0)).collect());
    wanted.retain(|name, size| *size > size_of_file(&dir.join(name)));
    for host in masters {
        let names = wanted.keys().filter(|name| copies[*name][0].1 == host);
        remote.on(host).prepare_files(names.map(|name| path(name)).collect()).await;
    }
    // A damaged copy must hide neither the intact ones on other masters nor the later run logs.
    let mut result = Ok(());
    for name in wanted.keys() {
        result = result.and(fetch_log(name, &copies[name], remote, &dir.join(name)).await);
    }
    result
}

/// Tries each copy that is longer than `file`. It fails if the copy that it could not read may still be the longest.
async fn fetch_log(name: &str, copies: &[(usize, &HostName)], remote: &Reader, file: &Path) -> Result<(), String> {
    let mut unread = None;
    for (size, host) in copies.iter().filter(|(size, _)| *size > size_of_file(file)) {
        match remote.on(host).bytes(&path(name)).await {
            Ok(text) => store(file, &text.unwrap_or_default())
                .map_err(|why| tr!("{path}: {why}; check free space and permissions", path = file.display(), why))?,
            Err(error) => unread = unread.or(Some((*size, error))),
        }
    }
    unread.filter(|(size, _)| *size > size_of_file(file)).map_or(Ok(()), |(_, error)| Err(error.to_string()))
}

/// Stores the complete lines of a run log, if they continue what this machine has of it.
fn store(file: &Path, text: &[u8]) -> io::Result<()> {
    let text = &text[..memchr::memrchr(b'\n', text).map_or(0, |last| last + 1)];
    let known = fs::read(file).unwrap_or_default();
    if text.len() <= known.len() || !text.starts_with(&known) || !has_safe_start(text) {
        return Ok(());
    }
    let dir = file.parent().unwrap_or(file);
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    let mut new = tempfile::NamedTempFile::new_in(dir)?;
    new.write_all(text)?;
    new.as_file().sync_all()?;
    Ok(new.persist(file).map(drop)?)
}

/// The name of the change becomes a part of paths, so it must not lead out of their directory.
fn has_safe_start(text: &[u8]) -> bool {
    let first = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    matches!(serde_json::from_slice(first),
        Ok(Line { record: Record::Run { stamp, .. }, .. }) if stamp.starts_with("banister-") && !stamp.contains('/'))
}
