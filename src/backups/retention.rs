//! Decides which backups in a directory may be deleted.

use std::{collections::BTreeSet, num::NonZeroUsize};

use super::{Backup, Contents, Listed};
use crate::pki::{CertInfo, PrivateKey};

const DEFAULT_KEEP: NonZeroUsize = NonZeroUsize::new(7).unwrap();

/// The number to keep in a directory that remembers none. If it has more backups than the default allows, someone wanted them.
pub fn assumed_keep(earlier: &[Listed]) -> NonZeroUsize {
    let count = NonZeroUsize::new(earlier.len()).filter(|count| *count > DEFAULT_KEEP);
    count.map_or(DEFAULT_KEEP, |count| count.saturating_add(1))
}

/// The fingerprints of the CAs whose certificate and private key are both among these files.
pub fn ca_keys(contents: &Contents) -> BTreeSet<String> {
    let files = || contents.values().map(crate::remote::SecretBytes::expose);
    let keys: Vec<_> = files().filter_map(|pem| PrivateKey::from_pem(pem).ok()).collect();
    let bundles = files().filter_map(|pem| CertInfo::with_rest(pem).ok());
    let cas = bundles.flat_map(|(first, rest)| rest.into_iter().chain([first])).filter(|cert| cert.is_ca);
    cas.filter(|ca| keys.iter().any(|key| key.matches(ca))).map(|ca| ca.key_fingerprint).collect()
}

/// `None` for an encrypted backup of an earlier version.
fn ca_keys_in(backup: &Listed) -> Option<BTreeSet<String>> {
    backup.summary.ca_keys.clone().or_else(|| Some(ca_keys(&Backup::open(&backup.path, None).ok()?.contents)))
}

/// The fate of the earlier backups in a directory. Those that it does not name are within the retention.
#[derive(Debug, Default)]
pub struct Retention {
    pub expired: Vec<Listed>,
    pub of_other_history: Vec<Listed>,
    /// They stay because they may have a CA key that the newer ones lack.
    pub with_ca_keys: Vec<Listed>,
    /// They do not count, and stay until they are older than all that do.
    pub damaged: Vec<Listed>,
}

impl Retention {
    /// `earlier` is sorted with the newest first, and `keep` includes the `new` backup.
    pub fn decide(
        new: &Listed,
        earlier: Vec<Listed>,
        keep: NonZeroUsize,
        mut is_intact: impl FnMut(&Listed) -> bool,
    ) -> Self {
        let point = new.point();
        let lineage = new.summary.lineage.as_ref().filter(|lineage| lineage.suspicion.is_none());
        let (own, of_other_history): (Vec<_>, Vec<_>) =
            earlier.into_iter().partition(|old| lineage.is_some_and(|lineage| lineage.includes(&point, old)));
        let mut retention = Self { of_other_history, ..Self::default() };
        if own.len() < keep.get() {
            return retention;
        }
        // The CA keys of each backup that stays.
        let mut staying = vec![ca_keys_in(new).unwrap_or_default()];
        for old in own {
            let keys = ca_keys_in(&old);
            let possible_keys = keys.as_ref().unwrap_or(&old.summary.ca);
            let is_surplus = staying.len() >= keep.get();
            if is_surplus && staying.iter().any(|kept| kept.is_superset(possible_keys)) {
                retention.expired.push(old);
            } else if !is_intact(&old) {
                retention.damaged.push(old);
            } else if old.summary.suspicion().is_none() && old.summary.undecryptable.is_none() {
                staying.push(keys.unwrap_or_default());
                retention.with_ca_keys.extend(is_surplus.then_some(old));
            }
        }
        retention
    }
}
