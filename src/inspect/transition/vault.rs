//! The private keys of a rotation. Each host stores only the successors and predecessors of the keys in its own files.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use serde::{Deserialize, Serialize};

use super::Rotation;
use crate::{
    cluster::{HostName, Node},
    pki::{CertInfo, PrivateKey},
    remote::{Reader, RemoteError},
};

/// The secret part of the record. It has no `Debug`, and is deleted when the rotation ends.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Vault {
    /// The old and the new keys of the CAs and for tokens, as PEM.
    pub signing_keys: BTreeSet<String>,
    /// The certificates and keys that the unfinished round has issued, by the fingerprints of those that they replace. With
    /// them, a file that the masters share stays the same on all of them if the round is interrupted.
    pub certs: BTreeMap<String, CertInfo>,
    pub keys: BTreeMap<String, String>,
}

fn fingerprint(pem: &str) -> Option<String> {
    Some(PrivateKey::from_pem(pem.as_bytes()).ok()?.public_key_fingerprint())
}

impl Vault {
    pub const PATH: &str = "/var/lib/banister/rotation-keys.json";

    pub fn signing_fingerprints(&self) -> BTreeSet<String> {
        self.signing_keys.iter().filter_map(|pem| fingerprint(pem)).collect()
    }

    /// The part for a host that has the keys with these fingerprints.
    #[must_use]
    pub fn part(&self, rotation: &Rotation, own: &BTreeSet<String>) -> Self {
        let pairs = rotation.key_pairs().filter(|pair| pair.iter().any(|key| own.contains(key)));
        let signing: BTreeSet<_> = pairs.flatten().collect();
        let mut part = self.clone();
        part.signing_keys.retain(|pem| fingerprint(pem).is_some_and(|key| signing.contains(&key)));
        part.keys.retain(|old, new| own.contains(old) || fingerprint(new).is_some_and(|new| own.contains(&new)));
        let new: BTreeSet<_> = part.keys.values().filter_map(|pem| fingerprint(pem)).collect();
        part.certs.retain(|_, cert| own.contains(&cert.key_fingerprint) || new.contains(&cert.key_fingerprint));
        part
    }

    /// Adds the entries of another part. Its successors take precedence.
    pub fn add(&mut self, other: &Self) {
        self.signing_keys.extend(other.signing_keys.clone());
        self.certs.extend(other.certs.clone());
        self.keys.extend(other.keys.clone());
    }
}

/// The vault of each host.
#[derive(Clone, Default)]
pub struct Vaults(pub Vec<(HostName, Vault)>);

impl Vaults {
    /// A host without the file has an empty vault.
    pub async fn read<'a>(remote: &Reader, hosts: impl IntoIterator<Item = &'a Node>) -> Result<Self, RemoteError> {
        let reads: Vec<_> = hosts.into_iter().map(|node| Self::read_on(remote, &node.name)).collect();
        Ok(Self(try_join_all(reads).await?))
    }

    async fn read_on(remote: &Reader, host: &HostName) -> Result<(HostName, Vault), RemoteError> {
        let file = remote.on(host).secret(Vault::PATH.as_ref()).await?;
        let damaged = |_| RemoteError::Unexpected {
            host: host.clone(),
            what: Vault::PATH.into(),
            why: tr!("the file is damaged; move it to a safe place, then run again"),
        };
        let vault = file.map(|file| serde_json::from_slice(file.expose())).transpose().map_err(damaged)?;
        Ok((host.clone(), vault.unwrap_or_default()))
    }

    pub fn merged(&self) -> Vault {
        let mut all = Vault::default();
        for (_, part) in &self.0 {
            all.add(part);
        }
        all
    }
}
