//! The objects in a database, and whether an apiserver can decrypt them.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{
    bolt::Database,
    contents::{WRITES, Write},
    file::File,
};
use crate::{
    cluster::HostName,
    formats::encryption::{EncryptionConfig, Readability, Resource, Sample},
    remote::{Reader, clean, etcd::protobuf},
};

/// etcd's number for the CORRUPT alarm.
const CORRUPT: u64 = 2;
/// Limits of a message: the groups of objects in it, and the characters of each name from the database.
const SHOWN_GROUPS: usize = 3;
const SHOWN_CHARACTERS: usize = 120;

/// The latest version of each key. Keys with a lease, such as events, are left out, because they expire by themselves.
pub(super) struct Objects(BTreeMap<String, Latest>);

#[derive(Default)]
struct Latest {
    revision: i64,
    /// `None` if the key was deleted.
    sample: Option<Sample>,
}

/// The settings with which an apiserver reads objects.
#[derive(Clone)]
pub(super) struct Keyring {
    pub config: EncryptionConfig,
    /// The value of `--etcd-prefix`.
    pub prefix: String,
}

/// The result of testing a [`Keyring`] on all objects.
#[derive(Default)]
pub(super) struct Decryption {
    /// Number of encrypted objects whose key fits.
    pub decrypted: usize,
    pub needs_kms: Groups,
    pub unreadable: Groups,
}

/// Numbers of objects, by their resource and the provider that wrote them.
#[derive(Default)]
pub(super) struct Groups(BTreeMap<(Resource, String), usize>);

impl Groups {
    /// Lists them for a message. Returns `None` if there are none.
    pub fn text(&self) -> Option<String> {
        let line = |((resource, provider), count): (&(Resource, String), &usize)| {
            clean::line(&format!("{count} {resource} ({provider})")).chars().take(SHOWN_CHARACTERS).collect()
        };
        let mut lines: Vec<String> = self.0.iter().take(SHOWN_GROUPS).map(line).collect();
        lines.extend((self.0.len() > SHOWN_GROUPS).then(|| "…".into()));
        (!lines.is_empty()).then(|| lines.join(", "))
    }
}

/// The size of the database in a data directory, as etcd compares it with its quota.
pub async fn read_size(remote: &Reader, host: &HostName, data: &Path) -> Result<u64, String> {
    Ok(Database::in_directory(remote, host, data).await?.size())
}

impl Database {
    pub async fn in_directory(remote: &Reader, host: &HostName, data: &Path) -> Result<Self, String> {
        Self::open(File::OnHost { remote: remote.clone(), host: host.clone(), path: data.join("member/snap/db") }).await
    }

    pub async fn has_corrupt_alarm(&mut self) -> Result<bool, String> {
        Ok(self.entries("alarm").await?.iter().any(|alarm| protobuf::number(&alarm.key, 2) == Some(CORRUPT)))
    }

    /// Reads the whole database.
    pub async fn objects(&mut self) -> Result<Objects, String> {
        let mut all = BTreeMap::<String, Latest>::new();
        let keep_latest = |entry| {
            let write = Write::of(&entry);
            if write.has_lease {
                return;
            }
            let latest = all.entry(String::from_utf8_lossy(write.key).into()).or_default();
            if write.revision > latest.revision {
                let sample = (write.created != 0).then(|| Sample::of(write.value));
                *latest = Latest { revision: write.revision, sample };
            }
        };
        self.scan(WRITES, keep_latest).await?;
        Ok(Objects(all))
    }
}

impl Objects {
    fn below<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (Resource, &'a Sample)> {
        self.0.iter().filter_map(|(key, latest)| Resource::of_key(key, prefix).zip(latest.sample.as_ref()))
    }

    /// The values of `--etcd-prefix` under which the database has a cluster.
    pub fn prefixes(&self) -> impl Iterator<Item = &str> {
        self.0.keys().filter_map(|key| key.strip_suffix("/namespaces/kube-system"))
    }

    pub fn decrypt_with(&self, keyring: &Keyring) -> Decryption {
        let mut result = Decryption::default();
        for (resource, sample) in self.below(&keyring.prefix) {
            let groups = match keyring.config.readability(&resource, sample) {
                Readability::Readable => {
                    result.decrypted += usize::from(sample.is_encrypted());
                    continue;
                }
                Readability::NeedsKms => &mut result.needs_kms,
                Readability::Unreadable => &mut result.unreadable,
            };
            *groups.0.entry((resource, sample.provider())).or_default() += 1;
        }
        result
    }

    /// Adds the providers that a keyring lacks, as far as the `donors` have their keys. Returns their names.
    pub fn complete(&self, Keyring { config, prefix }: &mut Keyring, donors: &[EncryptionConfig]) -> BTreeSet<String> {
        let mut added = BTreeSet::new();
        for (resource, sample) in self.below(prefix) {
            if config.readability(&resource, sample) != Readability::Unreadable {
                continue;
            }
            // Two different keys with one name would displace each other again and again.
            let group = (resource.clone(), sample.provider());
            if !added.contains(&group) && config.add_provider(&resource, sample, donors).is_some() {
                added.insert(group);
            }
        }
        added.into_iter().map(|(_, provider)| provider).collect()
    }
}
