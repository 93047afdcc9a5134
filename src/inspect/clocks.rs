//! How far the clocks of the hosts and of this machine are apart, and which runs a difference endangers.

use super::{Code, Finding, HostSeen, Observed, SOON_DAYS, Severity};
use crate::{
    cluster::{Cluster, HostName, Installed, Role},
    pki::BACKDATED,
};

const DAY: i64 = 86_400;

/// The seconds by which an apiserver accepts a service account token before it becomes valid.
const TOKEN_LEEWAY: i64 = 60;

/// The seconds by which kubeadm backdates the certificates that it issues.
const BACKDATED_BY_KUBEADM: i64 = 300;

/// The median of clock offsets. Of two in the middle, it is the one that is closer to this machine's clock.
pub(super) fn median(offsets: impl Iterator<Item = i64>) -> Option<i64> {
    let mut offsets: Vec<_> = offsets.collect();
    offsets.sort_unstable();
    let middle = offsets.get(offsets.len().checked_sub(1)? / 2..=offsets.len() / 2)?;
    middle.iter().copied().min_by_key(|offset| offset.unsigned_abs())
}

impl HostSeen {
    /// The seconds by which its clock is ahead of this machine's.
    pub fn clock_offset(&self) -> i64 {
        self.facts.clock_offset_ms / 1000
    }

    /// The current time by its clock, in seconds since the epoch.
    pub fn now(&self) -> i64 {
        jiff::Timestamp::now().as_millisecond().saturating_add(self.facts.clock_offset_ms) / 1000
    }
}

impl Observed {
    /// The seconds by which the clock of a host is ahead of this machine's. An unreachable host counts as the median.
    pub fn clock_offset(&self, host: &HostName) -> i64 {
        self.host(host).map_or_else(|| self.median_clock_offset(), HostSeen::clock_offset)
    }

    /// The offset to assume for a time whose host is unknown.
    pub fn median_clock_offset(&self) -> i64 {
        median(self.hosts.iter().flat_map(|host| &host.seen).map(HostSeen::clock_offset)).unwrap_or(0)
    }

    /// The seconds by which two timestamps of the API can be out of order, because different apiservers have set them.
    pub fn clock_spread(&self, cluster: &Cluster) -> i64 {
        let offsets = || cluster.masters.all().filter_map(|node| self.host(&node.name)).map(HostSeen::clock_offset);
        offsets().max().zip(offsets().min()).map_or(0, |(fastest, slowest)| fastest.saturating_sub(slowest))
    }

    /// Whether the clocks of two masters are close enough for each to accept the new tokens of the other.
    pub fn agree_on_tokens(&self, one: &HostName, other: &HostName) -> bool {
        self.clock_offset(one).abs_diff(self.clock_offset(other)) <= TOKEN_LEEWAY.unsigned_abs()
    }
}

/// What a run needs the clocks for. Each use includes the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClockUse {
    Nothing,
    /// It issues certificates, which get their dates from this machine's clock.
    Certificates,
    /// It also verifies that all apiservers accept each other's new tokens.
    Tokens,
}

/// The clock of a host, or of this machine if it has no role.
#[derive(Clone, Copy)]
struct Clock {
    role: Option<Role>,
    offset: i64,
}

impl ClockUse {
    /// The severity of a finding about a clock. Of two clocks that are too far apart for this use, the one that is further
    /// from the median blocks the run.
    pub fn severity(self, finding: &Finding, cluster: &Cluster, observed: &Observed) -> Severity {
        if self == Self::Nothing || finding.code == Code::HostDrift {
            return Severity::Warn;
        }
        let here = Clock { role: None, offset: 0 };
        let clock_of = |name: &HostName| {
            Some(Clock { role: Some(cluster.node(name)?.role), offset: observed.host(name)?.clock_offset() })
        };
        let own = finding.host.as_ref().and_then(clock_of).unwrap_or(here);
        let median = observed.median_clock_offset();
        let staying = cluster.hosts().filter(|node| node.role != Role::Removed);
        let mut others = staying.filter_map(|node| clock_of(&node.name)).chain([here]);
        let rejects = |viewer, issuer| self.rejects(viewer, issuer, cluster, observed);
        let conflicts = others.any(|other| {
            other.offset.abs_diff(median) <= own.offset.abs_diff(median) && (rejects(own, other) || rejects(other, own))
        });
        // This machine also decides which certificates are due, in days.
        let is_days_behind = own.role.is_none() && median > DAY;
        if conflicts || is_days_behind { Severity::Block } else { Severity::Warn }
    }

    /// Whether `viewer` would see something that `issuer` creates in this run as not yet valid, or as expired.
    fn rejects(self, viewer: Clock, issuer: Clock, cluster: &Cluster, observed: &Observed) -> bool {
        let lag = issuer.offset.saturating_sub(viewer.offset);
        let is_master = |clock: Clock| matches!(clock.role, Some(Role::Existing | Role::New));
        match issuer.role {
            None => {
                let age = BACKDATED.saturating_sub(lag);
                age < 0 || (age >= DAY && age >= shortest_lifetime(cluster, observed))
            }
            _ if self < Self::Tokens => false,
            Some(Role::New) if cluster.installed() == Installed::Kubeadm && lag > BACKDATED_BY_KUBEADM => true,
            _ => is_master(issuer) && is_master(viewer) && lag > TOKEN_LEEWAY,
        }
    }
}

/// The lifetime of a new certificate in seconds. It is that of the old one, unless it would be due again at once.
fn shortest_lifetime(cluster: &Cluster, observed: &Observed) -> i64 {
    let hosts = observed.hosts.iter().flat_map(|host| &host.seen);
    let old = hosts.flat_map(HostSeen::readable_certificates).map(|(_, cert)| cert.not_after - cert.not_before);
    let kept = old.filter(|lifetime| *lifetime > (SOON_DAYS + 1) * DAY);
    cluster.lifetime_days.map_or_else(|| kept.fold(365 * DAY, i64::min), |days| i64::from(days) * DAY)
}
