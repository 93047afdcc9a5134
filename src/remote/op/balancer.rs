//! haproxy, keepalived or kube-vip on a master, or the proxy of a worker, as operations name it.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::Service;
use crate::remote::script::processes::Program;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Balancer {
    pub program: Program,
    /// Its path or name, as its process has it.
    pub executable: String,
    /// The flags with which nginx finds its files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    pub starter: Starter,
    /// Its configuration, in the order in which it is read.
    pub files: Vec<ConfPath>,
}

/// What starts a [`Balancer`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Starter {
    /// systemd unit, without `.service`.
    Unit(String),
    /// Manifest of a static pod.
    Pod(PathBuf),
    /// A static pod or a plain container that is only reloaded, so its manifest does not matter.
    Container,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfPath {
    pub on_host: PathBuf,
    /// Differs in a static pod.
    pub seen_as: PathBuf,
}

impl Balancer {
    pub fn name(&self) -> &'static str {
        self.program.name()
    }

    /// `None` in a container.
    pub fn unit(&self) -> Option<&str> {
        match &self.starter {
            Starter::Unit(unit) => Some(unit),
            Starter::Pod(_) | Starter::Container => None,
        }
    }

    pub(super) fn service(&self) -> Service {
        self.unit().map_or(Service::Pod(self.program), |unit| Service::Unit(unit.to_owned()))
    }
}
