//! The cluster file, parsed and checked. [`file`] does all checks, so other modules can rely on valid values.

use std::{fmt, net::IpAddr, path::PathBuf, sync::Arc};

use crate::lang::Lang;

pub mod backup_name;
mod change;
pub mod file;
mod layout;

pub use backup_name::BackupName;
pub use change::Change;
pub use layout::{
    CalicoLayout, EtcdFiles, EtcdKeys, EtcdLayout, EtcdPair, EtcdRuns, Installed, KeyPair, Keys, KubeKeys, KubeLayout,
    Layout, Layouts, Ports, is_shared_dir,
};

/// Short name of a host, such as `master04`: a valid DNS label, unique in the file.
///
/// It is the system hostname, the name of a new etcd member and, together with the domain, the Kubernetes node name.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct HostName(Arc<str>);

impl HostName {
    /// Does not check the name: [`file`] does that.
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
    /// A host that will become a master.
    New,
    /// A master that the cluster file removes.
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

impl AsRef<HostName> for Node {
    fn as_ref(&self) -> &HostName {
        &self.name
    }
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
    /// Bastion host as `[user@]host[:port]`.
    pub jump: Option<String>,
    /// Whether to use `sudo` after login, for a user other than root.
    pub sudo: Option<bool>,
}

/// Firewall and SELinux on new masters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum FirewallChoice {
    /// Stop and disable firewalld, and set SELinux to permissive, also after a reboot.
    #[default]
    Disable,
    /// Keep both on, and open the ports of the control plane.
    OpenPorts,
    /// Change neither. If a port is blocked, the TLS test fails.
    Keep,
}

/// Source of the etcd binaries for new masters.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum BinarySource {
    /// Copied from the first existing master, so the version is the same.
    #[default]
    Existing,
    /// A release tarball on the operator's machine.
    Tarball {
        /// `~` is already expanded.
        path: PathBuf,
        /// Expected checksum in lower-case hex.
        sha256: String,
    },
}

/// Source of docker, kubelet and kubectl for new masters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum PackageChoice {
    /// Keeps installed programs if their version is right. Otherwise copies them from an existing master if they belong
    /// to no package there, or else uses the package manager.
    #[default]
    Auto,
    /// The distribution's package manager, with exactly the versions of the existing masters.
    Repository,
    /// Binaries (and units) copied from an existing master.
    Copy,
    /// Install nothing: the right versions must already be there.
    Preinstalled,
}

/// A remark about a valid file, for example about an even number of masters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// Starts at 1. `None` if the remark concerns no single line.
    pub line: Option<usize>,
    pub text: String,
}

/// A valid cluster file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Cluster {
    pub path: PathBuf,
    pub name: String,
    /// DNS domain. The Kubernetes name of a node is `NAME.DOMAIN`.
    pub domain: Option<String>,
    /// Host and port that kubeadm's `controlPlaneEndpoint` must have. `None` keeps it as it is.
    pub endpoint: Option<(String, u16)>,
    /// Settings for all hosts.
    pub ssh: SshSettings,
    /// Masters of the file. All of them count as existing until [`Cluster::adding`] is called.
    pub masters: Change<Node>,
    /// Existing masters whose scale-out has steps left. The preflight check finds them.
    pub unfinished: Vec<HostName>,
    /// Hosts that discovery has only found in data that tenants or workers can write. Empty for a cluster file.
    pub unconfirmed: Vec<HostName>,
    /// Hosts that only run etcd. If there are any, the masters do not run it.
    pub etcd_hosts: Vec<Node>,
    pub workers: Vec<Node>,
    /// Read them with [`Cluster::layout`]. The preflight check finds them.
    pub layouts: Layouts,
    pub ports: Ports,
    /// Directory for dated backups on each existing master. Default `/root/backup`.
    pub backup_dir: PathBuf,
    pub firewall: FirewallChoice,
    pub binaries: BinarySource,
    pub packages: PackageChoice,
    /// Number of workers to change at a time, after the first one. `None` means a tenth of all workers.
    pub worker_batch: Option<usize>,
    /// Whether the hostname of a new master is set to its name. Default true.
    pub set_hostname: bool,
    /// Lifetime of re-issued certificates. `None` keeps the lifetime of the current certificate.
    pub lifetime_days: Option<u32>,
    /// Language of the screens. `None` means the language of the locale.
    pub lang: Option<Lang>,
    /// Whether quorum changes need the approval of a second person. Default false.
    pub two_person_approval: bool,
    /// Whether etcd's static pods may restart to lose removed members from `--initial-cluster`.
    pub restart_etcd: bool,
    pub notices: Vec<Notice>,
}

impl Cluster {
    /// The same cluster, with the masters that are not part of it yet as new ones.
    #[must_use]
    pub fn adding(mut self, is_new: impl Fn(&Node) -> bool) -> Self {
        let all = std::mem::take(&mut self.masters.keep).into_iter().chain(std::mem::take(&mut self.masters.add));
        for mut node in all {
            let new = is_new(&node);
            node.role = if new { Role::New } else { Role::Existing };
            if new { &mut self.masters.add } else { &mut self.masters.keep }.push(node);
        }
        self
    }

    /// The same cluster with the [`Self::unfinished`] masters as new ones, for the remaining steps and for their undo.
    #[must_use]
    pub fn resuming(&self) -> Self {
        self.clone().adding(|node| node.role == Role::New || self.unfinished.contains(&node.name))
    }

    /// The same cluster without the masters that are not part of it yet, and without those that are removed.
    #[must_use]
    pub fn as_it_is(&self) -> Self {
        Self { masters: Change::none(self.masters.keep.clone()), ..self.clone() }
    }

    /// All hosts: existing masters, new masters, etcd hosts, then workers, in the order of the file.
    pub fn hosts(&self) -> impl Iterator<Item = &Node> {
        self.masters.all().chain(&self.etcd_hosts).chain(&self.workers)
    }

    /// Hosts whose etcd stays part of the cluster: the existing masters, or else the hosts that only run etcd.
    pub fn members(&self) -> impl Iterator<Item = &Node> {
        if self.etcd_hosts.is_empty() { self.masters.keep.iter() } else { self.etcd_hosts.iter() }
    }

    /// Existing masters, sorted by address. So their order in the file does not matter.
    pub fn by_address(&self) -> impl Iterator<Item = &Node> {
        let mut masters: Vec<&Node> = self.masters.keep.iter().collect();
        masters.sort_by_key(|m| m.address);
        masters.into_iter()
    }

    pub fn node(&self, name: &HostName) -> Option<&Node> {
        self.hosts().find(|n| &n.name == name)
    }

    /// The master that takes the address of a removed one.
    pub fn takes_address(&self, old: &Node) -> Option<&Node> {
        self.masters.target().find(|node| old.role == Role::Removed && node.address == old.address)
    }

    /// The master that takes the name of a removed one.
    pub fn takes_name(&self, old: &Node) -> Option<&Node> {
        self.masters.target().find(|node| old.role == Role::Removed && node.name.as_str() == old.name.plain())
    }

    /// Whether a new master has the address of a removed one.
    pub fn has_old_address(&self, new: &Node) -> bool {
        self.masters.remove.iter().any(|old| self.takes_address(old) == Some(new))
    }

    /// Settings of one host: its own, otherwise those of the file.
    pub fn ssh_for(&self, node: &Node) -> SshSettings {
        let own = &node.ssh;
        let all = &self.ssh;
        SshSettings {
            host: own.host.clone(),
            user: own.user.clone().or_else(|| all.user.clone()),
            port: own.port.or(all.port),
            identity: own.identity.clone().or_else(|| all.identity.clone()),
            known_hosts: own.known_hosts.clone().or_else(|| all.known_hosts.clone()),
            jump: own.jump.clone().or_else(|| all.jump.clone()),
            sudo: own.sudo.or(all.sudo),
        }
    }

    /// Paths and names on a host. Workers, and hosts that could not be read, have the usual ones.
    pub fn layout(&self, host: &impl AsRef<HostName>) -> &Layout {
        self.layouts.of(host.as_ref())
    }

    /// The layout of the source master, for what concerns no single host. Before the preflight check, it is that of the
    /// cluster file.
    pub fn usual_layout(&self) -> &Layout {
        self.layouts.usual()
    }

    /// How etcd runs on the source master, and so on new masters.
    pub fn etcd_runs(&self) -> EtcdRuns {
        self.usual_layout().etcd.runs
    }

    /// How Kubernetes is installed on the source master, and so on new masters.
    pub fn installed(&self) -> Installed {
        self.usual_layout().kube.installed
    }

    /// `https://ADDRESS:PEER_PORT`.
    pub fn peer_url(&self, node: &Node) -> String {
        url(node.address, self.ports.etcd_peer)
    }

    /// `https://ADDRESS:CLIENT_PORT`.
    pub fn client_url(&self, node: &Node) -> String {
        url(node.address, self.ports.etcd_client)
    }

    /// Name in Kubernetes: `NAME.DOMAIN`, or only the name if there is no domain.
    pub fn node_name(&self, node: &Node) -> String {
        match &self.domain {
            Some(domain) => format!("{}.{domain}", node.name.plain()),
            None => node.name.plain().to_owned(),
        }
    }
}

/// `https://ADDRESS:PORT`, with brackets around an IPv6 address.
pub fn url(address: IpAddr, port: u16) -> String {
    format!("https://{}", std::net::SocketAddr::new(address, port))
}

/// Number of voters that must agree: ⌊n/2⌋ + 1.
pub const fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

/// Number of voters that can fail without losing quorum.
pub const fn tolerated(voters: usize) -> usize {
    if voters == 0 { 0 } else { voters - quorum(voters) }
}

/// Number of members in an etcd cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Voters {
    /// All voters, healthy or not.
    pub total: usize,
    /// Healthy voters.
    pub healthy: usize,
    pub learners: usize,
}

impl Voters {
    /// Number of healthy voters that can fail before quorum is lost. Negative if it is already lost.
    pub fn margin(self) -> isize {
        isize::try_from(self.healthy).unwrap_or(isize::MAX) - isize::try_from(quorum(self.total)).unwrap_or(isize::MAX)
    }

    /// `3 voters, quorum 2, can lose 1`.
    pub fn sentence(self) -> String {
        let healthy = match self.healthy {
            h if h == self.total => String::new(),
            h => tr!(" ({healthy} healthy)", healthy = h),
        };
        let survives = match self.margin() {
            m if m < 0 => trs!("QUORUM LOST").to_owned(),
            m => tr!("can lose {margin}", margin = m.min(isize::try_from(tolerated(self.total)).unwrap_or(m))),
        };
        let learners = match self.learners {
            0 => String::new(),
            n => tr!(", {n} learner" | ", {n} learners" % n),
        };
        tr!(
            "{n} voter{healthy}, quorum {quorum}, {survives}{learners}"
                | "{n} voters{healthy}, quorum {quorum}, {survives}{learners}" % self.total,
            healthy,
            quorum = quorum(self.total),
            survives,
            learners
        )
    }

    /// State of etcd if one more member fails now.
    pub fn if_one_dies(self) -> &'static str {
        match self.margin() {
            m if m < 0 => trs!("already lost"),
            0 => trs!("QUORUM LOST"),
            _ => trs!("quorum holds"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quorum_table() {
        let table: Vec<_> = (1..=7).map(|n| (n, quorum(n), tolerated(n))).collect();
        assert_eq!(table, [(1, 1, 0), (2, 2, 0), (3, 2, 1), (4, 3, 1), (5, 3, 2), (6, 4, 2), (7, 4, 3)]);
    }

    #[test]
    fn voters_say_what_one_more_failure_does() {
        let said = |total, healthy, learners| {
            let voters = Voters { total, healthy, learners };
            format!("{}; {}", voters.sentence(), voters.if_one_dies())
        };
        assert_eq!(said(3, 3, 1), "3 voters, quorum 2, can lose 1, 1 learner; quorum holds");
        assert_eq!(said(4, 3, 0), "4 voters (3 healthy), quorum 3, can lose 0; QUORUM LOST");
        assert_eq!(said(3, 1, 0), "3 voters (1 healthy), quorum 2, QUORUM LOST; already lost");
        assert_eq!(said(1, 1, 0), "1 voter, quorum 1, can lose 0; QUORUM LOST");
    }
}
