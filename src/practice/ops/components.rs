//! Processes of the components: main processes of units, and containers of static pods.

use std::{collections::BTreeMap, iter::once, net::SocketAddr};

use super::Done;
use crate::{
    cluster::HostName,
    practice::units,
    practice::{
        balancers,
        kube::{kube_proxy, kubelet, process},
        world::World,
    },
    remote::op::UnitVerb,
    remote::{
        op::sha256_hex,
        script::processes::{Process, Program},
    },
};

pub fn list(world: &World, name: &HostName, programs: &[Program]) -> Done {
    Done::out(find(world, name, programs).iter().map(text).collect::<String>())
}

/// The processes of these programs, in the order in which a shell sorts `/proc`.
pub(super) fn find(world: &World, name: &HostName, programs: &[Program]) -> Vec<Process> {
    let Some(host) = world.hosts.get(name) else { return Vec::new() };
    let wanted = |program: &str| programs.iter().copied().find(|p| p.name() == program);
    let mut found: Vec<Process> = Vec::new();
    for (unit, state) in host.units.iter().filter(|(_, unit)| unit.is_active()) {
        let path = state.program();
        if let Some(program) = path.rsplit('/').next().and_then(wanted) {
            found.push(Process {
                program,
                pid: state.pid,
                start: state.start,
                cgroup: format!("/system.slice/{unit}.service"),
                ports: ports(world, name, unit, program),
                args: [&[path.to_owned()][..], &state.words()].concat(),
                env: if program == Program::Etcd { state.env.clone() } else { BTreeMap::new() },
                started_in: None,
            });
        }
    }
    let now = world.clock.now();
    for process in world.kube.processes.iter().filter(|p| &p.host == name && !p.is_unit && p.exists()) {
        if let Some(program) = wanted(process.program()) {
            let [pod, container] = [process.pod.clone(), process.start.to_string()]
                .map(|text| sha256_hex(format!("{name} {text}").as_bytes()));
            found.push(Process {
                program,
                pid: process.pid,
                start: process.start,
                cgroup: format!("/kubepods/besteffort/pod{}/{container}", &pod[..32]),
                ports: if program == Program::Etcd {
                    ports(world, name, process::ETCD_POD, program)
                } else {
                    process.open_port(now).into_iter().collect()
                },
                args: process.args.clone(),
                env: BTreeMap::new(),
                started_in: None,
            });
        }
    }
    if let Some((pid, pod)) = wanted("kube-proxy").and_then(|_| kube_proxy::on(world, name)?.pod) {
        found.push(Process {
            program: Program::Proxy,
            pid,
            start: pid.into(),
            cgroup: format!("/kubepods/besteffort/pod{pod}/{}", sha256_hex(pod.as_bytes())),
            ports: ports(world, name, "", Program::Proxy),
            args: vec!["/usr/local/bin/kube-proxy".into(), "--config=/var/lib/kube-proxy/config.conf".into()],
            env: BTreeMap::new(),
            started_in: None,
        });
    }
    add_workers(world, name, &mut found);
    found.sort_by_key(|process| process.pid.to_string());
    found
}

/// Simulated processes use nothing, have no limits and never wait.
pub fn resources(pids: &[u32]) -> Done {
    let idle: Vec<_> = pids.iter().map(|pid| format!("process {pid}\ntimes 0 0\nthreads S 0\n")).collect();
    Done::out(format!("sample 0\n{0}sample 1\n{0}", idle.concat()))
}

/// haproxy has a second process, which listens. Each reload starts another one.
fn add_workers(world: &World, name: &HostName, found: &mut Vec<Process>) {
    let Some(main) = found.iter().find(|process| process.program == Program::Haproxy).cloned() else { return };
    let loaded = world.balancers.loaded.get(&(name.clone(), Program::Haproxy));
    let ports = balancers::ports(world, name);
    found.extend(loaded.map(|loaded| Process { pid: main.pid + 1, start: loaded.at, ports, ..main }));
}

/// TCP ports of a unit's main process.
fn ports(world: &World, host: &HostName, unit: &str, program: Program) -> Vec<u16> {
    if program == Program::Kubelet {
        return vec![kubelet::HEALTH_PORT, kubelet::PORT];
    }
    if program == Program::Proxy {
        // For metrics and health.
        return vec![kube_proxy::PORT, 10256];
    }
    if let Some(own) = world.kube.processes.iter().find(|p| &p.host == host && p.is_unit && p.pod == unit) {
        return own.open_port(world.clock.now()).into_iter().collect();
    }
    let etcd = world.etcd.of_unit(host, unit).map(|p| &p.config);
    let addresses = etcd.into_iter().flat_map(|config| config.listen_client.iter().chain(&config.listen_peer));
    addresses.map(SocketAddr::port).collect()
}

/// Lines of a process, as the shell script prints them.
fn text(process: &Process) -> String {
    let Process { program, pid, start, cgroup, ports, args, env, .. } = process;
    let mut ports: Vec<_> = ports.iter().map(|port| format!("port {port}\n")).collect();
    ports.sort_unstable();
    ports.dedup();
    let args = args.iter().map(|arg| format!("arg {arg}\n"));
    let env = env.iter().map(|(name, value)| format!("env {name}={value}\n"));
    let head = format!("process {pid} {start} {}\ncgroup {cgroup}\n", program.name());
    once(head).chain(ports).chain(args).chain(env).collect()
}

pub fn restart(world: &mut World, name: &HostName, unit: Option<&str>, pid: u32, start: u64) {
    let Some(unit) = unit else { return process::kill(world, name, |one| one.pid == pid && one.start == start) };
    if world
        .hosts
        .get(name)
        .and_then(|host| host.units.get(unit))
        .is_some_and(|state| state.pid == pid && state.start == start)
    {
        units::systemctl(world, name, UnitVerb::Restart, unit);
    }
}
