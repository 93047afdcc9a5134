//! Reads the components of a host: its processes, and the units and manifests that start them.

use std::path::PathBuf;

use futures::future::try_join_all;
use serde_json::Value;

use super::{
    Component, Manifests, Runs,
    answer::or_default,
    units::{self, UnitFiles},
};
use crate::{
    cluster::{HostName, KubeLayout, Layout},
    formats::yaml,
    remote::{Look, Reader, RemoteError, script::processes::Program},
};

/// Programs that can be static pods.
pub const POD_PROGRAMS: [Program; 4] =
    [Program::Etcd, Program::Apiserver, Program::ControllerManager, Program::Scheduler];

/// kubelet's unit from a package, and the files that its units most often name.
const PACKAGED_KUBELET: &str = "/usr/lib/systemd/system/kubelet.service";
const KUBELET_SETTINGS: [&str; 5] = [
    "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf",
    "/var/lib/kubelet/kubeadm-flags.env",
    "/etc/default/kubelet",
    "/etc/sysconfig/kubelet",
    "/etc/kubernetes/kubelet",
];

/// The components of one host: those that run, then those that are only installed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Components {
    all: Vec<Component>,
    /// Directory of the static pods, if kubelet's settings name one.
    pub static_pods: Option<PathBuf>,
}

impl From<Vec<Component>> for Components {
    fn from(mut all: Vec<Component>) -> Self {
        all.shrink_to_fit();
        Self { all, static_pods: None }
    }
}

impl Components {
    /// Reads all of them. `likely` tells where to look for those that do not run.
    pub async fn read(remote: &Reader, host: &HostName, likely: &Layout) -> Result<Self, RemoteError> {
        let mut all = read_processes(remote, host).await?;
        add_units(remote, host, likely, &mut all).await?;
        let static_pods = static_pod_dir(remote, host, &all).await?;
        let dir = static_pods.as_ref().unwrap_or(&likely.kube.manifests);
        let manifests = Manifests::read_with_parked(remote, host, dir).await?;
        find_manifests(&mut all, &manifests);
        drop_proxy_pods(&mut all);
        for program in POD_PROGRAMS {
            let runs = |c: &Component| c.program == program && matches!(c.runs, Runs::StaticPod(_));
            if let Some((manifest, pod)) = manifests.of(program)
                && !all.iter().any(runs)
            {
                all.push(Component::stopped_pod(program, manifest, pod));
            }
        }
        read_config_files(remote, host, &mut all).await?;
        Ok(Self { all, static_pods })
    }

    pub fn iter(&self) -> impl Iterator<Item = &Component> {
        self.all.iter()
    }

    /// Treats these programs as not installed.
    pub fn forget(&mut self, programs: &[Program]) {
        self.all.retain(|component| !programs.contains(&component.program));
    }

    pub fn running(&self) -> impl Iterator<Item = &Component> + Clone {
        self.all.iter().filter(|component| component.is_running())
    }

    /// Whether a process of this program runs, no matter who has started it.
    pub fn runs(&self, program: Program) -> bool {
        self.running().any(|component| component.program == program)
    }

    /// The host's own components with this program, running or not.
    pub fn of(&self, program: Program) -> impl DoubleEndedIterator<Item = &Component> {
        self.all.iter().filter(move |component| component.program == program && component.is_own())
    }

    /// The host's own component with this program. One that runs comes first, then a static pod.
    pub fn get(&self, program: Program) -> Option<&Component> {
        self.of(program).min_by_key(|c| (!c.is_running(), !matches!(c.runs, Runs::StaticPod(_))))
    }
}

/// Reads only the components that run now. This needs fewer commands than [`Components::read`].
pub async fn read_running(remote: &Reader, host: &HostName) -> Result<Vec<Component>, RemoteError> {
    let mut running = read_processes(remote, host).await?;
    if running.iter().any(Component::can_be_static) {
        // Its pods continue when a kubelet ends, for example because its certificate has expired.
        let dir = static_pod_dir(remote, host, &running).await?.unwrap_or_else(|| KubeLayout::default().manifests);
        find_manifests(&mut running, &Manifests::read(remote, host, &dir).await?);
    }
    drop_proxy_pods(&mut running);
    read_config_files(remote, host, &mut running).await?;
    Ok(running)
}

async fn read_config_files(remote: &Reader, host: &HostName, components: &mut [Component]) -> Result<(), RemoteError> {
    for component in components {
        read_config_file(remote, host, component).await?;
    }
    Ok(())
}

/// Adds the flags in etcd's `--config-file`, if it has one. Returns whether all of its flags are known now.
pub(in crate::inspect) async fn read_config_file(
    remote: &Reader,
    host: &HostName,
    component: &mut Component,
) -> Result<bool, RemoteError> {
    let Some(path) = component.config_file() else { return Ok(true) };
    let text = or_default(remote.on(host).lossy_text(&path).await)?;
    Ok(text.is_some_and(|text| component.add_config_file(&text)))
}

/// First questions of [`Components::read`], for [`Reader::prepare`].
pub(super) fn first_looks(likely: &Layout) -> Vec<Look> {
    let places = usual_units(likely).into_iter().map(|unit| Look::Stat { paths: units::places(&unit.name) });
    let mut looks: Vec<_> = places.collect();
    looks.extend(units::first_looks(&likely.etcd.unit_file));
    looks.extend(units::first_looks(&likely.kube.kubelet_unit_file));
    looks.push(Look::ListDir { dir: likely.kube.manifests.clone() });
    // Each of these is named by the one before, so a right guess saves several round trips.
    looks.extend(units::first_looks(PACKAGED_KUBELET.as_ref()));
    let pods = POD_PROGRAMS
        .iter()
        .flat_map(|pod| ["yaml", "json"].map(|end| likely.kube.manifests.join(pod.name()).with_extension(end)));
    looks.extend(KUBELET_SETTINGS.iter().map(PathBuf::from).chain(pods).map(|path| Look::ReadFile { path }));
    looks
}

async fn read_processes(remote: &Reader, host: &HostName) -> Result<Vec<Component>, RemoteError> {
    let all = remote.on(host).processes(&Program::ALL).await?.into_iter();
    Ok(all.filter(|process| !Program::BALANCERS.contains(&process.program)).map(Component::from).collect())
}

/// A unit that can start a program.
#[derive(PartialEq)]
struct UnitOf {
    program: Program,
    name: String,
}

fn usual_units(likely: &Layout) -> Vec<UnitOf> {
    let name = |program: Program| match program {
        Program::Etcd => likely.etcd.unit.clone(),
        Program::Kubelet => likely.kube.kubelet_unit(),
        other => other.name().to_owned(),
    };
    let programs = POD_PROGRAMS.into_iter().chain([Program::Kubelet]);
    programs.map(|program| UnitOf { program, name: name(program) }).collect()
}

/// Reads the units of the control plane and of kubelet, and adds those that do not run.
async fn add_units(
    remote: &Reader,
    host: &HostName,
    likely: &Layout,
    components: &mut Vec<Component>,
) -> Result<(), RemoteError> {
    let mut units = usual_units(likely);
    for component in components.iter() {
        let Runs::Unit(name) = &component.runs else { continue };
        let unit = UnitOf { program: component.program, name: name.clone() };
        if units.iter().any(|usual| usual.program == unit.program) && !units.contains(&unit) {
            units.push(unit);
        }
    }
    let found = try_join_all(units.iter().map(|unit| UnitFiles::find(remote, host, &unit.name))).await?;
    for (UnitOf { program, name }, files) in units.into_iter().zip(found) {
        let Some(files) = files else { continue };
        let runs = Runs::Unit(name.clone());
        match components.iter_mut().find(|c| c.program == program && c.runs == runs) {
            Some(running) => running.set_unit(&files),
            None => components.extend(Component::stopped_unit(program, &name, &files)),
        }
    }
    Ok(())
}

/// Gives each process in a static pod its manifest.
fn find_manifests(components: &mut [Component], manifests: &Manifests) {
    for component in components.iter_mut().filter(|component| component.can_be_static()) {
        if let Some((manifest, pod)) = manifests.started(component.program, &component.flags) {
            component.set_manifest(manifest, pod);
        }
    }
}

/// The kube-proxy of a DaemonSet has a token, and no files on the host.
fn drop_proxy_pods(components: &mut Vec<Component>) {
    components.retain(|component| component.program != Program::Proxy || component.is_managed());
}

/// Directory of the static pods, from kubelet's flags or its configuration file. A flag wins.
async fn static_pod_dir(
    remote: &Reader,
    host: &HostName,
    components: &[Component],
) -> Result<Option<PathBuf>, RemoteError> {
    let Some(kubelet) = components.iter().find(|c| c.program == Program::Kubelet && c.is_managed()) else {
        return Ok(None);
    };
    if let Some(dir) = kubelet.file("pod-manifest-path") {
        return Ok(Some(dir));
    }
    let Some(path) = kubelet.file("config") else { return Ok(None) };
    let config = or_default(remote.on(host).bytes(&path).await)?;
    Ok(config.as_deref().and_then(static_pod_path))
}

fn static_pod_path(config: &[u8]) -> Option<PathBuf> {
    let config: Value = yaml::parse(std::str::from_utf8(config).ok()?).ok()?;
    config["staticPodPath"].as_str().map(PathBuf::from).filter(|path| path.is_absolute())
}

#[cfg(test)]
mod tests;
