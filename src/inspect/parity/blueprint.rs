//! Everything that makes a new master of kubeadm like an existing one.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{
    Made, Need, Setup, Wanted, Why,
    kubelet::{EXTRA_FLAGS, UnitParts, flags_in},
    setup::{blanking, names_of},
    wanted::{Model, Way},
};
use crate::{
    cluster::{Cluster, HostName, Node},
    formats::{flags::Flags, renaming::Renaming, yaml},
    inspect::{
        HostSeen, Observed,
        kubeadm::{CONTROL_PLANE, manifest},
    },
    remote::{FileKind, FileState, Reader, RemoteError, SecretBytes, script::processes::Program},
};

/// Flags that kubeadm sets for each kubelet by itself.
const SET_BY_KUBEADM: [&str; 5] = [
    "hostname-override",
    "container-runtime",
    "container-runtime-endpoint",
    "network-plugin",
    "pod-infra-container-image",
];

const PROVIDER_ID: &str = "provider-id";
const NODE_LABELS: &str = "node-labels";
const KUBELET: &str = "kubelet";
/// The configuration file that kubeadm writes for kubelet.
pub const KUBEADM_CONFIG: &str = "/var/lib/kubelet/config.yaml";

/// The files of a new master, in the order in which it needs them.
#[derive(Debug, Clone, Default)]
pub struct Blueprint {
    /// What the pods and kubelet read, and the directories into which they write.
    pub inputs: Vec<Wanted>,
    /// Drop-ins and environment files of kubelet, and a configuration file that kubeadm does not write.
    pub unit_parts: Vec<Wanted>,
    /// Manifests of the control plane, and of the pods without which it does not start.
    pub first_pods: Vec<Wanted>,
    /// The sockets that those pods serve.
    pub sockets: Vec<PathBuf>,
    /// Manifests of all other pods, by their names. One of them can take the virtual IP.
    pub later_pods: BTreeMap<String, Wanted>,
    /// Flags for `kubeadm join` to give to kubelet.
    pub kubelet_flags: Flags,
    /// kubelet's configuration file. kubeadm replaces it when it starts kubelet.
    pub kubelet_config: Option<Wanted>,
    /// Files in mounted directories that are data of the existing master.
    pub left_out: Vec<PathBuf>,
    /// Components of which the existing master has no manifest.
    pub unknown: Vec<Program>,
    /// What the new master lacks, and cannot get as a copy.
    pub needs: Vec<Need>,
}

impl Blueprint {
    /// Reads the masters as they are now. `model` is the one to follow.
    pub async fn read(
        cluster: &Cluster,
        remote: &Reader,
        observed: &Observed,
        model: &HostName,
        node: &Node,
    ) -> Result<Self, RemoteError> {
        let remote = &remote.cached();
        let mut setups = Vec::new();
        for (_, setup) in Setup::read_all(cluster, remote, observed, false).await {
            setups.push(setup?);
        }
        Self::of(cluster, remote, observed, &setups, model, node).await
    }

    pub(super) async fn of(
        cluster: &Cluster,
        remote: &Reader,
        observed: &Observed,
        setups: &[Setup],
        model: &HostName,
        node: &Node,
    ) -> Result<Self, RemoteError> {
        let Some(model) = Model::new(cluster, observed, setups, model, node) else {
            return Ok(Self { unknown: CONTROL_PLANE.into(), ..Self::default() });
        };
        let setup = model.setup;
        let kube = &cluster.layout(node).kube;
        let pods = setup.pods.values().map(|pod| &pod.path);
        let config = setup.kubelet_config.iter().map(|(path, _)| path);
        let paths = pods.chain(config).chain(setup.kubelet_parts.texts.keys()).cloned().collect();
        let (states, own_parts) = tokio::try_join!(
            remote.on(&setup.host).stat_small(paths, Vec::new()),
            UnitParts::read(remote, &node.name, &kube.kubelet_unit_file)
        )?;
        let mut draft = Draft { model, states, blueprint: Self::default() };
        draft.add_inputs();
        draft.add_pods(|program| manifest(kube, program));
        draft.blueprint.unknown.retain(|program| *program != Program::Etcd || cluster.layout(node).etcd.is_pod());
        draft.add_unit_parts(&own_parts);
        draft.add_kubelet_settings(&own_parts);
        let mut blueprint = draft.blueprint;

        let paths: Vec<_> = blueprint.needs.iter().map(|need| need.path.clone()).collect();
        if !paths.is_empty() {
            let there = remote.on(&node.name).stat_small(paths, Vec::new()).await?;
            let exists = |path: &Path| {
                there.get(path).is_some_and(|file| !matches!(file.kind, FileKind::Absent | FileKind::Link))
            };
            blueprint.needs.retain(|need| match need.why {
                Why::OwnFlag(flag) => !own_parts.texts.values().any(|text| text.contains(flag)),
                _ => !exists(&need.path),
            });
        }
        Ok(blueprint)
    }
}

impl<'a> Model<'a> {
    pub fn new(
        cluster: &Cluster,
        observed: &Observed,
        setups: &'a [Setup],
        host: &HostName,
        node: &Node,
    ) -> Option<Self> {
        let setup = setups.iter().find(|setup| setup.host == *host)?;
        let (old, seen) = cluster.node(host).zip(observed.host(host))?;
        let new_name = |name: &String| {
            let is_short = name == old.name.as_str() && seen.kubelet.as_ref() != Some(name);
            if is_short { node.name.to_string() } else { cluster.node_name(node) }
        };
        let names = names_of(cluster, old, seen).into_iter().map(|name| (name.clone(), new_name(&name))).collect();
        let mut addresses = vec![(old.address, node.address)];
        let mut unmatched = Vec::new();
        for address in seen.facts.addresses.iter().copied().filter(|address| *address != old.address) {
            match observed.host(&node.name).and_then(|new| counterpart(address, old.address, node, new)) {
                Some(new) => addresses.push((address, new)),
                None => unmatched.push(address),
            }
        }
        let settings = observed.joining.settings.iter().flatten().flatten().next();
        let endpoint = settings.and_then(|settings| settings.endpoint.clone());
        let renaming =
            Renaming { names, addresses, blank: blanking(cluster, observed), endpoint, ..Renaming::default() };
        Some(Self { setup, peers: setups.iter().filter(|other| other.host != *host).collect(), renaming, unmatched })
    }
}

/// The address of a new master in the network of `address`, unless that is the main network, as for a virtual IP.
fn counterpart(address: IpAddr, main: IpAddr, node: &Node, seen: &HostSeen) -> Option<IpAddr> {
    let common_bits = |other: &IpAddr| match (address, other) {
        (IpAddr::V4(one), IpAddr::V4(other)) => (one.to_bits() ^ other.to_bits()).leading_zeros(),
        (IpAddr::V6(one), IpAddr::V6(other)) => (one.to_bits() ^ other.to_bits()).leading_zeros(),
        _ => 0,
    };
    let least = common_bits(&main).max(common_bits(&node.address)).max(if address.is_ipv4() { 15 } else { 47 });
    seen.facts.addresses.iter().copied().filter(|other| common_bits(other) > least).max_by_key(common_bits)
}

struct Draft<'a> {
    model: Model<'a>,
    /// Those of the manifests and of kubelet's own files.
    states: BTreeMap<PathBuf, FileState>,
    blueprint: Blueprint,
}

impl Draft<'_> {
    fn add_inputs(&mut self) {
        let setup = self.model.setup;
        for (path, input) in &setup.inputs {
            if !self.model.is_used(input) {
                continue;
            }
            match self.model.way(input) {
                Way::Gets(wanted) => self.blueprint.inputs.push(wanted),
                Way::Needs(path, why) => self.blueprint.needs.push(Need::new(path, input.reader_names(), why)),
                Way::Served => self.blueprint.sockets.push(path.clone()),
                Way::LeftOut => self.blueprint.left_out.push(path.clone()),
                Way::Nothing => {}
            }
        }
        self.add_credential_providers();
    }

    /// kubelet does not start without the programs that give it the passwords of registries.
    fn add_credential_providers(&mut self) {
        let setup = self.model.setup;
        let flag = |name: &str| setup.kubelet_flags()?.get(name).map(PathBuf::from);
        let Some((config, dir)) =
            flag("image-credential-provider-config").zip(flag("image-credential-provider-bin-dir"))
        else {
            return;
        };
        let config: Value =
            setup.inputs.get(&config).and_then(|file| yaml::parse(file.text()?).ok()).unwrap_or_default();
        for name in
            config["providers"].as_array().into_iter().flatten().filter_map(|provider| provider["name"].as_str())
        {
            self.blueprint.needs.push(Need::new(dir.join(name), KUBELET, Why::OfHost));
        }
    }

    /// The file `from` of the existing master as `to` on the new one. If that is not possible, the operator must write it.
    fn convert(&mut self, reader: &str, (from, to): (&Path, &Path), text: &str, peers: &[&str]) -> Option<Wanted> {
        match self.model.convert(text, peers) {
            Ok(text) => {
                let made = Made::Text(SecretBytes::new(text.into_bytes()));
                Some(Wanted { path: to.to_owned(), ..Wanted::new(self.states.get(from)?, made) })
            }
            Err(why) => {
                self.blueprint.needs.push(Need::new(to, reader, why));
                None
            }
        }
    }

    /// `usual` is the path of a component's manifest with kubeadm.
    fn add_pods(&mut self, usual: impl Fn(Program) -> PathBuf) {
        let setup = self.model.setup;
        let components = CONTROL_PLANE.into_iter().chain([Program::Etcd]);
        self.blueprint.unknown = components.filter(|program| !setup.pods.contains_key(program.name())).collect();
        let sockets = self.blueprint.sockets.iter();
        let servers: BTreeSet<String> = sockets.flat_map(|socket| self.model.servers(socket)).cloned().collect();
        let peers = self.model.peers.clone();
        for (name, pod) in &setup.pods {
            let program = pod.program();
            // The manifest of etcd comes with its member.
            if program == Some(Program::Etcd) || (program.is_none() && !self.model.is_on_all(name)) {
                continue;
            }
            let path = program.map_or_else(|| pod.path.clone(), &usual);
            let theirs: Vec<_> = peers.iter().filter_map(|peer| Some(peer.pods.get(name)?.text.as_str())).collect();
            // Only the first master has that file. kube-vip needs it there until `kubeadm init` has ended.
            let text = pod.text.replace("/super-admin.conf", "/admin.conf");
            let Some(wanted) = self.convert(&pod.name, (&pod.path, &path), &text, &theirs) else { continue };
            for interface in pod.interfaces() {
                let path = Path::new("/sys/class/net").join(&interface);
                self.blueprint.needs.push(Need::new(path, &pod.name, Why::Interface(interface)));
            }
            if program.is_some() {
                self.blueprint.first_pods.push(wanted);
            } else if servers.contains(name) {
                self.blueprint.first_pods.insert(0, wanted);
            } else {
                self.blueprint.later_pods.insert(pod.name.clone(), wanted);
            }
        }
    }

    /// Whether a text of kubelet's has a flag with a value for this host only. `theirs` are those of the other masters.
    fn has_own(&self, flag: &str, text: &str, theirs: &[&str]) -> bool {
        let blank = &self.model.renaming.blank;
        let is_shared = |other: &&str| {
            if flag == PROVIDER_ID { *other == text } else { blank.replace(other) == blank.replace(text) }
        };
        let has_flag = text.lines().any(|line| line.contains(flag) && !line.trim_start().starts_with('#'));
        has_flag
            && !theirs.iter().any(is_shared)
            && (flag == PROVIDER_ID || theirs.iter().any(|other| other.contains(flag)))
    }

    fn add_unit_parts(&mut self, own: &UnitParts) {
        let setup = self.model.setup;
        let peers = self.model.peers.clone();
        for (from, text) in setup.kubelet_parts.by_hand() {
            let is_extra = EXTRA_FLAGS.map(Path::new).contains(&from.as_path());
            let path = if is_extra { extra_flags(own).unwrap_or(from) } else { from };
            let theirs: Vec<_> = peers.iter().filter_map(|p| Some(p.kubelet_parts.texts.get(from)?.as_str())).collect();
            let has_id = own.texts.get(path).is_some_and(|mine| self.has_own(PROVIDER_ID, mine, &theirs));
            if let Some(flag) = [PROVIDER_ID, NODE_LABELS].into_iter().find(|flag| self.has_own(flag, text, &theirs)) {
                self.blueprint.needs.push(Need::new(path, KUBELET, Why::OwnFlag(flag)));
            } else if !has_id {
                let wanted = self.convert(KUBELET, (from, path), text, &theirs);
                self.blueprint.unit_parts.extend(wanted);
            }
        }
    }

    /// Adds what kubeadm writes for kubelet: its flags and its configuration file.
    fn add_kubelet_settings(&mut self, own: &UnitParts) {
        let setup = self.model.setup;
        let peers = self.model.peers.clone();
        let text = setup.kubelet_parts.of_kubeadm().unwrap_or_default();
        let theirs: Vec<_> = peers.iter().filter_map(|peer| peer.kubelet_parts.of_kubeadm()).collect();
        let mut flags = flags_in(&self.model.renaming.file(text, &theirs).unwrap_or_default());
        let labels = flags_in(text).remove(NODE_LABELS);
        let has_own_labels = theirs.iter().any(|other| flags_in(other).remove(NODE_LABELS) != labels);
        let has_address =
            |value: &str| value.split(',').any(|one| one.parse().is_ok_and(|ip| self.model.unmatched.contains(&ip)));
        let mut has_id = flags.remove(PROVIDER_ID).is_some();
        flags.retain(|flag, value| {
            !(SET_BY_KUBEADM.contains(&flag.as_str()) || (flag == NODE_LABELS && has_own_labels) || has_address(value))
        });
        self.blueprint.kubelet_flags = flags;

        if let Some((path, config)) = &setup.kubelet_config {
            let is_id = |line: &&str| line.starts_with("providerID:") && !line.trim_end().ends_with("\"\"");
            has_id |= config.lines().any(|line| is_id(&line));
            // In other files, a value with this name can be a virtual IP.
            let with_address =
                |line: &str| if line.starts_with("address:") { self.model.renaming.own(line) } else { line.to_owned() };
            let text: String = config.split_inclusive('\n').filter(|line| !is_id(line)).map(with_address).collect();
            let theirs: Vec<_> =
                peers.iter().filter_map(|peer| Some(peer.kubelet_config.as_ref()?.1.as_str())).collect();
            let wanted = self.convert(KUBELET, (path, path), &text, &theirs);
            if path == Path::new(KUBEADM_CONFIG) {
                self.blueprint.kubelet_config = wanted;
            } else {
                self.blueprint.unit_parts.extend(wanted);
            }
        }
        if has_id {
            let path = extra_flags(own).map_or(Path::new(EXTRA_FLAGS[0]), PathBuf::as_path);
            self.blueprint.needs.push(Need::new(path, KUBELET, Why::OwnFlag(PROVIDER_ID)));
        }
    }
}

/// The file from which a kubelet gets further flags.
fn extra_flags(parts: &UnitParts) -> Option<&PathBuf> {
    parts.environment.iter().find(|path| EXTRA_FLAGS.map(Path::new).contains(&path.as_path()))
}
