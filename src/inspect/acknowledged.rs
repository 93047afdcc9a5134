//! Applies the acknowledgements of the cluster file to the findings of a report. Procedures and the menu get the original
//! findings, so an acknowledgement cannot change what blocks them.

use std::{cmp::Reverse, sync::Arc};

use super::{Checked, Finding, Severity};
use crate::cluster::{Acknowledgement, Cluster};

/// The state of a warning's acknowledgement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acknowledged {
    Valid,
    Expired,
}

/// The findings as a report shows them, the worst first. `now` is in seconds since the epoch.
pub fn apply(cluster: &Cluster, findings: &[Finding], now: i64) -> Vec<Finding> {
    let mut all = findings.to_vec();
    for finding in all.iter_mut().filter(|one| one.severity == Severity::Warn && one.acknowledged.is_none()) {
        let Some(entry) = longest(cluster, finding) else { continue };
        let (what, until, reason) = (&finding.what, entry.until, &entry.reason);
        if now < entry.expiry() {
            finding.what = tr!("{what} (acknowledged until {until}: {reason})", what, until, reason);
            finding.severity = Severity::Info;
            finding.acknowledged = Some(Acknowledged::Valid);
        } else {
            finding.what = tr!("{what} (the acknowledgement expired on {until}: {reason})", what, until, reason);
            finding.acknowledged = Some(Acknowledged::Expired);
        }
    }
    if !cluster.acknowledgements.is_empty() {
        all.sort_by_key(|finding| Reverse(finding.severity));
    }
    all
}

/// The entry that [`apply`] has used for a finding.
pub(super) fn entry_of<'c>(cluster: &'c Cluster, finding: &Finding) -> Option<&'c Acknowledgement> {
    finding.acknowledged.and_then(|_| longest(cluster, finding))
}

fn longest<'c>(cluster: &'c Cluster, finding: &Finding) -> Option<&'c Acknowledgement> {
    let matching = cluster.acknowledgements.iter().filter(|entry| entry.covers(finding.code, finding.host.as_ref()));
    matching.max_by_key(|entry| entry.until)
}

impl Checked {
    /// A copy with the findings of [`apply`]. Never start a procedure from it.
    #[must_use]
    pub fn for_report(&self, now: i64) -> Self {
        let mut report = self.clone();
        if !self.cluster.acknowledgements.is_empty() {
            Arc::make_mut(&mut report.observed).findings = apply(&self.cluster, &self.observed.findings, now);
        }
        report
    }
}
