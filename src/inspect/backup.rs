//! The newest backup of a cluster, and whether it is too old.

use std::{cmp::Reverse, path::Path, sync::Arc};

use super::{
    Checked, Code, Finding, Observed, Severity,
    history::{BackupSearch, LiveReader},
    is_rotated,
};
use crate::{
    backups::{Certificate, Listed, Suspicion},
    cluster::{Cluster, Role},
    remote::{Reader, clean, etcd::Version, script::shell::qp},
};

const WARN_HOURS: u32 = 24;
const BLOCK_HOURS: u32 = 7 * 24;

/// Ages in whole hours, so that a daily backup that is some minutes late does not count. A limit that is set also applies
/// if there is no backup.
#[derive(Debug, Clone, Copy, Default)]
pub struct Limits {
    pub warn: Option<u32>,
    pub block: Option<u32>,
}

/// The certificates of which a restore would bring an old version.
pub fn certificates(observed: &Observed) -> Vec<Certificate> {
    let mut all = Vec::new();
    for host in observed.hosts.iter().filter(|host| matches!(host.role, Role::Existing | Role::Etcd)) {
        let files = host.seen.iter().flat_map(|seen| &seen.certificates).filter(|file| !is_rotated(&file.path));
        all.extend(files.filter_map(|file| {
            let cert = file.cert.as_ref().ok()?;
            Some(Certificate {
                host: host.name.to_string(),
                path: file.path.clone(),
                fingerprint: cert.fingerprint.clone(),
                not_after: cert.not_after,
            })
        }));
    }
    all
}

/// How long ago it was taken. `now` is in seconds since the epoch.
pub fn age(backup: &Listed, now: i64) -> String {
    let minutes = usize::try_from((now - backup.summary.taken.as_second()) / 60).unwrap_or(0);
    match minutes / 60 {
        0 => tr!("{minutes} min old", minutes),
        hours @ 1..48 => tr!("{hours} h old", hours),
        hours => tr!("{days} days old", days = hours / 24),
    }
}

impl Checked {
    fn find_backups(&self, dir: &Path) -> Vec<Listed> {
        BackupSearch { cluster: &self.cluster, observed: &self.observed, dir, identity: None }.of_own_masters()
    }

    /// Reads the history of the data in etcd for [`Self::read_backups`], if there are backups and etcd has quorum.
    pub async fn read_history(&mut self, dir: &Path, remote: &Reader) {
        let Self { cluster, observed, etcd: Some(etcd) } = &*self else { return };
        let Ok(members) = &observed.etcd else { return };
        let host = members.members.iter().filter(|one| one.in_quorum()).find_map(|one| one.host.as_ref());
        let has_backups = || observed.backup_elsewhere.is_some() || !self.find_backups(dir).is_empty();
        let Some(host) = host.filter(|_| has_backups()) else { return };
        let reader = LiveReader { cluster, observed, remote, etcd };
        let (mut live, status) = tokio::join!(reader.read(members, host), etcd.own_status(host));
        // A backup may have been taken since the member list was read.
        live.point.revision = live.point.revision.max(status.map_or(0, |status| status.revision));
        Arc::make_mut(&mut self.observed).live = Some(live);
    }

    /// The backup of another machine, if it holds an earlier state of this cluster's data.
    fn backup_elsewhere(&self, now: i64) -> Option<Listed> {
        let backup = self.observed.backup_elsewhere.as_ref()?;
        let summary = &backup.summary;
        let is_continued = self.observed.live.as_ref().is_none_or(|live| {
            live.point.continues(&backup.point()) && live.restored.is_none_or(|first| summary.revision >= first)
        });
        // With a clock that is far ahead, it would hide the age of all real backups.
        let is_past = summary.taken.as_second() < now + 3600;
        (is_continued && is_past && !summary.ca.is_disjoint(&self.observed.ca_keys())).then(|| backup.clone())
    }

    /// Adds the newest trusted backup and its findings, in place of earlier ones.
    pub fn read_backups(&mut self, dir: &Path, limits: Limits, now: i64) {
        let mut all = self.find_backups(dir);
        let live = self.observed.live.as_ref().filter(|_| !all.is_empty());
        let lineage = live.map(|live| live.lineage(&self.cluster.name, &all));
        all.retain(|listed| listed.summary.suspicion().is_none());
        let own = all.iter().find(|listed| {
            live.zip(lineage.as_ref()).is_none_or(|(live, lineage)| lineage.includes(&live.point, listed))
        });
        let elsewhere = self.backup_elsewhere(now);
        let own = elsewhere.iter().chain(own).max_by_key(|listed| listed.summary.taken);
        let mut found = match (lineage.and_then(|lineage| lineage.suspicion), own, all.first()) {
            (Some(why), ..) => Some(broken_history(&self.cluster, why, &all)),
            (None, Some(own), _) => too_old(own, limits, now).or_else(|| outdated(own, &self.observed, now)),
            (None, None, Some(earlier)) => Some(predates_history(earlier, limits, now)),
            (None, None, None) => Some(missing(limits)),
        };
        let has_quorum =
            self.observed.etcd.as_ref().is_ok_and(|etcd| etcd.leader().is_some() && etcd.voters().margin() >= 0);
        if let Some(finding) = found.as_mut().filter(|one| !has_quorum && one.remedy == Some(super::Remedy::BackUp)) {
            finding.fix =
                tr!("A backup needs etcd quorum. Once that is back, run `banister backup`, and schedule it daily.");
        }
        let observed = Arc::make_mut(&mut self.observed);
        observed.backup = own.or(all.first()).cloned();
        observed.findings.retain(|finding| !finding.code.is_of_backup());
        observed.findings.extend(found);
        observed.findings.extend(observed.backup.as_ref().and_then(failed_upload));
        observed.findings.sort_by_key(|finding| Reverse(finding.severity));
    }
}

/// The blocker for data that does not continue the `earlier` backups, which are sorted with the newest first.
pub fn broken_history(cluster: &Cluster, why: Suspicion, earlier: &[Listed]) -> Finding {
    let target = cluster.argument();
    let mut restore = format!("banister restore {target}");
    let mut impact = tr!("Every backup exits with code 4 and deletes nothing until this is resolved.");
    if let Some(good) = earlier.iter().find(|listed| listed.summary.suspicion().is_none()) {
        restore = format!("{restore} --snapshot {}", qp(&good.path));
        let last = tr!(
            "The last trusted backup was taken at {time}, at revision {revision}.",
            time = good.summary.taken.strftime("%Y-%m-%d %H:%M UTC"),
            revision = good.summary.revision
        );
        impact = format!("{last} {impact}");
    }
    let fix = match why {
        Suspicion::HashesDiffer => tr!(
            "Replace the member that `banister check {target}` reports. Once the hashes agree, run your backup command once with --accept-new-history. To return to earlier data instead, run `{restore}`.",
            target,
            restore
        ),
        Suspicion::Unreadable => tr!(
            "Run the command again when the API is available. If the namespace stays unreadable, run your backup command once with --accept-new-history."
        ),
        _ => tr!(
            "If data was lost, run `{restore}`. If you intended this change, run your backup command once with --accept-new-history.",
            restore
        ),
    };
    let what = tr!("the data in etcd is suspect: {why}", why);
    let remedy = (why == Suspicion::OtherCluster).then_some(super::Remedy::Restore);
    Finding { code: Code::BackupHistory, remedy, ..Finding::block(None, what, impact, clean::line(&fix)) }
}

/// The current history has no backup, which is at least as severe as the age of the `earlier` one.
fn predates_history(earlier: &Listed, limits: Limits, now: i64) -> Finding {
    let none = missing(limits);
    let severity = too_old(earlier, limits, now).map_or(none.severity, |old| old.severity.max(none.severity));
    Finding { what: tr!("all backups on this machine predate the last restore"), severity, ..none }
}

impl Code {
    /// Such a finding is about this machine. It matters to no procedure.
    pub fn is_of_backup(self) -> bool {
        matches!(
            self,
            Self::BackupNone | Self::BackupOld | Self::BackupOutdated | Self::BackupUploadFailed | Self::BackupHistory
        )
    }
}

fn finding(code: Code, severity: Severity, what: &str, why: &str) -> Finding {
    let fix = trs!("Run `banister backup`, and schedule it daily with cron or a systemd timer.");
    Finding { code, severity, remedy: Some(super::Remedy::BackUp), ..Finding::block(None, clean::line(what), why, fix) }
}

fn missing(limits: Limits) -> Finding {
    let severity = limits.block.map(|_| Severity::Block).or(limits.warn.map(|_| Severity::Warn));
    finding(
        Code::BackupNone,
        severity.unwrap_or(Severity::Info),
        trs!("this machine has no backup of the cluster"),
        trs!("If all masters are lost, the etcd data and the keys can only be recovered from a backup."),
    )
}

fn failed_upload(backup: &Listed) -> Option<Finding> {
    backup.upload.filter(|upload| !upload.succeeded)?;
    let finding = Finding::block(
        None,
        trs!("the upload of the newest backup failed or has not finished"),
        trs!("If the machine that has the backup is lost, the backup is lost with it."),
        trs!("Fix the error that the backup job has printed, then run the job again."),
    );
    Some(Finding { code: Code::BackupUploadFailed, severity: Severity::Warn, ..finding })
}

fn too_old(backup: &Listed, limits: Limits, now: i64) -> Option<Finding> {
    let hours = (now - backup.summary.taken.as_second()) / 3600;
    let warn = limits.warn.unwrap_or(WARN_HOURS);
    let all = [(limits.block.unwrap_or(BLOCK_HOURS.max(warn)), Severity::Block), (warn, Severity::Warn)];
    let (_, severity) = all.into_iter().find(|(limit, _)| hours > i64::from(*limit))?;
    let what = tr!("the newest backup is {age}", age = age(backup, now));
    Some(finding(Code::BackupOld, severity, &what, trs!("Restoring it would lose all changes made since then.")))
}

fn outdated(Listed { summary, .. }: &Listed, observed: &Observed, now: i64) -> Option<Finding> {
    let current = certificates(observed);
    let is_renewed = |old: &&Certificate| {
        !current.contains(old) && current.iter().any(|new| new.host == old.host && new.path == old.path)
    };
    let place = |cert: &Certificate| format!("{}:{}", cert.host, cert.path.display());
    let what = if let Some(cert) = summary.certificates.iter().find(is_renewed) {
        tr!("{file} was renewed after the newest backup", file = place(cert))
    } else if let Some(cert) = summary.certificates.iter().find(|cert| cert.not_after < now) {
        tr!("{file} in the newest backup has expired", file = place(cert))
    } else {
        let old = Version::parse(&summary.etcd_version)?;
        let new = observed.etcd.as_ref().ok()?.lowest_version().filter(|new| (new.0, new.1) != (old.0, old.1))?;
        tr!("the newest backup is from etcd {old}, but the cluster runs {new}", old, new)
    };
    let why = trs!("Restoring it onto an empty host would bring back the old certificates and versions.");
    Some(finding(Code::BackupOutdated, Severity::Warn, &what, why))
}
