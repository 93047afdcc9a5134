//! The one table that says when a component reads a file, and so whether it has to restart after a change.

use std::path::Path;

use super::Component;
use crate::remote::Program;

/// The minor versions of Kubernetes since which an apiserver reloads its serving certificate, and its client certificates.
const RELOADS_SERVING: u32 = 17;
const RELOADS_CLIENT: u32 = 20;

/// What a file holds, or what changes in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holds {
    ServingCertificate,
    /// Any other certificate in a file of its own.
    Certificate,
    /// A private key, with or without its certificate.
    Key,
    /// The set of trusted CAs.
    Cas,
    /// A key that signs or verifies service account tokens.
    TokenKey,
    Kubeconfig,
    /// `/etc/hosts`.
    HostNames,
    /// The addresses of other hosts, in flags or in a configuration file.
    Addresses,
    Settings,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loads {
    AtStart,
    /// A running process needs no restart.
    Continuously,
    OnSignal,
    /// It depends on the version or on the use of the file. A rollout restarts such a reader, but a check does not report it.
    Unknown,
}

impl Loads {
    pub fn needs_restart(self) -> bool {
        matches!(self, Self::AtStart | Self::Unknown)
    }
}

impl Component {
    /// When it reads a file. `minor` is its minor version of Kubernetes, if that is known.
    pub fn loads(&self, path: &Path, holds: Holds, minor: Option<u32>) -> Loads {
        let reloads = |since| minor.is_some_and(|minor| minor >= since) && !self.mounts_alone(path);
        match (self.program, holds) {
            (Program::Containerd | Program::Dockerd | Program::Crio, _) => Loads::OnSignal,
            (program, _) if Program::BALANCERS.contains(&program) => Loads::OnSignal,
            (Program::Etcd, Holds::Cas) | (_, Holds::Kubeconfig | Holds::TokenKey | Holds::Settings) => Loads::AtStart,
            // etcd reads its certificates at each handshake, and ignores its list of members while it has data.
            (Program::Etcd, _) | (Program::Apiserver, Holds::HostNames) => Loads::Continuously,
            (Program::Apiserver, Holds::ServingCertificate) if reloads(RELOADS_SERVING) => Loads::Continuously,
            (Program::Apiserver, Holds::Certificate) if reloads(RELOADS_CLIENT) => Loads::Continuously,
            _ => Loads::Unknown,
        }
    }
}
