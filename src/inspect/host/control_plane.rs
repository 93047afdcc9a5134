//! The control plane of a master as its files define it now: static pods, units, or some of each.

use super::{Component, Manifests, manifests::has_apiserver, units::UnitFiles};
use crate::{
    cluster::{HostName, KubeLayout},
    remote::{Reader, RemoteError, script::processes::Program},
};

/// The programs that only masters run, besides etcd.
pub const CONTROL_PLANE: [Program; 3] = [Program::Apiserver, Program::ControllerManager, Program::Scheduler];

/// The unit that starts a program of a master, if it is not a pod.
pub fn unit_of(kube: &KubeLayout, program: Program) -> Option<&String> {
    match program {
        Program::Apiserver => kube.units.apiserver.as_ref(),
        Program::ControllerManager => kube.units.manager.as_ref(),
        Program::Scheduler => kube.units.scheduler.as_ref(),
        Program::Proxy => kube.units.proxy.as_ref(),
        _ => None,
    }
}

/// A unit as it would start now. `None` if the host does not have it.
pub async fn read_unit(
    remote: &Reader,
    host: &HostName,
    program: Program,
    name: &str,
) -> Result<Option<Component>, RemoteError> {
    Ok(UnitFiles::find(remote, host, name).await?.map(|files| Component::of_unit(program, name, &files)))
}

pub struct ControlPlane {
    pub manifests: Manifests,
    units: Vec<Component>,
}

impl ControlPlane {
    pub async fn read(remote: &Reader, host: &HostName, kube: &KubeLayout) -> Result<Self, RemoteError> {
        let mut units = Vec::new();
        for program in CONTROL_PLANE {
            if let Some(name) = unit_of(kube, program) {
                units.extend(read_unit(remote, host, program, name).await?);
            }
        }
        Ok(Self { manifests: Manifests::read(remote, host, &kube.manifests).await?, units })
    }

    pub fn is_empty(&self) -> bool {
        self.units.is_empty() && self.manifests.files.is_empty()
    }

    /// A program with the flags of its next start.
    pub fn get(&self, program: Program) -> Option<Component> {
        let pod = || self.manifests.of(program).map(|(manifest, pod)| Component::stopped_pod(program, manifest, pod));
        self.units.iter().find(|unit| unit.program == program).cloned().or_else(pod)
    }
}

/// How far the apiserver of a host is set up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::inspect) enum Presence {
    Absent,
    /// It has a unit that does not start at boot: it is not started yet, or not any more.
    Disabled,
    /// It has a manifest, or a unit that starts at boot.
    Enabled,
}

impl Presence {
    pub async fn read(remote: &Reader, host: &HostName, kube: &KubeLayout) -> Result<Self, RemoteError> {
        if has_apiserver(remote, host, &kube.manifests).await? {
            return Ok(Self::Enabled);
        }
        let Some(unit) = &kube.units.apiserver else { return Ok(Self::Absent) };
        let state = remote.on(host).unit(unit).await?;
        Ok(match state.load.as_str() {
            "loaded" if state.boots() => Self::Enabled,
            "loaded" => Self::Disabled,
            _ => Self::Absent,
        })
    }
}
