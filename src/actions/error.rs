//! The error of actions, checks and verifications.

use std::path::{Path, PathBuf};

use crate::{
    cluster::HostName,
    guard::GuardError,
    inspect::{Code, Finding},
    remote::{FileError, RemoteError, etcd::EtcdError, kube::KubeError},
};

/// Error of an action, a check or a verification. The message ends with the fix.
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum ActionError {
    #[error(transparent)]
    Remote(RemoteError),
    /// etcd refused a request or did not answer.
    #[error("{}", tr!("etcd on {host}: {why}", host, why))]
    Etcd {
        host: HostName,
        /// Error of etcd, and the fix.
        why: String,
    },
    #[error(transparent)]
    Kube(#[from] KubeError),
    /// A file on the operator's machine can't be used.
    #[error("{}: {why}", path.display())]
    Local {
        path: PathBuf,
        /// Cause and fix.
        why: String,
    },
    #[error("{what}: {why}")]
    Pki {
        /// Certificate or key, with its host.
        what: String,
        /// Cause and fix.
        why: String,
    },
    /// A check found a different state than expected.
    #[error("{0}")]
    NotVerified(String),
    /// This run does not hold the cluster lock, or has lost it.
    #[error("{0}")]
    Lock(String),
    /// Blockers of a safety check.
    #[error("{}", tr!("blocked: {what}", what = _0.iter().map(|f| f.what.as_str()).collect::<Vec<_>>().join("; ")))]
    Blocked(Vec<Finding>),
}

impl ActionError {
    /// Whether this run must not change any host now.
    pub fn forbids_changes(&self) -> bool {
        matches!(self, Self::Lock(_)) || self.is_refusal()
    }

    /// Whether a host has not answered. That tells nothing about the change itself.
    pub fn is_silence(&self) -> bool {
        matches!(self, Self::Remote(error) if error.outcome_unknown() || matches!(error, RemoteError::Unreachable { .. }))
    }

    /// Whether the guard has refused.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Blocked(findings) if findings.iter().any(|finding| finding.code == Code::StepGuard))
    }
}

impl From<RemoteError> for ActionError {
    fn from(error: RemoteError) -> Self {
        match error {
            RemoteError::File(error) => error.into(),
            error => Self::Remote(error),
        }
    }
}

impl From<EtcdError> for ActionError {
    fn from(error: EtcdError) -> Self {
        Self::Etcd { host: HostName::new("cluster"), why: error.to_string() }
    }
}

impl From<FileError> for ActionError {
    fn from(error: FileError) -> Self {
        match error {
            FileError::OpenToAll { host, paths } => {
                Self::Blocked(paths.iter().map(|path| everyone_can_write(&host, path)).collect())
            }
            error => Self::NotVerified(error.to_string()),
        }
    }
}

fn everyone_can_write(host: &HostName, path: &Path) -> Finding {
    let path = path.display();
    Finding::block(
        Some(host),
        tr!("{path} on {host} is world-writable", path, host),
        trs!("any local user could change it and become root"),
        tr!("check its content, run `chmod o-w {path}` on {host}, then run again", path, host),
    )
}

impl From<GuardError> for ActionError {
    fn from(error: GuardError) -> Self {
        match error {
            GuardError::Refused(findings) => Self::Blocked(findings),
            GuardError::Remote(error) => error.into(),
            GuardError::Kube(error) => Self::Kube(error),
        }
    }
}

/// Returns the error of a check that found another state than expected.
pub fn fail<T>(why: impl Into<String>) -> Result<T, ActionError> {
    Err(ActionError::NotVerified(why.into()))
}
