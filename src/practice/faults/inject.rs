//! Injects faults, and fixes them.

use std::time::Duration;

use super::Fault;
use crate::{
    cluster::{Cluster, HostName},
    practice::{
        clock::epoch_ms,
        etcd::{model::Member, space::DEFAULT_QUOTA},
        files::{Entry, Kind},
        host::{Host, Power},
        kube::process::{self, Process},
        units::{self, Exit},
        world::World,
    },
    remote::op::{Owner, UnitVerb},
};

impl Fault {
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
            Self::ClockOff { seconds, .. } => {
                host.clock.error = jiff::SignedDuration::from_secs(if on { *seconds } else { 0 });
            }
            Self::UnitFails { .. } => host.broken = on.then(|| broken_unit(cluster)),
            Self::MemberDown { .. } | Self::DataLost { .. } => {
                if on && matches!(self, Self::DataLost { .. }) {
                    let _ = host.files.remove(&cluster.usual_layout().etcd.data.join("member"));
                }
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
        let quota = world.etcd.processes.iter().map(|process| process.config.quota).max().unwrap_or(DEFAULT_QUOTA);
        for etcd in world.etcd.clusters.values_mut() {
            if *self == Self::DatabaseFull && on {
                etcd.fill(quota);
            } else if *self == Self::DatabaseFull {
                etcd.compact(etcd.store.revision);
                etcd.space.free.clear();
                etcd.alarms.clear();
            } else if !on {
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
                if world.hosts.get(name).and_then(|h| h.units.get("kubelet")).is_some_and(|unit| unit.is_active()) =>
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
