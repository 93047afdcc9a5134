//! Checks that the cluster can work with the chosen data: it has no CORRUPT alarm, and every master can decrypt it.

use super::{
    Place, Recovery, Source,
    bolt::Database,
    keys::{Fit, KeyEdit, MasterKeys, configs_in},
    objects::Objects,
    sources::{Opened, Search},
    texts::{self, finding},
};
use crate::{
    backups::Backup,
    formats::encryption::EncryptionConfig,
    inspect::{Code, Finding, Severity},
    lang::listed,
    remote::script::processes::Program,
};

/// A flaw of the data that blocks a restore, unless the operator accepts it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Flaw {
    CorruptAlarm,
    UnreadableObjects,
}

/// What a restore has to change, so that the cluster works with the chosen data.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Adjustments {
    pub keys: Vec<KeyEdit>,
    pub clears_corrupt: bool,
}

impl Search<'_> {
    pub async fn check_usable(&self, recovery: &Recovery, findings: &mut Vec<Finding>) -> Result<Adjustments, Finding> {
        let mut masters = Vec::new();
        let stacked = recovery.survivors.iter().map(|one| (one.host(), &one.components));
        for (host, components) in stacked.chain(recovery.served.iter().map(|one| (&one.node.name, &one.components))) {
            if let Some(apiserver) = components.get(Program::Apiserver).filter(|one| one.is_managed()) {
                masters.push(MasterKeys::read(self.remote, host, apiserver).await?);
            }
        }
        let Some(source) = recovery.chosen.as_ref().map(|chosen| &chosen.source) else {
            findings.extend(check_returned(recovery, &masters).map(|one| self.judged(Flaw::UnreadableObjects, one)));
            return Ok(Adjustments::default());
        };
        let keys = match self.check_data(source, &masters, findings).await {
            Ok(keys) => keys,
            // The file of a running member can change while it is read.
            Err(why) if matches!(source.place, Place::Member(_)) => {
                findings.push(not_tested(&why));
                Vec::new()
            }
            Err(why) => return Err(texts::unusable(&source.place.to_string(), &why)),
        };
        Ok(Adjustments { keys, clears_corrupt: self.request.accept.contains(&Flaw::CorruptAlarm) })
    }

    fn judged(&self, flaw: Flaw, blocker: Finding) -> Finding {
        if self.request.accept.contains(&flaw) {
            return Finding { severity: Severity::Warn, fix: tr!("You have accepted this with --accept."), ..blocker };
        }
        blocker
    }

    async fn check_data(
        &self,
        source: &Source,
        masters: &[MasterKeys],
        findings: &mut Vec<Finding>,
    ) -> Result<Vec<KeyEdit>, String> {
        let mut database = match self.open(&source.place).await? {
            Opened::File(database) => database,
            Opened::Member(host) => {
                Database::in_directory(self.remote, host, &self.checked.cluster.layout(host).etcd.data).await?
            }
        };
        if database.has_corrupt_alarm().await? {
            findings.push(self.judged(Flaw::CorruptAlarm, corrupt(source)));
        }
        // Reading all of a large database takes time, and these masters have been using it without any key.
        if masters.iter().all(|master| source.is_current && master.file.is_none()) {
            return Ok(Vec::new());
        }
        Ok(self.check_keys(&database.objects().await?, source, masters, findings))
    }

    fn check_keys(
        &self,
        objects: &Objects,
        source: &Source,
        masters: &[MasterKeys],
        findings: &mut Vec<Finding>,
    ) -> Vec<KeyEdit> {
        let mut donors: Vec<_> = masters.iter().map(|master| master.keyring.config.clone()).collect();
        let fit_all = |donors: &[_]| masters.iter().map(|master| master.fit(objects, donors)).collect::<Vec<Fit>>();
        let mut fits = fit_all(&donors);
        if fits.iter().any(|fit| fit.decryption.unreadable.text().is_some()) {
            donors.extend(self.configs_in_backups(source));
            fits = fit_all(&donors);
        }
        // The advice covers all masters, so one finding is enough.
        let lacking = masters
            .iter()
            .zip(&fits)
            .find_map(|(master, fit)| fit.decryption.unreadable.text().map(|objects| master.cannot_read(&objects)));
        findings.extend(lacking.map(|blocker| self.judged(Flaw::UnreadableObjects, blocker)));
        if let Some(objects) = fits.iter().find_map(|fit| fit.decryption.needs_kms.text()) {
            findings.push(not_tested(&tr!("only the KMS plugin can decrypt {objects}", objects)));
        }
        let edits: Vec<_> = fits.into_iter().filter_map(|fit| fit.edit).collect();
        findings.extend(adds_keys(&edits));
        edits
    }

    /// A plain snapshot has no keys, but a backup from the same time has them.
    fn configs_in_backups(&self, source: &Source) -> Vec<EncryptionConfig> {
        let own = if let Place::Here(file) = &source.place { Some(&file.path) } else { None };
        let paths = own.into_iter().chain(self.backups.iter().map(|listed| &listed.path));
        let backups = paths.filter_map(|path| Backup::open(path, self.request.identity.as_deref()).ok());
        backups.flat_map(|backup| configs_in(&backup.contents)).collect()
    }
}

/// A master that was off during the restore has missed the keys that the others got.
fn check_returned(recovery: &Recovery, masters: &[MasterKeys]) -> Option<Finding> {
    let first = masters.first()?;
    let mut returned = recovery.others().iter().filter(|one| recovery.record.lost.contains(&one.node.address));
    let lacks_keys = |master: &MasterKeys| !master.keyring.config.has_providers_of(&first.keyring.config);
    let one = returned.find(|one| masters.iter().any(|master| master.host == *one.host() && lacks_keys(master)))?;
    Some(finding(
        Code::RestoreKeys,
        Severity::Block,
        tr!("{host} lacks encryption keys that {first} has", host = one.host(), first = first.host),
        trs!("Its apiserver may not be able to read the restored data."),
        tr!(
            "Copy {path} from {first} to each master that is back online, then run again.",
            path = first.file.as_ref()?.path.display(),
            first = first.host
        ),
    ))
}

fn corrupt(source: &Source) -> Finding {
    finding(
        Code::RestoreCorrupt,
        Severity::Block,
        tr!("{place} has a CORRUPT alarm", place = source.place),
        trs!(
            "The members' data differed, so objects in this copy may be missing or wrong. A restore clears the alarm."
        ),
        trs!(
            "Choose a source from before the alarm with --snapshot. To use this one anyway, add `--accept corrupt-alarm`."
        ),
    )
}

fn not_tested(why: &str) -> Finding {
    finding(
        Code::RestoreKeys,
        Severity::Warn,
        tr!("banister could not test whether the masters can decrypt the data: {why}", why),
        trs!("An apiserver that cannot decrypt these objects may never become ready."),
        trs!("If that happens, `banister undo` returns to the previous data."),
    )
}

fn adds_keys(edits: &[KeyEdit]) -> Option<Finding> {
    let first = edits.first()?;
    Some(finding(
        Code::RestoreKeys,
        Severity::Warn,
        tr!(
            "the data needs the encryption provider {names}; the restore adds it to {path} on {hosts}",
            names = listed(&first.added),
            path = first.file.path.display(),
            hosts = listed(edits.iter().map(|edit| &edit.host))
        ),
        trs!(
            "The current keys are kept. New writes use the added key only if it has the same name as the \
             current one."
        ),
        trs!("After the restore, rewrite the objects with a current key, then remove the added provider."),
    ))
}
