//! The [`Remote`] trait, with the input and output of its two methods.

use std::{
    fmt,
    net::IpAddr,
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

use super::{Look, Op, RemoteError, clean};
use crate::cluster::HostName;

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
pub type Stdin = Pin<Box<dyn AsyncRead + Send>>;
/// Destination of a host's standard output.
pub type Stdout = Pin<Box<dyn AsyncWrite + Send>>;

/// Input, output and deadline for one call of [`Remote::run`].
#[derive(Default)]
pub struct Io {
    /// Standard input, after the operation's own content; for example for [`Put::ReceiveFile`](super::Put::ReceiveFile).
    pub stdin: Option<Stdin>,
    /// Destination of standard output. `None` means [`Output::stdout`], up to [`Op::most_output`] bytes.
    pub stdout: Option<Stdout>,
    /// Receives every line of standard error as it arrives, cleaned with [`clean::line`]. Created by [`lines`](super::lines::lines).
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
        let stderr = clean::error_tail(&self.stderr, 12);
        Err(RemoteError::Failed { host: host.clone(), what, status: self.status, stderr })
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

    /// Drops the answers of a host, if this remote keeps any.
    fn forget(&self, _host: &HostName) {}

    /// Allows another login to a host that has refused one, as hosts do while they boot.
    fn allow_login(&self, _: &HostName) {}

    /// See [`Reader::prepare`](super::Reader::prepare).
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
