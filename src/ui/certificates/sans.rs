//! The SANs that are being added or removed, and how far each change has come: on disk, and on the port.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{CertId, File, files};
use crate::{
    cluster::{Cluster, HostName, Installed, Role},
    lang::ranges,
    pki::San,
    ui::{brief::grouped, draw::Tone, model::Model},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    Add,
    Remove,
}

impl Change {
    pub fn sign(self) -> (char, Tone) {
        match self {
            Self::Add => ('+', Tone::Good),
            Self::Remove => ('-', Tone::Warn),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Progress {
    Served,
    /// No port serves this certificate, or the port is unreachable.
    OnDisk,
    /// The file has changed, but the port still serves the old SANs.
    NotServed,
    /// The new masters need the change, and the file does not have it yet.
    Planned,
}

impl Progress {
    /// Its sign, its words and its tone.
    pub fn describe(self) -> (char, &'static str, Tone) {
        match self {
            Self::Served => ('✓', trs!("on disk and served"), Tone::Good),
            Self::OnDisk => ('✓', trs!("on disk"), Tone::Good),
            Self::NotServed => ('!', trs!("on disk, not served"), Tone::Warn),
            Self::Planned => ('·', trs!("not on disk yet"), Tone::Plain),
        }
    }
}

/// One change, with all certificates that get it.
#[derive(Debug, Clone)]
pub struct SanDiff {
    pub change: Change,
    pub sans: Vec<San>,
    pub holders: Vec<Holders>,
}

/// Hosts on which the same certificates have made the same progress.
#[derive(Debug, Clone)]
pub struct Holders {
    pub progress: Progress,
    pub hosts: String,
    pub roles: String,
    pub members: Arc<[CertId]>,
}

fn new_addresses(cluster: &Cluster) -> Vec<San> {
    cluster.masters.add.iter().map(|node| San::Ip(node.address)).collect()
}

/// Records the SANs of the certificates that are read for the first time. On a new master, the new addresses are additions.
pub(super) fn remember(model: &mut Model) {
    let new = new_addresses(&model.cluster);
    for (host, _) in &model.masters.hosts {
        for file in host.seen.iter().flat_map(|seen| files(&host.name, seen)) {
            let Ok(cert) = &file.disk.cert else { continue };
            let old = cert.sans.iter().filter(|san| host.role != Role::New || !new.contains(san));
            model
                .certificates
                .first_sans
                .entry(CertId::new(&host.name, &file))
                .or_insert_with(|| old.cloned().collect());
        }
    }
}

/// Compares a file with its first reading, with what its port serves, and with what the new masters need.
pub fn changes(model: &Model, host: &HostName, file: &File<'_>) -> BTreeMap<(Change, Progress), Vec<San>> {
    let mut changes: BTreeMap<_, Vec<San>> = BTreeMap::new();
    let Ok(cert) = &file.disk.cert else { return changes };
    let first = model.certificates.first_sans.get(&CertId::new(host, file)).unwrap_or(&cert.sans);
    let served = file.port.and_then(|port| model.masters.port(host, port)?.served.as_ref().ok());
    let served = served.map(|served| &served.cert.sans);
    let is_shared = file.port.is_some() && model.cluster.installed() == Installed::Copies;
    let needed = if is_shared { new_addresses(&model.cluster) } else { Vec::new() };
    let all: BTreeSet<_> = cert.sans.iter().chain(first).chain(served.into_iter().flatten()).chain(&needed).collect();
    for san in all {
        let is_on_disk = cert.sans.contains(san);
        let change = if is_on_disk { Change::Add } else { Change::Remove };
        let state = match served.map(|sans| sans.contains(san)) {
            // The port can be read before the file.
            _ if !is_on_disk && needed.contains(san) && !first.contains(san) => (Change::Add, Progress::Planned),
            Some(is_served) if is_served != is_on_disk => (change, Progress::NotServed),
            _ if first.contains(san) == is_on_disk => continue,
            Some(_) => (change, Progress::Served),
            None => (change, Progress::OnDisk),
        };
        changes.entry(state).or_default().push(san.clone());
    }
    changes
}

pub(super) fn diffs(model: &Model) -> Vec<SanDiff> {
    let mut all: BTreeMap<_, BTreeMap<Progress, Vec<CertId>>> = BTreeMap::new();
    for (host, _) in &model.masters.hosts {
        for file in host.seen.iter().flat_map(|seen| files(&host.name, seen)) {
            for ((change, progress), sans) in changes(model, &host.name, &file) {
                all.entry((change, sans))
                    .or_default()
                    .entry(progress)
                    .or_default()
                    .push(CertId::new(&host.name, &file));
            }
        }
    }
    all.into_iter().map(|((change, sans), certs)| SanDiff { change, sans, holders: holders(certs) }).collect()
}

fn holders(certs: BTreeMap<Progress, Vec<CertId>>) -> Vec<Holders> {
    let roles = |own: &&[CertId]| own.iter().map(|id| id.role.as_str()).collect::<Vec<_>>().join(", ");
    let mut holders = Vec::new();
    for (progress, ids) in certs {
        for (roles, alike) in grouped(ids.chunk_by(|a, b| a.host == b.host), roles) {
            let members: Arc<[CertId]> = alike.concat().into();
            holders.push(Holders {
                progress,
                hosts: ranges(members.iter().map(|id| id.host.as_str())),
                roles,
                members,
            });
        }
    }
    holders
}
