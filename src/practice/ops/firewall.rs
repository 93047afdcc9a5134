//! Operations on firewalld, ufw and SELinux.

use std::path::Path;

use super::Done;
use crate::{
    cluster::HostName,
    practice::host::Redirect,
    practice::{host::Host, units, world::World},
    remote::script::redirect,
    remote::{
        op::{Owner, UnitVerb},
        script::firewall::{Protections, Rule, Setting},
    },
};

pub(super) const SELINUX: &str = "/etc/selinux/config";

fn systemctl(world: &mut World, name: &HostName, verb: UnitVerb) -> Result<(), Done> {
    let (status, stderr) = units::systemctl(world, name, verb, "firewalld");
    if status == 0 { Ok(()) } else { Err(Done::failed(status, stderr)) }
}

pub fn off(world: &mut World, name: &HostName, parts: Protections) -> Result<(), Done> {
    let Some(host) = world.hosts.get(name) else { return Ok(()) };
    let enabled = parts.firewalld && units::enabled(host, "firewalld");
    let active = parts.firewalld && host.firewalld_active();
    if enabled {
        systemctl(world, name, UnitVerb::Disable)?;
    }
    if active {
        systemctl(world, name, UnitVerb::Stop)?;
    }
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    if parts.ufw
        && let Some((active, _)) = &mut host.ufw
    {
        *active = false;
    }
    if parts.selinux { set_selinux(host, false) } else { Ok(()) }
}

pub fn on(world: &mut World, name: &HostName, parts: Protections) -> Result<(), Done> {
    let Protections { firewalld, ufw, selinux } = parts;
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

/// A simulated firewall has only TCP ports.
pub fn rules(host: &Host) -> Done {
    let mut lines = vec!["ssh 22".to_owned()];
    if let Some(firewalld) = &host.firewalld {
        let ports = if host.firewalld_active() { &firewalld.open } else { &firewalld.permanent };
        let ports: Vec<_> = ports.iter().map(|port| format!("{port}/tcp")).collect();
        lines.push(format!("default public\nfirewalld public\nfirewalld   ports: {}", ports.join(" ")));
    }
    lines.extend(host.filter_lines.iter().filter(|line| !is_plain(line)).cloned());
    lines.extend(host.ufw.iter().flat_map(|(_, ports)| ports).map(|port| format!("ufw allow {port}/tcp")));
    lines.extend(host.ufw.as_ref().map(|_| "ufw-file /etc/default/ufw:DEFAULT_INPUT_POLICY=\"DROP\"".to_owned()));
    Done::out(lines.join("\n") + "\n")
}

fn is_plain(line: &str) -> bool {
    ["iptables ", "ip6tables ", "nft ", "unreadable "].iter().any(|tool| line.starts_with(tool))
}

pub fn packet_filter(host: &Host) -> Done {
    Done::out(
        host.filter_lines
            .iter()
            .filter(|line| is_plain(line))
            .flat_map(|line| [line.as_str(), "\n"])
            .collect::<String>(),
    )
}

pub fn set_rules(host: &mut Host, rules: &[Rule], is_added: bool) -> Result<(), Done> {
    let is_active = host.firewalld_active();
    for rule in rules {
        let unknown = || Done::failed(127, format!("{rule}: the practice cluster does not know this rule\n"));
        let (value, sets) = match (rule, &mut host.firewalld, &mut host.ufw) {
            (Rule::Firewalld { zone: None, setting: Setting::Port, value }, Some(firewalld), _) => {
                (Some(value), [Some(&mut firewalld.permanent), is_active.then_some(&mut firewalld.open)])
            }
            (Rule::Ufw(words), _, Some((_, allowed))) => (words.get(1), [Some(allowed), None]),
            _ => return Err(unknown()),
        };
        let port = value.and_then(|value| value.strip_suffix("/tcp")?.parse().ok()).ok_or_else(unknown)?;
        for set in sets.into_iter().flatten() {
            if is_added {
                set.insert(port)
            } else {
                set.remove(&port)
            };
        }
    }
    Ok(())
}

pub fn redirects(host: &Host) -> Done {
    let rules = host.redirects.iter().map(|one| format!("-A {}\n", redirect::rule(one.old, one.new, one.port)));
    Done::out(["-P OUTPUT ACCEPT\n".to_owned()].into_iter().chain(rules).collect::<String>())
}

pub fn set_redirect(host: &mut Host, redirect: Redirect, is_on: bool) {
    host.redirects.retain(|known| *known != redirect);
    host.redirects.extend(is_on.then_some(redirect));
}
