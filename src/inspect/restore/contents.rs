//! What etcd's database tells about itself and its cluster. The layout is the same from 3.2 to 3.6.

use std::{collections::BTreeSet, path::Path};

use futures::FutureExt;
use serde::Deserialize;
use serde_json::Value;

use super::{
    bolt::{Database, Entry, Order},
    file::{File, LocalSnapshot},
};
use crate::{
    backups::KubeSystem,
    cluster::HostName,
    pki::{CertInfo, pem_to_der},
    remote::{
        Reader, clean,
        etcd::{Version, protobuf},
    },
};

/// The bucket with all writes, by their revisions.
pub(super) const WRITES: &str = "key";
/// Only the control plane writes these, and both have the cluster's CA.
const WITH_CA: [&str; 2] = [
    "/registry/configmaps/kube-system/kube-root-ca.crt",
    "/registry/configmaps/kube-system/extension-apiserver-authentication",
];
/// Number of the last writes in which a Lease is searched.
const RECENT: usize = 200;
/// No cluster reaches it. A restore starts above the revisions of all sources, so a damaged one would overflow etcd's counter.
const HIGHEST_REVISION: i64 = 1 << 60;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Contents {
    pub revision: i64,
    /// When the last Lease was renewed, in seconds since the epoch. A copy of the file keeps that time.
    pub renewed: Option<i64>,
    /// Of its cluster, without the third number.
    pub version: Option<Version>,
    pub members: Vec<OldMember>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct OldMember {
    #[serde(default)]
    pub name: String,
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
    #[serde(default, rename = "isLearner")]
    pub is_learner: bool,
}

/// The cluster of Kubernetes in a database.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Origin {
    /// Fingerprints of the public keys of its CAs. Empty if they were not found, or are encrypted.
    pub ca: BTreeSet<String>,
    pub kube_system: KubeSystem,
}

fn kube_system(uid: &str, created: i64) -> KubeSystem {
    KubeSystem::Present { uid: clean::line(uid).chars().take(64).collect(), created }
}

/// Parses the namespace as etcd stores it. `None` if it is encrypted.
pub fn kube_system_in(stored: &[u8]) -> Option<KubeSystem> {
    let Some(message) = stored.strip_prefix(b"k8s\0") else {
        return kube_system_of_json(&serde_json::from_slice(stored).ok()?);
    };
    let uid = [2, 1, 5].into_iter().try_fold(message, protobuf::bytes).unwrap_or_default();
    Some(kube_system(&String::from_utf8_lossy(uid), time_in(stored, [1, 8])?))
}

pub fn kube_system_of_json(namespace: &Value) -> Option<KubeSystem> {
    let metadata = &namespace["metadata"];
    let created: jiff::Timestamp = metadata["creationTimestamp"].as_str()?.parse().ok()?;
    Some(kube_system(metadata["uid"].as_str()?, created.as_second()))
}

impl LocalSnapshot {
    /// Reads the namespace with this key from the snapshot.
    pub fn kube_system(&self, key: &str) -> KubeSystem {
        let origin = async { Database::open(File::Here(self.open()?)).await?.origin(key).await };
        // Only the reads from a host are asynchronous.
        origin.now_or_never().and_then(Result::ok).unwrap_or_default().kube_system
    }
}

/// The revision with which etcd starts on a database: that of the last write, or that of the last compaction if it is higher.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revision {
    pub current: i64,
    /// Where the file has the revision of the last compaction. `None` before the first one.
    pub compaction_at: Option<u64>,
}

/// One write in [`WRITES`].
pub(in crate::inspect) struct Write<'a> {
    pub revision: i64,
    pub key: &'a [u8],
    /// 0 for a deletion.
    pub created: i64,
    pub value: &'a [u8],
    pub has_lease: bool,
}

impl<'a> Write<'a> {
    pub(super) fn of(entry: &'a Entry) -> Self {
        Self {
            revision: revision_in(&entry.key),
            key: protobuf::bytes(&entry.value, 1).unwrap_or_default(),
            created: protobuf::number(&entry.value, 2).unwrap_or(0).cast_signed(),
            value: protobuf::bytes(&entry.value, 5).unwrap_or_default(),
            has_lease: protobuf::number(&entry.value, 6).is_some_and(|lease| lease != 0),
        }
    }
}

/// Visits every write that a snapshot on this machine still has, in no particular order. It blocks.
pub(in crate::inspect) fn scan_writes(
    file: Box<dyn crate::backups::Source>,
    mut visit: impl FnMut(Write<'_>),
) -> Result<(), String> {
    let scan = async { Database::open(File::Here(file)).await?.scan(WRITES, |entry| visit(Write::of(&entry))).await };
    scan.now_or_never().unwrap_or_else(|| Err(super::bolt::damaged()))
}

fn revision_in(bytes: &[u8]) -> i64 {
    bytes.first_chunk().map_or(0, |main| i64::from_be_bytes(*main))
}

/// A time in an object of Kubernetes, by the numbers of its fields.
fn time_in(stored: &[u8], fields: [u64; 2]) -> Option<i64> {
    let object = protobuf::bytes(stored.strip_prefix(b"k8s\0")?, 2)?;
    protobuf::number(fields.into_iter().try_fold(object, protobuf::bytes)?, 1)?.try_into().ok()
}

fn keys_of_certificates(value: &[u8]) -> Vec<String> {
    const END: &[u8] = b"-----END CERTIFICATE-----";
    let key = |start: usize| {
        let end = start + memchr::memmem::find(&value[start..], END)? + END.len();
        Some(CertInfo::from_der(pem_to_der(&value[start..end]).ok()?.first()?).ok()?.key_fingerprint)
    };
    memchr::memmem::find_iter(value, "-----BEGIN CERTIFICATE-----").filter_map(key).collect()
}

/// Reads the revision of the database in a data directory.
pub async fn read_revision(remote: &Reader, host: &HostName, data: &Path) -> Result<Revision, String> {
    Database::in_directory(remote, host, data).await?.revision().await
}

/// Reads the revision at which etcd starts on a snapshot. `snapshot status` shows only that of the last stored write.
pub async fn read_snapshot_revision(remote: &Reader, host: &HostName, path: &Path) -> Result<i64, String> {
    let file = File::OnHost { remote: remote.clone(), host: host.clone(), path: path.into() };
    Ok(Database::open(file).await?.revision().await?.current)
}

impl Database {
    async fn revision(&mut self) -> Result<Revision, String> {
        let compaction = self.entries("meta").await?.into_iter().find(|entry| entry.key == b"finishedCompactRev");
        let mut current = compaction.as_ref().map_or(1, |entry| revision_in(&entry.value));
        let last = |entry| {
            current = current.max(Write::of(&entry).revision);
            false
        };
        self.walk(WRITES, Order::Backward, last).await?;
        if !(0..HIGHEST_REVISION).contains(&current) {
            return Err(super::bolt::damaged());
        }
        Ok(Revision {
            current,
            compaction_at: compaction.filter(|entry| entry.value.len() >= 8).map(|entry| entry.offset),
        })
    }

    pub async fn contents(&mut self) -> Result<Contents, String> {
        if !self.has(WRITES) {
            return Err(tr!("it is not an etcd snapshot"));
        }
        let mut renewed = None;
        let mut left = RECENT;
        let lease = |entry| {
            let write = Write::of(&entry);
            renewed = time_in(write.value, [2, 4]).filter(|_| write.key.starts_with(b"/registry/leases/kube-system/"));
            left -= 1;
            renewed.is_none() && left > 0
        };
        self.walk(WRITES, Order::Backward, lease).await?;
        let text = |entry: &Entry| String::from_utf8_lossy(&entry.value).into_owned();
        let version = self.entries("cluster").await?.iter().find(|entry| entry.key == b"clusterVersion").map(text);
        let mut members: Vec<OldMember> =
            self.entries("members").await?.iter().filter_map(|entry| serde_json::from_str(&text(entry)).ok()).collect();
        for word in members.iter_mut().flat_map(|member| member.peer_urls.iter_mut().chain([&mut member.name])) {
            *word = clean::line(word);
        }
        let version = version.as_deref().and_then(Version::parse);
        // 3.5.1 to 3.5.19 do not store a promotion in this file.
        for member in members.iter_mut().filter(|_| matches!(version, Some(Version(3, 5, _)))) {
            member.is_learner = false;
        }
        // A restore with etcdctl 3.3 or 3.4 leaves the earlier members in it, beside the new ones with the same URLs.
        members.sort_by_key(|member| (member.peer_urls.clone(), member.is_learner, member.name.is_empty()));
        members.dedup_by(|next, kept| next.peer_urls == kept.peer_urls);
        Ok(Contents { revision: self.revision().await?.current, renewed, version, members })
    }

    /// Both objects are among the oldest writes.
    pub async fn origin(&mut self, kube_system_key: &str) -> Result<Origin, String> {
        let mut ca = BTreeSet::new();
        let mut found = None;
        let search = |entry| {
            let write = Write::of(&entry);
            if write.key == kube_system_key.as_bytes() {
                found = Some(kube_system_in(write.value).unwrap_or_default());
            } else if WITH_CA.iter().any(|key| key.as_bytes() == write.key) {
                ca.extend(keys_of_certificates(write.value));
            }
            ca.is_empty() || found.is_none()
        };
        let is_whole = self.walk(WRITES, Order::Forward, search).await?;
        Ok(Origin { ca, kube_system: found.unwrap_or(if is_whole { KubeSystem::Absent } else { KubeSystem::Unknown }) })
    }
}
