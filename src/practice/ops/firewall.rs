//! Operations on firewalld, ufw and SELinux.

use std::path::Path;

use super::Done;
use crate::{
    cluster::HostName,
    practice::{host::Host, units, world::World},
    remote::op::{Owner, UnitVerb},
};

const SELINUX: &str = "/etc/selinux/config";

fn systemctl(world: &mut World, name: &HostName, verb: UnitVerb) -> Result<(), Done> {
    let (status, stderr) = units::systemctl(world, name, verb, "firewalld");
    if status == 0 { Ok(()) } else { Err(Done::failed(status, stderr)) }
}

pub fn off(world: &mut World, name: &HostName) -> Result<(), Done> {
    let Some(host) = world.hosts.get(name) else { return Ok(()) };
    let enabled = units::enabled(host, "firewalld");
    let active = host.firewalld_active();
    if enabled {
        systemctl(world, name, UnitVerb::Disable)?;
    }
    if active {
        systemctl(world, name, UnitVerb::Stop)?;
    }
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    if let Some((active, _)) = &mut host.ufw {
        *active = false;
    }
    set_selinux(host, false)
}

pub fn on(world: &mut World, name: &HostName, firewalld: bool, ufw: bool, selinux: bool) -> Result<(), Done> {
    if firewalld {
        systemctl(world, name, UnitVerb::Enable)?;
        systemctl(world, name, UnitVerb::Start)?;
    }
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    if firewalld && let Some(firewall) = &mut host.firewalld {
        firewall.open.clone_from(&firewall.permanent);
    }
    if ufw && let Some((active, _)) = &mut host.ufw {
        *active = true;
    }
    if selinux { set_selinux(host, true) } else { Ok(()) }
}

/// Makes SELinux enforcing or permissive, now and after a reboot.
fn set_selinux(host: &mut Host, enforcing: bool) -> Result<(), Done> {
    let (from, to) = if enforcing { ("permissive", "enforcing") } else { ("enforcing", "permissive") };
    let old = host.files.text(SELINUX).unwrap_or_default();
    let new = old.replace(&format!("SELINUX={from}"), &format!("SELINUX={to}"));
    if new != old {
        let why = "sed: couldn't open temporary file /etc/selinux/sedAAAAAA";
        let put = host.files.put(Path::new(SELINUX), new.into(), 0o644, Owner::root());
        put.map_err(|e| Done::failed(4, format!("{why}: {}\n", e.words())))?;
    }
    host.selinux = host.selinux.map(|_| enforcing);
    Ok(())
}

pub fn missing(host: &Host, ports: &[u16]) -> Done {
    let firewalld = if host.firewalld_active() { host.firewalld.as_ref() } else { None };
    let is_missing = |port: &u16| {
        firewalld.is_some_and(|f| !f.open.contains(port) || !f.permanent.contains(port))
            || host.ufw.as_ref().is_some_and(|(active, allowed)| *active && !allowed.contains(port))
    };
    let missing = ports.iter().filter(|port| is_missing(port));
    Done::out(missing.flat_map(|port| [port.to_string(), "\n".to_owned()]).collect::<String>())
}

pub fn set_ports(host: &mut Host, ports: &[u16], open: bool) {
    let firewalld = if host.firewalld_active() { host.firewalld.as_mut() } else { None };
    let firewalld = firewalld.map(|f| [&mut f.open, &mut f.permanent]);
    let ufw = host.ufw.as_mut().filter(|(active, _)| *active).map(|(_, allowed)| allowed);
    for set in firewalld.into_iter().flatten().chain(ufw) {
        if open {
            set.extend(ports);
        } else {
            set.retain(|port| !ports.contains(port));
        }
    }
}
