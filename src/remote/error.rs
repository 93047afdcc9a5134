//! Errors of operations, connections and reads.

use std::path::PathBuf;

use crate::cluster::HostName;

/// Error of an operation or a connection. `host` is the host that the connection goes to or comes from.
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum RemoteError {
    /// No TCP connection, or no SSH answer in time.
    #[error("{}", tr!("{host}: cannot be reached at {address}: {why}; check that the host is up and that sshd is running", host, address, why))]
    Unreachable { host: HostName, address: String, why: String },
    /// The host key is unknown, and the user has not accepted it. The fingerprint is `SHA256:…`; accepted keys are added
    /// to the file `known_hosts`.
    #[error("{}", tr!("{host}: unknown host key {fingerprint} ({key_type}); compare it with the key on the host, then add it to {known_hosts}, or run banister in a terminal and accept it there", host, fingerprint, key_type, known_hosts))]
    UnknownHostKey { host: HostName, fingerprint: String, key_type: String, known_hosts: String },
    /// The host key differs from the recorded one, or is revoked. `line` is the one that contradicts the presented key.
    #[error("{}", tr!("{host}: the host key has CHANGED: {known_hosts} line {line} does not match {fingerprint}; the host was reinstalled, or an attacker intercepts the connection: find out which before you remove the line", host, known_hosts, line, fingerprint))]
    ChangedHostKey { host: HostName, fingerprint: String, known_hosts: String, line: usize },
    /// The login failed, or the user cannot become root. The reason names the methods that were tried, and a fix.
    #[error("{}", tr!("{host}: login as {user} refused: {why}", host, user, why))]
    Auth { host: HostName, user: String, why: String },
    /// The connection ended during an operation, so the result is unknown.
    #[error("{}", tr!("{host}: connection lost during {what}, so the result is unknown; run again, and banister checks the host first", host, what))]
    Lost { host: HostName, what: String },
    #[error("{}", tr!("{host}: {what} did not finish within {seconds} s", host, what, seconds))]
    Timeout { host: HostName, what: String, seconds: u64 },
    /// A transfer makes no progress.
    #[error("{}", tr!("{host}: no progress for {seconds} s during {what}; check the disk and the load of that host, then run again", host, what, seconds))]
    Stalled { host: HostName, what: String, seconds: u64 },
    /// The operation ran, but its exit status is not 0. Contains the last lines of standard error, cleaned.
    #[error("{}", tr!("{host}: {what} failed with status {status}: {stderr}", host, what, status, stderr))]
    Failed { host: HostName, what: String, status: u32, stderr: String },
    /// Another command still changes something on the host, so this one was not started.
    #[error("{}", tr!("{host}: \"{running}\" is still running, so \"{what}\" was not started; when it has ended, run again", host, running, what))]
    Busy { host: HostName, what: String, running: String },
    /// The host could not connect to a port.
    #[error("{}", tr!("{host}: no connection to {target}: {why}", host, target, why))]
    Dial { host: HostName, target: String, why: String },
    /// The host has answered, but a file is not as it must be.
    #[error(transparent)]
    File(#[from] FileError),
    /// Any other error, for example an answer that cannot be parsed.
    #[error("{host}: {what}: {why}")]
    Unexpected { host: HostName, what: String, why: String },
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

    /// Whether the operation may have taken effect although no answer came.
    pub fn outcome_unknown(&self) -> bool {
        matches!(self, Self::Lost { .. } | Self::Timeout { .. } | Self::Stalled { .. })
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
    #[error("{}", tr!("everyone can write {path} on {host}", path = super::op::list(paths), host))]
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
