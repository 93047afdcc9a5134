//! What one master runs, and what that reads.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use futures::future::join_all;
use serde_json::Value;

use super::{
    inputs::{Input, Scope, Search},
    kubelet::UnitParts,
    pod::{PodFile, read_pods},
};
use crate::{
    cluster::{Cluster, HostName, Installed, Node},
    formats::{flags::Flags, renaming::Words, yaml},
    inspect::{HostSeen, Observed, POD_PROGRAMS, Runs},
    remote::{Reader, RemoteError, script::processes::Program},
};

/// Flags and settings of kubelet whose files each node has by itself.
const KUBELET_OWN: [&str; 9] = [
    "config",
    "kubeconfig",
    "bootstrap-kubeconfig",
    "container-runtime-endpoint",
    "containerRuntimeEndpoint",
    "image-service-endpoint",
    "imageServiceEndpoint",
    "pod-manifest-path",
    "staticPodPath",
];

/// The static pods, the units and the files of a master. It has secrets, so it is never kept or shown.
pub struct Setup {
    pub host: HostName,
    /// By name. That of a further pod has no name of a master in it.
    pub(super) pods: BTreeMap<String, PodFile>,
    /// Flags of the programs that run as units.
    pub(super) units: BTreeMap<&'static str, Flags>,
    /// Path and text of kubelet's configuration file.
    pub(super) kubelet_config: Option<(PathBuf, String)>,
    pub(super) kubelet_parts: UnitParts,
    pub(super) inputs: BTreeMap<PathBuf, Input>,
}

/// The masters that stay and that were reached, without those that have only just joined.
pub(super) fn staying<'a>(cluster: &'a Cluster, observed: &'a Observed) -> Vec<(&'a Node, &'a HostSeen)> {
    let masters = cluster.masters.keep.iter().filter(|node| !cluster.unfinished.contains(&node.name));
    masters.filter_map(|node| Some((node, observed.host(&node.name)?))).collect()
}

/// The names of a master, the one in Kubernetes first.
pub(super) fn names_of(cluster: &Cluster, node: &Node, seen: &HostSeen) -> Vec<String> {
    let names = [cluster.node_name(node), node.name.to_string(), seen.facts.hostname.clone()];
    seen.kubelet.iter().cloned().chain(names).collect()
}

/// Hides the names and addresses of all masters. Only the first master of kubeadm has `super-admin.conf`.
pub fn blanking(cluster: &Cluster, observed: &Observed) -> Words {
    let mut words: Vec<_> = cluster.masters.all().map(|node| node.address.to_string()).collect();
    for (node, seen) in staying(cluster, observed) {
        words.extend(names_of(cluster, node, seen));
        words.extend(seen.facts.addresses.iter().map(ToString::to_string));
    }
    Words::blanking(words.into_iter().chain(["super-admin.conf".to_owned(), "admin.conf".to_owned()]))
}

impl Setup {
    /// Reads all masters that stay. With `only_settings`, it is enough for a comparison, but not for a new master.
    pub(super) async fn read_all(
        cluster: &Cluster,
        remote: &Reader,
        observed: &Observed,
        only_settings: bool,
    ) -> Vec<(HostName, Result<Self, RemoteError>)> {
        let blank = blanking(cluster, observed);
        let masters = staying(cluster, observed);
        let reads: Vec<_> = masters
            .iter()
            .map(|&(node, seen)| Self::read(cluster, remote, node, seen, &blank, only_settings))
            .collect();
        let setups = join_all(reads).await;
        masters.iter().map(|(node, _)| node.name.clone()).zip(setups).collect()
    }

    pub(in crate::inspect) async fn read(
        cluster: &Cluster,
        remote: &Reader,
        node: &Node,
        seen: &HostSeen,
        blank: &Words,
        only_settings: bool,
    ) -> Result<Self, RemoteError> {
        let host = &node.name;
        let layout = cluster.layout(node);
        let pods = read_pods(remote, host, &layout.kube.manifests, &seen.components).await?;
        let key = |pod: &PodFile| if pod.program().is_some() { pod.name.clone() } else { blank.replace(&pod.name) };
        let pods: BTreeMap<_, _> = pods.into_values().map(|pod| (key(&pod), pod)).collect();
        let mut search = Search::new(layout, if only_settings { Scope::Settings } else { Scope::Copied });
        for (name, pod) in &pods {
            pod.containers.iter().for_each(|container| search.add_container(name, container));
        }

        let mut units: BTreeMap<&'static str, Flags> = BTreeMap::new();
        for program in POD_PROGRAMS.into_iter().chain([Program::Kubelet]) {
            let unit = seen.components.get(program).filter(|component| matches!(component.runs, Runs::Unit(_)));
            units.extend(unit.map(|unit| (program.name(), unit.flags.clone())));
        }
        let mut kubelet_config = None;
        if let Some(path) = seen.components.get(Program::Kubelet).and_then(|kubelet| kubelet.file("config")) {
            kubelet_config = remote.on(host).lossy_text(&path).await?.map(|text| (path, text));
        }
        for (name, flags) in &units {
            if *name == Program::Kubelet.name() {
                add_kubelet(&mut search, flags, kubelet_config.as_ref());
            } else if *name != Program::Etcd.name() {
                let mut flags = flags.clone();
                flags.retain(|flag, _| !only_settings || !flag.ends_with("kubeconfig"));
                search.add_unit(name, &flags, None);
            }
        }

        let mut kubelet_parts = UnitParts::default();
        if !only_settings && layout.kube.installed == Installed::Kubeadm {
            kubelet_parts = UnitParts::read(remote, host, &layout.kube.kubelet_unit_file).await?;
        }
        let inputs = search.read(remote, host).await?;
        Ok(Self { host: host.clone(), pods, units, kubelet_config, kubelet_parts, inputs })
    }

    pub(super) fn is_mounted(&self, path: &Path) -> bool {
        self.pods.values().any(|pod| pod.mounts().any(|mount| mount.on_host == path))
    }

    pub(super) fn kubelet_flags(&self) -> Option<&Flags> {
        self.units.get(Program::Kubelet.name())
    }
}

fn add_kubelet(search: &mut Search<'_>, flags: &Flags, config: Option<&(PathBuf, String)>) {
    let mut flags = flags.clone();
    flags.retain(|flag, _| !KUBELET_OWN.contains(&flag.as_str()));
    let mut settings = config.and_then(|(_, text)| yaml::parse::<Value>(text).ok()).unwrap_or_default();
    if let Some(settings) = settings.as_object_mut() {
        settings.retain(|key, _| !KUBELET_OWN.contains(&key.as_str()));
    }
    search.add_unit(Program::Kubelet.name(), &flags, config.map(|(path, _)| (path.as_path(), &settings)));
}
