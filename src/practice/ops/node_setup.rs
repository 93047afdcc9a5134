//! What kubelet needs of its host, and the images of the container runtime. Kernel settings are files below `/proc`; a host
//! without them has the right ones.

use std::fmt::Write as _;

use super::{Done, look, sh};
use crate::{
    cluster::HostName,
    practice::{host::Host, units, world::World},
    remote::{
        op::Runtime,
        script::node_setup::{PROGRAMS, SYSCTLS},
    },
};

pub fn read(world: &World, host: &Host, runtime: &Runtime, images: &[String]) -> Done {
    let mut out = String::new();
    let mut add = |key: &str, value: &str| {
        let _ = writeln!(out, "{key}={value}");
    };
    let file = |path: &str| host.files.text(path).unwrap_or_default();
    let is_on = |name: &&str| file(&format!("/proc/sys/{}", name.replace('.', "/"))).trim() != "0";
    for name in PROGRAMS.split(' ').filter(|name| host.program(name).is_some()).chain(SYSCTLS.into_iter().filter(is_on))
    {
        add("has", name);
    }
    if file("/proc/swaps").lines().any(|line| line.starts_with('/')) {
        add("problem", "swap");
    }
    if !units::file(host, "kubelet").is_some_and(|(_, text)| text.contains("kubeadm-flags")) {
        add("problem", "no-unit");
    }
    if runtime.unit().and_then(|unit| host.units.get(unit)).is_some_and(|unit| unit.is_active()) {
        let is_systemd = file("/etc/containerd/config.toml").contains("SystemdCgroup = true");
        add("driver", if is_systemd { "systemd" } else { "cgroupfs" });
        let config = file("/etc/containerd/config.toml");
        let sandbox = config.lines().find_map(|line| line.trim().strip_prefix("sandbox = "));
        let sandbox = sandbox.map(|image| image.trim_matches(['"', '\'']).to_owned());
        if let Some(image) = &sandbox {
            add("sandbox", image);
        }
        let is_missing = |image: &&String| world.kube.missing_images.contains(&(host.name.clone(), (*image).clone()));
        for image in images.iter().chain(&sandbox).filter(is_missing) {
            add("missing", image);
        }
    } else {
        add("runtime-error", &format!("{} does not exist", runtime.socket().trim_start_matches("unix://")));
    }
    Done::out(out + "end=1\n")
}

/// A registry has every image, if its name resolves.
pub fn pull(world: &mut World, name: &HostName, image: &str) -> Result<(), Done> {
    let registry = image.split('/').next().unwrap_or_default();
    let Some(host) = world.hosts.get(name).filter(|host| host.program("crictl").is_some()) else {
        return Err(Done::failed(127, sh(1, "crictl: not found")));
    };
    if look::resolve(host, registry).stdout.is_empty() {
        return Err(Done::failed(1, format!("pulling image: dial tcp: lookup {registry}: no such host\n")));
    }
    world.kube.missing_images.remove(&(name.clone(), image.to_owned()));
    Ok(())
}

pub fn remove(world: &mut World, name: &HostName, image: &str) {
    world.kube.missing_images.insert((name.clone(), image.to_owned()));
}
