//! The Leases of kubelets and leaders. A holder stamps `renewTime` with the clock of its own host, and the value stays as it
//! is once the holder has stopped.

use std::time::Duration;

use serde_json::{Value, json};

use super::{kubelet::reached_by, process::Process};
use crate::{
    cluster::HostName,
    practice::{host::Power, world::World},
};

pub(super) const OF_NODES: &str = "kube-node-lease";
const LEADERS: [&str; 2] = ["kube-controller-manager", "kube-scheduler"];

/// The longest pause between the requests of one wait.
const WATCHED_WITHIN: Duration = Duration::from_secs(20);

/// The last renewal of a Lease.
#[derive(Debug, Clone)]
pub struct Renewal {
    holder: String,
    time: jiff::Timestamp,
    /// The `resourceVersion` of that write.
    version: u64,
}

/// The Lease of a holder on `host`, which renews it now if it `is_alive`.
fn lease(world: &mut World, etcd: u64, name: &str, host: &HostName, is_alive: bool) -> Option<Value> {
    let machine = world.hosts.get(host)?;
    // The time of day stands still while simulated time passes, so the microseconds make each renewal differ.
    let micros = i64::try_from(world.clock.now().as_millis() % 1_000_000).ok()?;
    let time = jiff::Timestamp::from_microsecond(machine.epoch_ms() / 1000 * 1_000_000 + micros).ok()?;
    let version = if is_alive { world.kube.stores.get(&etcd)?.version + 1 } else { 1 };
    let new = || Renewal { holder: machine.hostname(), time, version };
    let last = world.kube.leases.entry((etcd, name.to_owned())).or_insert_with(new);
    if is_alive {
        *last = new();
    }
    Some(json!({
        "kind": "Lease", "apiVersion": "coordination.k8s.io/v1",
        "metadata": { "name": name, "resourceVersion": last.version.to_string() },
        "spec": { "holderIdentity": last.holder, "leaseDurationSeconds": 15, "renewTime": last.time.to_string() }
    }))
}

/// The Lease of a component, if one of its processes works. The first of them is the leader.
fn of_leader(world: &mut World, etcd: u64, name: &str) -> Option<Value> {
    let now = world.clock.now();
    let leads = |process: &&Process| process.program() == name && process.serves(now);
    let host = world.kube.processes.iter().find(leads)?.host.clone();
    let is_elected = !world.kube.without_leader.contains(name);
    lease(world, etcd, name, &host, is_elected)
}

/// Like [`of_leader`], for a request that names the Lease. While such requests keep coming, `renewTime` advances by at least
/// the time between them, even if the paused clock of a test lets no time of day pass.
pub(super) fn watched(world: &mut World, etcd: u64, name: &str) -> Option<Value> {
    let mut lease = of_leader(world, etcd, name)?;
    if world.kube.without_leader.contains(name) {
        return Some(lease);
    }
    let now = world.clock.now();
    let mut time = world.kube.leases.get(&(etcd, name.to_owned()))?.time;
    if let Some((asked, answered)) = world.kube.watched_leases.get(name) {
        let passed = now.saturating_sub(*asked) / world.clock.speed();
        time = if passed < WATCHED_WITHIN { time.max(*answered + passed) } else { time };
    }
    world.kube.watched_leases.insert(name.to_owned(), (now, time));
    lease["spec"]["renewTime"] = time.to_string().into();
    Some(lease)
}

pub(super) fn of_leaders(world: &mut World, etcd: u64) -> Vec<Value> {
    let abandoned = |world: &mut World, name: &str| {
        let host = world.kube.processes.iter().find(|process| process.program() == name)?.host.clone();
        lease(world, etcd, name, &host, false)
    };
    LEADERS.into_iter().filter_map(|name| of_leader(world, etcd, name).or_else(|| abandoned(world, name))).collect()
}

pub(super) fn of_nodes(world: &mut World, etcd: u64) -> Vec<Value> {
    let Some(store) = world.kube.stores.get(&etcd) else { return Vec::new() };
    let is_restored = store.restored.is_some();
    let nodes: Vec<_> = store.nodes.values().map(|node| (node.name.clone(), node.host.clone())).collect();
    let of_node = |(name, host): (String, HostName)| {
        let kubelet = world.kube.kubelets.get(&host).filter(|kubelet| kubelet.node == name);
        let is_up = world.hosts.get(&host).is_some_and(|host| host.power == Power::Up);
        // Following the connections of 1000 kubelets is slow, and only after a restore can they lead to a different etcd.
        let is_alive = match kubelet.filter(|_| is_up).map(|kubelet| kubelet.registered) {
            Some(_) if is_restored => reached_by(world, &host) == Some(etcd),
            is_registered => is_registered == Some(true),
        };
        lease(world, etcd, &name, &host, is_alive && !world.kube.silent_kubelets.contains(&host))
    };
    nodes.into_iter().filter_map(of_node).collect()
}
