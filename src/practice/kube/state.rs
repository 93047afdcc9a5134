//! State of the simulated Kubernetes, and how time, units and power change it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;

use super::{complaints, docker, kube_proxy, kubeadm, kubelet, leases, objects, packages, process, proxy};
use crate::{
    cluster::HostName,
    practice::{
        files::Entry,
        units::{self, Exit},
        world::World,
    },
};

#[derive(Debug, Clone, Default)]
pub struct Kube {
    pub kubelets: BTreeMap<HostName, kubelet::Kubelet>,
    /// Kubelets that run static pods or have no node yet. Scanning up to 1000 of them at every operation is slow.
    pub busy_kubelets: BTreeSet<HostName>,
    /// Hosts whose kubelet has a serving certificate. Making a key for each of 1000 nodes is slow.
    pub serving_kubelets: BTreeSet<HostName>,
    /// The simulated start time of the last kubelet that has stopped on each host.
    pub previous_kubelets: BTreeMap<HostName, Duration>,
    /// The last renewal of each Lease, by the ID of its etcd cluster and its name.
    pub(super) leases: BTreeMap<(u64, String), leases::Renewal>,
    /// The simulated time of the last request for each leader's Lease, and the `renewTime` in its answer.
    pub(super) watched_leases: BTreeMap<String, (Duration, jiff::Timestamp)>,
    /// Processes of static pods, including those that are starting or ending.
    pub processes: Vec<process::Process>,
    /// Objects in the API, by the ID of the etcd cluster that stores them.
    pub stores: BTreeMap<u64, objects::Store>,
    /// The providers that have ever encrypted a Secret. With them, the simulator loads a restored etcd.
    pub(super) keys_used: BTreeSet<String>,
    /// The hosts' own nginx for the API.
    pub containers: BTreeMap<HostName, docker::Container>,
    /// The unit of kube-proxy on each host, and the configuration file that it has read.
    pub(super) proxy_units: BTreeMap<HostName, (String, Bytes)>,
    /// Hosts whose apiserver cannot reach any OIDC issuer.
    pub without_issuer: BTreeSet<HostName>,
    /// Start of the changes that the API denies, such as `PATCH /api/v1/nodes`, and the error message.
    pub denied: Option<(String, String)>,
    /// Hosts whose apiserver cannot fill its caches, as if it could not decrypt Secrets: `/readyz` fails, `/healthz` is ok.
    pub unready: BTreeSet<HostName>,
    /// The programs whose processes run, but fail to take their Lease.
    pub without_leader: BTreeSet<String>,
    /// Hosts whose kubelet has just stopped renewing its Lease, so that its Node is still Ready.
    pub silent_kubelets: BTreeSet<HostName>,
    /// The error with which a host fails to create the sandbox of banister's test pod.
    pub sandbox_errors: BTreeMap<HostName, String>,
    /// The users for whom an access review fails. It succeeds for all others.
    pub unauthorized: BTreeSet<String>,
    /// Error of an apiserver's connections to a kubelet, by the apiserver's host and the name of the node.
    pub unreached: BTreeMap<(HostName, String), String>,
    /// Certificate with which each apiserver has last connected to a kubelet.
    pub kubelet_clients: BTreeMap<HostName, String>,
    /// Time of the next error messages in the logs.
    pub(super) complains: Duration,
    /// Packages that can be installed.
    pub repository: Vec<Arc<packages::Package>>,
    /// Files that a host gets when it joins with kubeadm.
    pub joined: BTreeMap<HostName, Vec<(PathBuf, Entry)>>,
    /// Learners that kubeadm promotes: cluster ID and peer URL.
    pub learners: BTreeSet<(u64, String)>,
    /// Images that the container runtime of a host lacks. It has all others.
    pub missing_images: BTreeSet<(HostName, String)>,
    /// Installed packages by host and name.
    pub installed: BTreeMap<HostName, BTreeMap<String, Arc<packages::Package>>>,
}

/// Gives a copied cluster its own connections.
pub fn wake(kube: &mut Kube) {
    kube.processes.iter_mut().for_each(process::Process::wake);
    kube.containers.values_mut().for_each(docker::Container::wake);
}

/// Advances Kubernetes to the current simulated time.
pub fn settle(world: &mut World) {
    kubeadm::settle(world);
    kubelet::settle(world);
    process::settle(world);
    objects::settle(world);
    complaints::settle(world);
}

/// Starts what a unit runs: docker, kubelet, a component of the control plane, or a proxy.
pub fn started(world: &mut World, host: &HostName, unit: &str, text: &str, program: &str) -> Result<(), Exit> {
    let failed = |why| Exit::new(1, vec![why]);
    match program.rsplit('/').next() {
        Some("kubelet") => return kubelet::started(world, host, unit, text, program),
        Some("kube-proxy") => return kube_proxy::start_unit(world, host, unit).map_err(failed),
        Some("dockerd") => docker::restart(world, host),
        Some(name) if process::CONTROL_PLANE.contains(&name) => {
            let Some(args) = world.hosts.get(host).and_then(|h| h.units.get(unit)).map(|unit| unit.words()) else {
                return Ok(());
            };
            let command = [vec![program.to_owned()], args].concat();
            let now = world.clock.now();
            world.kube.processes.push(process::Process::of_unit(host, unit, &command, process::Phase::Coming(now)));
        }
        _ if world.hosts.get(host).is_some_and(|host| proxy::is_nginx(host, program)) => {
            proxy::start_unit(world, host, unit, program).map_err(failed)?;
        }
        _ => {}
    }
    Ok(())
}

/// Stops what a unit runs.
pub fn stopped(world: &mut World, host: &HostName, unit: &str) {
    world.kube.processes.retain(|p| &p.host != host || !p.is_unit || p.pod != unit);
    proxy::stop_if(world, host, |main| main.unit.as_deref() == Some(unit));
    let kubelet_unit = world.kube.kubelets.get(host).map(|k| k.unit.clone()).unwrap_or_default();
    if kubelet_unit == unit {
        kubelet::stopped(world, host);
    }
    if unit == "docker" {
        // systemd also stops a kubelet that requires docker.
        let loaded = world.hosts.get(host).and_then(|h| h.units.get(&kubelet_unit)?.loaded.as_deref());
        if loaded.is_some_and(kubelet::requires_docker) {
            units::stop(world, host, &kubelet_unit);
        }
        docker::stopped(world, host);
    }
}

/// Ends everything on a host that was switched off.
pub fn powered_off(world: &mut World, host: &HostName) {
    world.kube.processes.retain(|p| &p.host != host || !p.is_unit);
    kubelet::stopped(world, host);
    docker::stopped(world, host);
}

/// Program that listens on a port of a host, by the name that `ss` shows.
pub fn listener(world: &World, host: &HostName, port: u16) -> Option<String> {
    let now = world.clock.now();
    if let Some(process) = world.kube.processes.iter().find(|p| &p.host == host && p.listens(port, now)) {
        // The kernel keeps 15 characters of a program's name.
        return Some(process.program().chars().take(15).collect());
    }
    if port == kubelet::PORT && world.kube.kubelets.contains_key(host) {
        return Some("kubelet".into());
    }
    world
        .kube
        .containers
        .get(host)
        .filter(|c| c.listens(port, now))
        .map(|c| if c.main.is_some() { c.name.clone() } else { "nginx".into() })
}
