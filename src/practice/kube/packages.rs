//! Packages of the distribution, and their installation.

use std::{path::PathBuf, sync::Arc, time::Duration};

use bytes::Bytes;
use serde::Deserialize;

use crate::{
    cluster::HostName,
    practice::{
        files::{Entry, Errno, Kind},
        host::Host,
        scenario::FileSpec,
        units,
        world::World,
    },
    remote::op::{Owner, UnitVerb},
};

/// Time to download and unpack one package.
pub const INSTALL: Duration = Duration::from_secs(3);

/// Package in its only available version.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Package {
    pub name: String,
    pub version: String,
    /// Units that the installation enables, as Debian's packages do.
    #[serde(default)]
    pub enable: Vec<String>,
    pub files: Vec<PackageFile>,
}

#[derive(Debug, Deserialize)]
#[serde(from = "FileSpec")]
pub struct PackageFile {
    pub path: PathBuf,
    pub mode: u32,
    pub bytes: Bytes,
}

/// Writes the files of a package, dated `ago` seconds back.
pub fn unpack(host: &mut Host, package: &Package, ago: i64) {
    for file in &package.files {
        let kind = Kind::File(file.bytes.clone());
        host.files.lay(
            &file.path,
            Entry {
                kind,
                mode: file.mode,
                owner: Owner::root(),
                mtime: host.files.now - jiff::SignedDuration::from_secs(ago),
            },
        );
    }
}

/// Installs a package. Enables its units, but does not start them, because `policy-rc.d` forbids it.
pub fn install(world: &mut World, name: &HostName, package: &Arc<Package>) -> Result<(), Errno> {
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    host.files.writable()?;
    let size: u64 = package.files.iter().map(|f| f.bytes.len() as u64).sum();
    if host.files.free < size.max(1) {
        return Err(Errno::NoSpace);
    }
    host.files.free -= size;
    unpack(host, package, 0);
    units::daemon_reload(host);
    for unit in &package.enable {
        units::systemctl(world, name, UnitVerb::Enable, unit);
    }
    world.kube.installed.entry(name.clone()).or_default().insert(package.name.clone(), Arc::clone(package));
    Ok(())
}

/// Stops and disables the units of a package, and removes its files. Returns `None` if it is not installed.
pub fn remove(world: &mut World, name: &HostName, package: &str) -> Result<Option<Arc<Package>>, Errno> {
    let (Some(host), Some(installed)) = (world.hosts.get(name), world.kube.installed.get_mut(name)) else {
        return Ok(None);
    };
    if installed.contains_key(package) {
        host.files.writable()?;
    }
    let Some(package) = installed.remove(package) else { return Ok(None) };
    for unit in &package.enable {
        units::systemctl(world, name, UnitVerb::Stop, unit);
        units::systemctl(world, name, UnitVerb::Disable, unit);
    }
    if let Some(host) = world.hosts.get_mut(name) {
        for file in &package.files {
            host.files.remove(&file.path)?;
        }
        units::daemon_reload(host);
    }
    Ok(Some(package))
}
