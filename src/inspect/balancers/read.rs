//! Reads the balancers of all masters.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::future::join_all;
use tokio::time::timeout;

use super::{Balancers, NewHost, Route, Setup, Unknown, VirtualIp, setup::Unread};
use crate::{
    cluster::{Cluster, HostName, Node, Role},
    formats::balancers::Master,
    inspect::{ApiOfNode, HostSeen, Observed, api_in, kubelet::host_in},
    pki::San,
    remote::{
        Reader, Target,
        op::Starter,
        script::processes::{Process, Program},
    },
};

/// Maximum number of names in haproxy's files that are resolved.
const MOST_NAMES: usize = 16;

/// Time for a connection to a virtual IP that no master holds.
const CONNECTS: Duration = Duration::from_secs(5);

/// A master that has answered the preflight check.
#[derive(Clone, Copy)]
struct Reached<'a> {
    node: &'a Node,
    seen: &'a HostSeen,
    manifests: &'a Path,
}

/// The programs that run on a host, and those that are not understood.
async fn running_on(remote: &Reader, host: &HostName, manifests: &Path) -> (Vec<Setup>, Vec<Unknown>) {
    let unknown = |program, why| Unknown { host: host.clone(), program, why };
    let mut all = match remote.on(host).processes(&Program::ALL).await {
        Ok(all) => all,
        Err(error) => return (Vec::new(), vec![unknown(None, Some(error.to_string()))]),
    };
    all.retain(|process| Program::BALANCERS.contains(&process.program));
    all.sort_by_key(|process| (process.start, process.pid));
    let mut groups: BTreeMap<(Program, String), Vec<Process>> = BTreeMap::new();
    for process in all {
        groups.entry((process.program, process.cgroup.clone())).or_default().push(process);
    }
    let mut found = (Vec::new(), Vec::new());
    for ((program, _), processes) in groups {
        match Setup::of_processes(remote, host, manifests, &processes).await {
            Ok(setup) => found.0.extend(setup),
            Err(Unread::Unmanaged) => found.1.push(unknown(Some(program), None)),
            Err(Unread::Because(why)) => found.1.push(unknown(Some(program), Some(why))),
        }
    }
    found
}

/// The files of a program that does not run on a host. They are where `like` has them.
async fn stopped_on(remote: &Reader, host: Reached<'_>, like: &Setup) -> Option<Setup> {
    let name = &host.node.name;
    let mut setup = match &like.balancer.starter {
        Starter::Unit(_) => Setup::stopped(name, like.program(), like.balancer.starter.clone(), Vec::new()),
        Starter::Container => return None,
        // Its manifest can be parked.
        Starter::Pod(manifest) => {
            Setup::of_pod(remote, name, host.manifests, like.program()).await.ok()?.unwrap_or(Setup {
                mounts: like.mounts.clone(),
                ..Setup::stopped(name, like.program(), Starter::Pod(manifest.clone()), Vec::new())
            })
        }
    };
    setup.roots.clone_from(&like.roots);
    setup.read_files(remote.on(name)).await.ok()?;
    (!setup.balancer.files.is_empty()).then_some(setup)
}

/// The virtual addresses that the programs on one host can hold.
pub async fn virtual_ips_on(remote: &Reader, host: &HostName, manifests: &Path) -> Vec<IpAddr> {
    running_on(remote, host, manifests).await.0.iter().flat_map(Setup::addresses).collect()
}

impl Balancers {
    /// Reads the masters that have answered the preflight check. `remote` should be [cached](Reader::cached).
    pub async fn read(cluster: &Cluster, remote: &Reader, observed: &Observed) -> Self {
        let mut hosts = Vec::new();
        for node in cluster.masters.all() {
            let Some(seen) = observed.host(&node.name).filter(|seen| seen.unread.is_none()) else { continue };
            let manifests = seen.components.static_pods.as_ref().unwrap_or(&cluster.layout(node).kube.manifests);
            hosts.push(Reached { node, seen, manifests });
        }
        let is_new = |node: &&Node| node.role == Role::New || cluster.unfinished.contains(&node.name);
        let new = cluster.masters.target().filter(is_new).map(|node| node.name.clone()).collect();
        let mut all = Self { new, port: cluster.ports.api, ..Self::default() };
        let reads: Vec<_> = hosts.iter().map(|host| running_on(remote, &host.node.name, host.manifests)).collect();
        for (setups, unknown) in join_all(reads).await {
            all.setups.extend(setups);
            all.unknown.extend(unknown);
        }
        all.add_stopped(remote, &hosts).await;
        if all.setups.is_empty() {
            // The other findings tell of a host that cannot be read.
            all.unknown.retain(|unknown| unknown.program.is_some());
            return all;
        }
        all.add_masters(cluster, remote, &hosts).await;
        all.add_aliases(remote).await;
        let endpoints = read_endpoints(cluster, remote, observed, &hosts).await;
        all.sort_out(&hosts, &endpoints);
        all
    }

    /// Adds the programs that run on other masters. If no keepalived runs, its usual file tells whether an address is lost.
    async fn add_stopped(&mut self, remote: &Reader, hosts: &[Reached<'_>]) {
        let Some(first) = hosts.first() else { return };
        let conf = vec![PathBuf::from(super::KEEPALIVED_CONF[0])];
        let usual = Setup::stopped(&first.node.name, Program::Keepalived, Starter::Unit("keepalived".into()), conf);
        let mut reads = Vec::new();
        for program in [Program::Haproxy, Program::Keepalived] {
            let running: Vec<_> = self.setups.iter().filter(|setup| setup.program() == program).collect();
            let like = running.iter().copied().find(|setup| !self.is_new(&setup.host));
            let Some(like) = like.or((program == Program::Keepalived).then_some(&usual)) else { continue };
            for host in hosts {
                let name = &host.node.name;
                let is_unknown = self.unknown.iter().any(|one| one.host == *name && one.program == Some(program));
                if !self.is_new(name) && !is_unknown && running.iter().all(|setup| setup.host != *name) {
                    reads.push(stopped_on(remote, *host, like));
                }
            }
        }
        let stopped = join_all(reads).await;
        self.setups.extend(stopped.into_iter().flatten());
    }

    async fn add_masters(&mut self, cluster: &Cluster, remote: &Reader, hosts: &[Reached<'_>]) {
        let reads: Vec<_> = hosts.iter().map(|host| remote.on(&host.node.name).addresses()).collect();
        for (host, read) in hosts.iter().zip(join_all(reads).await) {
            let host = host.node.name.clone();
            match read {
                Ok(addresses) => drop(self.addresses.insert(host, addresses)),
                Err(error) => self.unknown.push(Unknown { host, program: None, why: Some(error.to_string()) }),
            }
        }
        let virtual_ones: Vec<_> = self.setups.iter().flat_map(Setup::addresses).collect();
        for node in cluster.masters.all() {
            let name = node.name.plain().to_owned();
            let mut names = vec![name.clone(), cluster.node_name(node)];
            names.extend(hosts.iter().find(|host| host.node == node).map(|host| host.seen.facts.hostname.clone()));
            let found = self.addresses.get(&node.name).into_iter().flatten().map(|found| found.address);
            let others = found.filter(|address| *address != node.address && !virtual_ones.contains(address));
            let addresses = std::iter::once(node.address).chain(others).collect();
            self.masters.insert(node.name.clone(), Master { name, address: node.address, names, addresses });
        }
    }

    /// Finds the masters that haproxy's files call by other names.
    async fn add_aliases(&mut self, remote: &Reader) {
        let mut names = BTreeMap::new();
        for setup in &self.setups {
            let servers = setup.haproxy().into_iter().flat_map(|conf| conf.proxies).flat_map(|proxy| proxy.servers);
            for server in
                servers.filter(|server| server.port == Some(self.port) && server.host.parse::<IpAddr>().is_err())
            {
                if !self.masters.values().any(|master| master.is(&server.host)) {
                    names.entry(server.host).or_insert_with(|| setup.host.clone());
                }
            }
        }
        for (name, host) in names.into_iter().take(MOST_NAMES) {
            let Ok([address]) = <[IpAddr; 1]>::try_from(remote.on(&host).resolve(&name).await.unwrap_or_default())
            else {
                continue;
            };
            for master in self.masters.values_mut().filter(|master| master.addresses.contains(&address)) {
                master.names.push(name.clone());
            }
        }
    }

    /// Tells the programs and addresses of the API from those for other purposes.
    fn sort_out(&mut self, hosts: &[Reached<'_>], endpoints: &[ApiOfNode]) {
        let endpoint = |address: &IpAddr| endpoints.iter().find(|api| api.addresses.contains(address));
        let has_san = |san: San| {
            let mut certificates = hosts.iter().flat_map(|host| host.seen.readable_certificates());
            certificates.any(|(_, cert)| cert.sans.contains(&san))
        };
        let is_certified = |address: &IpAddr| has_san(San::Ip(*address));
        let has_pools: Vec<_> = self.setups.iter().map(|setup| !self.pools(setup).is_empty()).collect();
        let mut addresses = BTreeSet::<IpAddr>::new();
        for setup in self.setups.iter().filter(|setup| !self.is_new(&setup.host)) {
            let own = setup.addresses();
            let has_haproxy =
                self.setups.iter().zip(&has_pools).any(|(other, pools)| *pools && other.host == setup.host);
            let leads_there = has_haproxy || own.iter().any(is_certified);
            if own.iter().any(|address| endpoint(address).is_some()) || (setup.is_running() && leads_there) {
                addresses.extend(own);
            }
        }
        for (setup, has_pools) in self.setups.iter_mut().zip(has_pools) {
            setup.serves_api = has_pools || setup.addresses().iter().any(|address| addresses.contains(address));
        }
        let binds = self.model(Program::Haproxy).map(|setup| self.binds(setup)).unwrap_or_default();
        for address in addresses {
            let bind = binds.iter().find(|bind| !bind.ends_tls && bind.address.is_none_or(|own| own == address));
            let route = match endpoint(&address) {
                Some(api) => {
                    // A kubeconfig can expect another name, with `tls-server-name`.
                    let own = host_in(&api.url);
                    let is_valid = has_san(own.parse().map_or_else(|_| San::Dns(own.to_lowercase()), San::Ip));
                    Some(Route { name: if is_valid { own } else { Route::USUAL_NAME.into() }, port: api.port() })
                }
                None => bind.map(|bind| Route { name: Route::USUAL_NAME.into(), port: bind.port }),
            };
            let holding = self.addresses.iter().filter(|(_, all)| all.iter().any(|own| own.address == address));
            let holders = holding.map(|(host, _)| host.clone()).collect();
            let is_endpoint = endpoint(&address).is_some();
            self.virtual_ips.push(VirtualIp { address, route, is_endpoint, holders, is_lost: false });
        }
    }
}

/// How kubelets and administrators reach the API.
async fn read_endpoints(
    cluster: &Cluster,
    remote: &Reader,
    observed: &Observed,
    hosts: &[Reached<'_>],
) -> Vec<ApiOfNode> {
    let seen = observed.hosts.iter().filter_map(|host| host.seen.as_ref().ok());
    let mut all: Vec<_> = seen.filter_map(|seen| seen.api.clone()).collect();
    if let Some(Reached { node, .. }) = hosts.first() {
        all.extend(api_in(remote, &node.name, &cluster.layout(*node).kube.admin_conf).await.ok().flatten());
    }
    all
}

/// Adds the balancers to the result of the preflight check, and takes their addresses out of those of the hosts.
pub async fn add_to(observed: &mut Observed, cluster: &Cluster, remote: &Reader) {
    let mut all = Balancers::read(cluster, remote, observed).await;
    let via = all.addresses.keys().next().cloned();
    let all_answer = cluster.masters.keep.iter().all(|node| all.addresses.contains_key(&node.name));
    for ip in all.virtual_ips.iter_mut().filter(|ip| ip.holders.is_empty()) {
        ip.is_lost = match ip.route.as_ref().zip(via.as_ref()) {
            Some((route, via)) => {
                let connect = remote.dial(via, Target { address: ip.address, port: route.port });
                !matches!(timeout(CONNECTS, connect).await, Ok(Ok(_)))
            }
            None => all_answer,
        };
    }
    for node in cluster.masters.target() {
        if all.is_new(&node.name) && all.addresses.contains_key(&node.name) {
            let lacks = NewHost::read(&all, cluster, remote, node).await.lacks;
            all.lacks.extend(lacks);
        }
    }
    let virtual_ones: Vec<_> = all.setups.iter().flat_map(Setup::addresses).collect();
    for (node, host) in cluster.hosts().zip(&mut observed.hosts) {
        if let Ok(seen) = &mut host.seen {
            // If the cluster file has a virtual one, a finding says so.
            seen.facts.addresses.retain(|address| *address == node.address || !virtual_ones.contains(address));
        }
    }
    observed.balancers = all;
}
