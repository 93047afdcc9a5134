//! Errors of operations, connections and reads.

use std::{fmt, path::PathBuf};

use crate::cluster::HostName;

/// Error of an operation or a connection. `host` is the host that the connection goes to or comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoteError {
    /// No TCP connection, or no SSH answer in time.
    Unreachable {
        host: HostName,
        address: String,
        why: String,
    },
    /// The host key is unknown, and the user has not accepted it. The fingerprint is `SHA256:…`; accepted keys are added
    /// to the file `known_hosts`.
    UnknownHostKey {
        host: HostName,
        fingerprint: String,
        key_type: String,
        known_hosts: String,
    },
    /// The host key differs from the recorded one, or is revoked. `line` is the one that contradicts the presented key.
    ChangedHostKey {
        host: HostName,
        fingerprint: String,
        known_hosts: String,
        line: usize,
    },
    /// The login failed, or the user cannot become root. The reason names the methods that were tried.
    Auth {
        host: HostName,
        user: String,
        why: String,
        fix: String,
    },
    /// The connection ended during an operation, so the result is unknown.
    Lost {
        host: HostName,
        what: String,
    },
    Timeout {
        host: HostName,
        what: String,
        seconds: u64,
    },
    /// A transfer makes no progress.
    Stalled {
        host: HostName,
        what: String,
        seconds: u64,
    },
    /// The operation ran, but its exit status is not 0. Contains the last lines of standard error, cleaned.
    Failed {
        host: HostName,
        what: String,
        status: u32,
        stderr: String,
    },
    /// Another command still changes something on the host, so this one was not started.
    Busy {
        host: HostName,
        what: String,
        running: String,
    },
    /// The host tried to connect to a port, and failed. A failure of SSH itself is a different error.
    Dial {
        host: HostName,
        target: String,
        why: String,
    },
    /// The host has answered, but a file is not as it must be.
    File(FileError),
    /// Any other error, for example an answer that cannot be parsed.
    Unexpected {
        host: HostName,
        what: String,
        why: String,
    },
}

impl RemoteError {
    pub fn host(&self) -> &HostName {
        match self {
            Self::Unreachable { host, .. }
            | Self::UnknownHostKey { host, .. }
            | Self::ChangedHostKey { host, .. }
            | Self::Auth { host, .. }
            | Self::Lost { host, .. }
            | Self::Timeout { host, .. }
            | Self::Stalled { host, .. }
            | Self::Failed { host, .. }
            | Self::Busy { host, .. }
            | Self::Dial { host, .. }
            | Self::Unexpected { host, .. } => host,
            Self::File(error) => error.host(),
        }
    }

    /// What went wrong, without the host before it.
    pub fn what(&self) -> String {
        match self {
            Self::Unreachable { address, why, .. } => tr!("cannot be reached at {address}: {why}", address, why),
            Self::UnknownHostKey { fingerprint, key_type, .. } => {
                tr!("unknown host key {fingerprint} ({key_type})", fingerprint, key_type)
            }
            Self::ChangedHostKey { known_hosts, line, fingerprint, .. } => tr!(
                "the host key has CHANGED: {known_hosts} line {line} does not match {fingerprint}",
                known_hosts,
                line,
                fingerprint
            ),
            Self::Auth { user, why, .. } => tr!("login as {user} refused: {why}", user, why),
            Self::Lost { what, .. } => tr!("connection lost during {what}, so the result is unknown", what),
            Self::Timeout { what, seconds, .. } => tr!("{what} did not finish within {seconds} s", what, seconds),
            Self::Stalled { seconds, what, .. } => tr!("no progress for {seconds} s during {what}", seconds, what),
            Self::Failed { what, status, stderr, .. } if stderr.is_empty() => {
                tr!("{what} failed with status {status}", what, status)
            }
            Self::Failed { what, status, stderr, .. } => {
                tr!("{what} failed with status {status}: {stderr}", what, status, stderr)
            }
            Self::Busy { running, what, .. } => {
                tr!("\"{running}\" is still running, so \"{what}\" was not started", running, what)
            }
            Self::Dial { target, why, .. } => tr!("cannot connect to {target}: {why}", target, why),
            Self::File(error) => error.to_string(),
            Self::Unexpected { what, why, .. } => format!("{what}: {why}"),
        }
    }

    /// What the user can do about it, if the error tells that.
    pub fn fix(&self) -> Option<String> {
        Some(match self {
            Self::Unreachable { .. } => tr!("check that the host is up and that sshd is running"),
            Self::UnknownHostKey { known_hosts, .. } => tr!(
                "compare it with the key on the host, then add it to {known_hosts}, or run banister in a terminal and accept it there",
                known_hosts
            ),
            Self::ChangedHostKey { .. } => {
                tr!("either the host was reinstalled or an attacker is intercepting the connection: find out which \
                 before you remove the line")
            }
            Self::Lost { .. } => tr!("run again; banister will check the host first"),
            Self::Stalled { .. } => tr!("check the disk and the load of that host, then run again"),
            Self::Busy { .. } => tr!("wait for it to finish, then run again"),
            Self::Auth { fix, .. } => fix.clone(),
            Self::Timeout { .. }
            | Self::Failed { .. }
            | Self::Dial { .. }
            | Self::File(_)
            | Self::Unexpected { .. } => return None,
        })
    }

    /// Whether the operation may have taken effect although no answer came.
    pub fn outcome_unknown(&self) -> bool {
        matches!(self, Self::Lost { .. } | Self::Timeout { .. } | Self::Stalled { .. })
    }
}

impl fmt::Display for RemoteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = self.host();
        let what = self.what();
        f.write_str(&match (self, self.fix()) {
            (Self::File(_), _) => what,
            (_, Some(fix)) => tr!("{host}: {what}; {fix}", host, what, fix),
            (_, None) => tr!("{host}: {what}", host, what),
        })
    }
}

impl std::error::Error for RemoteError {}

impl From<FileError> for RemoteError {
    fn from(error: FileError) -> Self {
        Self::File(error)
    }
}

/// A file that [`HostReader`](super::HostReader) cannot use.
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum FileError {
    #[error("{}", tr!("{host}: {path} does not exist; restore it from a backup, or fix the path in the cluster file", host, path = path.display()))]
    Missing { host: HostName, path: PathBuf },
    #[error("{}", tr!("{host}: {path} is not UTF-8 text; fix it, then run again", host, path = path.display()))]
    NotText { host: HostName, path: PathBuf },
    #[error("{host}:{}: {why}", path.display())]
    NotCert { host: HostName, path: PathBuf, why: String },
    /// Everyone can write these files.
    #[error("{}", tr!("{path} on {host} is world-writable", path = super::op::list(paths), host))]
    OpenToAll { host: HostName, paths: Vec<PathBuf> },
}

impl FileError {
    pub fn host(&self) -> &HostName {
        match self {
            Self::Missing { host, .. }
            | Self::NotText { host, .. }
            | Self::NotCert { host, .. }
            | Self::OpenToAll { host, .. } => host,
        }
    }
}
