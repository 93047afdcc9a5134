//! Access to hosts: [`Remote::run`] runs an [`Op`], and [`Remote::dial`] opens a byte stream. Over SSH, these are shell
//! scripts ([`shell`]) and direct-tcpip channels. All TLS connections use `dial`, so they need no open port between the
//! jump host and the cluster. The practice cluster implements the same two methods in memory.

use std::{
    fmt,
    net::IpAddr,
    path::Path,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use async_trait::async_trait;
use bytes::Bytes;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::broadcast,
};

use crate::cluster::HostName;

pub mod busy;
mod cache;
pub mod clean;
pub mod etcd;
pub mod kube;
pub mod lines;
pub mod op;
pub mod script;
pub mod ssh;
pub mod tls;

pub use op::{Content, Do, Look, Op, Put, SecretBytes};

/// A two-way byte stream to a port, as [`Remote::dial`] returns it.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub type BoxStream = Box<dyn Stream>;

/// Address to connect to, as seen from the host that the connection comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Target {
    /// Loopback means the host itself.
    pub address: IpAddr,
    pub port: u16,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", std::net::SocketAddr::new(self.address, self.port))
    }
}

/// A port, and the host to connect from.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Route {
    pub via: HostName,
    pub target: Target,
}

impl Route {
    /// A port of a master, at the master's own address.
    pub fn master(name: &HostName, address: IpAddr, port: u16) -> Self {
        Self { via: name.clone(), target: Target { address, port } }
    }
}

/// Source of a host's standard input.
pub type Reader = Pin<Box<dyn AsyncRead + Send>>;
/// Destination of a host's standard output.
pub type Writer = Pin<Box<dyn AsyncWrite + Send>>;

/// Input, output and deadline for one call of [`Remote::run`].
#[derive(Default)]
pub struct Io {
    /// Standard input, after the operation's own content; for example for [`Put::ReceiveFile`].
    pub stdin: Option<Reader>,
    /// Destination of standard output. `None` means [`Output::stdout`], up to [`Op::most_output`] bytes.
    pub stdout: Option<Writer>,
    /// Receives every line of standard error as it arrives, cleaned with [`clean::line`]. Created by [`lines::lines`].
    pub lines: Option<broadcast::Sender<String>>,
    /// Deadline of the operation; `None` means [`Op::deadline`]. For a transfer, it limits the time without progress,
    /// so that large files can arrive over slow connections.
    pub deadline: Option<Duration>,
}

/// Result of an operation. A non-zero exit status is not an error here: the caller knows what it means.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Output {
    /// 128 + n after signal n.
    pub status: u32,
    /// Raw standard output, unless [`Io::stdout`] gets it; clean it before you show it.
    pub stdout: Bytes,
    /// Last 64 KiB of standard error, cleaned.
    pub stderr: String,
}

impl Output {
    /// Standard output as text; invalid UTF-8 is replaced, but the text is not cleaned.
    pub fn text(&self) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(&self.stdout)
    }

    /// Returns [`RemoteError::Failed`] with the last lines of standard error if the status is not 0.
    pub fn checked(self, host: &HostName, op: &Op) -> Result<Self, RemoteError> {
        if self.status == 0 {
            return Ok(self);
        }
        let what = op.summary();
        let stderr = clean::tail(&self.stderr, 12);
        Err(RemoteError::Failed { host: host.clone(), what, status: self.status, stderr })
    }
}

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
        }
    }

    /// Whether the operation may have taken effect although no answer came.
    pub fn outcome_unknown(&self) -> bool {
        matches!(self, Self::Lost { .. } | Self::Timeout { .. } | Self::Stalled { .. })
    }
}

/// Access to the hosts of a cluster.
#[async_trait]
pub trait Remote: Send + Sync + 'static {
    /// Runs one operation on a host. Every call has a deadline.
    async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, RemoteError>;

    /// Opens a byte stream to a port. The connection comes from the address of host `via`.
    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError>;

    /// Makes a host known that the cluster file does not list.
    fn add_host(&self, _: &crate::cluster::Node) {}

    /// See [`Looking::prepare`].
    async fn prepare(&self, _: &HostName, _: Vec<Look>) -> Option<Asked> {
        None
    }
}

pub type SharedRemote = Arc<dyn Remote>;

/// When a command was sent, and when its answer was there, by the operator's clock.
pub type Asked = (SystemTime, SystemTime);

/// Locks a mutex, even if a thread panicked while it held the lock: the data is always complete.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs an operation without extra input or output; fails if the status is not 0.
pub async fn run_ok(remote: &dyn Remote, host: &HostName, op: &Op) -> Result<Output, RemoteError> {
    remote.run(host, op, Io::default()).await?.checked(host, op)
}

/// The part of a [`Remote`] that can't change a host. Steps have only this, so nothing changes before the
/// operator approves it. Cheap to clone.
#[derive(Clone)]
pub struct Looking(SharedRemote);

impl Looking {
    pub fn new(remote: SharedRemote) -> Self {
        Self(remote)
    }

    /// Runs an operation. A non-zero exit status is not an error.
    pub async fn run(&self, host: &HostName, look: &Look, io: Io) -> Result<Output, RemoteError> {
        self.0.run(host, &look.clone().into(), io).await
    }

    /// Runs an operation; fails if the status is not 0.
    pub async fn ok(&self, host: &HostName, look: &Look) -> Result<Output, RemoteError> {
        run_ok(&*self.0, host, &look.clone().into()).await
    }

    /// Like [`Self::ok`], but returns `None` if the file or object does not exist.
    pub async fn find(&self, host: &HostName, look: &Look) -> Result<Option<Output>, RemoteError> {
        let op = Op::Look(look.clone());
        let out = self.0.run(host, &op, Io::default()).await?;
        if out.status == script::shell::NOT_THERE { Ok(None) } else { out.checked(host, &op).map(Some) }
    }

    /// Reads a private file into memory; `None` if it does not exist.
    pub async fn find_secret(&self, host: &HostName, path: &Path) -> Result<Option<SecretBytes>, RemoteError> {
        let found = self.find(host, &Look::ReadSecret { path: path.to_owned() }).await?;
        Ok(found.map(|out| out.stdout.into()))
    }

    /// Like [`Self::find_secret`], but a missing file is an error.
    pub async fn read_secret(&self, host: &HostName, path: &Path) -> Result<SecretBytes, RemoteError> {
        self.find_secret(host, path).await?.ok_or_else(|| RemoteError::Unexpected {
            host: host.clone(),
            what: path.display().to_string(),
            why: trs!("does not exist; restore it from a backup").into(),
        })
    }

    /// Opens a byte stream to a port. The connection comes from the address of host `via`.
    pub async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        self.0.dial(via, to).await
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownKey {
    pub host: HostName,
    pub address: String,
    /// For example `ssh-ed25519`.
    pub key_type: String,
    /// As `SHA256:…`.
    pub fingerprint: String,
}

/// Questions to the user during a login.
#[async_trait]
pub trait Asker: Send + Sync + 'static {
    /// Asks whether these host keys are correct. Accepted keys are saved, so the question comes only once.
    async fn accept_host_keys(&self, keys: &[UnknownKey]) -> bool;

    /// Asks for a passphrase, a password or a one-time code. Returns `None` without an answer.
    async fn secret(&self, prompt: &str) -> Option<secrecy::SecretString>;
}

/// An [`Asker`] without a user: rejects unknown keys and returns no secrets.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoOperator;

#[async_trait]
impl Asker for NoOperator {
    async fn accept_host_keys(&self, _: &[UnknownKey]) -> bool {
        false
    }

    async fn secret(&self, _: &str) -> Option<secrecy::SecretString> {
        None
    }
}
