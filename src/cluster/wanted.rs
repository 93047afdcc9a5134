//! The cluster as the operator wants it.

use std::{collections::BTreeMap, net::IpAddr, path::PathBuf};

use super::{
    ApiEndpoint, BinarySource, Change, DnsNames, EtcdRuns, FirewallChoice, HostList, HostName, Installed, Layout,
    Layouts, MaxUnavailable, Node, PackageChoice, Ports, Role, SshSettings, Thresholds,
};
use crate::{lang::Lang, pki::recipient::PublicKey};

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
    pub endpoint: Option<ApiEndpoint>,
    /// Settings for all hosts.
    pub ssh: SshSettings,
    /// Masters of the file. All of them count as existing until [`Cluster::adding`] is called.
    pub masters: Change<Node>,
    /// Existing masters that were added by a run with steps left. The preflight check finds them.
    pub unfinished: Vec<HostName>,
    /// Hosts that discovery has only found in data that tenants or workers can write. Empty for a cluster file.
    pub unconfirmed: Vec<HostName>,
    /// Workers of an inventory that are left out, because their addresses are unknown.
    pub unresolved: Vec<HostName>,
    /// Hosts that only run etcd. If there are any, the masters do not run it.
    pub etcd_hosts: Change<Node>,
    pub workers: HostList<Node>,
    /// Read them with [`Cluster::layout`]. The preflight check finds them.
    pub layouts: Layouts,
    pub ports: Ports,
    /// Read them with [`Cluster::api_port`]. The preflight check finds them.
    pub api_ports: BTreeMap<HostName, u16>,
    /// The preflight check finds them.
    pub dns_names: DnsNames,
    /// Directory for dated backups on each existing master. Default `/root/backup`.
    pub backup_dir: PathBuf,
    pub firewall: FirewallChoice,
    pub binaries: BinarySource,
    pub packages: PackageChoice,
    /// The limit of the file for [`Cluster::worker_batches`].
    pub worker_batch: Option<usize>,
    /// From the command line. It comes before `worker_batch`, and also holds for pods.
    pub max_unavailable: Option<MaxUnavailable>,
    /// From the command line, or from the use of the terminal UI.
    pub evictions: super::Evictions,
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
    /// The installer's Ansible inventory on this machine. It is only read, for the advice after a change.
    pub inventory: Option<PathBuf>,
    /// The age recipients for everything with secrets that banister saves on this machine.
    pub encrypt_to: Vec<PublicKey>,
    /// The accepted warnings. Only reports use them, and no procedure does.
    pub acknowledgements: Vec<super::Acknowledgement>,
    /// From the flags of `banister check`.
    pub thresholds: Thresholds,
    pub notices: Vec<Notice>,
}

impl Cluster {
    /// The quoted argument that selects this cluster in a command: its file, or the address from which it was read.
    pub fn argument(&self) -> String {
        // A built-in scenario has a path, but no file.
        if let Some(name) = self.path.to_str().and_then(|path| path.strip_prefix("practice/")?.strip_suffix(".yaml"))
            && !self.path.exists()
        {
            return format!("practice:{name}");
        }
        if !self.path.as_os_str().is_empty() {
            return shell_words::quote(&self.path.to_string_lossy()).into_owned();
        }
        let user = self.ssh.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
        let address = match self.ssh.port {
            Some(port) if self.name.contains(':') => format!("{user}[{}]:{port}", self.name),
            Some(port) => format!("{user}{}:{port}", self.name),
            None => format!("{user}{}", self.name),
        };
        shell_words::quote(&address).into_owned()
    }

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
        Self {
            masters: Change::none(self.masters.keep.clone()),
            etcd_hosts: Change::none(self.etcd_hosts.keep.clone()),
            ..self.clone()
        }
    }

    /// All hosts: existing masters, new masters, etcd hosts, then workers, in the order of the file.
    pub fn hosts(&self) -> impl Iterator<Item = &Node> {
        self.masters.all().chain(self.etcd_hosts.all()).chain(&self.workers)
    }

    /// Hosts whose etcd stays part of the cluster: the existing masters, or else the hosts that only run etcd.
    pub fn members(&self) -> impl Iterator<Item = &Node> {
        self.etcd().keep.iter()
    }

    /// Whether etcd runs on hosts of its own.
    pub fn has_external_etcd(&self) -> bool {
        self.etcd_hosts.all().next().is_some()
    }

    /// The hosts of etcd's members: the masters, unless it is external.
    pub fn etcd(&self) -> &Change<Node> {
        if self.has_external_etcd() { &self.etcd_hosts } else { &self.masters }
    }

    /// Whether a host is one of an external etcd.
    pub fn is_etcd_host(&self, node: &Node) -> bool {
        self.etcd_hosts.all().any(|host| host.name == node.name)
    }

    /// Whether a member of etcd belongs on a host that is no worker.
    pub fn has_etcd(&self, node: &Node) -> bool {
        !self.has_external_etcd() || self.is_etcd_host(node)
    }

    /// New masters, then new hosts of an external etcd.
    pub fn new_hosts(&self) -> impl Iterator<Item = &Node> + Clone {
        self.masters.add.iter().chain(&self.etcd_hosts.add)
    }

    /// Masters to remove, then such hosts of an external etcd.
    pub fn removed_hosts(&self) -> impl Iterator<Item = &Node> + Clone {
        self.masters.remove.iter().chain(&self.etcd_hosts.remove)
    }

    pub fn changes_hosts(&self) -> bool {
        !self.masters.is_none() || !self.etcd_hosts.is_none()
    }

    /// The hosts after the change, in the list of the file that has this one.
    fn successors(&self, old: &Node) -> impl Iterator<Item = &Node> + use<'_> {
        let list = if self.is_etcd_host(old) { &self.etcd_hosts } else { &self.masters };
        list.target()
    }

    /// Existing masters, sorted by address. So their order in the file does not matter.
    pub fn by_address(&self) -> impl Iterator<Item = &Node> {
        let mut masters: Vec<&Node> = self.masters.keep.iter().collect();
        masters.sort_by_key(|m| m.address);
        masters.into_iter()
    }

    pub fn node(&self, name: &HostName) -> Option<&Node> {
        self.masters.all().chain(self.etcd_hosts.all()).find(|n| &n.name == name).or_else(|| self.workers.named(name))
    }

    /// The master that takes the address of a removed one.
    pub fn takes_address(&self, old: &Node) -> Option<&Node> {
        self.successors(old).find(|node| old.role == Role::Removed && node.address == old.address)
    }

    /// The master that takes the name of a removed one.
    pub fn takes_name(&self, old: &Node) -> Option<&Node> {
        self.successors(old).find(|node| old.role == Role::Removed && node.name.as_str() == old.name.plain())
    }

    /// The empty host that takes both the name and the address of a removed master.
    pub fn rejoins(&self, old: &Node) -> Option<&Node> {
        self.takes_address(old).filter(|new| self.takes_name(old) == Some(new))
    }

    /// Whether a new master has the address of a removed one.
    pub fn has_old_address(&self, new: &Node) -> bool {
        self.removed_hosts().any(|old| self.takes_address(old) == Some(new))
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
            like: own.like.clone().or_else(|| all.like.clone()),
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

    /// Port of a master's apiserver. With kubeadm, each master has its own `bindPort`. A new one gets that of most others.
    pub fn api_port(&self, host: &impl AsRef<HostName>) -> u16 {
        self.api_ports.get(host.as_ref()).copied().unwrap_or(self.ports.api)
    }

    /// `https://ADDRESS:PEER_PORT`.
    pub fn peer_url(&self, node: &Node) -> String {
        url(node.address, self.ports.etcd_peer)
    }

    /// `https://ADDRESS:CLIENT_PORT`.
    pub fn client_url(&self, node: &Node) -> String {
        url(node.address, self.ports.etcd_client)
    }

    /// Names that can lead to a host: its own, that of its node, then those that etcd and its clients use.
    pub fn names_of(&self, node: &Node) -> Vec<String> {
        let own = [node.name.plain().to_owned(), self.node_name(node)];
        own.into_iter().chain(self.dns_names.of(node.address).map(str::to_owned)).collect()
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
