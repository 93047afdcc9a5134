//! The tests of `banister backup --verify` that only read: of the file, and of the masters' keys.

use std::{collections::BTreeSet, path::Path};

use serde::Serialize;

use super::{
    bolt::Database,
    file::File,
    keys::{DEFAULT_PREFIX, MasterKeys, configs_in},
    objects::{Decryption, Keyring, Objects},
};
use crate::{
    backups::{self, Backup, Contents, Kind, Master},
    cluster::HostName,
    formats::encryption::EncryptionConfig,
    inspect::Checked,
    lang::listed,
    pki::{CertInfo, PrivateKey},
    remote::{Reader, script::processes::Program},
};

/// The names of the variants are part of the JSON output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    Checksums,
    Database,
    PrivateKeys,
    EncryptionKeys,
    MastersKeys,
    TrialRestore,
}

/// From the best to the worst. The names of the variants are part of the JSON output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Passed,
    Warning,
    NotTested,
    Failed,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Tested {
    pub part: Part,
    pub verdict: Verdict,
    pub text: String,
}

impl Part {
    pub const ALL: [Self; 6] = [
        Self::Checksums,
        Self::Database,
        Self::PrivateKeys,
        Self::EncryptionKeys,
        Self::MastersKeys,
        Self::TrialRestore,
    ];

    pub fn title(self) -> &'static str {
        match self {
            Self::Checksums => trs!("checksums"),
            Self::Database => trs!("etcd database"),
            Self::PrivateKeys => trs!("private keys"),
            Self::EncryptionKeys => trs!("encryption keys in the backup"),
            Self::MastersKeys => trs!("encryption keys on the masters"),
            Self::TrialRestore => trs!("trial restore"),
        }
    }

    pub fn needs_cluster(self) -> bool {
        matches!(self, Self::MastersKeys | Self::TrialRestore)
    }

    pub fn is(self, verdict: Verdict, text: impl Into<String>) -> Tested {
        Tested { part: self, verdict, text: text.into() }
    }
}

/// A backup whose checksums match, and whose database can be read.
pub struct Intact {
    pub backup: Backup,
    objects: Objects,
}

/// Runs the tests that need no host. Returns `None` if the file is too damaged for further tests.
pub async fn test_file(backup: Backup, report: &mut impl FnMut(Tested)) -> Option<Intact> {
    let copy = backup.clone();
    let sums = tokio::task::spawn_blocking(move || copy.verify(drop).map_err(|error| error.problem.to_string())).await;
    if let Err(why) = sums.map_err(|error| error.to_string()).flatten() {
        report(Part::Checksums.is(Verdict::Failed, why));
        return None;
    }
    report(Part::Checksums.is(Verdict::Passed, trs!("the snapshot and all files match")));
    let objects = match test_database(&backup).await {
        Ok((objects, tested)) => {
            report(tested);
            objects
        }
        Err(why) => {
            report(Part::Database.is(Verdict::Failed, why));
            return None;
        }
    };
    report(test_private_keys(&backup));
    report(judge(Part::EncryptionKeys, &decrypt_with_files(&objects, &backup.contents)));
    Some(Intact { backup, objects })
}

async fn test_database(backup: &Backup) -> Result<(Objects, Tested), String> {
    let snapshot = backup.snapshot().map_err(|error| error.to_string())?;
    let mut database = Database::open(File::Here(Box::new(snapshot))).await?;
    let objects = database.objects().await?;
    let tested = if database.has_corrupt_alarm().await? {
        Part::Database.is(Verdict::Failed, tr!("{place} has a CORRUPT alarm", place = backup.path.display()))
    } else if let Some(why) = backup.summary.suspicion() {
        Part::Database.is(Verdict::Warning, tr!("the data was suspect when the backup was taken: {why}", why))
    } else {
        let revision = database.contents().await?.revision;
        Part::Database.is(Verdict::Passed, tr!("all keys can be read, up to revision {revision}", revision))
    };
    Ok((objects, tested))
}

/// These keys matter only when all masters are lost, and a cluster can keep its CA keys elsewhere. So a gap is a warning.
fn test_private_keys(backup: &Backup) -> Tested {
    let mut gaps = Vec::new();
    let missing = backup.summary.ca.difference(&backups::ca_keys(&backup.contents)).count();
    if missing > 0 {
        gaps.push(tr!("the key of {n} CA is missing" | "the keys of {n} CAs are missing" % missing));
    }
    for master in &backup.masters {
        let host = &master.name;
        if master.entries.is_empty() {
            gaps.push(tr!("the files of {host} are missing", host));
        }
        let wrong = wrong_keys(master, &backup.contents);
        gaps.extend(wrong.map(|path| {
            tr!("{host}:{path} is invalid or does not match its certificate", host, path = path.display())
        }));
    }
    if gaps.is_empty() {
        return Part::PrivateKeys.is(Verdict::Passed, trs!("all CA keys are present, and the key pairs match"));
    }
    let text = tr!("{gaps}; this backup may not be enough if all masters are lost", gaps = gaps.join("; "));
    Part::PrivateKeys.is(Verdict::Warning, text)
}

/// The key files of a master that cannot be parsed, or that differ from the certificate beside them.
fn wrong_keys<'a>(master: &'a Master, contents: &'a Contents) -> impl Iterator<Item = &'a Path> {
    let read = |path: &Path| match &master.entries.iter().find(|entry| entry.path == path)?.kind {
        Kind::File(blob) => Some(contents.get(&blob.sha256)?.expose()),
        _ => None,
    };
    master.entries.iter().filter_map(move |entry| {
        let name = entry.path.to_str()?;
        let beside = |key, cert| Some(format!("{}{cert}", name.strip_suffix(key)?));
        let cert = beside(".key", ".crt").or_else(|| beside("-key.pem", ".pem"))?;
        let cert = read(cert.as_ref()).map(CertInfo::with_rest);
        let fits = |key: PrivateKey| cert.is_none_or(|cert| cert.is_ok_and(|(first, _)| key.matches(&first)));
        (!PrivateKey::from_pem(read(&entry.path)?).is_ok_and(fits)).then_some(entry.path.as_path())
    })
}

/// Uses the keys of all masters in a backup together, as a restore does.
fn decrypt_with_files(objects: &Objects, files: &Contents) -> Decryption {
    let configs = configs_in(files);
    let prefix = objects.prefixes().min_by_key(|prefix| *prefix != DEFAULT_PREFIX).unwrap_or(DEFAULT_PREFIX);
    let starting_with = |config: &EncryptionConfig| {
        let mut keyring = Keyring { config: config.clone(), prefix: prefix.into() };
        objects.complete(&mut keyring, &configs);
        objects.decrypt_with(&keyring)
    };
    let best = configs.iter().map(starting_with).min_by_key(|result| result.unreadable.text().is_some());
    best.unwrap_or_else(|| starting_with(&EncryptionConfig::default()))
}

/// Lists the objects in a snapshot on a host that the encryption configs among `files` cannot decrypt. Without such a config,
/// the snapshot is not read.
pub async fn find_undecryptable(
    remote: &Reader,
    host: &HostName,
    snapshot: &Path,
    files: &Contents,
) -> Result<Option<String>, String> {
    let names_config = |file: &[u8]| memchr::memmem::find(file, b"encryption-provider-config").is_some();
    if configs_in(files).is_empty() && !files.values().any(|file| names_config(file.expose())) {
        return Ok(None);
    }
    let file = File::OnHost { remote: remote.clone(), host: host.clone(), path: snapshot.into() };
    Ok(decrypt_with_files(&Database::open(file).await?.objects().await?, files).unreadable.text())
}

fn judge(part: Part, decryption: &Decryption) -> Tested {
    if let Some(objects) = decryption.unreadable.text() {
        part.is(Verdict::Failed, tr!("there is no key for {objects}", objects))
    } else if let Some(objects) = decryption.needs_kms.text() {
        part.is(Verdict::NotTested, tr!("only the KMS plugin can decrypt {objects}", objects))
    } else if decryption.decrypted == 0 {
        part.is(Verdict::Passed, trs!("no object is encrypted at rest"))
    } else {
        part.is(
            Verdict::Passed,
            tr!("they decrypt the one encrypted object"
                | "they decrypt all {n} encrypted objects" % decryption.decrypted),
        )
    }
}

impl Intact {
    /// Tests whether the masters could read the data after a restore. Returns the worst result.
    pub async fn test_masters(&self, checked: &Checked, remote: &Reader) -> Tested {
        let part = Part::MastersKeys;
        let donors = configs_in(&self.backup.contents);
        let mut results = Vec::new();
        for host in checked.cluster.masters.keep.iter().map(|node| &node.name) {
            let apiserver = checked.observed.host(host).and_then(|seen| seen.components.get(Program::Apiserver));
            let Some(apiserver) = apiserver.filter(|one| one.is_managed()) else {
                results.push(part.is(Verdict::NotTested, tr!("the apiserver settings of {host} cannot be read", host)));
                continue;
            };
            results.push(match MasterKeys::read(remote, host, apiserver).await {
                Ok(master) => self.test_master(&master, &donors),
                Err(finding) => part.is(Verdict::Failed, finding.what),
            });
        }
        let worst = results.into_iter().rev().max_by_key(|tested| tested.verdict);
        worst.unwrap_or_else(|| {
            part.is(Verdict::NotTested, trs!("no master in the cluster file is part of this cluster"))
        })
    }

    fn test_master(&self, master: &MasterKeys, donors: &[EncryptionConfig]) -> Tested {
        let fit = master.fit(&self.objects, donors);
        let tested = judge(Part::MastersKeys, &fit.decryption);
        let host = &master.host;
        let added: BTreeSet<_> = fit.edit.map(|edit| edit.added).unwrap_or_default();
        match tested.verdict {
            Verdict::Passed if added.is_empty() => tested,
            Verdict::Passed => tested.part.is(
                Verdict::Warning,
                tr!("{host} lacks {names}; `banister restore` adds it from the backup", host, names = listed(added)),
            ),
            verdict => tested.part.is(verdict, format!("{host}: {}", tested.text)),
        }
    }
}
