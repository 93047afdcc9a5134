//! What a backup says about itself. The names of the fields are part of the format.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    num::NonZeroUsize,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::{Lineage, Suspicion};
use crate::{
    pki::sha256_hex,
    remote::{
        SecretBytes,
        op::{Balancer, Owner},
    },
};

pub(super) const FORMAT: u64 = 1;
pub(super) const MANIFEST: &str = "manifest.json";
pub(super) const SUMS: &str = "SHA256SUMS";
pub(super) const SNAPSHOT: &str = "etcd.db";

/// The content of files, by its sha256. Masters have most of it in common.
pub type Contents = BTreeMap<String, SecretBytes>;

/// The part of the manifest that is also beside the backup, and not encrypted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Summary {
    pub cluster: String,
    /// Right before the snapshot.
    #[serde(with = "rfc3339")]
    pub taken: jiff::Timestamp,
    pub revision: i64,
    /// Fingerprints of the public keys of the cluster's CAs.
    pub ca: BTreeSet<String>,
    pub etcd_version: String,
    /// Without those that kubelet renews by itself.
    pub certificates: Vec<Certificate>,
    /// Backups of earlier versions lack this field and the following ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineage: Option<Lineage>,
    /// Fingerprints of the CAs whose private keys are in the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_keys: Option<BTreeSet<String>>,
    /// The number of backups to keep in its directory, which a later run without `--keep` takes over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<NonZeroUsize>,
    /// Describes the objects that none of the encryption keys in the backup can decrypt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undecryptable: Option<String>,
}

impl Summary {
    /// Why the data was suspect when the backup was taken.
    pub fn suspicion(&self) -> Option<Suspicion> {
        self.lineage.as_ref()?.suspicion
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    pub host: String,
    pub path: PathBuf,
    pub fingerprint: String,
    /// Seconds since the epoch.
    pub not_after: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Manifest {
    pub summary: Summary,
    pub snapshot: Blob,
    pub masters: Vec<Master>,
}

/// A document with the version of its format.
#[derive(Serialize, Deserialize)]
pub(super) struct Versioned<T> {
    pub format: u64,
    #[serde(flatten)]
    pub content: T,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Blob {
    pub size: u64,
    pub sha256: String,
}

/// A master, or a host that only runs etcd.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Master {
    pub name: String,
    pub address: IpAddr,
    /// Name in Kubernetes.
    pub node: Option<String>,
    pub kubelet_version: Option<String>,
    /// Those that ran, and led to the API.
    pub balancers: Vec<Balancer>,
    pub virtual_ips: Vec<IpAddr>,
    /// Empty if the host did not answer.
    pub entries: Vec<Entry>,
}

/// A file or directory of a host. A link is stored as its target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub path: PathBuf,
    pub mode: u32,
    pub owner: Owner,
    pub kind: Kind,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    Dir,
    File(Blob),
    /// A file that a pod mounts and writes, such as a log. The backup does not have its content.
    Output,
    /// A component needs it, but it belongs to the host, or is too large. The backup does not have it.
    Needed,
}

impl Blob {
    pub fn of(content: &[u8]) -> Self {
        Self { size: content.len() as u64, sha256: sha256_hex(content) }
    }
}

/// A file of a host, as the archive has it.
pub(super) struct Stored<'m> {
    pub name: PathBuf,
    pub entry: &'m Entry,
    pub blob: &'m Blob,
}

impl Manifest {
    /// In the order of the archive.
    pub(super) fn files(&self) -> impl Iterator<Item = Stored<'_>> {
        self.masters.iter().flat_map(|master| {
            master.entries.iter().filter_map(|entry| {
                let Kind::File(blob) = &entry.kind else { return None };
                let name = Path::new("masters").join(&master.name).join(entry.path.strip_prefix("/").ok()?);
                Some(Stored { name, entry, blob })
            })
        })
    }

    /// The input of `sha256sum -c`. `json` is this manifest as the archive has it.
    pub(super) fn sums(&self, json: &[u8]) -> String {
        let mut lines = vec![format!("{}  {MANIFEST}\n", sha256_hex(json))];
        lines.extend(self.files().map(|file| format!("{}  {}\n", file.blob.sha256, file.name.display())));
        lines.push(format!("{}  {SNAPSHOT}\n", self.snapshot.sha256));
        lines.concat()
    }
}

mod rfc3339 {
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub fn serialize<S: Serializer>(time: &jiff::Timestamp, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(time)
    }

    pub fn deserialize<'d, D: Deserializer<'d>>(from: D) -> Result<jiff::Timestamp, D::Error> {
        String::deserialize(from)?.parse().map_err(D::Error::custom)
    }
}
