//! Faults that a scenario file or a test can inject by name.

use std::time::Duration;

use serde::Deserialize;

mod files;

use super::{
    clock::epoch_ms,
    etcd::model::Member,
    files::{Entry, Kind},
    host::{Host, Power},
    kube::process::{self, Process},
    units::{self, Exit, Unit},
    world::World,
};
use crate::{
    cluster::{Cluster, HostName},
    remote::op::{Owner, UnitVerb},
};

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "fault", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Fault {
    /// The host is switched off.
    HostDown { host: String },
    /// The host is frozen: connections open, but get no answer.
    HostHangs { host: String },
    /// The SSH session breaks at this operation (1 is the next one), which takes effect, but its answer is lost.
    SshDrops { host: String, after: u32 },
    /// Every operation takes this extra time, in milliseconds.
    SlowHost { host: String, ms: u64 },
    /// The output contains terminal escape sequences that could move the operator's cursor.
    HostileOutput { host: String },
    /// The disk has no free space.
    DiskFull { host: String },
    /// The file system is read-only.
    ReadOnly { host: String },
    /// The clock is fast by these seconds; negative if it is slow.
    ClockOff { host: String, seconds: i64 },
    /// The host's own peer URL in `etcd.conf` has port 2378, a mistake in the written runbook.
    WrongPort { host: String },
    /// The server and peer certificates of etcd lack the host's own address.
    SanMissing { host: String },
    /// etcd's CA file contains a different CA with the same name.
    ForeignCa { host: String },
    /// The server certificate of etcd has expired.
    ExpiredCertificate { host: String },
    /// The etcd data directory contains data of another cluster.
    OldData { host: String },
    /// systemd cannot start etcd, although all files are correct.
    UnitFails { host: String },
    /// New etcd members never receive the whole database.
    LearnerStuck,
    /// etcd is stopped on the host.
    MemberDown { host: String },
    /// etcd has used up its space quota, and the NOSPACE alarm is active.
    NoSpace,
    /// The etcd on this host leaves a member out of its member list.
    FalseMemberList { host: String },
    /// Another process holds the package manager's lock.
    PackagesLocked { host: String },
    /// The API denies changes that start with `change`, such as `PATCH /api/v1/nodes`. `says` is the error message.
    ApiDenies { change: String, says: String },
    /// The host was added as an etcd voter, but its etcd has never started.
    MemberAdded { host: String },
    /// The host has its own Kubernetes CA: "two clusters on one database" in the FAQ of the written runbook.
    FreshCa { host: String },
    /// The keys for service account tokens differ from those on the other masters.
    ServiceAccountKeys { host: String },
    /// Secrets are encrypted with a different key than on the other masters.
    EncryptionDiffers { host: String },
    /// The apiserver's certificate lacks the host's own address.
    ApiserverSanMissing { host: String },
    /// An old systemd drop-in makes kubelet register under the host's former name.
    KubeletName { host: String },
    /// A backup copy of the apiserver's manifest is in the manifests directory, so kubelet reads it, too.
    StrayManifest { host: String },
    /// The apiserver knows only one etcd member.
    StaleEtcdServers { host: String },
    /// `/var/lib/calico/nodename` ends with a newline, which an editor added.
    NodenameNewline { host: String },
    /// nginx on the worker rejects its configuration, because its image lacks the stream module.
    NginxRefused { host: String },
    /// The worker's `nginx.conf` lists all masters, but its proxy was never restarted.
    ProxyNotRestarted { host: String },
}

impl Fault {
    /// Affected host; `None` if the fault affects the whole cluster.
    pub fn host(&self) -> Option<HostName> {
        match self {
            Self::HostDown { host }
            | Self::HostHangs { host }
            | Self::SshDrops { host, .. }
            | Self::SlowHost { host, .. }
            | Self::HostileOutput { host }
            | Self::DiskFull { host }
            | Self::ReadOnly { host }
            | Self::ClockOff { host, .. }
            | Self::WrongPort { host }
            | Self::SanMissing { host }
            | Self::ForeignCa { host }
            | Self::ExpiredCertificate { host }
            | Self::OldData { host }
            | Self::UnitFails { host }
            | Self::MemberDown { host }
            | Self::FalseMemberList { host }
            | Self::PackagesLocked { host }
            | Self::MemberAdded { host }
            | Self::FreshCa { host }
            | Self::ServiceAccountKeys { host }
            | Self::EncryptionDiffers { host }
            | Self::ApiserverSanMissing { host }
            | Self::KubeletName { host }
            | Self::StrayManifest { host }
            | Self::StaleEtcdServers { host }
            | Self::NodenameNewline { host }
            | Self::NginxRefused { host }
            | Self::ProxyNotRestarted { host } => Some(HostName::new(host)),
            Self::LearnerStuck | Self::NoSpace | Self::ApiDenies { .. } => None,
        }
    }

    /// Injects the fault.
    pub fn strike(&self, world: &mut World, cluster: &Cluster) {
        self.set(world, cluster, true);
    }

    /// Fixes the fault as an engineer would.
    pub fn fix(&self, world: &mut World, cluster: &Cluster) {
        self.set(world, cluster, false);
    }

    fn set(&self, world: &mut World, cluster: &Cluster, on: bool) {
        let Some(name) = self.host() else { return self.set_cluster(world, on) };
        let Some(host) = world.hosts.get_mut(&name) else { return };
        match self {
            Self::HostDown { .. } => world.power(&name, if on { Power::Down } else { Power::Up }),
            Self::HostHangs { .. } => world.power(&name, if on { Power::Hung } else { Power::Up }),
            Self::SshDrops { after, .. } => host.line.drops_after = on.then_some(*after),
            Self::SlowHost { ms, .. } => host.line.slow = Duration::from_millis(if on { *ms } else { 0 }),
            Self::HostileOutput { .. } => host.line.hostile = on,
            Self::DiskFull { .. } if on => host.full = Some(std::mem::replace(&mut host.files.free, 0)),
            Self::DiskFull { .. } => host.files.free = host.full.take().unwrap_or(host.files.free),
            Self::ReadOnly { .. } => host.files.read_only = on,
            Self::PackagesLocked { .. } => host.packages_locked = on,
            Self::ClockOff { seconds, .. } => host.clock_ms = if on { seconds * 1000 } else { 0 },
            Self::UnitFails { .. } => host.broken = on.then(|| broken_unit(cluster)),
            Self::MemberDown { .. } => {
                let verb = if on { UnitVerb::Stop } else { UnitVerb::Start };
                units::systemctl(world, &name, verb, &cluster.usual_layout().etcd.unit);
                process::hold_etcd(world, &name, on);
            }
            Self::FalseMemberList { .. } if on => {
                world.etcd.false_lists.insert(name);
            }
            Self::FalseMemberList { .. } => {
                world.etcd.false_lists.remove(&name);
            }
            Self::MemberAdded { .. } => set_member(world, cluster, &name, on),
            Self::NginxRefused { .. } => {
                if let Some(container) = world.kube.containers.get_mut(&name) {
                    container.lacks_stream = on;
                }
            }
            Self::OldData { .. } if on => {
                let wal = cluster.usual_layout().etcd.data.join("member/wal/0000000000000000-0000000000000000.wal");
                let kind = Kind::File("{\"cluster\":1,\"member\":2}".into());
                let owner = Owner::both(&cluster.usual_layout().etcd.user);
                host.files.lay(&wal, Entry { kind, mode: 0o600, owner, mtime: host.files.now });
            }
            Self::OldData { .. } => {
                let _ = host.files.remove(&cluster.usual_layout().etcd.data);
            }
            _ => {
                if on {
                    self.change_files(world, cluster, &name);
                } else {
                    restore_files(host);
                }
                self.restart_readers(world, &name);
            }
        }
    }

    /// Same as [`Self::set`], for faults of the whole cluster.
    fn set_cluster(&self, world: &mut World, on: bool) {
        if let Self::ApiDenies { change, says } = self {
            world.kube.denied = on.then(|| (change.clone(), says.clone()));
            return;
        }
        for etcd in world.etcd.clusters.values_mut() {
            if !on {
                etcd.alarms.clear();
                etcd.catch_up = Some(Duration::from_secs(2));
            } else if *self == Self::LearnerStuck {
                etcd.catch_up = None;
            } else {
                etcd.alarms.extend(etcd.members.keys().next().map(|member| (*member, 1)));
            }
        }
    }

    /// Writes the new content of the files, and keeps the old one for [`restore_files`].
    fn change_files(&self, world: &mut World, cluster: &Cluster, name: &HostName) {
        let files = self.files(world, cluster, name).unwrap_or_default();
        let Some(host) = world.hosts.get_mut(name) else { return };
        for (path, text) in files {
            let before = host.files.entry(&path).cloned();
            let mode = if text.contains("PRIVATE KEY") { 0o600 } else { 0o644 };
            // An existing file keeps its mode and owner.
            let (mode, owner) = before.as_ref().map_or((mode, Owner::root()), |e| (e.mode, e.owner.clone()));
            let entry = Entry { kind: Kind::File(text.into()), mode, owner, mtime: host.files.now };
            host.before.entry(path.clone()).or_insert(before);
            host.files.lay(&path, entry);
        }
    }

    /// Restarts processes that read the changed files only at startup.
    fn restart_readers(&self, world: &mut World, name: &HostName) {
        let now = world.clock.now();
        match self {
            Self::KubeletName { .. }
                if world.hosts.get(name).and_then(|h| h.units.get("kubelet")).is_some_and(Unit::is_active) =>
            {
                units::systemctl(world, name, UnitVerb::Restart, "kubelet");
            }
            Self::ServiceAccountKeys { .. } => process::restart(world, name, |_| true),
            Self::EncryptionDiffers { .. } | Self::ApiserverSanMissing { .. } => {
                process::restart(world, name, Process::is_apiserver);
            }
            Self::NodenameNewline { .. } => {
                for store in world.kube.stores.values_mut() {
                    store.end_agents(now, |agent| &agent.host == name && agent.ready.is_none());
                }
            }
            _ => {}
        }
    }
}

fn restore_files(host: &mut Host) {
    for (path, before) in std::mem::take(&mut host.before) {
        if let Some(entry) = before {
            host.files.lay(&path, entry);
            continue;
        }
        let _ = host.files.remove(&path);
        // The fault created this directory together with the file.
        if let Some(dir) = path.parent().filter(|d| host.files.children(d).is_empty()) {
            let _ = host.files.remove(dir);
        }
    }
}

/// Unit of etcd, and the error of systemd.
fn broken_unit(cluster: &Cluster) -> (String, Exit) {
    let unit = &cluster.usual_layout().etcd.unit;
    let program = cluster.usual_layout().etcd.bin.join("etcd");
    let why = "No such file or directory";
    let lines = vec![
        format!("{unit}.service: Failed to set up mount namespacing: /run/systemd/unit-root/var/lib/etcd: {why}"),
        format!("{unit}.service: Failed at step NAMESPACE spawning {}: {why}", program.display()),
    ];
    (unit.clone(), Exit::new(226, lines))
}

/// Adds a host as an etcd member that never starts, or removes it if it has never started.
fn set_member(world: &mut World, cluster: &Cluster, name: &HostName, on: bool) {
    let Some(url) = cluster.node(name).map(|n| cluster.peer_url(n)) else { return };
    let never_ran = |m: &Member| m.name.is_empty() && m.peer_urls.contains(&url);
    for etcd in world.etcd.clusters.values_mut() {
        if on {
            let member = Member::new(vec![url.clone()], &etcd.token, Some(epoch_ms() / 1000));
            etcd.members.insert(member.id, member);
        } else {
            etcd.removed.extend(etcd.members.values().filter(|m| never_ran(m)).map(|m| m.id));
            etcd.members.retain(|_, m| !never_ran(m));
        }
        etcd.index += 1;
    }
}
