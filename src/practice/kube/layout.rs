//! Files on the hosts of a Kubernetes cluster, and objects in its API, as if the cluster had run for a long time.

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    docker::{self, Container},
    objects::NodeObject,
    packages::{Package, PackageFile, unpack},
    process,
};
use crate::{
    cluster::{Cluster, Node, Role},
    formats::flags::flag,
    practice::{
        clock::epoch_ms,
        files::Files,
        scenario::{FileSpec, ScenarioError, read_yaml},
        template::Template,
        units,
        world::World,
    },
    remote::op::UnitVerb,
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
    users: Vec<String>,
    files: Vec<FileSpec>,
    /// `None` for those of the runbook.
    marks: Option<Marks>,
}

/// What tells the role of a Node.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Marks {
    labels: BTreeMap<String, String>,
    /// Key of a `NoSchedule` taint.
    taint: Option<String>,
    cordoned: bool,
}

impl Marks {
    fn of_runbook(is_master: bool) -> Self {
        let key = format!("node-role.kubernetes.io/{}", if is_master { "master" } else { "node" });
        Self { taint: is_master.then(|| key.clone()), labels: [(key, String::new())].into(), cordoned: is_master }
    }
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
pub(in crate::practice) fn program(spec: &FileSpec) -> Option<Bytes> {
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

/// The version of a Kubernetes binary, which is the last word of its output.
pub fn version_of(files: &Files, binary: &Path) -> Option<String> {
    says(&files.read(binary).ok()?)?.split_whitespace().last().map(str::to_owned)
}

/// Adds Kubernetes to hosts that already have etcd.
pub(in crate::practice) struct Builder<'a> {
    cluster: &'a Cluster,
    template: &'a Template<'a>,
    layout: Layout,
    repository: Vec<Arc<Package>>,
}

impl<'a> Builder<'a> {
    pub fn new(template: &'a Template<'a>) -> Result<Self, ScenarioError> {
        let mut layout: Layout = read_yaml("kubernetes", LAYOUT)?;
        if let Some(KubeParts { version, node, master, worker, objects }) =
            template.other.map(|other| other.kubernetes.clone())
        {
            let objects = format!("{}---\n{objects}", layout.objects);
            layout = Layout { version, node, master, worker, objects, workshop: Vec::new(), ..layout };
        }
        let repository = std::mem::take(&mut layout.packages).into_iter().map(Arc::new).collect();
        Ok(Self { cluster: &template.roster.cluster, template, layout, repository })
    }

    /// Adds the files and packages of one host.
    pub fn host(&self, world: &mut World, node: &Node) {
        world.kube.repository.clone_from(&self.repository);
        let Some(host) = world.hosts.get_mut(&node.name) else { return };
        let layout = &self.layout;
        let parts = match node.role {
            Role::Existing => vec![&layout.node, &layout.master],
            Role::Worker => vec![&layout.node, &layout.worker],
            Role::New | Role::Removed | Role::Etcd => Vec::new(),
        };
        let is_first = self.cluster.masters.keep.first().is_some_and(|m| m.name == node.name);
        let workshop = if is_first { layout.workshop.as_slice() } else { &[] };
        for part in &parts {
            host.add_users(&part.users);
        }
        let own = parts.iter().flat_map(|part| &part.files).chain(self.preinstalled(node.role));
        for spec in layout.every.iter().chain(own).chain(workshop) {
            self.template.lay(host, node, spec);
        }
        let installed = world.kube.installed.entry(node.name.clone()).or_default();
        for package in self.repository.iter().filter(|p| parts.iter().any(|part| part.packages.contains(&p.name))) {
            unpack(host, package, MADE);
            installed.insert(package.name.clone(), Arc::clone(package));
        }
        if node.role == Role::Worker && self.template.other.is_none() {
            let kube = &self.cluster.usual_layout().kube;
            let proxy = Container::new(kube.nginx_container.clone(), kube.nginx_conf.clone());
            world.kube.containers.insert(node.name.clone(), proxy);
        }
    }

    /// The files of a node on a host that is none.
    fn preinstalled(&self, role: Role) -> impl Iterator<Item = &FileSpec> {
        let paths = self.template.other.and_then(|other| match role {
            Role::New => other.preinstalled.master.as_ref(),
            Role::Etcd => Some(&other.preinstalled.etcd),
            _ => None,
        });
        self.layout
            .node
            .files
            .iter()
            .filter(move |spec| paths.into_iter().flatten().any(|path| spec.path.starts_with(path)))
    }

    fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.cluster.hosts().filter(|n| matches!(n.role, Role::Existing | Role::Worker))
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
        process::settle_now(world);
        docker::settle_now(world);
    }

    /// Fills the API, as if the cluster had run for a long time.
    pub fn fill_api(&self, world: &mut World) {
        let Some(etcd) = world.etcd.clusters.keys().next().copied() else { return };
        self.create_objects(world, etcd);
        let now = epoch_ms() / 1000;
        let ca = world.kube.processes.iter().find_map(|process| Some(process.api.as_ref()?.ca.clone()));
        super::registry::found(world, etcd, &ca.unwrap_or_default(), now - MADE);
        let store = world.kube.stores.entry(etcd).or_default();
        let endpoints = store.endpoints().unwrap_or_default();
        for node in self.nodes() {
            let name = self.cluster.node_name(node);
            let mut object = NodeObject::new(&name, &node.name, node.address, &self.layout.version, now - MADE);
            let is_master = node.role == Role::Existing;
            let own = if is_master { &self.layout.master } else { &self.layout.worker };
            let marks = own.marks.clone().unwrap_or_else(|| Marks::of_runbook(is_master));
            object.taints.extend(marks.taint.map(|key| json!({ "key": key, "effect": "NoSchedule" })));
            object.cordon(marks.cordoned, now - MADE);
            object.labels.extend(marks.labels);
            store.put_node(object);
            if store.has_agents() {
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
        let providers = super::encryption::Providers::of(config.map(text).as_deref().map(str::as_bytes));
        let texts = [self.template.fill(&self.layout.objects, master), text(CALICO)];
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
            let list = list.replace("kube-system", value["metadata"]["namespace"].as_str().unwrap_or("default"));
            store.create(&list, value, epoch_ms() / 1000 - MADE, providers.first());
        }
    }
}
