//! The files that the running programs have read, and where a virtual IP leads.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
};

use super::install::conf_of;
use crate::{
    cluster::HostName,
    formats::balancers::{
        haproxy::{Bind, Haproxy},
        keepalived::{Instance, Keepalived},
    },
    practice::{
        host::{Host, Power},
        world::World,
    },
    remote::script::{balancer::nonlocal_bind, processes::Program},
};

#[derive(Debug, Clone, Default)]
pub struct Balancers {
    /// The hosts that can run them. Scanning up to 1000 hosts at every operation is slow.
    pub hosts: BTreeSet<HostName>,
    pub loaded: BTreeMap<(HostName, Program), Loaded>,
    /// Number of connections so far, for the round robin.
    turn: usize,
}

/// What a process has read at its start or its last reload.
#[derive(Debug, Clone, Default)]
pub struct Loaded {
    pid: u32,
    /// Time of that, in clock ticks since the host's boot.
    pub at: u64,
    binds: Vec<Bind>,
    /// The enabled ones.
    pub servers: Vec<SocketAddr>,
    /// None if its check script is missing.
    instances: Vec<Instance>,
}

fn pid_of(world: &World, name: &HostName, program: Program) -> Option<u32> {
    let host = world.hosts.get(name).filter(|host| host.power != Power::Down)?;
    let unit = host.units.get(program.name()).filter(|unit| unit.is_active()).map(|unit| unit.pid);
    let mut pods = world.kube.processes.iter().filter(|p| p.host == *name && p.exists() && !p.is_ending());
    unit.or_else(|| pods.find(|pod| pod.program() == program.name()).map(|pod| pod.pid))
}

pub fn is_running(world: &World, name: &HostName, program: Program) -> bool {
    pid_of(world, name, program).is_some()
}

/// Reads a file as the program does. `paused` is a server that counts as disabled.
fn read(host: &Host, program: Program, paused: Option<&str>) -> Result<Loaded, String> {
    let text = host.files.text(conf_of(program)).ok_or("cannot open the configuration file")?;
    let mut loaded = Loaded { at: host.start_ticks(std::time::Duration::MAX), ..Loaded::default() };
    if program == Program::Keepalived {
        let conf = Keepalived::parse(&text).map_err(|error| error.to_string())?;
        if conf.commands().iter().all(|script| host.files.is_program(script.as_ref())) {
            loaded.instances = conf.instances;
        }
        return Ok(loaded);
    }
    for proxy in Haproxy::parse(&text).map_err(|error| error.to_string())?.proxies {
        let enabled = proxy.servers.iter().filter(|server| Some(server.address()) != paused);
        loaded.servers.extend(enabled.filter_map(|server| server.address().parse::<SocketAddr>().ok()));
        loaded.binds.extend(proxy.binds);
    }
    let is_foreign =
        |bind: &Bind| bind.address.is_some_and(|address| address != host.address && !address.is_loopback());
    if loaded.binds.iter().any(is_foreign) && host.files.text(nonlocal_bind(false)).is_none_or(|on| on.trim() != "1") {
        return Err("cannot bind socket (Cannot assign requested address)".into());
    }
    Ok(loaded)
}

/// Tests the file of a program.
pub fn check(host: &Host, program: Program) -> Result<(), String> {
    read(host, program, None).map(drop)
}

/// Makes a running program read its file. One that cannot use it serves nothing.
pub fn load(world: &mut World, name: &HostName, program: Program, paused: Option<&str>) {
    let Some((pid, host)) = pid_of(world, name, program).zip(world.hosts.get(name)) else { return };
    let loaded = read(host, program, paused).unwrap_or_default();
    world.balancers.loaded.insert((name.clone(), program), Loaded { pid, ..loaded });
}

/// Follows the processes that have started or ended.
pub fn settle(world: &mut World) {
    for name in world.balancers.hosts.clone() {
        for program in [Program::Haproxy, Program::Keepalived] {
            let key = (name.clone(), program);
            match pid_of(world, &name, program) {
                None => drop(world.balancers.loaded.remove(&key)),
                Some(pid) if world.balancers.loaded.get(&key).is_some_and(|loaded| loaded.pid == pid) => {}
                Some(_) => load(world, &name, program, None),
            }
        }
    }
}

/// The virtual addresses with their holders. A keepalived holds them unless it hears one with a higher priority.
pub fn holders(world: &World) -> Vec<(IpAddr, &HostName)> {
    let mut all = Vec::new();
    for ((name, _), loaded) in &world.balancers.loaded {
        let host = world.hosts.get(name).filter(|host| host.power == Power::Up);
        all.extend(host.into_iter().flat_map(|host| loaded.instances.iter().map(move |instance| (host, instance))));
    }
    let yields = |host: &Host, own: &Instance| {
        // Firewalls block VRRP, unless they have a rule for it.
        !host.firewalld_active()
            && all.iter().any(|(other, theirs)| {
                theirs.addresses == own.addresses
                    && (theirs.priority, other.address) > (own.priority, host.address)
                    && theirs.peers.as_ref().is_none_or(|peers| peers.contains(&host.address))
            })
    };
    let holding = all.iter().copied().filter(|(host, own)| !yields(host, own));
    holding.flat_map(|(host, own)| own.addresses.iter().map(move |address| (*address, &host.name))).collect()
}

/// The ports on which haproxy listens.
pub fn ports(world: &World, name: &HostName) -> Vec<u16> {
    let loaded = world.balancers.loaded.get(&(name.clone(), Program::Haproxy));
    loaded.iter().flat_map(|loaded| &loaded.binds).map(|bind| bind.port).collect()
}

/// The host that gets a connection to a virtual IP or a haproxy, and the apiservers that it tries. `None` for all others.
pub fn servers(world: &mut World, to: SocketAddr) -> Option<(HostName, Vec<SocketAddr>)> {
    if world.balancers.loaded.is_empty() {
        return None;
    }
    let holder = holders(world).into_iter().find(|(address, _)| *address == to.ip()).map(|(_, name)| name.clone());
    let mut hosts = world.balancers.hosts.iter().filter_map(|name| world.hosts.get(name));
    let host = hosts.find(|host| holder.as_ref().map_or(host.address == to.ip(), |name| *name == host.name))?;
    let listens = |bind: &Bind| bind.port == to.port() && bind.address.is_none_or(|address| address == to.ip());
    let haproxy = world.balancers.loaded.get(&(host.name.clone(), Program::Haproxy));
    let Some(haproxy) = haproxy.filter(|loaded| loaded.binds.iter().any(listens)) else {
        return holder.map(|name| (name, vec![SocketAddr::new(host.address, to.port())]));
    };
    let mut servers = haproxy.servers.clone();
    let first = world.balancers.turn.checked_rem(servers.len()).unwrap_or_default();
    servers.rotate_left(first);
    let name = host.name.clone();
    world.balancers.turn += 1;
    Some((name, servers))
}
