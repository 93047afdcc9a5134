//! A host of the cluster.

use std::{fmt, net::IpAddr, path::PathBuf, sync::Arc};

/// Short name of a host, such as `master04`: a valid DNS label, unique in the file.
///
/// It is the system hostname, the name of a new etcd member and, together with the domain, the Kubernetes node name.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct HostName(Arc<str>);

impl HostName {
    /// Does not check the name: [`file`](super::file) does that.
    pub fn new(name: impl AsRef<str>) -> Self {
        Self(Arc::from(name.as_ref()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// For a removed master whose name a new one takes. No name in a file has a dot.
    #[must_use]
    pub fn old(&self) -> Self {
        Self::new(format!("{self}.old"))
    }

    /// The name in the cluster file and in the cluster; see [`Self::old`].
    pub fn plain(&self) -> &str {
        self.0.strip_suffix(".old").unwrap_or(&self.0)
    }
}

impl AsRef<Self> for HostName {
    fn as_ref(&self) -> &Self {
        self
    }
}

impl fmt::Display for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Role {
    /// A master that is already part of the cluster.
    Existing,
    /// A host that will become a master, or a host of an external etcd.
    New,
    /// A master, or a host of an external etcd, that the cluster file removes.
    Removed,
    /// Runs etcd for masters that do not run it themselves.
    Etcd,
    Worker,
}

/// A host of the cluster file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: HostName,
    /// Address for the other hosts, and for SSH unless `ssh.host` is set.
    pub address: IpAddr,
    pub role: Role,
    /// Note of the operator, shown next to the name. Can contain wide characters.
    pub comment: Option<String>,
    /// Settings that override those of the file for this host.
    pub ssh: SshSettings,
}

impl Node {
    /// Its address in the network for SSH, if that is another one. kubelet can register with it.
    pub fn ssh_address(&self) -> Option<IpAddr> {
        self.ssh.host.as_ref()?.parse().ok()
    }
}

impl AsRef<HostName> for Node {
    fn as_ref(&self) -> &HostName {
        &self.name
    }
}

/// `host:port`, with brackets around an IPv6 address.
pub fn host_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// SSH settings. `None` means the value from the user's own SSH config and agent (`ssh -G`).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SshSettings {
    /// Name or address to connect to, instead of the node's address.
    pub host: Option<String>,
    pub user: Option<String>,
    pub port: Option<u16>,
    /// Private key file, with `~` already expanded.
    pub identity: Option<PathBuf>,
    /// `~` is already expanded.
    pub known_hosts: Option<PathBuf>,
    /// Bastions as `[user@]host[:port]`, separated by commas, or `none`.
    pub jump: Option<String>,
    /// A host in the user's SSH config whose `ProxyCommand`, keys, certificates and agent apply too.
    pub like: Option<String>,
    /// Whether to use `sudo` after login, for a user other than root.
    pub sudo: Option<bool>,
}
