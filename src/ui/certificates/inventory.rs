//! All certificates, merged into one group where they have the same role and state on several hosts.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use super::{File, SanDiff, files, sans};
use crate::{
    cluster::{HostName, Role},
    inspect::{HostObserved, is_rotated},
    lang::ranges,
    pki::San,
    ui::{draw::Tone, model::Model},
};

#[derive(Debug, Clone, Default)]
pub struct Certificates {
    pub diffs: Vec<SanDiff>,
    /// The groups of the masters, which are polled.
    masters: Vec<Group>,
    /// The groups of the other hosts, which only the preflight check reads.
    others: Vec<Group>,
    /// The SANs of each certificate on a master when it was first read.
    pub(super) first_sans: BTreeMap<CertId, Vec<San>>,
}

impl Certificates {
    /// Problems come first, then the certificates that need a renewal soonest.
    pub fn groups(&self, now: i64) -> Vec<&Group> {
        let mut all: Vec<_> = self.masters.iter().chain(&self.others).collect();
        all.sort_by_key(|group| (group.state.min(State::Served), group.renewal, group.days_left(now), group.state));
        all
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct CertId {
    pub host: HostName,
    pub role: String,
    pub path: PathBuf,
}

impl CertId {
    pub fn new(host: &HostName, file: &File<'_>) -> Self {
        Self { host: host.clone(), role: file.role.clone(), path: file.disk.path.clone() }
    }
}

#[derive(Debug, Clone)]
pub struct Group {
    /// Never empty. The first one expires first.
    pub members: Arc<[CertId]>,
    pub hosts: String,
    pub state: State,
    pub renewal: Renewal,
    not_after: Option<i64>,
}

impl Group {
    pub fn days_left(&self, now: i64) -> Option<i64> {
        Some((self.not_after? - now).div_euclid(86_400))
    }
}

/// Who renews a certificate. Only those that the operator renews count for the first expiry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Renewal {
    Operator,
    Kubelet,
    /// It is a CA.
    Never,
}

impl Renewal {
    fn of(file: &File<'_>) -> Self {
        match &file.disk.cert {
            Ok(cert) if cert.is_ca => Self::Never,
            _ if is_rotated(&file.disk.path) => Self::Kubelet,
            _ => Self::Operator,
        }
    }
}

/// The most important fact about a certificate, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    Unreadable,
    Expired,
    NotYetValid,
    WrongKey,
    WrongCa,
    NoKey,
    /// Its port serves a different certificate.
    NotLoaded,
    Rejected,
    ExpiresSoon,
    PortDown,
    Served,
    OnDisk,
}

impl State {
    pub fn of(model: &Model, host: &HostName, file: &File<'_>) -> Self {
        let Ok(cert) = &file.disk.cert else { return Self::Unreadable };
        let days = cert.days_left(model.now.epoch);
        match file.port.and_then(|port| model.masters.port(host, port)).map(|port| &port.served) {
            _ if days < 0 => Self::Expired,
            _ if cert.not_before > model.now.epoch => Self::NotYetValid,
            _ if file.disk.key_matches == Some(false) => Self::WrongKey,
            _ if file.disk.issued_by_ca == Some(false) && !cert.is_ca => Self::WrongCa,
            _ if file.disk.key_matches.is_none() && file.port.is_some() => Self::NoKey,
            Some(Ok(served)) if served.cert.fingerprint != cert.fingerprint => Self::NotLoaded,
            Some(Ok(served)) if !served.problem.is_empty() => Self::Rejected,
            _ if model.expires_soon(days) && Renewal::of(file) != Renewal::Kubelet => Self::ExpiresSoon,
            Some(Ok(_)) => Self::Served,
            // A new master gets its certificates before its components start.
            Some(Err(_)) if model.cluster.node(host).is_some_and(|node| node.role != Role::New) => Self::PortDown,
            _ => Self::OnDisk,
        }
    }

    /// Its sign, its words and its tone.
    pub fn describe(self) -> (char, &'static str, Tone) {
        match self {
            Self::Unreadable => ('✗', trs!("unreadable"), Tone::Bad),
            Self::Expired => ('✗', trs!("needs renewal"), Tone::Bad),
            Self::NotYetValid => ('✗', trs!("not yet valid"), Tone::Bad),
            Self::WrongKey => ('✗', trs!("key does not match"), Tone::Bad),
            Self::WrongCa => ('✗', trs!("signed by another CA"), Tone::Bad),
            Self::NoKey => ('!', trs!("key is unreadable"), Tone::Warn),
            Self::NotLoaded => ('!', trs!("on disk, not served"), Tone::Warn),
            Self::Rejected => ('!', trs!("TLS check fails"), Tone::Warn),
            Self::ExpiresSoon => ('!', trs!("expires soon"), Tone::Warn),
            Self::PortDown => ('?', trs!("port is unreachable"), Tone::Warn),
            Self::Served => ('✓', trs!("on disk and served"), Tone::Plain),
            Self::OnDisk => ('✓', trs!("on disk"), Tone::Plain),
        }
    }
}

/// Derives the groups and the SAN diffs of the masters again.
pub fn refresh_masters(model: &mut Model) {
    sans::remember(model);
    model.certificates.diffs = sans::diffs(model);
    model.certificates.masters = groups(model, model.masters.hosts.iter().map(|(host, _)| host));
}

/// Derives the groups of the other hosts again. There can be thousands of those hosts.
pub fn refresh_others(model: &mut Model) {
    let all = model.observed.iter().flat_map(|(observed, _)| &observed.hosts);
    model.certificates.others = groups(model, all.filter(|host| model.masters.host(&host.name).is_none()));
}

/// What the certificates of a group have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Likeness {
    role: String,
    state: State,
    renewal: Renewal,
    /// `None` for workers: they join on different days, and would each need a row.
    days: Option<i64>,
}

fn groups<'a>(model: &Model, hosts: impl Iterator<Item = &'a HostObserved>) -> Vec<Group> {
    let mut alike: BTreeMap<Likeness, Vec<_>> = BTreeMap::new();
    for host in hosts {
        for file in host.seen.iter().flat_map(|seen| files(&host.name, seen)) {
            let cert = file.disk.cert.as_ref().ok();
            let likeness = Likeness {
                role: file.role.clone(),
                state: State::of(model, &host.name, &file),
                renewal: Renewal::of(&file),
                days: cert.filter(|_| host.role != Role::Worker).map(|cert| cert.days_left(model.now.epoch)),
            };
            alike.entry(likeness).or_default().push((cert.map(|cert| cert.not_after), CertId::new(&host.name, &file)));
        }
    }
    let mut groups = Vec::new();
    for (Likeness { state, renewal, .. }, mut dated) in alike {
        dated.sort();
        let not_after = dated[0].0;
        let members: Arc<[CertId]> = dated.into_iter().map(|(_, id)| id).collect();
        let hosts = ranges(members.iter().map(|id| id.host.as_str()));
        groups.push(Group { members, hosts, state, renewal, not_after });
    }
    groups
}
