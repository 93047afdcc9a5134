//! Operations that banister can run on a host. An operation only says what to do: [`super::script::shell`] renders it as a
//! POSIX shell script, and the practice cluster applies it to its model. The preview and the run use the same value.
//!
//! There are three kinds, by what they may do: [`Look`], [`Do`] and [`Put`].

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use secrecy::{ExposeSecret, SecretSlice, zeroize::Zeroize as _};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;

mod r#do;
mod effect;
mod look;
mod put;

pub use r#do::Do;
pub use effect::{Effect, Service};
pub use look::Look;
pub use put::Put;

pub use crate::pki::{hex, sha256_hex};

/// Bytes that must never be shown, or written to a log or a file: no `Display`, a redacted `Debug`, no `Serialize`.
#[derive(Clone)]
pub struct SecretBytes(Arc<SecretSlice<u8>>);

impl SecretBytes {
    /// Takes the bytes, and wipes them when the last clone is dropped.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self(Arc::new(SecretSlice::from(bytes)))
    }

    pub fn expose(&self) -> &[u8] {
        self.0.expose_secret()
    }

    pub fn len(&self) -> usize {
        self.expose().len()
    }

    pub fn is_empty(&self) -> bool {
        self.expose().is_empty()
    }
}

impl From<Bytes> for SecretBytes {
    /// Wipes the original buffer if nothing else uses it.
    fn from(bytes: Bytes) -> Self {
        let kept = Self::new(bytes.to_vec());
        if let Ok(mut buffer) = bytes.try_into_mut() {
            buffer.as_mut().zeroize();
        }
        kept
    }
}

impl fmt::Debug for SecretBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", tr!("(secret, {length} bytes)", length = self.len()))
    }
}

impl PartialEq for SecretBytes {
    fn eq(&self, other: &Self) -> bool {
        self.expose() == other.expose()
    }
}

impl Eq for SecretBytes {}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Content {
    /// Text that may be shown, for example in a diff.
    Text(String),
    /// A private key or a token: only its length may be shown.
    Secret(SecretBytes),
}

impl Content {
    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Text(t) => t.as_bytes(),
            Self::Secret(s) => s.expose(),
        }
    }

    /// sha256 of the bytes, lower-case hex.
    pub fn sha256(&self) -> String {
        sha256_hex(self.bytes())
    }
}

/// sha256 of a local file of any size, lower-case hex.
pub async fn sha256_of(file: &Path) -> std::io::Result<String> {
    let mut file = tokio::fs::File::open(file).await?;
    let mut sum = ring::digest::Context::new(&ring::digest::SHA256);
    let mut piece = vec![0; 1 << 20];
    loop {
        match file.read(&mut piece).await? {
            0 => return Ok(hex(sum.finish().as_ref())),
            n => sum.update(&piece[..n]),
        }
    }
}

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

/// A phase of `kubeadm join`.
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
    pub const ALL: [Self; 7] = [
        Self::Certificates,
        Self::Kubeconfigs,
        Self::Manifests,
        Self::StartKubelet,
        Self::JoinEtcd,
        Self::WaitForKubelet,
        Self::MarkNode,
    ];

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

/// Any operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Op {
    Look(Look),
    Do(Do),
    Put(Put),
}

impl From<Look> for Op {
    fn from(op: Look) -> Self {
        Self::Look(op)
    }
}

impl From<Do> for Op {
    fn from(op: Do) -> Self {
        Self::Do(op)
    }
}

impl From<Put> for Op {
    fn from(op: Put) -> Self {
        Self::Put(op)
    }
}

impl Op {
    /// Time after which banister stops waiting. For an operation that receives a stream, it starts after the last byte.
    pub fn deadline(&self) -> Duration {
        Duration::from_secs(match self {
            Self::Look(op) => op.deadline(),
            Self::Do(op) => op.deadline(),
            Self::Put(op) => op.deadline(),
        })
    }

    /// Maximum output to keep in memory, in bytes. More is an error, so that output is never cut silently. A listing
    /// needs about 500 bytes per file.
    pub fn most_output(&self) -> usize {
        match self {
            Self::Look(Look::ListEntries { .. }) => 128 << 20,
            Self::Look(Look::Components { .. }) => 4 << 20,
            _ => 32 << 20,
        }
    }

    /// One line for the log; never includes file content.
    pub fn summary(&self) -> String {
        match self {
            Self::Look(op) => op.summary(),
            Self::Do(op) => op.summary(),
            Self::Put(op) => op.summary(),
        }
    }

    /// The content that the script reads from standard input; may be secret.
    pub fn stdin(&self) -> Option<SecretBytes> {
        match self {
            Self::Put(op) => op.stdin(),
            Self::Look(_) | Self::Do(_) => None,
        }
    }
}

pub(super) fn list(paths: &[PathBuf]) -> String {
    paths.iter().map(|p| p.display().to_string()).collect::<Vec<_>>().join(", ")
}

/// A file mode as `chmod` takes it.
fn octal(mode: u32) -> String {
    format!("{mode:04o}")
}

fn join(ports: &[u16]) -> String {
    ports.iter().map(u16::to_string).collect::<Vec<_>>().join(", ")
}
