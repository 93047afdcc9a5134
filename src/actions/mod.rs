//! Actions of a plan. Each action describes itself and runs itself, so that the screen shows exactly the commands that
//! run.

pub mod apiserver;
pub mod balancer;
pub mod batch;
pub mod conditions;
mod context;
pub mod endpoint;
pub mod etcd;
pub mod handshake;
pub mod issue;
pub mod kube;
pub mod kubeadm;
pub mod lock;
pub mod proxy;
pub mod renew;
pub mod restart;
pub mod run;
pub mod snapshot;
pub mod test_tls;
pub mod tree;
mod undo;
pub mod wait;

use std::{
    fmt,
    net::IpAddr,
    path::{Path, PathBuf},
};

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::{
    cluster::HostName,
    guard::{GuardError, Impact},
    inspect::{Code, Finding},
    remote::{Do, FileError, RemoteError, kube::KubeError},
};
pub use context::{ActionContext, Observer};
pub use lock::Lease;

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
        tr!("everyone can write {path} on {host}", path, host),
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

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ActionProgress {
    /// Line of output or a remark, without control characters.
    Line(String),
    Bytes {
        done: u64,
        total: u64,
    },
    Waiting {
        /// Condition and current state, as text.
        what: String,
        /// Seconds since the start.
        seconds: u64,
        /// Maximum number of seconds.
        deadline: u64,
    },
}

/// Description of an action for the operator.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Shown {
    /// `None` for the operator's machine and for API calls.
    pub host: Option<HostName>,
    /// One line.
    pub title: String,
    /// Exact shell commands, or the API call as text. May be empty.
    pub commands: String,
}

impl Shown {
    /// Host and title on one line.
    pub fn line(&self) -> String {
        self.host.as_ref().map_or_else(|| self.title.clone(), |host| format!("{host}: {}", self.title))
    }
}

pub trait Action: fmt::Debug + Send + Sync {
    fn shown(&self) -> Shown;

    /// Everything that it can stop, replace or delete. The guard refuses an operation that is not among them.
    fn impacts(&self) -> Vec<Impact>;

    /// Runs the action. It must be safe to run it again after an unknown result.
    fn run(&self, cx: &ActionContext) -> impl Future<Output = Result<(), ActionError>> + Send
    where
        Self: Sized;

    /// Whether the action changes etcd's members. If so, the safety check runs again right before it.
    fn changes_membership(&self) -> bool {
        false
    }

    /// Undo action that it runs, if it is part of an undo.
    fn undoes(&self) -> Option<&UndoAction> {
        None
    }
}

/// An action of any type, as a plan holds it.
pub trait AnyAction: Action {
    fn run_boxed<'a>(&'a self, cx: &'a ActionContext) -> BoxFuture<'a, Result<(), ActionError>>;
}

impl<A: Action> AnyAction for A {
    fn run_boxed<'a>(&'a self, cx: &'a ActionContext) -> BoxFuture<'a, Result<(), ActionError>> {
        Box::pin(self.run(cx))
    }
}

/// Undo of a single change: an operation, or one of the few actions that wait or call an API. Holds no file content, so
/// that no secret gets into the run log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "undo", rename_all = "kebab-case")]
pub enum UndoAction {
    /// Removes an etcd member, unless etcd would lose quorum.
    MemberRemove {
        /// Member that gets the request. Never the one to remove.
        host: String,
        /// Name of the member, for display only.
        name: String,
        /// Peer URL that identifies the member.
        peer_url: String,
    },
    Kube(kube::KubeUndo),
    /// Restores the manifest of an apiserver, and waits until the apiserver runs with its old flags. Does not wait if
    /// the manifest was never changed.
    RestoreManifest {
        host: String,
        path: PathBuf,
        backup: PathBuf,
        /// Old flags with their values.
        flags: Vec<(String, String)>,
        address: IpAddr,
        port: u16,
        /// CA certificate of the cluster on this host.
        ca: PathBuf,
        admin_conf: PathBuf,
    },
    /// Restores a certificate, unless it has expired since.
    RestoreCert {
        host: String,
        path: PathBuf,
        backup: PathBuf,
        /// When the old certificate expires, in seconds since the epoch.
        until: i64,
    },
    /// Restarts a component, so that it reads the restored files.
    Restart {
        restart: Box<restart::Restart>,
        /// ID and start time of the process from before the change, which needs no restart.
        unless: (u32, u64),
    },
    /// Restores the configuration of a proxy, and restarts its container if that still sees another file.
    RestoreProxy {
        host: String,
        path: PathBuf,
        backup: PathBuf,
        container: String,
    },
    /// Runs an operation. Its own tag is the one of this enum; serde needs such a variant to be the last one.
    #[serde(untagged)]
    Run {
        host: String,
        #[serde(flatten)]
        op: Do,
    },
}
