//! Several clusters with one row each, as a table and as JSON.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::{
    columns::{self, GAP},
    json::{self, EtcdJson},
    show::severity_label,
    summary::{first_to_expire, versions},
};
use crate::{
    cluster::{Voters, file::FileErrors},
    inspect::{Checked, Finding, Severity, backup::age},
    lang,
    remote::clean,
};

const UNKNOWN: &str = "-";

/// Columns for the finding, even if long names then have to be wrapped.
const NARROWEST_FINDING: usize = 20;

/// The result for one cluster file. It holds no connections.
pub struct Row {
    path: PathBuf,
    /// `Info` if there is neither a warning nor a blocker.
    severity: Severity,
    /// The version, the quorum, the first expiry and the age of the backup.
    figures: [String; 4],
    finding: String,
    json: Value,
}

impl Row {
    /// `now` is in seconds since the epoch.
    pub fn of(Checked { cluster, observed, .. }: &Checked, now: i64) -> Self {
        let problems = observed.findings.iter().filter(|finding| finding.severity > Severity::Info);
        let worst = problems.min_by_key(|finding| std::cmp::Reverse(finding.severity));
        let is_unreachable = observed.findings.iter().any(Finding::is_about_no_connection)
            || observed.hosts.iter().all(|host| host.seen.is_err());
        let versions = versions(observed);
        let cert = first_to_expire(observed, now).map(|(.., cert)| cert);
        let etcd = observed.etcd.as_ref().ok();
        let no_backup = if is_unreachable { UNKNOWN } else { trs!("none") };
        let expiry = cert.and_then(|cert| jiff::Timestamp::from_second(cert.not_after).ok());
        Self {
            path: cluster.path.clone(),
            severity: worst.map_or(Severity::Info, |finding| finding.severity),
            figures: [
                if versions.is_empty() { UNKNOWN.into() } else { clean::line(&versions.join(" ")) },
                etcd.map_or_else(|| UNKNOWN.into(), |etcd| quorum(etcd.voters())),
                cert.map_or_else(|| UNKNOWN.into(), |cert| days_left(cert.days_left(now))),
                observed.backup.as_ref().map_or_else(|| no_backup.into(), |backup| age(backup, now)),
            ],
            finding: match worst {
                _ if is_unreachable => tr!("unreachable"),
                Some(finding) => finding.headline(),
                None => tr!("none"),
            },
            json: json!({
                "name": name(&cluster.path),
                "file": cluster.path.to_string_lossy(),
                "state": if is_unreachable { "unreachable" } else { "checked" },
                "error": null,
                "kubernetes": versions,
                "etcd": etcd.map(EtcdJson::of),
                "first_expiry": expiry.map(|at| at.to_string()),
                "backup": observed.backup.as_ref().map(json::backup),
                "worst": worst.map(|finding| json::finding(cluster, finding)),
            }),
        }
    }

    /// An invalid file counts as a blocker, because its cluster is no longer being checked.
    pub fn of_invalid(errors: &FileErrors) -> Self {
        Self {
            path: errors.path.clone(),
            severity: Severity::Block,
            figures: [UNKNOWN; 4].map(String::from),
            finding: tr!("invalid file"),
            json: json!({
                "name": name(&errors.path),
                "file": errors.path.to_string_lossy(),
                "state": "invalid",
                "error": errors.to_string(),
                "kubernetes": [],
                "etcd": null,
                "first_expiry": null,
                "backup": null,
                "worst": null,
            }),
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn severity(&self) -> Severity {
        self.severity
    }

    fn cells(&self) -> Vec<String> {
        let finding = match self.severity {
            Severity::Info => self.finding.clone(),
            severity => format!("{} {}", severity_label(severity), self.finding),
        };
        [name(&self.path)].into_iter().chain(self.figures.clone()).chain([finding]).collect()
    }
}

/// The name under which commands find a saved cluster.
fn name(path: &Path) -> String {
    clean::line(&path.file_stem().unwrap_or_default().to_string_lossy())
}

fn quorum(voters: Voters) -> String {
    let count = format!("{}/{}", voters.healthy, voters.total);
    if voters.margin() < 0 { tr!("{count} LOST", count) } else { count }
}

fn days_left(days: i64) -> String {
    if days < 0 { tr!("EXPIRED") } else { tr!("{days} d", days) }
}

pub fn as_json(rows: &[Row]) -> Value {
    let clusters: Vec<_> = rows.iter().map(|row| &row.json).collect();
    json::cleaned(json!({ "version": json::VERSION, "clusters": clusters }))
}

/// No line is wider than `width`. Without rows, there are no lines.
pub fn table(rows: &[Row], width: usize) -> Vec<String> {
    let head = [trs!("CLUSTER"), trs!("VERSION"), "QUORUM", trs!("EXPIRY"), trs!("BACKUP"), trs!("WORST FINDING")];
    let mut cells = vec![head.map(String::from).to_vec()];
    cells.extend(rows.iter().map(Row::cells));
    let last = head.len() - 1;
    let used: usize = (0..last).map(|at| GAP + cells.iter().map(|row| lang::width(&row[at])).max().unwrap_or(0)).sum();
    for row in &mut cells {
        row[last] = lang::fit(&row[last], width.saturating_sub(used).max(NARROWEST_FINDING));
    }
    // This table has no heading, so it is not indented.
    let mut lines: Vec<String> =
        columns::lines(&cells, width + GAP).iter().map(|line| line.chars().skip(GAP).collect()).collect();
    if rows.iter().any(|row| row.severity > Severity::Info) {
        lines.extend([String::new(), tr!("Run `banister check CLUSTER` for the details and the fixes.")]);
    }
    lines
}
