//! Reads what `kubeadm join` tests in its own preflight check. A master that works shows what a host needs.

use std::{collections::BTreeSet, net::IpAddr};

use futures::future::join_all;

use super::{KubeletSettings, Settings, daemon_images, images::DaemonImages, registry};
use crate::{
    cluster::{Cluster, Node},
    formats::hosts_file,
    inspect::{
        Observed,
        kubelet::host_in,
        parity::{PodFile, copied::HELPERS, read_pods},
    },
    remote::{
        Reader, RemoteError, Target, UnitState, clean,
        kube::KubeLook,
        script::{
            node_setup::{NodeSetup, is_image},
            package::Programs,
        },
    },
};

/// Ports of kubelet, of etcd's metrics, and the old and new ones of scheduler and controller-manager.
const PORTS: [u16; 7] = [2381, 10248, 10250, 10251, 10252, 10257, 10259];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setup {
    /// Settings on the source master.
    pub kubelet: KubeletSettings,
    pub own: NodeSetup,
    pub source: NodeSetup,
    /// Unit of the container runtime; `None` if the source master has none with the usual name.
    pub runtime_unit: Option<UnitState>,
    /// The binaries of the container runtime on the source master, and on this host.
    pub source_runtime: Programs,
    pub own_runtime: Programs,
    /// The images of the source master's static pods and of kube-proxy. A step pulls those that are missing.
    pub images: Vec<String>,
    /// The images of other `DaemonSets` that the source master has, and this host lacks. kubelet pulls them by itself.
    pub daemon_images: Vec<String>,
    /// A registry of the missing images whose name the host cannot resolve.
    pub unknown_registry: Option<String>,
    /// Ports that a master needs and another program has here, with that program.
    pub taken_ports: Vec<(u16, String)>,
    pub unreachable: Vec<Unreachable>,
}

/// The endpoint of the API, or a member of etcd, that the host cannot connect to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreachable {
    /// Host and port.
    pub target: String,
    /// Empty if the name does not resolve.
    pub addresses: Vec<IpAddr>,
}

pub(in crate::inspect) struct SetupReader<'a> {
    pub cluster: &'a Cluster,
    pub remote: &'a Reader,
    pub observed: &'a Observed,
    pub api: Option<&'a KubeLook>,
    pub settings: &'a Settings,
    pub source: &'a Node,
}

impl SetupReader<'_> {
    pub async fn read(&self, node: &Node) -> Result<Setup, RemoteError> {
        let host = self.remote.on(&node.name);
        let model = self.remote.on(&self.source.name);
        let seen = self.observed.host(&self.source.name);
        let kubelet = KubeletSettings::read(self.remote, &self.source.name, seen).await?;
        let mut images = self.static_images().await?;
        images.extend(kubelet.sandbox.clone());
        images.retain(|image| is_image(image));
        let daemons = self.daemon_images().await?;
        let all: Vec<_> = images.union(&daemons.all).cloned().collect();
        let of_daemons: Vec<_> = daemons.all.difference(&images).cloned().collect();
        let (mut own, source, taken_ports, unreachable) = tokio::try_join!(
            host.node_setup(&kubelet.runtime, &all),
            model.node_setup(&kubelet.runtime, &of_daemons),
            self.taken_ports(node),
            self.unreachable(node)
        )?;
        let mut daemon_images = Vec::new();
        for image in of_daemons {
            let is_on_source = !source.missing_images.contains(&image);
            if is_on_source && daemons.kube_proxy.contains(&image) {
                images.insert(image);
                continue;
            }
            if is_on_source && (own.runtime_error.is_some() || own.missing_images.contains(&image)) {
                daemon_images.push(image.clone());
            }
            own.missing_images.retain(|missing| *missing != image || own.sandbox.as_ref() == Some(missing));
        }
        let images: Vec<_> = images.into_iter().collect();
        let name = Vec::from_iter(kubelet.runtime.unit());
        let binaries = runtime_binaries(kubelet.runtime.unit());
        let (source_runtime, own_runtime) = tokio::try_join!(model.programs(&binaries), host.programs(&name))?;
        let runtime_unit = match kubelet.runtime.unit() {
            Some(unit) if model.unit(unit).await?.active == "active" => Some(host.unit(unit).await?),
            _ => None,
        };
        let needed = if own.runtime_error.is_some() { &images } else { &own.missing_images };
        let unknown_registry = if own.has_relay { None } else { self.unknown_registry(node, needed).await };
        Ok(Setup {
            kubelet,
            own,
            source,
            runtime_unit,
            source_runtime,
            own_runtime,
            images,
            daemon_images,
            unknown_registry,
            taken_ports,
            unreachable,
        })
    }

    async fn static_images(&self) -> Result<BTreeSet<String>, RemoteError> {
        let Some(seen) = self.observed.host(&self.source.name) else { return Ok(BTreeSet::new()) };
        let dir = &self.cluster.layout(self.source).kube.manifests;
        let pods = read_pods(self.remote, &self.source.name, dir, &seen.components).await?;
        // These include haproxy and keepalived, but only one container of each pod.
        let used = seen.kube.iter().flat_map(|kube| kube.manifests.used()).map(|(_, pod)| pod.image.clone());
        Ok(pods.values().flat_map(PodFile::images).chain(used).collect())
    }

    async fn daemon_images(&self) -> Result<DaemonImages, RemoteError> {
        let Some((api, seen)) = self.api.zip(self.observed.host(&self.source.name)) else {
            return Ok(DaemonImages::default());
        };
        daemon_images(api, seen).await.map_err(|error| RemoteError::Unexpected {
            host: self.source.name.clone(),
            what: tr!("list the images of DaemonSets"),
            why: error.to_string(),
        })
    }

    async fn unknown_registry(&self, node: &Node, images: &[String]) -> Option<String> {
        let mut registries: Vec<_> = images.iter().map(|image| registry(image)).collect();
        registries.dedup();
        if !registries.is_empty() {
            // A step copies such a line before the images are pulled.
            let hosts = self.remote.on(&self.source.name).lossy_text(hosts_file::PATH.as_ref()).await;
            let hosts = hosts.ok().flatten().unwrap_or_default();
            registries.retain(|name| hosts_file::addresses_of(&hosts, name).iter().all(IpAddr::is_loopback));
        }
        for name in registries {
            // Without a name server, the question can take longer than its deadline.
            if self.remote.on(&node.name).resolve(&name).await.unwrap_or_default().is_empty() {
                return Some(name);
            }
        }
        None
    }

    /// The host's own components are no obstacle while it has their manifests: an interrupted run has started them.
    async fn taken_ports(&self, node: &Node) -> Result<Vec<(u16, String)>, RemoteError> {
        let ports = [&PORTS[..], &[self.cluster.ports.api]].concat();
        let host = self.remote.on(&node.name);
        let (own, source, manifests) = tokio::try_join!(
            host.facts(&ports, Vec::new()),
            self.remote.on(&self.source.name).facts(&ports, Vec::new()),
            host.names(&self.cluster.layout(node).kube.manifests)
        )?;
        let is_obstacle = |listener: &(u16, String)| {
            let (port, program) = listener;
            let is_pod = program.starts_with("kube-") || (program == "etcd" && self.cluster.layout(node).etcd.is_pod());
            let is_left = is_pod && !manifests.iter().any(|name| name.starts_with(program));
            source.listeners.iter().any(|(needed, _)| needed == port)
                && (is_left || !source.listeners.contains(listener))
        };
        Ok(own.listeners.into_iter().filter(is_obstacle).collect())
    }

    async fn unreachable(&self, node: &Node) -> Result<Vec<Unreachable>, RemoteError> {
        let ports = self.cluster.ports;
        let members = self.observed.etcd.iter().flat_map(|seen| &seen.members).filter(|member| member.healthy());
        let peers = members.filter_map(|member| {
            let urls = if self.cluster.has_etcd(node) { &member.peer_urls } else { &member.client_urls };
            Some(host_and_port(urls.first()?, ports.etcd_peer))
        });
        let current = self.settings.endpoint.as_ref().map(|name| host_and_port(&format!("https://{name}"), ports.api));
        let wanted = self.cluster.endpoint.as_ref().map(|wanted| (wanted.host.clone(), wanted.port));
        // An endpoint that is not set yet has its own test, from all nodes.
        let endpoint = wanted.or(current).filter(|_| self.observed.endpoints.wanted.is_empty());
        let targets = endpoint.into_iter().chain(peers);
        let tests = join_all(targets.map(|(name, port)| self.test(node, name, port)).collect::<Vec<_>>()).await;
        tests.into_iter().filter_map(Result::transpose).collect()
    }

    async fn test(&self, node: &Node, name: String, port: u16) -> Result<Option<Unreachable>, RemoteError> {
        let addresses = match name.parse() {
            Ok(address) => vec![address],
            Err(_) => self.remote.on(&node.name).resolve(&name).await?,
        };
        for &address in &addresses {
            if self.remote.dial(&node.name, Target { address, port }).await.is_ok() {
                return Ok(None);
            }
        }
        Ok(Some(Unreachable { target: clean::line(&format!("{name}:{port}")), addresses }))
    }
}

/// The binaries that belong to the runtime with this unit.
fn runtime_binaries(unit: Option<&'static str>) -> Vec<&'static str> {
    let mut names = Vec::from_iter(unit);
    if unit == Some("docker") {
        names.extend(["dockerd", "containerd"]);
    }
    names.push("runc");
    names.extend(HELPERS.into_iter().filter(|name| unit == Some("docker") || !name.starts_with("docker")));
    names
}

fn host_and_port(url: &str, default: u16) -> (String, u16) {
    (host_in(url), url.parse::<hyper::Uri>().ok().and_then(|url| url.port_u16()).unwrap_or(default))
}
