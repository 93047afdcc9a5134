//! Operations of Debian's package manager. Its repository contains the packages in `assets/practice/kubernetes.yaml`.

use std::{fmt::Write as _, path::Path, sync::Arc};

use super::{Done, sh};
use crate::{
    cluster::HostName,
    practice::{files::Kind, host::Host, kube, world::World},
    remote::script::package::{Manager, Package},
};

pub fn find(world: &World, host: &Host, programs: &[String]) -> Done {
    let mut out = String::new();
    let managers = [Manager::Apt, Manager::Dnf, Manager::Yum];
    for manager in managers.iter().filter(|m| host.program(m.word()).is_some()) {
        let _ = writeln!(out, "manager={}", manager.word());
    }
    for program in programs {
        let Some(path) = host.program(program) else { continue };
        let real = host.files.real(&path).unwrap_or_else(|| path.clone());
        let version = kube::layout::says(&host.files.read(&real).unwrap_or_default()).unwrap_or_default();
        let package = owner(world, host, &real).unwrap_or_default();
        let path = path.display();
        let real = real.display();
        let _ = writeln!(out, "program={program} {path}\nreal={real}\nversion={version}\npackage={package}");
    }
    Done::out(out + "end=1\n")
}

/// Package that a file belongs to, according to dpkg.
fn owner(world: &World, host: &Host, path: &Path) -> Option<String> {
    let installed = world.kube.installed.get(&host.name)?;
    let package = installed.values().find(|p| p.files.iter().any(|f| f.path == path))?;
    Some(format!("{} {}", package.name, package.version))
}

/// Fails like apt while another process holds its lock.
fn check_unlocked(host: &Host) -> Result<(), Done> {
    if !host.packages_locked {
        return Ok(());
    }
    let why = "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 4711 (unattended-upgr)\nE: Unable to acquire the dpkg frontend lock (/var/lib/dpkg/lock-frontend), is another process using it?\n";
    Err(Done::failed(100, why))
}

pub fn install(world: &mut World, name: &HostName, manager: Manager, packages: &[Package]) -> Result<Done, Done> {
    let Some(host) = world.hosts.get(name).filter(|h| h.program(manager.word()).is_some()) else {
        let line = if manager == Manager::Apt { 13 } else { 10 };
        return Err(Done::failed(127, sh(line, &format!("{}: not found", manager.word()))));
    };
    check_unlocked(host)?;
    let mut log = "Reading package lists...\nBuilding dependency tree...\nReading state information...\n".to_owned();
    let mut new = Vec::new();
    for Package { name: package, version } in packages {
        let known = world.kube.repository.iter().find(|p| &p.name == package);
        let Some(known) = known.filter(|k| &k.version == version) else {
            let why = match known {
                Some(_) => format!("E: Version '{version}' for '{package}' was not found\n"),
                None => format!("E: Unable to locate package {package}\n"),
            };
            return Err(Done::failed(100, log + &why));
        };
        // A package with a missing file is not installed, even if dpkg lists it.
        let is_file = |path: &Path| host.files.followed(path).is_some_and(|e| matches!(e.kind, Kind::File(_)));
        let listed = world.kube.installed.get(name).and_then(|i| i.get(package));
        if !listed.is_some_and(|p| p.files.iter().all(|f| is_file(&f.path))) {
            new.push(Arc::clone(known));
        }
    }
    let names: Vec<_> = new.iter().map(|p| p.name.as_str()).collect();
    let _ = writeln!(log, "The following NEW packages will be installed:\n  {}", names.join(" "));
    let _ = writeln!(log, "0 upgraded, {} newly installed, 0 to remove and 0 not upgraded.", new.len());
    for package in &new {
        let program = &package.name;
        let version = &package.version;
        if let Err(e) = kube::packages::install(world, name, package) {
            let _ = writeln!(log, "dpkg: error processing archive {program}_{version}_amd64.deb (--unpack):");
            let _ = writeln!(log, " cannot copy extracted data for './usr/bin/{program}': {}", e.words());
            log += "E: Sub-process /usr/bin/dpkg returned an error code (1)\n";
            return Err(Done::failed(100, log));
        }
        let _ = writeln!(log, "Setting up {program} ({version}) ...");
        if !package.enable.is_empty() {
            log += "invoke-rc.d: policy-rc.d denied execution of start.\n";
        }
    }
    Ok(Done { stderr: log, ..Done::default() })
}

pub fn remove(world: &mut World, name: &HostName, manager: Manager, packages: &[String]) -> Result<Done, Done> {
    let Some(host) = world.hosts.get(name).filter(|h| h.program(manager.word()).is_some()) else {
        return Ok(Done::default());
    };
    check_unlocked(host)?;
    let mut log = String::new();
    for package in packages {
        match kube::packages::remove(world, name, package) {
            Ok(None) => {}
            Ok(Some(removed)) => {
                let _ = writeln!(log, "Removing {package} ({}) ...", removed.version);
            }
            Err(e) => {
                let why = "dpkg: error processing package";
                let _ = writeln!(log, "{why} {package} (--remove):\n cannot remove: {}", e.words());
                return Err(Done::failed(100, log));
            }
        }
    }
    Ok(Done { stderr: log, ..Done::default() })
}
