//! Arguments of operations.

use std::{fmt, path::PathBuf};

use serde::{Deserialize, Serialize};

/// User and group by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    pub user: String,
    pub group: String,
}

impl Owner {
    /// Uses the same name for user and group.
    pub fn both(name: &str) -> Self {
        Self { user: name.into(), group: name.into() }
    }

    pub fn root() -> Self {
        Self::both("root")
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.user, self.group)
    }
}

/// A command of `systemctl`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UnitVerb {
    Start,
    Stop,
    Restart,
    Enable,
    Disable,
    /// Clears the failed state, so that the start limit does not block the next start.
    ResetFailed,
}

impl UnitVerb {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop => "stop",
            Self::Restart => "restart",
            Self::Enable => "enable",
            Self::Disable => "disable",
            Self::ResetFailed => "reset-failed",
        }
    }
}

/// A phase of `kubeadm join`. Those that are not [needed](Self::NEEDED) can be in stored run logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JoinPhase {
    Certificates,
    Kubeconfigs,
    Manifests,
    StartKubelet,
    JoinEtcd,
    WaitForKubelet,
    MarkNode,
}

impl JoinPhase {
    /// The phases that the steps run. Each version since 1.14 can run them on their own.
    pub const NEEDED: [Self; 3] = [Self::Certificates, Self::Kubeconfigs, Self::StartKubelet];

    /// Its name after `kubeadm join phase`.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Certificates => "control-plane-prepare certs",
            Self::Kubeconfigs => "control-plane-prepare kubeconfig",
            Self::Manifests => "control-plane-prepare control-plane",
            Self::StartKubelet => "kubelet-start",
            Self::JoinEtcd => "etcd-join",
            Self::WaitForKubelet => "kubelet-wait-bootstrap",
            Self::MarkNode => "control-plane-join mark-control-plane",
        }
    }
}

/// The container runtime that kubelet uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Runtime {
    /// docker, through the part of kubelet that existed before 1.24.
    Dockershim,
    /// The URL of its socket: `unix://…`.
    Cri(String),
}

impl Runtime {
    /// Its name in kubeadm's configuration.
    pub fn socket(&self) -> &str {
        match self {
            Self::Dockershim => "/var/run/dockershim.sock",
            Self::Cri(socket) => socket,
        }
    }

    /// Its usual systemd unit, if the socket tells it.
    pub fn unit(&self) -> Option<&'static str> {
        ["containerd", "crio", "docker"].into_iter().find(|unit| self.socket().contains(unit))
    }
}

/// Settings for `etcdctl` to reach the member on its own host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdctlAccess {
    /// Directory of `etcdctl`.
    pub bin: PathBuf,
    /// Exactly one URL, `https://…`.
    pub endpoint: String,
    pub ca: PathBuf,
    pub cert: PathBuf,
    pub key: PathBuf,
}
