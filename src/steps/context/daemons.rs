//! The components of a host that steps start, stop and restart, and their flags.

use crate::{
    actions::{detour::Detour, restart::Daemon},
    inspect::{Component, FlagSource},
    remote::script::processes::Program,
    steps::prelude::*,
};

/// The value that a flag must have.
pub struct NewFlag {
    pub value: String,
    /// `None` if the file has this value already.
    pub edit: Option<Edit>,
}

impl Ctx {
    /// Computes a new value for a flag from its current one. `None` if the file or the flag does not exist. Writing a
    /// manifest restarts its pod; a unit gets the value only at its next start.
    pub async fn set_flag(
        &self,
        step: &About,
        host: &HostName,
        source: &FlagSource,
        name: &str,
        change: impl FnOnce(&str) -> String,
    ) -> Result<Option<NewFlag>> {
        let mut value = None;
        let change_text = |text: &str| {
            let Some(old) = source.flag(text, name)? else { return Ok(text.to_owned()) };
            let new = value.insert(change(&old));
            if *new == old { Ok(text.to_owned()) } else { source.with_flag(text, name, new) }
        };
        let edit = self.edit(step, host, source.path(), change_text).await?;
        Ok(value.map(|value| NewFlag { value, edit }))
    }

    /// `None` if the component runs in a way that only its administrator knows.
    pub fn daemon(&self, node: &Node, component: &Component) -> Option<Daemon> {
        let daemon = Daemon::of(&node.name, component)?;
        Some(if component.program == Program::Apiserver { self.serving(node, daemon) } else { daemon })
    }

    /// An apiserver whose restart leads requests to the others, and ends when it is healthy.
    pub fn serving(&self, node: &Node, apiserver: Daemon) -> Daemon {
        let detours = Detour::around(&self.observed.balancers, &node.name, self.cluster.api_port(node));
        apiserver.serving(self.api_at(node), detours)
    }

    /// The kubelet of a host, also if it is not installed yet.
    pub fn kubelet(&self, host: &HostName) -> Daemon {
        Daemon::unit(host, Program::Kubelet, self.layout(host).kube.kubelet_unit())
    }
}
