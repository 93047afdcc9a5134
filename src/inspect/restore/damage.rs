//! Tells whether a database file on a host is whole, and where its data comes from.

use std::path::Path;

use super::{
    bolt::{Database, damaged},
    contents::{Origin, WRITES},
    file::File,
};
use crate::{
    cluster::HostName,
    remote::{FileKind, Reader, etcd::wal_end::last_index_if_short},
};

/// A larger database takes too long to read in a check. Only its first pages are read, and etcd's log tells the rest.
const LARGEST_SCANNED: u64 = 512 << 20;

async fn open(remote: &Reader, host: &HostName, path: &Path) -> Result<Database, String> {
    Database::open(File::OnHost { remote: remote.clone(), host: host.clone(), path: path.to_owned() }).await
}

pub async fn read_origin(
    remote: &Reader,
    host: &HostName,
    path: &Path,
    kube_system_key: &str,
) -> Result<Origin, String> {
    open(remote, host, path).await?.origin(kube_system_key).await
}

/// Why the write-ahead log in `wal` is unusable, if it lacks entries that the database in `member` has already applied. etcd
/// does not notice that: it starts, skips its new entries as old ones, and never serves.
pub async fn find_short_log(remote: &Reader, host: &HostName, member: &Path, wal: &Path) -> Option<String> {
    // The database comes first, because the log of a running etcd only grows.
    let meta = open(remote, host, &member.join("snap/db")).await.ok()?.entries("meta").await.ok()?;
    let applied = u64::from_be_bytes(*meta.iter().find(|entry| entry.key == b"consistent_index")?.value.first_chunk()?);
    let last = last_index_if_short(remote.on(host), wal).await.ok()??;
    (last < applied).then(|| {
        tr!("the write-ahead log ends at entry {last}, but the database has applied entry {applied}", last, applied)
    })
}

/// Why the database in the directory `member` is unusable. A lost connection proves nothing, and neither does a single
/// read: an etcd that keeps restarting can write meanwhile.
pub async fn find_damage(remote: &Reader, host: &HostName, member: &Path) -> Option<String> {
    let path = member.join("snap/db");
    let file = remote.on(host).stat_small(vec![path.clone()], Vec::new()).await.ok()?.remove(&path)?;
    if file.kind != FileKind::File {
        return None;
    }
    let scan = async || {
        let mut database = open(remote, host, &path).await?;
        database.read_last_page().await?;
        for bucket in [WRITES, "lease", "meta", "members"] {
            if bucket != WRITES || database.size() <= LARGEST_SCANNED {
                database.scan(bucket, drop).await?;
            }
        }
        Ok::<_, String>(())
    };
    let why = scan().await.err()?;
    let is_of_file = [damaged(), tr!("it is truncated"), tr!("it is not an etcd snapshot")].contains(&why);
    (is_of_file && scan().await == Err(why.clone())).then_some(why)
}
