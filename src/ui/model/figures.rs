//! The one source of each figure that several pages show.

use super::{FindingId, Model};
use crate::{
    cluster::{HostName, Node},
    inspect::{Finding, HostObserved, HostSeen},
    remote::etcd::Member,
};

/// What has become known since the last preflight check.
#[derive(Debug, Clone, Default)]
pub struct SinceCheck {
    /// What would block the steps that apply the cluster file.
    pub step_blockers: Vec<Finding>,
    /// Whether the steps have yet to report their blockers.
    pub awaits_steps: bool,
    /// Whether the health of a member or a node has changed.
    pub has_changed: bool,
}

impl Model {
    /// All findings, the worst first. There are none while a drill hides them.
    pub(in crate::ui) fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.with_step_blockers(&self.condensed)
    }

    /// Like [`Self::findings`], with one for each host.
    pub(in crate::ui) fn findings_by_host(&self) -> impl Iterator<Item = &Finding> {
        self.with_step_blockers(&self.reported)
    }

    fn with_step_blockers<'m>(&'m self, checked: &'m [Finding]) -> impl Iterator<Item = &'m Finding> {
        self.since_check.step_blockers.iter().chain(checked).filter(|_| !self.holds_back())
    }

    /// A later check can report the same problem with different figures in its text.
    pub(in crate::ui) fn finding(&self, id: &FindingId) -> Option<&Finding> {
        let all = self.findings().chain(self.findings_by_host());
        let alike = all.filter(|finding| finding.code == id.code && finding.host == id.host);
        alike.min_by_key(|finding| finding.what != id.what)
    }

    /// The latest reading of a host. Only the masters are polled between two checks.
    pub(in crate::ui) fn reading(&self, name: &HostName) -> Option<&HostObserved> {
        self.masters.host(name).map(|(host, _)| host).or_else(|| self.observed.as_ref()?.0.hosts.named(name))
    }

    pub(in crate::ui) fn seen(&self, name: &HostName) -> Option<&HostSeen> {
        self.reading(name)?.seen.as_ref().ok()
    }

    /// Days until the first certificate of a host needs a renewal.
    pub(in crate::ui) fn days_left(&self, name: &HostName) -> Option<i64> {
        self.seen(name)?.days_until_renewal(self.now.epoch)
    }

    /// Whether the preflight check warns about a certificate with this many days left.
    pub(in crate::ui) fn expires_soon(&self, days: i64) -> bool {
        days < i64::from(self.cluster.thresholds.cert_days.warning)
    }

    pub(in crate::ui) fn members(&self) -> impl Iterator<Item = &Member> {
        self.etcd.last.iter().flat_map(|(membership, _)| &membership.members)
    }

    pub(in crate::ui) fn host_of(&self, member: &Member) -> Option<&Node> {
        self.observed.as_ref()?.0.owner(&self.cluster, member)
    }

    pub(in crate::ui) fn member_on(&self, host: &Node) -> Option<&Member> {
        self.members().find(|member| self.host_of(member) == Some(host))
    }
}
