//! Saves a snapshot on this machine through etcd's API. That changes nothing on the member's host, and needs no tools there.

use std::{io, path::Path};

use futures::TryStreamExt as _;
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};

use crate::{
    backups::{PrivateFile, PublicKey, SavedSnapshot},
    pki::hex,
    remote::etcd::{EtcdError, EtcdLook, Member, Membership},
};

/// The database can grow after its size was read, but a host must not send without end.
const MARGIN: u64 = 1 << 30;

#[derive(Debug, thiserror::Error)]
pub enum SaveError {
    #[error(transparent)]
    Etcd(#[from] EtcdError),
    #[error(transparent)]
    File(#[from] io::Error),
    /// Holds the name of the member.
    #[error("{}", tr!("the snapshot of {name} has a wrong checksum; run again", name = _0))]
    Checksum(String),
}

/// The file gets its name only if its checksum is right. `progress` gets the number of bytes so far.
pub async fn save(
    etcd: &EtcdLook,
    seen: &Membership,
    member: &Member,
    path: &Path,
    encrypt_to: &[PublicKey],
    progress: impl Fn(u64),
) -> Result<SavedSnapshot, SaveError> {
    let mut file = PrivateFile::create(path, encrypt_to)?;
    let (revision, size) = member.status.as_ref().map_or((0, 0), |own| (own.revision, own.db_size.unsigned_abs()));
    let mut parts = etcd.snapshot(seen, member).await?;
    let mut sum = Context::new(&SHA256);
    let mut tail = Vec::new();
    let mut done = 0;
    while done < size.saturating_add(MARGIN)
        && let Some(part) = parts.try_next().await?
    {
        file.append(&part)?;
        done += part.len() as u64;
        tail.extend(part);
        sum.update(tail.drain(..tail.len().saturating_sub(SHA256_OUTPUT_LEN)).as_slice());
        progress(done);
    }
    let wrong = || SaveError::Checksum(member.name.clone());
    if sum.clone().finish().as_ref() != tail {
        return Err(wrong());
    }
    sum.update(&tail);
    let sha256 = hex(sum.finish().as_ref());
    let saved = tokio::task::spawn_blocking(move || file.finish_snapshot(&sha256, revision)).await;
    saved.map_err(io::Error::from)??.ok_or_else(wrong)
}
