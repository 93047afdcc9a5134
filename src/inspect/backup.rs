//! The newest backup of a cluster on this machine, and whether it is too old.

use std::{cmp::Reverse, collections::BTreeSet, path::Path, sync::Arc};

use super::{CertOnDisk, Checked, Code, Finding, Observed, Severity, is_rotated};
use crate::{
    backups::{self, Certificate, Listed},
    cluster::Role,
    remote::{clean, etcd::Version},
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

/// The newest one in `dir` with a CA of these hosts. If none of them tells its CA, the cluster's name decides.
pub fn newest(dir: &Path, observed: &Observed) -> Option<Listed> {
    let files = observed.hosts.iter().flat_map(|host| &host.seen).flat_map(super::HostSeen::all_certificates);
    let ca: BTreeSet<_> = files.flat_map(CertOnDisk::cas).map(|ca| ca.key_fingerprint.clone()).collect();
    backups::list(dir).into_iter().find(|listed| ca.is_empty() || !ca.is_disjoint(&listed.summary.ca))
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
    /// Adds the newest backup in `dir` and its findings, in place of earlier ones.
    pub fn read_backups(&mut self, dir: &Path, limits: Limits, now: i64) {
        let observed = Arc::make_mut(&mut self.observed);
        observed.backup = newest(dir, observed);
        observed.findings.retain(|finding| !finding.code.is_of_backup());
        let found = match &observed.backup {
            Some(backup) => too_old(backup, limits, now).or_else(|| outdated(backup, observed, now)),
            None => Some(missing(limits)),
        };
        observed.findings.extend(found);
        observed.findings.sort_by_key(|finding| Reverse(finding.severity));
    }
}

impl Code {
    /// Such a finding is about this machine. It matters to no procedure.
    pub fn is_of_backup(self) -> bool {
        matches!(self, Self::BackupNone | Self::BackupOld | Self::BackupOutdated)
    }
}

fn finding(code: Code, severity: Severity, what: &str, why: &str) -> Finding {
    let fix = trs!("Run `banister backup`, and let cron or a timer run it every day.");
    Finding { code, severity, ..Finding::block(None, clean::line(what), why, fix) }
}

fn missing(limits: Limits) -> Finding {
    let severity = limits.block.map(|_| Severity::Block).or(limits.warn.map(|_| Severity::Warn));
    finding(
        Code::BackupNone,
        severity.unwrap_or(Severity::Info),
        trs!("this machine has no backup of the cluster"),
        trs!("If all masters are lost, only a backup has etcd's data and the keys."),
    )
}

fn too_old(backup: &Listed, limits: Limits, now: i64) -> Option<Finding> {
    let hours = (now - backup.summary.taken.as_second()) / 3600;
    let warn = limits.warn.unwrap_or(WARN_HOURS);
    let all = [(limits.block.unwrap_or(BLOCK_HOURS.max(warn)), Severity::Block), (warn, Severity::Warn)];
    let (_, severity) = all.into_iter().find(|(limit, _)| hours > i64::from(*limit))?;
    let what = tr!("the newest backup is {age}", age = age(backup, now));
    Some(finding(Code::BackupOld, severity, &what, trs!("A restore from it loses all later changes.")))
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
        tr!("the newest backup is of etcd {old}, but the cluster runs {new}", old, new)
    };
    let why = trs!("A restore onto an empty host starts from the old certificates and versions.");
    Some(finding(Code::BackupOutdated, Severity::Warn, &what, why))
}
