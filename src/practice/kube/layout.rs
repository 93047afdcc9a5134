//! Files on the hosts of a Kubernetes cluster, and objects in its API, as if the cluster had run for a long time.

use std::{
    collections::{BTreeMap, HashMap},
    path::PathBuf,
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    docker::{self, Container},
    objects::NodeObject,
    packages::{Package, PackageFile, unpack},
    pki, process, tokens,
};
use crate::{
    cluster::{Cluster, Node, Role},
    formats::flags::flag,
    practice::{
        clock::epoch_ms,
        files::{Entry, Kind},
        pki::Pair,
        scenario::{FileSpec, Other, ScenarioError, read_yaml},
        units,
        world::World,
    },
    remote::op::{Owner, UnitVerb},
};

const LAYOUT: &str = include_str!("../../../assets/practice/kubernetes.yaml");

const CALICO: &str = "/etc/kubernetes/addon/calico.yaml";

/// Size of a simulated program in bytes: large enough for a progress bar, small enough to copy quickly.
const PROGRAM: usize = 8 << 10;

/// Clock ticks since the start of the processes: an hour.
pub(super) const RUNS_FOR: u64 = 360_000;

/// Age of the cluster, and time since the last restart of its agents, in seconds.
pub const MADE: i64 = 400 * 86_400;
const ROLLED: i64 = 30 * 86_400;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Layout {
    /// Version of kubelet.
    version: String,
    packages: Vec<Package>,
    every: Vec<FileSpec>,
    node: Installation,
    master: Installation,
    workshop: Vec<FileSpec>,
    worker: Installation,
    /// Objects in the API, in addition to those in `calico.yaml`.
    objects: String,
}

/// Parts of `kubernetes.yaml` that another layout replaces.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KubeParts {
    version: String,
    node: Installation,
    master: Installation,
    #[serde(default)]
    worker: Installation,
    /// Further objects in the API.
    #[serde(default)]
    objects: String,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Installation {
    packages: Vec<String>,
    units: Vec<String>,
    files: Vec<FileSpec>,
}

impl From<FileSpec> for PackageFile {
    fn from(spec: FileSpec) -> Self {
        let mode = spec.mode();
        let program = program(&spec);
        let bytes = program.unwrap_or_else(|| spec.text.unwrap_or_default().into());
        Self { path: spec.path, mode, bytes }
    }
}

/// Creates a simulated program; `None` for other files.
fn program(spec: &FileSpec) -> Option<Bytes> {
    let name = spec.path.file_name()?.to_string_lossy();
    let says = spec.says.as_ref()?;
    let mut bytes = format!("\u{7f}ELF, for practice: {name}\nversion: {says}\n").into_bytes();
    bytes.resize(bytes.len().max(PROGRAM), 0);
    Some(bytes.into())
}

/// Version output of a simulated program.
pub fn says(bytes: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(400)]).into_owned();
    text.lines().nth(1)?.strip_prefix("version: ").map(str::to_owned)
}

/// Adds Kubernetes to hosts that already have etcd.
pub struct Builder<'a> {
    cluster: &'a Cluster,
    layout: Rc<Layout>,
    repository: Vec<Arc<Package>>,
    /// Certificates, keys and a token, by file name.
    made: BTreeMap<String, Bytes>,
    /// Files that are the same on every host, by path.
    same: HashMap<PathBuf, Bytes>,
}

impl<'a> Builder<'a> {
    /// Creates the certificates. `etcd_files` contains those of etcd.
    pub fn new(
        cluster: &'a Cluster,
        etcd_files: &BTreeMap<String, Bytes>,
        other: Option<&Other>,
        etcd_ca: &Pair,
        certificates_last: Option<i64>,
    ) -> Result<Self, ScenarioError> {
        let mut layout: Layout = read_yaml("kubernetes", LAYOUT)?;
        if let Some(KubeParts { version, node, master, worker, objects }) = other.map(|other| other.kubernetes.clone())
        {
            let objects = format!("{}---\n{objects}", layout.objects);
            layout = Layout { version, node, master, worker, objects, workshop: Vec::new(), ..layout };
        }
        let masters = cluster.masters.target().filter(|m| other.is_some() || m.role == Role::Existing);
        let addresses: Vec<_> = masters.map(|m| m.address).collect();
        let one_ca = other.is_some_and(|other| other.one_ca).then_some(etcd_ca);
        let mut made =
            pki::make(&addresses, one_ca, certificates_last).map_err(|e| ScenarioError::Pki(e.to_string()))?;
        made.extend(etcd_files.iter().map(|(name, bytes)| (format!("etcd/{name}"), bytes.clone())));
        let token = tokens::stored(&made["sa.key"], "kube-system", "default", "default-token-5xk7q");
        made.insert("token".into(), token.unwrap_or_default().into());
        let repository = std::mem::take(&mut layout.packages).into_iter().map(Arc::new).collect();
        Ok(Self { cluster, layout: Rc::new(layout), repository, made, same: HashMap::new() })
    }

    /// Adds the files and packages of one host.
    pub fn host(&mut self, world: &mut World, node: &Node) {
        world.kube.repository.clone_from(&self.repository);
        let Some(host) = world.hosts.get_mut(&node.name) else { return };
        let layout = Rc::clone(&self.layout);
        let parts = match node.role {
            Role::Existing => vec![&layout.node, &layout.master],
            Role::Worker => vec![&layout.node, &layout.worker],
            Role::New | Role::Removed | Role::Etcd => Vec::new(),
        };
        let is_first = self.cluster.masters.keep.first().is_some_and(|m| m.name == node.name);
        let workshop = if is_first { layout.workshop.as_slice() } else { &[] };
        for spec in layout.every.iter().chain(parts.iter().flat_map(|p| &p.files)).chain(workshop) {
            let kind = self.content(spec, node).map_or(Kind::Dir, Kind::File);
            let entry = Entry { kind, mode: spec.mode(), owner: Owner::root(), mtime: host.files.now - MADE };
            host.files.lay(&spec.path, entry);
        }
        let installed = world.kube.installed.entry(node.name.clone()).or_default();
        for package in self.repository.iter().filter(|p| parts.iter().any(|part| part.packages.contains(&p.name))) {
            unpack(host, package, MADE);
            installed.insert(package.name.clone(), Arc::clone(package));
        }
        if node.role == Role::Worker {
            let kube = &self.cluster.usual_layout().kube;
            let proxy = Container::new(kube.nginx_container.clone(), kube.nginx_conf.clone());
            world.kube.containers.insert(node.name.clone(), proxy);
        }
    }

    /// Content of a file; `None` for a directory.
    fn content(&mut self, spec: &FileSpec, node: &Node) -> Option<Bytes> {
        if let Some(bytes) = self.same.get(&spec.path) {
            return Some(bytes.clone());
        }
        let bytes = match (&spec.text, &spec.pki) {
            (Some(text), _) => self.fill(text, node).into(),
            (None, Some(file)) => self.made.get(file).cloned().unwrap_or_default(),
            (None, None) => program(spec)?,
        };
        let own = ["{name}", "{fqdn}", "{address}", "{server}"];
        if !spec.text.as_ref().is_some_and(|text| own.iter().any(|o| text.contains(o))) {
            self.same.insert(spec.path.clone(), bytes.clone());
        }
        Some(bytes)
    }

    fn endpoints(&self) -> String {
        self.cluster.masters.keep.iter().map(|m| self.cluster.client_url(m)).collect::<Vec<_>>().join(",")
    }

    fn fill(&self, text: &str, node: &Node) -> String {
        let masters = &self.cluster.masters.keep;
        let port = self.cluster.ports.api;
        let api = if node.role == Role::Worker { "127.0.0.1".to_owned() } else { node.address.to_string() };
        let servers: Vec<_> = masters.iter().map(|m| format!("server {}:{port};", m.address)).collect();
        let addresses: Vec<_> = masters.iter().zip(4..).map(|(m, n)| format!("IP.{n} = {}", m.address)).collect();
        let mut out = text
            .replace("{name}", node.name.as_str())
            .replace("{fqdn}", &self.cluster.node_name(node))
            .replace("{address}", &node.address.to_string())
            .replace("{server}", &format!("https://{api}:{port}"))
            .replace("{endpoints}", &self.endpoints())
            .replace("{port}", &port.to_string())
            .replace("{servers}", &servers.join("\n                "))
            .replace("{addresses}", &addresses.join("\n"));
        // As if the operator had already entered the new masters.
        let api: Vec<_> = self.cluster.masters.target().map(|m| format!("{} api.example.com", m.address)).collect();
        out = out.replace("{api_hosts}", &api.join("\n"));
        for (mark, is_base64) in [("{b64 ", true), ("{pem ", false)] {
            while let Some((before, rest)) = out.split_once(mark) {
                let Some((file, after)) = rest.split_once('}') else { break };
                let bytes = self.made.get(file).cloned().unwrap_or_default();
                let value = if is_base64 { STANDARD.encode(&bytes) } else { String::from_utf8_lossy(&bytes).into() };
                out = format!("{before}{value}{after}");
            }
        }
        out
    }

    fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.cluster.hosts().filter(|n| n.role != Role::New)
    }

    /// Starts the units, as if they had run for a long time.
    pub fn start(&self, world: &mut World) {
        for node in self.nodes() {
            let own = if node.role == Role::Existing { &self.layout.master } else { &self.layout.worker };
            for unit in self.layout.node.units.iter().chain(&own.units) {
                units::systemctl(world, &node.name, UnitVerb::Enable, unit);
                units::start(world, &node.name, unit, true);
                if let Some(unit) = world.hosts.get_mut(&node.name).and_then(|host| host.units.get_mut(unit)) {
                    unit.start = unit.start.saturating_sub(RUNS_FOR);
                }
            }
        }
        docker::settle_now(world);
        process::settle_now(world);
    }

    /// Fills the API, as if the cluster had run for a long time.
    pub fn fill_api(&self, world: &mut World) {
        let Some(etcd) = world.etcd.clusters.keys().next().copied() else { return };
        self.create_objects(world, etcd);
        let now = epoch_ms() / 1000;
        let ca = world.kube.processes.iter().find_map(|process| Some(process.api.as_ref()?.ca.clone()));
        super::registry::found(world, etcd, &ca.unwrap_or_default(), now - MADE);
        let endpoints = self.endpoints();
        let has_calico = world.hosts.values().any(|host| host.files.text(CALICO).is_some());
        let store = world.kube.stores.entry(etcd).or_default();
        for node in self.nodes() {
            let name = self.cluster.node_name(node);
            let mut object = NodeObject::new(&name, &node.name, node.address, &self.layout.version, now - MADE);
            let is_master = node.role == Role::Existing;
            if is_master {
                object.taints.push(json!({ "key": "node-role.kubernetes.io/master", "effect": "NoSchedule" }));
                object.cordon(true, now - MADE);
            }
            let role = if is_master { "master" } else { "node" };
            object.labels.insert(format!("node-role.kubernetes.io/{role}"), String::new());
            store.put_node(object);
            if has_calico {
                store.make_agent(&name, &node.name, &endpoints, now - ROLLED, Duration::ZERO);
            }
        }
        world.kube.kubelets.values_mut().for_each(|kubelet| kubelet.registered = true);
    }

    /// Creates the objects that a real cluster gets from `kubectl apply` and the controller-manager.
    fn create_objects(&self, world: &mut World, etcd: u64) {
        let Some(master) = self.cluster.masters.keep.first() else { return };
        let text = |path: &str| world.hosts.get(&master.name).and_then(|h| h.files.text(path)).unwrap_or_default();
        let apiserver =
            world.kube.processes.iter().find(|process| process.host == master.name && process.is_apiserver());
        let config = apiserver.and_then(|process| flag(&process.args, "encryption-provider-config"));
        let sealing = super::apiserver::sealing(config.map(text).as_deref().map(str::as_bytes));
        let texts = [self.fill(&self.layout.objects, master), text(CALICO)];
        let store = world.kube.stores.entry(etcd).or_default();
        for document in texts.iter().flat_map(|text| serde_yaml::Deserializer::from_str(text)) {
            let Ok(value) = Value::deserialize(document) else { continue };
            let list = match value["kind"].as_str() {
                Some("ServiceAccount") => "/api/v1/namespaces/kube-system/serviceaccounts",
                Some("Secret") => "/api/v1/namespaces/kube-system/secrets",
                Some("ConfigMap") => "/api/v1/namespaces/kube-system/configmaps",
                Some("DaemonSet") => "/apis/apps/v1/namespaces/kube-system/daemonsets",
                _ => continue,
            };
            store.create(list, value, epoch_ms() / 1000 - MADE, &sealing);
        }
    }
}
