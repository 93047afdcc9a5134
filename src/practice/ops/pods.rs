//! Operations on the pods of a node: stops the pods that kubelet leaves running, and reads logs and an agent's environment.

use super::Done;
use crate::{
    cluster::HostName,
    practice::{
        host::Host,
        kube::{calico::Agent, docker, process},
        world::World,
    },
    remote::script::pod_log::StaticContainer,
};

/// If no runtime runs, there is nothing to stop, and this is not an error.
pub fn stop_all(world: &mut World, name: &HostName) {
    let containerd = world.hosts.get(name).and_then(|host| host.units.get("containerd"));
    if docker::active(world, name) || containerd.is_some_and(|unit| unit.is_active()) {
        process::killed(world, name);
        let agents = world.kube.stores.values_mut().flat_map(|s| s.agents.values_mut());
        agents.filter(|a| &a.host == name).for_each(Agent::stop);
    }
}

/// Prints the log of the last start only. The simulated log has all starts, and each failed one ends with a fatal line.
pub fn log(world: &World, host: &Host, container: &StaticContainer, also_running: bool) -> Done {
    let mut own = world.kube.processes.iter().filter(|p| p.host == host.name && p.pod == container.pod && !p.is_unit);
    let Some(process) = own.next_back() else { return Done::default() };
    let mut out = String::from(if process.exists() { "running\n" } else { "" });
    let journal = host.journals.get(&format!("container:{}", process.program()));
    if let Some(journal) = journal.filter(|_| also_running || !process.exists()) {
        let lines: Vec<_> = journal.lines.iter().map(|(_, line)| line.as_str()).collect();
        out.push_str("log\n");
        let last = lines.split_inclusive(|line| line.starts_with('F')).next_back().unwrap_or_default();
        out.extend(last.iter().flat_map(|line| ["|", line, "\n"]));
    }
    Done::out(out)
}

pub fn env(world: &World, name: &HostName, container: &str, variable: &str) -> Done {
    if !docker::runtime_active(world, name) {
        return Done::not_there();
    }
    let mut agents = world.kube.stores.values().flat_map(|s| &s.agents);
    match (agents.find(|(_, a)| &a.host == name && a.container == container), variable) {
        (Some((_, agent)), "ETCD_ENDPOINTS") => Done::out(format!("{}\n", agent.endpoints)),
        (Some((node, _)), "NODENAME") => Done::out(format!("{node}\n")),
        (Some((_, agent)), _) => {
            agent.env.get(variable).map_or_else(Done::not_there, |value| Done::out(format!("{value}\n")))
        }
        (None, _) => Done::not_there(),
    }
}
