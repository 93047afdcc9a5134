//! Commands for the processes, clock, disk and power of a host.

use super::Tool;
use crate::{
    cluster::HostName,
    practice::{
        host::Power,
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, usage},
            format::time,
        },
        units,
        world::World,
    },
};

pub const TOOLS: &[Tool] = &[
    Tool::new("ps", "-ef", "-e|-A -f -w -a -u -x", |cx, _| Ok(ps(cx))),
    Tool::new("hostname", "[-i]", "-i|-I -f", hostname),
    Tool::new("date", "[+%s]", "-u", date),
    Tool::new("timedatectl", "[status]\nset-ntp true", "", timedatectl),
    Tool::new("chronyc", "makestep", "-a", chronyc),
    Tool::new("mount", "[-o remount,rw|ro /]", "-o=", mount),
    Tool::new("dmesg", "", "-T", |cx, _| Ok(dmesg(cx))),
    Tool::new("reboot", "", "", |cx, _| Ok(reboot(cx))),
    Tool::new("ipmitool", "-H HOST chassis power status|on|off|cycle", "-H= -I= -U= -P=", ipmitool),
];

fn ps(cx: &Cx<'_>) -> Done {
    let host = cx.host();
    let line = |user: &str, pid: u32, start: u64, command: String| {
        let started = time(host.clock.started_at(start).as_second(), "%H:%M");
        format!("{user:8} {pid:7}       1  0 {started} ?        00:00:01 {command}")
    };
    let mut all = vec!["UID          PID    PPID  C STIME TTY          TIME CMD".to_owned()];
    for unit in host.units.values().filter(|unit| unit.is_active() && unit.loaded.is_some()) {
        let user = units::setting(unit.loaded.as_deref().unwrap_or_default(), "User").unwrap_or("root");
        all.push(line(user, unit.pid, unit.start, format!("{} {}", unit.program(), unit.args)));
    }
    let pods = cx.world.kube.processes.iter().filter(|pod| pod.host == host.name && !pod.is_unit && pod.exists());
    all.extend(pods.map(|pod| line("root", pod.pid, pod.start, pod.args.join(" "))));
    lines(all)
}

fn hostname(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if !args.operands.is_empty() {
        return Err(usage());
    }
    Ok(lines([if args.has("-i") { cx.host().address.to_string() } else { cx.host().hostname() }]))
}

fn date(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    match args.operands[..] {
        [] => Ok(lines([time(cx.now(), "%a %b %e %H:%M:%S UTC %Y")])),
        ["+%s"] => Ok(lines([cx.now()])),
        _ => Err(usage()),
    }
}

fn timedatectl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    match args.operands[..] {
        [] | ["status"] => {
            let now = time(cx.now(), "%a %Y-%m-%d %H:%M:%S UTC");
            let is_right = cx.host().clock.error.is_zero();
            let facts = [
                ("Local time", now.as_str()),
                ("Universal time", &now),
                ("Time zone", "Etc/UTC (UTC, +0000)"),
                ("System clock synchronized", if is_right { "yes" } else { "no" }),
                ("NTP service", if is_right { "active" } else { "inactive" }),
            ];
            Ok(lines(facts.map(|(label, value)| format!("{label:>25}: {value}"))))
        }
        ["set-ntp", "true" | "on" | "yes" | "1"] => {
            cx.host_mut()?.clock.error = jiff::SignedDuration::ZERO;
            Ok(Done::default())
        }
        _ => Err(usage()),
    }
}

fn chronyc(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if args.operands != ["makestep"] {
        return Err(usage());
    }
    cx.host_mut()?.clock.error = jiff::SignedDuration::ZERO;
    Ok(lines(["200 OK"]))
}

fn mount(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let files = cx.files()?;
    files.read_only = match (args.value("-o"), args.operands.last().copied()) {
        (None, None) => {
            let mode = if files.read_only { "ro" } else { "rw" };
            return Ok(lines([format!("/dev/vda1 on / type ext4 ({mode},relatime,errors=remount-ro)")]));
        }
        (Some("remount,rw" | "rw,remount"), Some("/" | "/dev/vda1")) => false,
        (Some("remount,ro" | "ro,remount"), Some("/" | "/dev/vda1")) => true,
        _ => return Err(usage()),
    };
    Ok(Done::default())
}

fn dmesg(cx: &Cx<'_>) -> Done {
    let mut all =
        vec!["[    1.482113] EXT4-fs (vda1): mounted filesystem with ordered data mode. Quota mode: none.".to_owned()];
    if cx.host().files.read_only {
        all.push(format!("[{}.000000] EXT4-fs (vda1): Remounting filesystem read-only", cx.host().clock.ticks() / 100));
    }
    lines(all)
}

pub fn reboot(cx: &mut Cx<'_>) -> Done {
    let name = cx.name();
    cx.world.power(&name, Power::Down);
    boot(cx.world, &name);
    lines([tr!("{host} has rebooted, and you are logged in again.", host = name)])
}

/// A boot checks and mounts the file system, and reads all unit files again.
fn boot(world: &mut World, name: &HostName) {
    if let Some(host) = world.hosts.get_mut(name).filter(|host| host.power == Power::Down) {
        host.files.read_only = false;
        units::daemon_reload(host);
    }
    world.power(name, Power::Up);
}

fn ipmitool(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (["chassis", "power", verb] | ["power", verb]) = args.operands[..] else { return Err(usage()) };
    let address = cx.resolve(args.required("-H")?);
    let host = cx.world.hosts.values().find(|host| Some(host.address) == address && !host.is_destroyed);
    let host = host.ok_or_else(|| fail("Error: Unable to establish IPMI v2 / RMCP+ session"))?;
    let name = host.name.clone();
    let result = match verb {
        "status" => {
            return Ok(lines([format!("Chassis Power is {}", if host.power == Power::Down { "off" } else { "on" })]));
        }
        "on" => "Up/On",
        "off" => "Down/Off",
        "cycle" => "Cycle",
        _ => return Err(usage()),
    };
    if verb != "on" {
        cx.world.power(&name, Power::Down);
    }
    if verb != "off" {
        boot(cx.world, &name);
    }
    Ok(lines([format!("Chassis Power Control: {result}")]))
}
