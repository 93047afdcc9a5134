//! Finds the components that have to restart when a file changes.

use crate::{
    inspect::{Component, Holds, HostSeen},
    remote::Program,
    steps::prelude::*,
};

pub const OF_NODES: [Program; 2] = [Program::Kubelet, Program::Proxy];
pub const SERVERS: [Program; 2] = [Program::Apiserver, Program::Etcd];
pub const LEADERS: [Program; 2] = [Program::ControllerManager, Program::Scheduler];

/// Whether a component's flags, its configuration or its unit name a file.
pub fn uses(seen: &HostSeen, component: &Component, path: &Path) -> bool {
    let needed = seen.needs.as_ref().and_then(|needs| needs.files.get(path));
    component.names(path)
        || is_defined_by(component, path)
        || needed.is_some_and(|file| file.readers.contains(&component.program))
}

/// Whether a file is a component's manifest, its unit, or another source of its flags.
pub fn is_defined_by(component: &Component, path: &Path) -> bool {
    component.source.as_ref().is_some_and(|source| source.path() == path)
}

/// Whether a component has to restart to follow a change of this kind, whatever its version is.
pub fn must_restart(seen: &HostSeen, component: &Component, path: &Path, holds: Holds) -> bool {
    (holds == Holds::HostNames || uses(seen, component, path)) && component.loads(path, holds, None).needs_restart()
}
