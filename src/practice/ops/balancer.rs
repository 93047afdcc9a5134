//! Operations on haproxy, keepalived and nginx.

use std::{fmt::Write as _, path::Path};

use super::{Done, container, files};
use crate::{
    cluster::HostName,
    practice::{
        balancers,
        files::{Entry, Kind},
        host::Host,
        kube::{kubelet, process, proxy},
        units,
        world::World,
    },
    remote::{
        op::{Balancer, Owner, Starter, UnitVerb},
        script::{balancer::nonlocal_bind, container::parked, processes::Program, shell::NOT_THERE},
    },
};

/// The host's own address, then the virtual ones that it holds.
pub fn addresses_of(world: &World, host: &Host) -> Vec<std::net::IpAddr> {
    let held = balancers::holders(world).into_iter().filter(|(_, name)| **name == host.name);
    std::iter::once(host.address).chain(held.map(|(address, _)| address)).collect()
}

pub fn addresses(world: &World, host: &Host) -> Done {
    let mut out = String::new();
    for address in addresses_of(world, host) {
        let _ = writeln!(out, "eth0 {address}/24");
    }
    Done::out(out)
}

fn systemctl(world: &mut World, name: &HostName, verb: UnitVerb, unit: &str) -> Result<(), Done> {
    let (status, stderr) = units::systemctl(world, name, verb, unit);
    if status == 0 { Ok(()) } else { Err(Done::failed(1, stderr)) }
}

/// The script waits for the process, so a pod starts at once.
pub fn start(world: &mut World, name: &HostName, balancer: &Balancer) -> Result<(), Done> {
    match &balancer.starter {
        Starter::Unit(unit) => systemctl(world, name, UnitVerb::Start, unit)?,
        Starter::Container => return Err(only_reloaded(balancer)),
        Starter::Pod(manifest) => {
            world.hosts.get_mut(name).map_or(Ok(()), |host| container::unpark(host, manifest))?;
            kubelet::read_manifests(world, name, world.clock.now());
            let own = world.kube.processes.iter_mut().filter(|p| p.host == *name && p.program() == balancer.name());
            for pod in own.filter(|pod| matches!(pod.phase, process::Phase::Coming(_))) {
                pod.phase = process::Phase::Coming(world.clock.now());
            }
            process::settle(world);
        }
    }
    balancers::settle(world);
    if balancers::is_running(world, name, balancer.program) {
        return Ok(());
    }
    Err(Done::failed(1, format!("{} does not start, check its log\n", balancer.name())))
}

pub fn stop(world: &mut World, name: &HostName, balancer: &Balancer) -> Result<(), Done> {
    match &balancer.starter {
        Starter::Unit(unit) => systemctl(world, name, UnitVerb::Stop, unit)?,
        Starter::Container => return Err(only_reloaded(balancer)),
        Starter::Pod(manifest) => {
            if let Some(host) = world.hosts.get_mut(name).filter(|host| host.files.entry(manifest).is_some()) {
                host.files.rename(manifest, &parked(manifest)).map_err(super::complain("mv"))?;
            }
            world.kube.processes.retain(|p| p.host != *name || p.program() != balancer.name());
            if world.kube.kubelets.contains_key(name) {
                kubelet::read_manifests(world, name, world.clock.now());
            }
        }
    }
    balancers::settle(world);
    Ok(())
}

/// Continues a write. `before` is the old file.
pub fn reload(
    world: &mut World,
    name: &HostName,
    balancer: &Balancer,
    path: &Path,
    before: Option<Entry>,
) -> Result<(), Done> {
    let by_nginx = (balancer.program == Program::Nginx).then(|| proxy::check(world, name));
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    if let Err(why) = by_nginx.unwrap_or_else(|| balancers::check(host, balancer.program)) {
        match before {
            Some(entry) => host.files.lay(path, entry),
            None => files::remove(host, &[path.to_owned()])?,
        }
        let (name, path) = (balancer.name(), path.display());
        return Err(Done::failed(1, format!("{why}\n{name} rejects the new file; the old {path} stays\n")));
    }
    load(world, name, balancer.program);
    Ok(())
}

fn load(world: &mut World, name: &HostName, program: Program) {
    if program == Program::Nginx {
        proxy::reload(world, name);
    } else {
        balancers::load(world, name, program, None);
    }
}

pub fn restore(
    world: &mut World,
    name: &HostName,
    path: &Path,
    backup: &Path,
    reload: Option<&Balancer>,
) -> Result<(), Done> {
    let restored = world.hosts.get_mut(name).map_or(Ok(()), |host| files::restore(host, path, backup));
    if restored.as_ref().is_err_and(|failure| failure.status != NOT_THERE) {
        return restored;
    }
    if let Some(balancer) = reload {
        load(world, name, balancer.program);
    }
    // The script says that there is no backup, and succeeds.
    restored.map_err(|failure| Done { status: 0, ..failure })
}

pub fn set_nonlocal_bind(host: &mut Host, is_ipv6: bool, is_on: bool) {
    let kind = Kind::File(format!("{}\n", u8::from(is_on)).into());
    host.files.lay(&nonlocal_bind(is_ipv6), Entry { kind, mode: 0o644, owner: Owner::root(), mtime: host.files.now });
}

fn only_reloaded(balancer: &Balancer) -> Done {
    Done::failed(1, format!("the container of {} can only be reloaded\n", balancer.name()))
}
