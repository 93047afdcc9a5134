//! Compares the encryption keys of the masters with those that the data of a restore needs.

use std::{collections::BTreeSet, path::PathBuf};

use super::{
    objects::{Decryption, Keyring, Objects},
    texts::finding,
};
use crate::{
    backups::Contents,
    cluster::HostName,
    formats::encryption::EncryptionConfig,
    inspect::{Code, Component, Finding, Severity, encryption::encryption_flag},
    pki::sha256_hex,
    remote::{Reader, SecretBytes},
};

pub(super) const DEFAULT_PREFIX: &str = "/registry";

/// The keys with which the apiserver of a master starts next time. Its running process can still have others.
#[derive(Clone)]
pub(super) struct MasterKeys {
    pub host: HostName,
    /// `None` if the apiserver does not use encryption.
    pub file: Option<KeyFile>,
    pub keyring: Keyring,
}

/// The encryption config on a master, as it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyFile {
    pub path: PathBuf,
    pub sha256: String,
}

/// A new encryption config for a master, with the providers that the restored data needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyEdit {
    pub host: HostName,
    pub file: KeyFile,
    pub content: SecretBytes,
    /// Names of the added providers.
    pub added: BTreeSet<String>,
}

/// What a master needs for the data, and what it can read with that.
pub(super) struct Fit {
    pub edit: Option<KeyEdit>,
    pub decryption: Decryption,
}

/// The encryption configs among the files of a backup.
pub(in crate::inspect) fn configs_in(files: &Contents) -> Vec<EncryptionConfig> {
    files.values().filter_map(|file| EncryptionConfig::parse(file.expose())).collect()
}

/// The encryption config of an apiserver. `None` if it cannot be read.
pub(in crate::inspect) async fn running_config(
    remote: &Reader,
    host: &HostName,
    apiserver: &Component,
) -> Option<EncryptionConfig> {
    Some(MasterKeys::read(remote, host, apiserver).await.ok()?.keyring.config)
}

impl MasterKeys {
    /// Fails if the apiserver names an encryption config that it cannot start with.
    pub async fn read(remote: &Reader, host: &HostName, apiserver: &Component) -> Result<Self, Finding> {
        let prefix = apiserver.flag("etcd-prefix").unwrap_or(DEFAULT_PREFIX).to_owned();
        let Some((flag, value)) = encryption_flag(apiserver) else {
            let keyring = Keyring { config: EncryptionConfig::default(), prefix };
            return Ok(Self { host: host.clone(), file: None, keyring });
        };
        let path = apiserver.file(flag).unwrap_or_else(|| value.into());
        let content = remote.on(host).secret(&path).await.map_err(|error| super::unread(&error))?;
        let content = content.as_ref().map_or(&[][..], SecretBytes::expose);
        let config = EncryptionConfig::parse(content).ok_or_else(|| {
            finding(
                Code::RestoreKeys,
                Severity::Block,
                tr!("{host}: the encryption config {path} is missing or invalid", host, path = path.display()),
                trs!("The apiserver cannot start without it."),
                trs!("Copy the file from another master, or from the directory masters/ in a backup, then run again."),
            )
        })?;
        let file = Some(KeyFile { path, sha256: sha256_hex(content) });
        Ok(Self { host: host.clone(), file, keyring: Keyring { config, prefix } })
    }

    pub fn fit(&self, objects: &Objects, donors: &[EncryptionConfig]) -> Fit {
        let mut keyring = self.keyring.clone();
        let added = objects.complete(&mut keyring, donors);
        let edit = self.file.clone().filter(|_| !added.is_empty()).map(|file| KeyEdit {
            host: self.host.clone(),
            file,
            content: SecretBytes::new(keyring.config.to_file()),
            added,
        });
        Fit { edit, decryption: objects.decrypt_with(&keyring) }
    }

    /// The blocker for objects that this master cannot read, even with the keys that banister has found.
    pub fn cannot_read(&self, objects: &str) -> Finding {
        let fix = match &self.file {
            Some(file) => tr!(
                "Add that provider to {path} on each master, or choose a different source with --snapshot. If the key is lost, add `--accept unreadable-objects --stop-after etcd`, delete those objects with etcdctl, and run the restore again.",
                path = file.path.display()
            ),
            None => tr!(
                "This apiserver has no --encryption-provider-config. Add the flag and its file on each master, with `identity` as the last provider; a backup has both in its directory masters/. Or choose a different source with --snapshot."
            ),
        };
        finding(
            Code::RestoreKeys,
            Severity::Block,
            tr!("{host} has no key for {objects} in this data", host = self.host, objects),
            trs!("An apiserver that cannot decrypt these objects may never become ready."),
            fix,
        )
    }
}
