//! The cluster with which a story begins, and its cluster file.

use std::{
    collections::{BTreeMap, HashMap},
    fmt::{self, Write as _},
    path::Path,
    sync::{Arc, LazyLock, Mutex},
    time::Duration,
};

use banister::{
    cluster::{Cluster, HostName, file},
    practice::{Options, Practice, Scenario, build, world::World},
    remote::op::Owner,
};

use super::events::{Edit, Master, Which};
use crate::{practice::others, support::harness::SPEED};

/// Hosts that are no masters at first.
pub const SPARE: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Shape {
    pub layout: Layout,
    /// The second cluster has one more, so that what is new in the first one is a voter there.
    pub masters: usize,
    /// Days until the certificates expire; `None` for years.
    pub days_left: Option<i64>,
    pub urls: Urls,
    pub member_names: Names,
    pub node_names: Names,
    /// Whether the second cluster has the same addresses too, as behind another bastion.
    pub same_addresses: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Layout {
    Kubeadm,
    /// That of the written runbook, with this version of etcd.
    Runbook(&'static str),
    /// That of this built-in scenario.
    Installer(&'static str),
}

/// What the URLs of the members have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Urls {
    Addresses,
    PeerNames,
    PeerAndClientNames,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Names {
    AsInTheFile,
    Other,
}

/// A cluster that was built, from which each story with this shape starts.
struct Built {
    cluster: Arc<Cluster>,
    world: World,
    now: Duration,
}

impl Shape {
    pub fn masters_of(self, which: Which) -> usize {
        self.masters + usize::from(which == Which::Second)
    }

    pub fn hosts(self) -> impl Iterator<Item = Master> {
        (1..=self.masters + SPARE).map(Master)
    }

    pub fn build(self, which: Which) -> Practice {
        static BUILT: LazyLock<Mutex<HashMap<(Shape, Which), Built>>> = LazyLock::new(Mutex::default);
        let same_addresses = self.same_addresses && which == Which::Second;
        let plain = Self { urls: Urls::Addresses, node_names: Names::AsInTheFile, same_addresses, ..self };
        let mut all = BUILT.lock().unwrap();
        let built = all.entry((plain, which)).or_insert_with(|| {
            let practice = build(&plain.scenario(which), Options { speed: SPEED, ..Options::default() }).unwrap();
            if self.layout == Layout::Kubeadm {
                practice.with(others::allow_rejoining);
            }
            let (world, now) = practice.with(World::kept);
            Built { cluster: practice.cluster, world, now }
        });
        let practice = Practice::of(built.cluster.clone(), built.world.clone(), built.now);
        drop(all);
        for master in (1..=self.masters_of(which)).map(Master) {
            if self.urls != Urls::Addresses {
                practice.with(|world| use_dns_name(world, &master.name(), self.urls));
            }
            if self.node_names == Names::Other && !matches!(self.layout, Layout::Runbook(_)) {
                practice.with(|world| rename_node(world, &master.name()));
            }
        }
        practice
    }

    fn scenario(self, which: Which) -> Scenario {
        let mut scenario = match self.layout {
            Layout::Kubeadm => Scenario::find("kubeadm").unwrap(),
            Layout::Runbook(etcd) => Scenario { etcd: etcd.into(), ..Scenario::find("etcd-3.4").unwrap() },
            Layout::Installer(name) => crate::support::harness::unchanged(name),
        };
        let everything = File { masters: self.hosts().map(|m| (m, Listed::Stays)).collect(), ..File::new(self, which) };
        scenario.cluster = serde_yaml::from_str(&everything.text()).unwrap();
        scenario.new = self.hosts().skip(self.masters_of(which)).map(|master| master.to_string()).collect();
        scenario.keys = 3;
        scenario.applications = true;
        // The simulated certificates are 400 days old.
        scenario.certificates_last = self.days_left.map(|left| 400 + left);
        scenario.hosts.clear();
        if self.member_names == Names::Other {
            for master in self.hosts().take(self.masters_of(which)) {
                scenario.hosts.entry(master.to_string()).or_default().member = Some(format!("infra{}", master.0));
            }
        }
        scenario
    }
}

/// Puts a DNS name into the URLs of a host's member, in etcd and in its settings.
fn use_dns_name(world: &mut World, name: &HostName, urls: Urls) {
    let address = world.hosts[name].address;
    let dns = format!("{name}.internal");
    let peer = format!("https://{dns}:2380");
    let client = format!("https://{dns}:2379");
    let process = world.etcd.processes.iter_mut().find(|process| process.host == *name).unwrap();
    let member = world.etcd.clusters.get_mut(&process.cluster).unwrap().members.get_mut(&process.member).unwrap();
    (member.peer_urls, process.config.advertise_peer) = (vec![peer.clone()], vec![peer.clone()]);
    if urls == Urls::PeerAndClientNames {
        member.client_urls = vec![client];
    }
    let old = format!("https://{address}:2380");
    let own = |setting: &str| (format!("{setting}{old}"), format!("{setting}{peer}"));
    let settings =
        ["advertise-peer-urls=", "advertise-peer-urls ", "ADVERTISE_PEER_URLS=", &format!("{}=", member.name)];
    let replaced = settings.map(own);
    for host in world.hosts.values_mut() {
        let files = ["kubernetes/manifests/etcd.yaml", "etcd/etcd.conf", "etcd.env", "systemd/system/etcd.service"];
        for path in files.map(|file| Path::new("/etc").join(file)) {
            let Some(text) = host.files.text(&path) else { continue };
            let text = replaced.iter().fold(text, |text, (old, new)| text.replace(old, new));
            others::rewrite(host, &path, text.into_bytes());
        }
        // The running process has started with these settings.
        if let Some(unit) = host.units.get_mut("etcd") {
            unit.args = replaced.iter().fold(unit.args.clone(), |text, (old, new)| text.replace(old, new));
            for variable in ["ETCD_INITIAL_ADVERTISE_PEER_URLS", "ETCD_INITIAL_CLUSTER"] {
                unit.env.entry(variable.into()).and_modify(|value| *value = value.replace(&old, &peer));
            }
        }
        let hosts = format!("{}{address} {dns}\n", host.files.text("/etc/hosts").unwrap_or_default());
        host.files.put("/etc/hosts".as_ref(), hosts.into(), 0o644, Owner::root()).unwrap();
    }
}

/// Gives a host and its Node the name that a cloud would.
fn rename_node(world: &mut World, name: &HostName) {
    let host = world.hosts.get_mut(name).unwrap();
    let new = format!("ip-{}", host.address).replace('.', "-");
    others::rewrite(host, "/etc/hostname".as_ref(), format!("{new}\n").into_bytes());
    for path in ["/etc/systemd/system/kubelet.service", "/etc/kubernetes/kubelet.env"].map(Path::new) {
        let Some(text) = host.files.text(path) else { continue };
        let text = text.replace(&format!("hostname-override={name}"), &format!("hostname-override={new}"));
        others::rewrite(host, path, text.into_bytes());
        banister::practice::units::daemon_reload(host);
    }
    if let Some(unit) = host.units.get_mut("kubelet") {
        unit.args = unit.args.replace(&format!("hostname-override={name}"), &format!("hostname-override={new}"));
    }
    let old = std::mem::replace(&mut world.kube.kubelets.get_mut(name).unwrap().node, new.clone());
    for store in world.kube.stores.values_mut() {
        let mut node = store.nodes[&old].clone();
        store.remove_node(&old);
        node.labels.insert("kubernetes.io/hostname".into(), new.clone());
        node.name.clone_from(&new);
        store.put_node(node);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listed {
    Stays,
    Removed,
}

/// A cluster file.
#[derive(Debug, Clone)]
pub struct File {
    shape: Shape,
    which: Which,
    pub masters: BTreeMap<Master, Listed>,
    /// The edits that are not about masters.
    pub settings: Vec<Edit>,
    /// The number of masters that have a new address.
    pub moved: usize,
}

impl File {
    pub fn new(shape: Shape, which: Which) -> Self {
        let masters = shape.hosts().take(shape.masters_of(which)).map(|master| (master, Listed::Stays)).collect();
        Self { shape, which, masters, settings: Vec::new(), moved: 0 }
    }

    /// `members` are the masters that etcd has now.
    pub fn edit(&mut self, edit: Edit, members: &[Master]) {
        match edit {
            Edit::AsItIs => {
                self.masters = members.iter().map(|master| (*master, Listed::Stays)).collect();
                self.settings.clear();
            }
            Edit::Add(master) => self.masters.extend([(master, Listed::Stays)]),
            Edit::Remove(master) => self.masters.extend([(master, Listed::Removed)]),
            Edit::Unlist(master) => self.masters.retain(|listed, _| *listed != master),
            Edit::UnlistWorker | Edit::RestartEtcd | Edit::Endpoint => self.settings.push(edit),
        }
    }

    /// Whether a new master is a copy of a host whose node name does not follow from this file. It would get a wrong name.
    pub fn lacks_node_names(&self) -> bool {
        matches!(self.shape.layout, Layout::Runbook(_) | Layout::Installer("kubeasz"))
            && self.shape.node_names == Names::Other
    }

    /// Whether certificates fall due that no host can sign. The runbook's layout lacks the key of the front proxy's CA.
    pub fn has_unrenewable_certificates(&self) -> bool {
        matches!(self.shape.layout, Layout::Runbook(_)) && self.shape.days_left.is_some()
    }

    /// Whether it removes the only master through which the workers reach the API.
    pub fn removes_endpoint(&self) -> bool {
        self.shape.layout == Layout::Installer("kubekey") && self.masters.get(&Master(1)) != Some(&Listed::Stays)
    }

    pub fn read(&self) -> Result<Arc<Cluster>, String> {
        file::parse(&self.text(), Path::new("prod.yaml"), None).map(Arc::new).map_err(|errors| errors.to_string())
    }

    fn network(&self) -> &'static str {
        if self.which == Which::First || self.shape.same_addresses { "10.10.33" } else { "10.20.44" }
    }

    pub fn address(&self, master: Master) -> String {
        format!("{}.{}", self.network(), master.0 + if master.0 <= self.moved { 136 } else { 36 })
    }

    fn text(&self) -> String {
        let network = self.network();
        let mut text = String::from("cluster: prod\nmasters:\n");
        for (master, listed) in &self.masters {
            let remove = if *listed == Listed::Removed { ", remove: true" } else { "" };
            writeln!(text, "- {{ name: {master}, address: {}{remove} }}", self.address(*master)).unwrap();
        }
        if !self.settings.contains(&Edit::UnlistWorker) {
            writeln!(text, "workers: [{{ name: node01, address: {network}.51 }}]").unwrap();
        }
        if self.settings.contains(&Edit::RestartEtcd) {
            text.push_str("restart_etcd: true\n");
        }
        if self.settings.contains(&Edit::Endpoint) {
            text.push_str("endpoint: api.example.com:6443\n");
        }
        // The nodes of this layout always have the domain in their names.
        if matches!(self.shape.layout, Layout::Runbook(_)) && self.shape.node_names == Names::AsInTheFile {
            text.push_str("domain: example.com\n");
        }
        text
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.layout {
            Layout::Kubeadm => write!(f, "kubeadm")?,
            Layout::Runbook(etcd) => write!(f, "the runbook's layout with etcd {etcd}")?,
            Layout::Installer(name) => write!(f, "{name}")?,
        }
        write!(f, ", {} master{}", self.masters, if self.masters == 1 { "" } else { "s" })?;
        if let Some(days) = self.days_left {
            write!(f, ", certificates with {days} days left")?;
        }
        let traits = [
            (self.urls == Urls::PeerNames, "DNS names in peer URLs"),
            (self.urls == Urls::PeerAndClientNames, "DNS names in peer and client URLs"),
            (self.member_names == Names::Other, "other member names"),
            (self.node_names == Names::Other, "other node names"),
            (self.same_addresses, "a second cluster has the same addresses"),
        ];
        traits.iter().filter(|(has, _)| *has).try_for_each(|(_, words)| write!(f, ", {words}"))
    }
}
