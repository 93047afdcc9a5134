//! Operations on the pods of a node: stops the pods that kubelet leaves running, and reads an agent's environment.

use super::Done;
use crate::{
    cluster::HostName,
    practice::{
        kube::{calico::Agent, docker, process},
        units::Unit,
        world::World,
    },
};

/// If no runtime runs, there is nothing to stop, and this is not an error.
pub fn stop_all(world: &mut World, name: &HostName) {
    let containerd = world.hosts.get(name).and_then(|host| host.units.get("containerd"));
    if docker::active(world, name) || containerd.is_some_and(Unit::is_active) {
        process::killed(world, name);
        let agents = world.kube.stores.values_mut().flat_map(|s| s.agents.values_mut());
        agents.filter(|a| &a.host == name).for_each(Agent::stop);
    }
}

pub fn env(world: &World, name: &HostName, container: &str, variable: &str) -> Done {
    if !docker::active(world, name) {
        return Done::not_there();
    }
    let mut agents = world.kube.stores.values().flat_map(|s| &s.agents);
    match (agents.find(|(_, a)| &a.host == name && a.container == container), variable) {
        (Some((_, agent)), "ETCD_ENDPOINTS") => Done::out(format!("{}\n", agent.endpoints)),
        (Some((node, _)), "NODENAME") => Done::out(format!("{node}\n")),
        _ => Done::not_there(),
    }
}
