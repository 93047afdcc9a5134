//! Processes that mount or name files: the first containers of static pods, and units.

use std::{fmt::Write as _, path::PathBuf};

use super::Done;
use crate::{
    cluster::HostName,
    practice::{
        host::Host,
        kube::process::{self, Process},
        world::World,
    },
    remote::{
        op::sha256_hex,
        script::holders::{PodContainer, with_dirs},
    },
};

fn container_of(host: &Host, process: &Process) -> PodContainer {
    let manifest = &process.manifest;
    PodContainer {
        namespace: manifest["metadata"]["namespace"].as_str().unwrap_or("default").into(),
        pod: format!("{}-{}", process.pod, host.hostname().to_lowercase()),
        name: manifest["spec"]["containers"][0]["name"].as_str().unwrap_or_default().into(),
    }
}

/// A mount does not tell here whether its file was replaced.
pub fn list(world: &World, host: &Host, files: &[PathBuf]) -> Done {
    let mut out = String::new();
    let paths: Vec<_> = with_dirs(files).iter().map(|path| path.display().to_string()).collect();
    for path in &paths {
        let _ = writeln!(out, "place 8:1 {path} {path}");
    }
    for process in world.kube.processes.iter().filter(|p| p.host == host.name && !p.is_unit && p.exists()) {
        let PodContainer { namespace, pod, name } = container_of(host, process);
        let uid = &sha256_hex(pod.as_bytes())[..32];
        let _ = writeln!(out, "process {} {} {:.15}", process.pid, process.start, process.program());
        let _ = writeln!(out, "cgroup /kubepods/besteffort/pod{uid}\ncontainer {name} {namespace}_{pod}_{uid}");
        let volumes = process.manifest["spec"]["volumes"].as_array().into_iter().flatten();
        for path in volumes.filter_map(|volume| paths.iter().find(|path| volume["hostPath"]["path"] == **path)) {
            let _ = writeln!(out, "has  8:1 {path} ");
        }
    }
    for (name, unit) in host.units.iter().filter(|(_, unit)| unit.is_active()) {
        let is_named = |file: &&PathBuf| unit.args.contains(&*file.to_string_lossy());
        for file in files.iter().filter(is_named) {
            let _ = writeln!(out, "process {} {} {name:.15}", unit.pid, unit.start);
            let _ = writeln!(out, "cgroup /system.slice/{name}.service\nhas {}", file.display());
        }
    }
    Done::out(out)
}

pub fn end(world: &mut World, name: &HostName, container: &PodContainer) {
    let Some(host) = world.hosts.get(name) else { return };
    let mut own = world.kube.processes.iter().filter(|p| p.host == *name && !p.is_unit);
    if let Some(pod) = own.find(|p| container_of(host, p) == *container).map(|p| p.pod.clone()) {
        process::restart(world, name, |p| p.pod == pod);
    }
}
