//! States that the cluster must reach after a restart, or after a master has joined or left.

use std::{collections::HashSet, net::IpAddr, path::PathBuf, time::Duration};

use futures::{StreamExt as _, future::join_all};

use super::{ActionError, Observer, Shown, apiserver::processes, crashes::Watched, fail, wait::Condition};
use crate::{
    cluster::HostName,
    inspect::{
        NodeSeen, Ready,
        leases::{Lease, OF_NODES, Watch},
        read_nodes, read_running, side_by_side,
    },
    pki::CertInfo,
    remote::{
        Reader, Target,
        kube::{ApiAt, KubeError, KubeLook},
        script::processes::Program,
        tls::{Roots, TlsClient},
    },
};

/// Usual time limit for these conditions. An apiserver reads a new certificate within a minute.
pub const SETTLES: Duration = Duration::from_mins(5);

fn shown(title: String, commands: String) -> Shown {
    Shown { host: None, title, commands, short: Vec::new() }
}

/// A failed check as the one thing that is missing: the cluster can still recover from it.
fn missing_if_failed(result: Result<(), impl ToString>) -> Vec<String> {
    result.err().iter().map(ToString::to_string).collect()
}

pub(super) async fn check_health(remote: &Reader, api: &ApiAt) -> Result<(), KubeError> {
    KubeLook::open(remote, api).await?.ready().await
}

/// This new apiserver is healthy.
#[derive(Debug, Clone)]
pub struct ApiserverHealthy(pub ApiAt);

impl Condition for ApiserverHealthy {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        shown(tr!("wait for a new, healthy apiserver (at most {seconds} s)", seconds = limit.as_secs()), String::new())
    }

    fn watched(&self) -> Vec<Watched> {
        vec![Watched::apiserver(&self.0)]
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        Ok(missing_if_failed(check_health(&observer.remote, &self.0).await))
    }
}

/// The apiserver on this host has answered its last request.
#[derive(Debug, Clone)]
pub struct ApiserverEnded(pub HostName);

impl Condition for ApiserverEnded {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let seconds = limit.as_secs();
        let title = tr!("wait until the apiserver on {host} has exited (at most {seconds} s)", host = self.0, seconds);
        shown(title, String::new())
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        Ok(match processes(&observer.remote, &self.0).await {
            Ok(all) => {
                all.iter().map(|p| tr!("the old apiserver process {pid} is still running", pid = p.pid)).collect()
            }
            Err(why) => vec![why.to_string()],
        })
    }
}

/// etcd on the host of this apiserver runs with this `--initial-cluster`, and the apiserver is healthy again.
#[derive(Debug, Clone)]
pub struct EtcdRestarted {
    pub host: HostName,
    /// An apiserver that uses it.
    pub api: ApiAt,
    pub initial_cluster: String,
}

impl EtcdRestarted {
    async fn verify(&self, remote: &Reader) -> Result<(), ActionError> {
        let components = read_running(remote, &self.host).await?;
        let mut listening = components.iter().filter(|c| c.program == Program::Etcd && c.is_listening());
        if !listening.any(|etcd| etcd.flags.get("initial-cluster") == Some(&self.initial_cluster)) {
            return fail(tr!("{host}: {name} has not started yet", host = self.host, name = "etcd"));
        }
        Ok(check_health(remote, &self.api).await?)
    }
}

impl Condition for EtcdRestarted {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let seconds = limit.as_secs();
        let title = tr!("wait until etcd on {host} has restarted (at most {seconds} s)", host = self.host, seconds);
        shown(title, String::new())
    }

    fn watched(&self) -> Vec<Watched> {
        vec![Watched::program(&self.host, Program::Etcd)]
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        Ok(missing_if_failed(self.verify(&observer.remote).await))
    }
}

/// The API has a node with this name, Ready or not.
#[derive(Debug, Clone)]
pub struct NodeExists {
    pub api: ApiAt,
    pub name: String,
}

impl Condition for NodeExists {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        shown(
            tr!("wait for node {node} (at most {seconds} s)", node = self.name, seconds = limit.as_secs()),
            String::new(),
        )
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let found = async { KubeLook::open(&observer.remote, &self.api).await?.node(&self.name).await };
        Ok(match found.await {
            Ok(Some(_)) => Vec::new(),
            Ok(None) => vec![tr!("node {node} is not registered; start its kubelet first", node = self.name)],
            Err(error) => vec![error.to_string()],
        })
    }
}

/// The apiservers are healthy, and the nodes with these addresses are Ready.
#[derive(Debug, Clone)]
pub struct NodesReady {
    pub apiservers: Vec<ApiAt>,
    pub nodes: Vec<IpAddr>,
}

impl Condition for NodesReady {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let nodes = self.nodes.len();
        shown(
            tr!("wait until {nodes} nodes are Ready (at most {seconds} s)", nodes, seconds = limit.as_secs()),
            tr!("# repeat until the API responds and reports {nodes} nodes as Ready", nodes),
        )
    }

    fn watched(&self) -> Vec<Watched> {
        self.apiservers.iter().map(Watched::apiserver).collect()
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let remote = &observer.remote;
        let health = join_all(self.apiservers.iter().map(|api| check_health(remote, api))).await;
        let down: Vec<_> = health.into_iter().flat_map(missing_if_failed).collect();
        if !down.is_empty() {
            return Ok(down);
        }
        let Some(api) = self.apiservers.first() else { return Ok(Vec::new()) };
        let all = match read_nodes(remote, std::slice::from_ref(api), &mut None).await {
            Ok(seen) => seen.nodes,
            Err(tried) => return Ok(tried.into_iter().map(|(_, why)| why).collect()),
        };
        let wanted: HashSet<_> = self.nodes.iter().collect();
        let own = all.iter().filter(|node| node.address.is_some_and(|at| wanted.contains(&at)));
        // A host can also have a Node under a former name, which never becomes Ready again.
        let ready: HashSet<_> = own.clone().filter(|node| node.ready == Ready::Yes).map(|node| node.address).collect();
        let late = own.filter(|node| !ready.contains(&node.address));
        Ok(late.map(|node| tr!("node {name} is not Ready", name = node.name)).collect())
    }
}

/// The holders renew these Leases, so the API accepts their certificates. Old versions of Kubernetes have none.
#[derive(Debug, Clone)]
pub struct LeasesRenewed {
    pub api: ApiAt,
    pub namespace: &'static str,
    pub names: Vec<String>,
    /// The revision of a restored etcd. A Lease that was written after it needs no further renewal.
    pub restored_at: Option<i64>,
}

impl LeasesRenewed {
    pub fn of_nodes(at: &ApiAt, nodes: &[&NodeSeen]) -> Self {
        Self::new(at.clone(), OF_NODES, nodes.iter().map(|node| node.name.clone()).collect())
    }

    pub fn new(api: ApiAt, namespace: &'static str, names: Vec<String>) -> Self {
        Self { api, namespace, names, restored_at: None }
    }
}

impl Condition for LeasesRenewed {
    type Memory = Watch;

    fn shown(&self, limit: Duration) -> Shown {
        shown(
            tr!("wait until the new processes renew their Leases (at most {seconds} s)", seconds = limit.as_secs()),
            format!("kubectl -n {} get lease -o yaml {}", self.namespace, self.names.join(" ")),
        )
    }

    async fn check(&self, observer: &Observer, watch: &mut Watch) -> Result<Vec<String>, ActionError> {
        let read = async {
            Lease::list(&KubeLook::open(&observer.remote, &self.api).await?, self.namespace, &self.names).await
        };
        let mut late = match read.await {
            Ok(leases) => leases,
            Err(why) => return Ok(vec![why.to_string()]),
        };
        late.retain(|lease| !watch.has_changed(lease) && self.restored_at.is_none_or(|at| !lease.is_newer_than(at)));
        Ok(late.iter().map(|lease| not_renewed(&lease.name)).collect())
    }
}

pub fn not_renewed(name: &str) -> String {
    tr!("{name} has not renewed its Lease yet", name)
}

/// An object of the API; `null` if there is none.
async fn read_object(remote: &Reader, api: &ApiAt, path: &str) -> Result<serde_json::Value, KubeError> {
    Ok(KubeLook::open(remote, api).await?.find(path).await?.unwrap_or_default())
}

/// The Service `kubernetes` sends no pod to these masters.
#[derive(Debug, Clone)]
pub struct MastersUnlisted {
    pub api: ApiAt,
    pub masters: Vec<IpAddr>,
}

impl Condition for MastersUnlisted {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let seconds = limit.as_secs();
        shown(
            tr!("wait until the Service kubernetes no longer lists a removed master (at most {seconds} s)", seconds),
            "kubectl -n default get endpoints kubernetes".into(),
        )
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let path = "/api/v1/namespaces/default/endpoints/kubernetes";
        let endpoints = match read_object(&observer.remote, &self.api, path).await {
            Ok(endpoints) => endpoints,
            Err(why) => return Ok(vec![why.to_string()]),
        };
        let listed = endpoints["subsets"][0]["addresses"].as_array().into_iter().flatten();
        let addresses = listed.filter_map(|one| one["ip"].as_str()?.parse().ok());
        let old = addresses.filter(|address| self.masters.contains(address));
        Ok(old.map(|address| tr!("the Service kubernetes still points to {address}", address)).collect())
    }
}

/// A port, and the file with the certificate that it must serve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServedFrom {
    pub host: HostName,
    pub port: Target,
    pub file: PathBuf,
}

impl ServedFrom {
    /// The reason why another certificate is served, or none.
    async fn check(&self, remote: &Reader) -> Option<String> {
        let host = &self.host;
        let port = self.port.port;
        let served = async {
            let file = remote.on(host).need_secret(&self.file).await.map_err(|e| e.to_string())?;
            let stream = remote.dial(host, self.port).await.map_err(|e| e.to_string())?;
            // Only compared: whether the certificate is trusted does not matter here.
            let client = TlsClient::new(Roots::from_pem(file.expose()).map_err(|e| e.to_string())?);
            let seen = client.probe(stream, self.port.address).await.map_err(|e| e.to_string())?;
            Ok(CertInfo::from_pem(file.expose()).is_ok_and(|cert| cert.fingerprint == seen.cert.fingerprint))
        };
        match served.await {
            Ok(true) => None,
            Ok(false) => Some(tr!("{host}: port {port} still serves the old certificate", host, port)),
            Err::<_, String>(why) => Some(tr!("{host}: port {port}: {why}", host, port, why)),
        }
    }
}

/// Each of these ports serves the certificate in its file.
#[derive(Debug, Clone)]
pub struct CertsServed(pub Vec<ServedFrom>);

impl Condition for CertsServed {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let port = |p: &ServedFrom| format!("#   {}:{} {}", p.host, p.port.port, p.file.display());
        let list = self.0.iter().map(port).collect::<Vec<_>>().join("\n");
        let seconds = limit.as_secs();
        shown(
            tr!("wait until {n} ports serve their new certificates (at most {seconds} s)", n = self.0.len(), seconds),
            tr!("# repeat until these ports serve the certificates in these files:\n{list}", list),
        )
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let checks = self.0.iter().map(|port| port.check(&observer.remote));
        Ok(side_by_side(checks).collect::<Vec<_>>().await.into_iter().flatten().collect())
    }
}

impl NodesReady {
    /// A node whose kubelet has reported a problem of its own does not count.
    pub fn of(at: &ApiAt, nodes: &[&NodeSeen]) -> Self {
        let able = nodes.iter().filter(|node| !matches!(node.ready, Ready::No(_)));
        Self { apiservers: vec![at.clone()], nodes: able.filter_map(|node| node.address).collect() }
    }
}
