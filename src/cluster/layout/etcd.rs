//! etcd on one host. The defaults are those of the runbook.

use std::{
    fmt,
    path::{Path, PathBuf},
};

/// How etcd is started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EtcdRuns {
    Unit,
    StaticPod,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EtcdLayout {
    pub runs: EtcdRuns,
    /// systemd unit without `.service`. A static pod has none, and then this is the usual name.
    pub unit: String,
    pub unit_file: PathBuf,
    /// Directory that only etcd uses, with its configuration or its certificates.
    pub dir: PathBuf,
    /// File with the flags: an environment file, the unit file or the manifest.
    pub config: PathBuf,
    /// File of `--config-file`. It takes the place of all other flags.
    pub config_file: Option<PathBuf>,
    /// Certificate directory.
    pub pki: PathBuf,
    pub files: EtcdFiles,
    pub data: PathBuf,
    /// Directory of `--wal-dir`. Without one, the write-ahead log is in `member/wal` of the data directory.
    pub wal: Option<PathBuf>,
    /// Directory of `etcd`, `etcdctl` and, if installed, `etcdutl`. For a static pod, it is in the container.
    pub bin: PathBuf,
    /// User and group of etcd's files.
    pub user: String,
}

impl Default for EtcdLayout {
    fn default() -> Self {
        let pki = PathBuf::from("/etc/etcd/ssl");
        Self {
            runs: EtcdRuns::Unit,
            unit: "etcd".into(),
            unit_file: "/etc/systemd/system/etcd.service".into(),
            dir: "/etc/etcd".into(),
            config: "/etc/etcd/etcd.conf".into(),
            config_file: None,
            files: EtcdFiles::usual(&pki),
            pki,
            data: "/var/lib/etcd".into(),
            wal: None,
            bin: "/usr/local/bin".into(),
            user: "etcd".into(),
        }
    }
}

impl EtcdLayout {
    pub fn is_pod(&self) -> bool {
        self.runs == EtcdRuns::StaticPod
    }

    /// `None` unless etcd is a static pod.
    pub fn manifest(&self) -> Option<&PathBuf> {
        self.is_pod().then_some(&self.config)
    }

    /// The file to edit for other flags.
    pub fn flags_file(&self) -> &Path {
        self.config_file.as_ref().unwrap_or(&self.config)
    }

    pub fn ca(&self) -> PathBuf {
        self.files.ca.cert.clone()
    }

    pub fn ca_key(&self) -> PathBuf {
        self.files.ca.key.clone()
    }

    pub fn cert(&self, pair: EtcdPair) -> PathBuf {
        self.files.pair(pair).cert.clone()
    }

    pub fn key(&self, pair: EtcdPair) -> PathBuf {
        self.files.pair(pair).key.clone()
    }
}

/// A certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyPair {
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// Certificates and keys of etcd and its clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EtcdFiles {
    pub ca: KeyPair,
    pub server: KeyPair,
    pub peer: KeyPair,
    pub client: KeyPair,
}

impl EtcdFiles {
    /// The runbook's names, in a directory.
    pub fn usual(pki: &Path) -> Self {
        let pair = |name: &str| KeyPair { cert: pki.join(format!("{name}.crt")), key: pki.join(format!("{name}.key")) };
        Self { ca: pair("ca"), server: pair("server"), peer: pair("peer"), client: pair("client") }
    }

    pub fn pair(&self, pair: EtcdPair) -> &KeyPair {
        match pair {
            EtcdPair::Server => &self.server,
            EtcdPair::Peer => &self.peer,
            EtcdPair::Client => &self.client,
        }
    }

    pub fn all(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.ca, &self.server, &self.peer, &self.client].into_iter().flat_map(|pair| [&pair.cert, &pair.key])
    }
}

/// Certificates of etcd, each with its own key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum EtcdPair {
    /// Server certificate of the client port (2379).
    Server,
    /// Server and client certificate of the peer port (2380).
    Peer,
    /// Client certificate of etcdctl, the apiserver and Calico.
    Client,
}

impl EtcdPair {
    /// In the order in which they are re-issued.
    pub const ALL: [Self; 3] = [Self::Server, Self::Peer, Self::Client];
}

impl fmt::Display for EtcdPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Server => "server",
            Self::Peer => "peer",
            Self::Client => "client",
        })
    }
}
