//! Checks that tell whether the fault of a drill is fixed.

use std::{collections::BTreeSet, net::SocketAddr};

use bytes::Bytes;
use serde::Deserialize;

use super::{
    Practice,
    consequences::has_data,
    kube::{
        apiserver::Apiserver,
        calico::NODENAME,
        docker, kubelet,
        process::{CONTROL_PLANE, Process},
        tokens::Verifier,
    },
    units,
    world::World,
};
use crate::cluster::{Cluster, HostName, Node};

/// Condition that holds when a fault is fixed.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "is", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Check {
    /// Every surviving master runs its components on the original data, and every surviving node is Ready.
    Works,
    /// A unit starts at boot.
    Enabled { host: String, unit: String },
    /// The file system is writable and has free space.
    Writable { host: String },
    /// systemd can start etcd on the host.
    UnitStarts { host: String },
    /// New etcd members can fetch the whole database.
    CatchesUp,
    /// Every member in etcd's member list has started at least once.
    AllStarted,
    /// etcd has no member with this name.
    NoMember { host: String },
    /// Every pod has exactly one manifest on the master, and runs with its current content.
    ManifestsInForce { host: String },
    /// The Calico agent is Ready, and `/var/lib/calico/nodename` contains exactly the node name.
    AgentReady { host: String },
    /// All apiservers run with the same key for service account tokens, and all masters have the same `sa.key`.
    AccountKeysSame,
    /// All apiservers run with the same client CA, and all masters have the same CA key.
    ClusterCaSame,
    /// The apiserver of the master runs, and its `--etcd-servers` contains its own member.
    EtcdServers { host: String },
    /// The proxy of the worker runs with the current `nginx.conf` and forwards to at least one master.
    ProxyInForce { host: String },
}

impl Practice {
    /// Whether all checks pass.
    pub fn holds(&self, checks: &[Check]) -> bool {
        self.with(|world| checks.iter().all(|check| check.holds(world, &self.cluster) == Some(true)))
    }
}

impl Check {
    /// `None` if something that the check needs does not exist.
    fn holds(&self, world: &World, cluster: &Cluster) -> Option<bool> {
        let kube = &cluster.usual_layout().kube;
        let masters = &cluster.masters.keep;
        let now = world.clock.now();
        Some(match self {
            Self::Writable { host } => {
                let files = &world.hosts.get(&HostName::new(host))?.files;
                files.writable().is_ok() && files.free > 0
            }
            Self::Works => works(world, cluster),
            Self::UnitStarts { host } => {
                let host = world.hosts.get(&HostName::new(host))?;
                let drop_ins = host.files.children("/etc/systemd/system/etcd.service.d".as_ref());
                let drop_ins = drop_ins.iter().filter(|path| path.extension().is_some_and(|end| end == "conf"));
                let text = drop_ins.filter_map(|path| host.files.text(path)).collect::<Vec<_>>().join("\n");
                units::missing_in_sandbox(host, &text).is_none()
            }
            Self::Enabled { host, unit } => units::enabled(world.hosts.get(&HostName::new(host))?, unit),
            Self::CatchesUp => world.etcd.clusters.values().all(|c| c.catch_up.is_some()),
            Self::NoMember { host } => {
                world.etcd.clusters.values().flat_map(|c| c.members.values()).all(|m| m.name != *host)
            }
            Self::AllStarted => {
                world.etcd.clusters.values().flat_map(|c| c.members.values()).all(|m| !m.name.is_empty())
            }
            Self::ManifestsInForce { host } => {
                let name = HostName::new(host);
                let pods = kubelet::pods(world.hosts.get(&name)?, &kube.manifests);
                let own = || world.kube.processes.iter().filter(|p| p.host == name && p.exists() && !p.is_ending());
                let names: BTreeSet<_> = pods.iter().map(|(pod, _)| pod).collect();
                names.len() == pods.len()
                    && pods.iter().all(|(pod, m)| own().any(|p| &p.pod == pod && &p.manifest == m))
            }
            Self::AgentReady { host } => {
                let name = HostName::new(host);
                let node = cluster.node_name(cluster.node(&name)?);
                let agent = world.kube.stores.values().find_map(|s| s.agents.get(&node))?;
                world.hosts.get(&name)?.files.text(NODENAME)? == node && agent.is_ready(now)
            }
            Self::AccountKeysSame => {
                are_same(masters.iter().map(|m| apiserver(world, &m.name)?.sa_key.clone()))
                    && are_same(files(world, cluster, "sa.key").map(|pem| Verifier::from_pem(&pem?)))
            }
            Self::ClusterCaSame => {
                are_same(masters.iter().map(|m| Some(apiserver(world, &m.name)?.ca.clone())))
                    && ["ca-key.pem", "ca.key"].iter().any(|name| are_same(files(world, cluster, name)))
            }
            Self::EtcdServers { host } => {
                let known: Vec<_> = apiserver(world, &HostName::new(host))?.etcd.iter().map(SocketAddr::ip).collect();
                let own = cluster.node(&HostName::new(host))?.address;
                known.iter().any(|address| address.is_loopback() || *address == own)
            }
            Self::ProxyInForce { host } => {
                let name = HostName::new(host);
                let container = world.kube.containers.get(&name)?;
                let file = world.hosts.get(&name)?.files.read(&kube.nginx_conf).ok()?;
                container.runs() && container.seen == file && !docker::cut_off(world, &name)
            }
        })
    }
}

fn works(world: &World, cluster: &Cluster) -> bool {
    let has_survived = |node: &&Node| !world.hosts[&node.name].is_destroyed;
    let masters = || cluster.masters.keep.iter().filter(has_survived);
    let etcd_of = |master: &Node| apiserver(world, &master.name)?.etcd(world, &master.name);
    let etcd = masters().find_map(etcd_of).and_then(|id| world.etcd.clusters.get(&id));
    let Some((etcd, objects)) = etcd.and_then(|etcd| Some((etcd, world.kube.stores.get(&etcd.id)?))) else {
        return false;
    };
    let is_complete = |master: &Node| {
        let serving =
            world.kube.processes.iter().filter(|one| one.host == master.name && one.serves(world.clock.now()));
        let mut members =
            world.etcd.processes.iter().filter(|one| one.host == master.name && !one.config.forces_new_cluster);
        serving.count() == CONTROL_PLANE.len()
            && etcd_of(master) == Some(etcd.id)
            && apiserver(world, &master.name).is_some_and(|api| api.providers.reads_all(objects))
            && members
                .any(|one| etcd.leader_seen_by(one.member) != 0 && etcd.voters().any(|voter| voter.id == one.member))
    };
    let is_ready = |node: &Node| {
        world.kube.kubelets.contains_key(&node.name)
            && objects.nodes.values().any(|object| object.host == node.name && object.condition(world)[0] == "True")
    };
    has_data(&etcd.store)
        && etcd.alarms.is_empty()
        && masters().all(is_complete)
        && masters().chain(&cluster.workers).all(is_ready)
}

/// Configuration of a master's apiserver; `None` if it does not serve.
fn apiserver<'a>(world: &'a World, host: &HostName) -> Option<&'a Apiserver> {
    let serves = |p: &&Process| &p.host == host && p.is_apiserver() && p.serves(world.clock.now());
    world.kube.processes.iter().find(serves)?.api.as_ref()
}

/// Content of a certificate or key on every master; `None` where it is missing.
fn files(world: &World, cluster: &Cluster, name: &str) -> impl Iterator<Item = Option<Bytes>> {
    let path = cluster.usual_layout().kube.pki.join(name);
    cluster.masters.keep.iter().map(move |m| world.hosts.get(&m.name)?.files.read(&path).ok())
}

/// Whether all values exist and are the same.
fn are_same<T: PartialEq>(mut values: impl Iterator<Item = Option<T>>) -> bool {
    let first = values.next().flatten();
    first.is_some() && values.all(|value| value == first)
}
