//! The components of a host that steps start, stop and restart.

use crate::{actions::restart::Daemon, inspect::Component, remote::script::processes::Program, steps::prelude::*};

impl Ctx {
    /// `None` if the component runs in a way that only its administrator knows.
    pub fn daemon(&self, node: &Node, component: &Component) -> Option<Daemon> {
        let daemon = Daemon::of(&node.name, component)?;
        Some(if component.program == Program::Apiserver { daemon.serving(self.api_at(node)) } else { daemon })
    }

    /// The kubelet of a host, also if it is not installed yet.
    pub fn kubelet(&self, host: &HostName) -> Daemon {
        Daemon::unit(host, Program::Kubelet, self.layout(host).kube.kubelet_unit())
    }
}
