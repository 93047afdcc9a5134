//! Finds a whole cluster from one of its masters. How the components run there gives the paths; etcd and the API give
//! the other hosts. No layout is assumed.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    time::SystemTime,
};

use super::{Code, Finding, Severity, kubelet::api_in, nodes::get_as_kubectl};
use crate::{
    cluster::{Change, Cluster, HostName, Node, Role, SshSettings},
    remote::{Facts, Look, Reader, RemoteError, clean, script::facts},
};

pub(super) mod hosts;
mod layout;
mod parts;
mod stored;

use hosts::{Names, common_domain};
use layout::LayoutReader;
pub(super) use layout::read_layout;
use parts::{Part, Parts};

/// A cluster as it was found.
#[derive(Debug, Clone)]
pub struct Discovered {
    pub cluster: Cluster,
    /// Unknown parts, and those that [`Cluster`] cannot express yet.
    pub findings: Vec<Finding>,
}

/// Reason why a host does not lead to a cluster.
#[derive(Debug, Clone, thiserror::Error)]
pub enum NotDiscovered {
    /// For example, the user has no sudo rights.
    #[error(transparent)]
    Remote(#[from] RemoteError),
    #[error("{}", tr!("{host}: no kubelet, apiserver or etcd runs there; give the address of a master", host))]
    NoKubernetes { host: HostName },
    /// The host is a worker. `api` is the URL that its kubelet uses. `masters` is empty if the API did not tell them.
    #[error("{}", tr!("{host} is a worker, not a master; its kubelet uses the API at {api}: give the address of a master", host, api))]
    Worker { host: HostName, api: String, masters: Vec<IpAddr> },
}

/// Creates a cluster of which only one master is known. [`discover`] finds the rest.
pub fn provisional(name: &str, master: Node, ssh: SshSettings) -> Cluster {
    Cluster {
        name: name.to_owned(),
        ssh,
        masters: Change::none(vec![master]),
        backup_dir: "/root/backup".into(),
        set_hostname: true,
        ..Cluster::default()
    }
}

/// Finds the cluster of the first master in `start`. Logs in to no other host. The address of this master may be
/// unspecified if `ssh.host` is set.
pub async fn discover(start: &Cluster, remote: &Reader) -> Result<Discovered, NotDiscovered> {
    let given = start.masters.keep.first();
    let given = given.ok_or_else(|| NotDiscovered::NoKubernetes { host: HostName::new(&start.name) })?;
    let host = &given.name;
    let remote = &remote.cached();
    let parts = Parts::read(remote, host).await?;
    if parts.etcd.is_none() && parts.apiserver.is_none() {
        return Err(not_a_master(remote, host, parts.kubelet.as_ref()).await?);
    }
    let facts = read_facts(remote, host).await?;
    let own = own_address(&parts, &facts, given.address);
    let mut reader = LayoutReader { remote, host, parts: &parts, findings: Vec::new() };
    let etcd = reader.etcd().await?;
    let kube = reader.kubernetes().await?;
    let mut findings = reader.findings;
    let mut warn = |what: String| findings.push(warning(None, &what));

    // Names of the members by their addresses.
    let mut etcd_is_silent = None;
    let mut masters = match hosts::read_members(remote, host, &parts, (own, etcd.client_port)).await {
        Ok(seen) => {
            let (masters, lost) = hosts::member_addresses(&seen);
            if !lost.is_empty() {
                warn(tr!("etcd members without an IP address in their URLs are left out: {members}", members = lost));
            }
            masters
        }
        Err(why) => {
            etcd_is_silent = Some(why);
            hosts::configured_members(&parts)
        }
    };
    // Only root on a master can change the member list or the flags. A kubelet sets the address of its node, and etcd's
    // file also has the text of each ConfigMap.
    let confirmed: Vec<_> = masters.keys().copied().chain([own]).collect();
    let nodes = match hosts::read_nodes(remote, host, &parts, &kube, own, &masters).await {
        Ok(nodes) => nodes,
        Err(why) => {
            let stored = stored::read(remote, host, &etcd.data).await;
            match &etcd_is_silent {
                Some(_) if stored.members.contains_key(&own) => masters = stored.members,
                Some(why) => warn(tr!("etcd does not answer, so the list of masters may be incomplete: {why}", why)),
                None => {}
            }
            warn(if stored.nodes.is_empty() {
                tr!("the API does not answer, so the workers are unknown: {why}", why)
            } else {
                tr!("the API does not answer, so the hosts come from etcd's files, which can include removed ones")
            });
            stored.nodes
        }
    };
    let control_plane: Vec<_> = nodes.iter().filter(|n| n.is_control_plane()).filter_map(|n| n.address).collect();
    // etcd can run on hosts of its own.
    let mut etcd_hosts = BTreeMap::new();
    if parts.etcd.is_none() && !control_plane.iter().any(|address| masters.contains_key(address)) {
        etcd_hosts = std::mem::take(&mut masters);
    }
    if etcd_is_silent.is_some() || !masters.contains_key(&own) {
        for address in control_plane.iter().chain([&own]) {
            masters.entry(*address).or_default();
        }
    }
    let without_etcd = list(control_plane.iter().filter(|address| !masters.contains_key(*address)));
    if !without_etcd.is_empty() {
        warn(tr!("control-plane nodes without an etcd member are left out: {nodes}", nodes = without_etcd));
    }

    let own_name = parts.kubelet.as_ref().and_then(|kubelet| kubelet.flag("hostname-override"));
    let own_name = own_name.unwrap_or(&facts.hostname).to_lowercase();
    let known: Vec<&str> = nodes.iter().map(|n| n.name.as_str()).collect();
    let known = if known.is_empty() { vec![own_name.as_str()] } else { known };
    let domain = common_domain(&known);
    if domain.is_none() && known.iter().any(|name| name.contains('.')) {
        warn(tr!(
            "the nodes have no common domain, which banister does not support yet: {nodes}",
            nodes = list(&known)
        ));
    }

    let mut names = Names::default();
    let mut node = |name: &str, address: IpAddr, role: Role| {
        let ssh = if address == own { own_ssh(given, &facts) } else { SshSettings::default() };
        Node { name: names.choose(name, address), address, role, comment: None, ssh }
    };
    let by_address: BTreeMap<IpAddr, _> = nodes.iter().filter_map(|n| Some((n.address?, n))).collect();
    let mut keep = Vec::new();
    for (address, member) in &masters {
        let unnamed = if *address == own { &own_name } else { member };
        let name = by_address.get(address).map_or(unnamed, |n| &n.name);
        keep.push(node(name, *address, Role::Existing));
    }
    let is_listed = |address: &IpAddr| masters.contains_key(address) || etcd_hosts.contains_key(address);
    let workers = by_address.iter().filter(|(address, n)| !is_listed(address) && !n.is_control_plane());
    let workers = workers.map(|(address, n)| node(&n.name, *address, Role::Worker)).collect();
    let etcd_hosts = etcd_hosts.iter().map(|(address, member)| node(member, *address, Role::Etcd)).collect();
    let mut cluster = Cluster { domain, masters: Change::none(keep), etcd_hosts, workers, etcd, kube, ..start.clone() };
    cluster.unconfirmed = cluster.hosts().filter(|n| !confirmed.contains(&n.address)).map(|n| n.name.clone()).collect();
    Ok(Discovered { cluster, findings })
}

/// Warns that the cluster is not described completely.
fn warning(host: Option<&HostName>, what: &str) -> Finding {
    let why = trs!("Other findings about this cluster can be wrong, because the check assumes something else.");
    let fix = trs!("Compare them with the hosts before you change anything.");
    Finding { code: Code::ClusterLayout, severity: Severity::Warn, ..Finding::block(host, clean::line(what), why, fix) }
}

fn list(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

async fn read_facts(remote: &Reader, host: &HostName) -> Result<Facts, RemoteError> {
    let look = Look::Facts { ports: Vec::new(), space: Vec::new(), programs: Vec::new() };
    let asked_at = SystemTime::now();
    let out = remote.ok(host, &look).await?;
    facts::parse(&out.text(), asked_at, SystemTime::now()).map_err(|why| {
        let host = host.clone();
        let what = look.summary();
        RemoteError::Unexpected { host, what, why }
    })
}

/// Address that the other hosts use for this one. The address for SSH can be that of a NAT, or a virtual one that moves
/// to another master.
fn own_address(parts: &Parts, facts: &Facts, given: IpAddr) -> IpAddr {
    let peer = parts.etcd.iter().flat_map(|etcd| etcd.urls("initial-advertise-peer-urls")).map(|url| url.address);
    let api = parts.apiserver.iter().filter_map(|api| api.flag("advertise-address")?.parse().ok());
    let mut known = peer.chain(api).chain([given]);
    known.find(|address| facts.addresses.contains(address)).or(facts.addresses.first().copied()).unwrap_or(given)
}

/// SSH settings of the master that was given. An address that is not its own still leads to it.
fn own_ssh(given: &Node, facts: &Facts) -> SshSettings {
    let mut ssh = given.ssh.clone();
    if ssh.host.is_none() && !facts.addresses.contains(&given.address) {
        ssh.host = Some(given.address.to_string());
    }
    ssh
}

/// Finds out what a host without a control plane is. Asks the API for the masters with kubelet's own credential.
async fn not_a_master(remote: &Reader, host: &HostName, kubelet: Option<&Part>) -> Result<NotDiscovered, RemoteError> {
    let nowhere = NotDiscovered::NoKubernetes { host: host.clone() };
    let Some(path) = kubelet.and_then(|kubelet| kubelet.file("kubeconfig")) else { return Ok(nowhere) };
    let Some(api) = api_in(remote, host, path).await? else { return Ok(nowhere) };
    // Since Kubernetes 1.34, a kubelet may only read its own node. But each apiserver tells its own address.
    let answer = get_as_kubectl(remote, host, path, "/api").await.unwrap_or_default();
    let address = answer["serverAddressByClientCIDRs"][0]["serverAddress"].as_str().unwrap_or_default();
    let masters = address.parse::<SocketAddr>().iter().map(SocketAddr::ip).collect();
    Ok(NotDiscovered::Worker { host: host.clone(), api: api.url, masters })
}
