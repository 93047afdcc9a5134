//! The result of the preflight check in the text format of Prometheus. A value that could not be read has no series, and
//! another metric says so.

use std::{collections::BTreeMap, fmt};

use super::{
    json::{role_word, severity_word},
    tables::{called, certificates_on},
};
use crate::{
    cluster::{Cluster, HostName, Role},
    inspect::{Finding, HostObserved, Observed, Severity, acknowledged},
    remote::{clean, etcd::Membership},
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Gauge {
    /// Without the prefix `banister_`.
    name: &'static str,
    help: &'static str,
}

const fn gauge(name: &'static str, help: &'static str) -> Gauge {
    Gauge { name, help }
}

const COMPLETE: Gauge = gauge("check_complete", "Whether etcd and all hosts that stay could be read.");
const TIME: Gauge = gauge("check_timestamp_seconds", "Time of the check.");
const BACKUP: Gauge = gauge("backup_timestamp_seconds", "Time of the newest verified backup.");
const FINDINGS: Gauge = gauge("findings", "Number of findings.");
const FINDING: Gauge = gauge("finding", "A finding that exists now.");
const ACKNOWLEDGED: Gauge =
    gauge("acknowledgement_expiry_timestamp_seconds", "Time from which an acknowledged warning counts again.");
const HOST_READABLE: Gauge = gauge("host_readable", "Whether the host could be read.");
const CERT_READABLE: Gauge = gauge("certificate_readable", "Whether the file could be read.");
const DAYS_LEFT: Gauge = gauge("certificate_days_left", "Whole days until it expires; negative after that.");
const EXPIRY: Gauge = gauge("certificate_expiry_timestamp_seconds", "Time at which it expires.");
const ETCD_READABLE: Gauge = gauge("etcd_readable", "Whether the member list could be read.");
const MEMBERS: Gauge = gauge("etcd_members", "Number of voters.");
const HEALTHY: Gauge = gauge("etcd_healthy_members", "Number of healthy voters.");
const LEARNERS: Gauge = gauge("etcd_learners", "Number of learners.");
const CAN_LOSE: Gauge = gauge("etcd_can_lose", "Voters that can still fail; negative without quorum.");
const MEMBER_HEALTHY: Gauge = gauge("etcd_member_healthy", "Whether the member answers and is healthy.");
const DATABASE: Gauge = gauge("etcd_database_size_bytes", "Size of the member's database.");
const IN_USE: Gauge = gauge("etcd_database_in_use_bytes", "Size of the database without its free pages.");
const QUOTA: Gauge = gauge("etcd_quota_bytes", "Size of the database at which etcd refuses writes.");

/// The metrics of one cluster.
pub struct Metrics<'a> {
    cluster: &'a str,
    /// The values by their labels, as written. So no series occurs twice.
    gauges: BTreeMap<Gauge, BTreeMap<String, i64>>,
}

impl<'a> Metrics<'a> {
    /// `now` is in seconds since the epoch.
    pub fn of(cluster: &'a Cluster, observed: &Observed, now: i64) -> Self {
        let mut staying = observed.hosts.iter().filter(|host| host.role != Role::Removed);
        let is_complete = observed.etcd.is_ok() && staying.all(is_readable) && cluster.unresolved.is_empty();
        let mut metrics = Self::new(&cluster.name, now, is_complete);
        metrics.add_findings(cluster, &observed.findings);
        if let Some(backup) = &observed.backup {
            metrics.set(BACKUP, &[], backup.summary.taken.as_second());
        }
        for host in &observed.hosts {
            metrics.add_host(host, now);
        }
        metrics.set(ETCD_READABLE, &[], observed.etcd.is_ok());
        if let Ok(membership) = &observed.etcd {
            metrics.add_etcd(membership, observed);
        }
        metrics
    }

    /// For a check that found no cluster under this name.
    pub fn of_unknown(cluster: &'a str, now: i64) -> Self {
        Self::new(cluster, now, false)
    }

    fn new(cluster: &'a str, now: i64, is_complete: bool) -> Self {
        let mut metrics = Self { cluster, gauges: BTreeMap::new() };
        metrics.set(TIME, &[], now);
        metrics.set(COMPLETE, &[], is_complete);
        metrics
    }

    fn add_findings(&mut self, cluster: &Cluster, findings: &[Finding]) {
        for severity in [Severity::Block, Severity::Warn, Severity::Info] {
            let count = findings.iter().filter(|finding| finding.severity == severity).count();
            self.set(FINDINGS, &[label("severity", severity_word(severity))], count);
        }
        for finding in findings {
            let code = label("code", finding.code.word());
            let host = label("host", finding.host.as_ref().map_or("", HostName::as_str));
            self.set(FINDING, &[code.clone(), label("severity", severity_word(finding.severity)), host.clone()], true);
            if let Some(entry) = acknowledged::entry_of(cluster, finding) {
                self.set(ACKNOWLEDGED, &[code, host], entry.expiry());
            }
        }
    }

    fn add_host(&mut self, host: &HostObserved, now: i64) {
        let name = label("host", host.name.as_str());
        self.set(HOST_READABLE, &[name.clone(), label("role", role_word(host.role))], is_readable(host));
        if host.role == Role::Removed {
            return;
        }
        for file in host.seen.iter().flat_map(certificates_on) {
            let labels = [name.clone(), label("file", &file.path.to_string_lossy())];
            self.set(CERT_READABLE, &labels, file.cert.is_ok());
            if let Ok(cert) = &file.cert {
                self.set(DAYS_LEFT, &labels, cert.days_left(now));
                self.set(EXPIRY, &labels, cert.not_after);
            }
        }
    }

    fn add_etcd(&mut self, membership: &Membership, observed: &Observed) {
        let voters = membership.voters();
        self.set(MEMBERS, &[], voters.total);
        self.set(HEALTHY, &[], voters.healthy);
        self.set(LEARNERS, &[], voters.learners);
        self.set(CAN_LOSE, &[], voters.margin());
        for member in &membership.members {
            let labels = [label("member", &called(member)), label("id", &format!("{:x}", member.id))];
            self.set(MEMBER_HEALTHY, &labels, member.healthy());
            let Some(db) = observed.database(member) else { continue };
            self.set(DATABASE, &labels, db.size);
            if let Some(in_use) = db.in_use {
                self.set(IN_USE, &labels, in_use);
            }
            if let Some(quota) = db.quota {
                self.set(QUOTA, &labels, quota);
            }
        }
    }

    /// Of several values for a series, the lowest counts: a kubeconfig can have several certificates.
    fn set(&mut self, gauge: Gauge, labels: &[String], value: impl TryInto<i64>) {
        let Ok(value) = value.try_into() else { return };
        let labels = [&[label("cluster", self.cluster)], labels].concat().join(",");
        let lowest = self.gauges.entry(gauge).or_default().entry(labels).or_insert(value);
        *lowest = value.min(*lowest);
    }
}

impl fmt::Display for Metrics<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (Gauge { name, help }, series) in &self.gauges {
            writeln!(f, "# HELP banister_{name} {help}")?;
            writeln!(f, "# TYPE banister_{name} gauge")?;
            for (labels, value) in series {
                writeln!(f, "banister_{name}{{{labels}}} {value}")?;
            }
        }
        Ok(())
    }
}

fn is_readable(host: &HostObserved) -> bool {
    host.seen.as_ref().is_ok_and(|seen| seen.unread.is_none())
}

fn label(name: &str, value: &str) -> String {
    let value = clean::text(value).replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
    format!("{name}=\"{value}\"")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::findings::fixture::{Base, DAY, NOW, cert};

    fn metrics(change: impl FnOnce(&mut Base)) -> String {
        let base = Base::with(change);
        Metrics::of(&base.cluster, &base.observed(), NOW).to_string()
    }

    #[test]
    fn a_dead_master_and_a_member_with_an_odd_name() {
        let text = metrics(|base| {
            base.down("master03");
            base.member("master03").status = Err("no route to host".into());
            base.member("master02").name = "a\\\"} 1\nup\u{1b}[2J\u{202e} 1".into();
        });
        assert!(text.contains(r#"member="a\\\"} 1\nup 1""#), "{text}");
        let snapshots = concat!(env!("CARGO_MANIFEST_DIR"), "/snapshots");
        insta::with_settings!({ snapshot_path => snapshots, prepend_module_to_snapshot => false }, {
            insta::assert_snapshot!("contract-metrics", text);
        });
    }

    #[test]
    fn a_file_with_two_certificates_has_the_earlier_date_once() {
        let text = metrics(|base| {
            for days in [9, 5, 7] {
                let mut file = cert("twice", "admin", false);
                file.cert.as_mut().unwrap().not_after = NOW + days * DAY;
                base.seen("master01").certificates.push(file);
            }
        });
        let series: Vec<_> = text.lines().filter(|line| line.contains("days_left") && line.contains("twice")).collect();
        assert!(matches!(series[..], [only] if only.ends_with(" 5")), "{text}");
        assert!(text.contains("banister_check_complete{cluster=\"prod\"} 1"), "{text}");
    }

    #[test]
    fn a_silent_etcd_has_no_figures() {
        let text = metrics(|base| base.etcd = Err("connection refused".into()));
        let series: Vec<_> = text.lines().filter(|line| line.starts_with("banister_etcd")).collect();
        assert_eq!(series, ["banister_etcd_readable{cluster=\"prod\"} 0"]);
        assert!(text.contains("banister_check_complete{cluster=\"prod\"} 0"), "{text}");
    }
}
