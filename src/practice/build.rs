//! Creates the simulated cluster of a scenario, with etcd and Kubernetes running.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use etcd_client::proto::PbPutRequest;

use super::{
    balancers,
    clock::Clock,
    etcd::tools,
    faults::Fault,
    files::{Entry, Kind},
    host::{Firewall, Host, Power},
    kube,
    pki::{LASTS, Pair, etcd_ca, etcd_leaf},
    remote::Practice,
    scenario::{FileSpec, HostDiffers, Layout, Other, RoleLayout, Scenario, ScenarioError},
    units,
    world::World,
};
use crate::{
    cluster::{Cluster, HostName, Node, Role, file},
    remote::op::{Owner, UnitVerb, sha256_hex},
};

/// Size of a simulated etcd program in bytes: large enough for a progress bar, small enough for 1000 hosts.
const BINARY: usize = 256 << 10;

#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// Speed of simulated time compared with real time; 0 counts as 1.
    pub speed: u32,
    /// Number of workers; `None` for the number in the scenario.
    pub workers: Option<usize>,
    /// Random seed for process IDs, machine IDs, and the time that a new etcd member needs to catch up.
    pub seed: u64,
}

pub fn build(scenario: &Scenario, options: Options) -> Result<Practice, ScenarioError> {
    let target = cluster_of(scenario, options)?;
    let cluster = before(&target);
    let maker = Maker::new(scenario, &cluster)?;
    let mut world = World::new(Clock::new(options.speed));
    let mut chance = Chance(options.seed);
    for node in cluster.hosts() {
        world.hosts.insert(node.name.clone(), maker.host(node, &mut chance));
    }
    let unknown = |host: &HostName| !world.hosts.contains_key(host);
    let mut named = scenario.hosts.keys().map(HostName::new).chain(scenario.faults.iter().filter_map(Fault::host));
    if let Some(host) = named.find(unknown) {
        return Err(ScenarioError::NoHost { name: scenario.name.clone(), host: host.to_string() });
    }
    let other = maker.other.as_ref();
    let last = scenario.certificates_last;
    let mut kubernetes = kube::layout::Builder::new(&cluster, &maker.files, other, &maker.ca, last)?;
    for node in cluster.hosts() {
        kubernetes.host(&mut world, node);
    }
    if maker.other.is_some() {
        prepare_joins(&mut world, &maker, &mut kubernetes, &mut chance);
    }
    for node in cluster.hosts() {
        for unit in &maker.role(node.role).units {
            units::systemctl(&mut world, &node.name, UnitVerb::Enable, unit);
            units::start(&mut world, &node.name, unit, true);
        }
    }
    if let Some(wanted) = &scenario.virtual_ip {
        balancers::install(&mut world, &cluster, wanted);
    }
    let takes = chance.below(3000);
    aged(&mut world, scenario, takes);
    if let Some(address) = scenario.api_address {
        kube::endpoint::set_in_files(&mut world, address);
    }
    kubernetes.start(&mut world);
    if maker.role(Role::Existing).units.is_empty() {
        // kubelet has started it.
        aged(&mut world, scenario, takes);
    }
    kubernetes.fill_api(&mut world);
    if let Some(address) = scenario.api_address {
        kube::endpoint::set_in_api(&mut world, address);
    }
    save_snapshots(&mut world, scenario);
    for fault in &scenario.faults {
        fault.strike(&mut world, &cluster);
    }
    take_out_of_balancer(&mut world, &target);
    Ok(Practice::new(target, world))
}

fn save_snapshots(world: &mut World, scenario: &Scenario) {
    kube::registry::save(world);
    for (name, differs) in &scenario.hosts {
        let Some((path, etcd)) = differs.snapshot.as_ref().zip(world.etcd.clusters.values().next()) else { continue };
        let Some(files) = world.hosts.get_mut(&HostName::new(name)).map(|host| &mut host.files) else { continue };
        let kind = Kind::File(etcd.database(etcd.leader.unwrap_or(0)).snapshot().into());
        files.lay(path, Entry { kind, mode: 0o600, owner: Owner::root(), mtime: files.now - 9 * 3600 });
        let newer = serde_json::json!({ "kind": "ConfigMap", "metadata": { "name": "prices" } });
        world.kube.stores.entry(etcd.id).or_default().create(
            "/api/v1/namespaces/shop/configmaps",
            newer,
            files.now,
            "",
        );
    }
    kube::registry::save(world);
}

/// As if the operator had already taken the masters that leave, and still run, out of the API's DNS name.
fn take_out_of_balancer(world: &mut World, target: &Cluster) {
    let is_up = |node: &&Node| world.hosts.get(&node.name).is_some_and(|host| host.power == Power::Up);
    let leaving: Vec<_> = target.masters.remove.iter().filter(is_up).map(|node| node.address).collect();
    let path = Path::new("/etc/hosts");
    for address in leaving {
        for host in world.hosts.values_mut() {
            let Some((text, entry)) = host.files.text(path).zip(host.files.entry(path).cloned()) else { continue };
            let kind = Kind::File(text.replace(&format!("{address} api.example.com"), "").into());
            host.files.lay(path, Entry { kind, ..entry });
        }
    }
}

/// The same cluster, while the masters that it removes are still part of it.
fn before(target: &Cluster) -> Cluster {
    let mut cluster = target.clone();
    let removed = std::mem::take(&mut cluster.masters.remove);
    cluster.masters.keep.extend(removed.into_iter().map(|node| Node { role: Role::Existing, ..node }));
    cluster
}

/// Installs on new masters what kubeadm needs, and keeps the files that they get when they join.
fn prepare_joins(
    world: &mut World,
    maker: &Maker<'_>,
    kubernetes: &mut kube::layout::Builder<'_>,
    chance: &mut Chance,
) {
    for node in &maker.cluster.masters.add {
        let name = &node.name;
        let joined = Node { role: Role::Existing, ..node.clone() };
        let Some(mut host) = world.hosts.insert(name.clone(), maker.host(&joined, chance)) else { continue };
        kubernetes.host(world, &joined);
        let Some(joined) = world.hosts.remove(name) else { continue };
        if joined.files.is_program(Path::new(kube::kubeadm::PROGRAM)) {
            let files = joined.files.below(Path::new("/")).filter(|(_, entry)| matches!(entry.kind, Kind::File(_)));
            let files = files.map(|(path, entry)| (path.clone(), entry.clone()));
            let (installed, created): (Vec<_>, Vec<_>) = files.partition(|(path, _)| kube::kubeadm::is_installed(path));
            for (path, entry) in installed {
                if host.files.entry(&path).is_none() {
                    host.files.lay(&path, entry);
                }
            }
            // kubelet's package has them.
            for dir in ["/etc/kubernetes/manifests", "/var/lib/kubelet"] {
                host.files.lay(
                    Path::new(dir),
                    Entry { kind: Kind::Dir, mode: 0o755, owner: Owner::root(), mtime: host.files.now },
                );
            }
            world.kube.joined.insert(name.clone(), created);
        }
        world.hosts.insert(name.clone(), host);
        for verb in [UnitVerb::Enable, UnitVerb::Start] {
            units::systemctl(world, name, verb, "containerd");
        }
    }
}

/// Parses and checks the cluster file of a scenario.
pub fn cluster_of(scenario: &Scenario, options: Options) -> Result<Cluster, ScenarioError> {
    let wrong = |why: String| ScenarioError::Cluster { name: scenario.name.clone(), why };
    let mut file = scenario.cluster.clone();
    if let Some(count) = options.workers {
        let worker = |n: usize| {
            let address = format!("10.{}.{}.{}", 11 + n / 62_500, n / 250 % 250, n % 250 + 1);
            let fields = [("name", format!("node{:02}", n + 1)), ("address", address)];
            serde_yaml::Mapping::from_iter(fields.map(|(key, value)| (key.into(), value.into())))
        };
        file.insert("workers".into(), (0..count).map(worker).collect::<serde_yaml::Value>());
    }
    let text = serde_yaml::to_string(&file).map_err(|e| wrong(e.to_string()))?;
    // The name of a scenario from a file already has an extension.
    let is_file = Path::new(&scenario.name).extension().is_some_and(|e| e == "yaml" || e == "yml");
    let path = format!("practice/{}{}", scenario.name, if is_file { "" } else { ".yaml" });
    let cluster = file::parse(&text, Path::new(&path), None).map_err(|e| wrong(e.to_string()))?;
    Ok(cluster.adding(|node| scenario.new.iter().any(|new| new == node.name.as_str())))
}

/// Name of the etcd member on a host.
fn member<'a>(scenario: &'a Scenario, node: &'a Node) -> &'a str {
    scenario.hosts.get(node.name.as_str()).and_then(|h| h.member.as_deref()).unwrap_or(node.name.as_str())
}

/// Creates the hosts with their files.
struct Maker<'a> {
    scenario: &'a Scenario,
    cluster: &'a Cluster,
    layout: Layout,
    other: Option<Other>,
    /// CA of etcd.
    ca: Pair,
    initial_cluster: String,
    /// Certificates, keys and programs of etcd, by file name. All hosts have the same.
    files: BTreeMap<String, Bytes>,
}

impl<'a> Maker<'a> {
    fn new(scenario: &'a Scenario, cluster: &'a Cluster) -> Result<Self, ScenarioError> {
        let masters = &cluster.masters.keep;
        let pki = |e: rcgen::Error| ScenarioError::Pki(e.to_string());
        let ca = etcd_ca("Etcd-ca").map_err(pki)?;
        let mut addresses: Vec<_> = masters.iter().map(|m| m.address).chain([IpAddr::from([127, 0, 0, 1])]).collect();
        if scenario.layout.is_some() {
            // kubeadm signs other certificates for new masters. Here, all have the same.
            addresses.extend(cluster.masters.add.iter().map(|m| m.address));
        }
        let mut files = BTreeMap::new();
        let lasts = scenario.certificates_last.unwrap_or(LASTS);
        let leaf = |is_server| etcd_leaf(&ca, &addresses, is_server, lasts).map_err(pki);
        for (name, pair) in [("ca", &ca), ("server", &leaf(true)?), ("peer", &leaf(true)?), ("client", &leaf(false)?)] {
            files.insert(format!("{name}.crt"), Bytes::from(pair.pem()));
            files.insert(format!("{name}.key"), Bytes::from(pair.key().serialize_pem()));
        }
        for program in ["etcd", "etcdctl", "etcdutl"] {
            // etcdutl exists since etcd 3.5.
            if program != "etcdutl" || scenario.etcd.as_str() >= "3.5" {
                files.insert(program.to_owned(), tools::binary(program, &scenario.etcd, BINARY));
            }
        }
        let members = masters.iter().map(|m| format!("{}={}", member(scenario, m), cluster.peer_url(m)));
        let initial_cluster = members.collect::<Vec<_>>().join(",");
        let other = scenario.layout.as_deref().map(Other::find).transpose()?;
        Ok(Self { scenario, cluster, layout: Layout::of_program()?, other, ca, initial_cluster, files })
    }

    fn role(&self, role: Role) -> &RoleLayout {
        match &self.other {
            Some(other) if role == Role::Existing => &other.etcd,
            _ => self.layout.role(role),
        }
    }

    fn host(&self, node: &Node, chance: &mut Chance) -> Host {
        let differs = self.scenario.hosts.get(node.name.as_str()).cloned().unwrap_or_default();
        let free = differs.free_mib.unwrap_or(self.layout.free_mib) << 20;
        let first_pid = u32::try_from(400 + chance.below(2000)).unwrap_or(400);
        let mut host = Host::new(node.name.clone(), node.address, node.role, free, first_pid);
        let machine_id = sha256_hex(format!("{}{}", node.name, chance.next()).as_bytes());
        let machine_id = &machine_id[..32];
        for layout in [&self.layout.every, self.role(node.role)] {
            host.users.extend(layout.users.iter().cloned());
            host.groups.extend(layout.users.iter().cloned());
            for file in &layout.files {
                self.lay(&mut host, node, file, machine_id);
            }
        }
        for tool in &self.layout.tools {
            lay_program(&mut host, &format!("/usr/bin/{tool}"));
        }
        if let Some(hostname) = &differs.hostname {
            lay(&mut host, Path::new("/etc/hostname"), format!("{hostname}\n").into(), 0o644);
        }
        for file in &differs.files {
            self.lay(&mut host, node, file, machine_id);
        }
        add_firewalls(&mut host, &differs);
        host
    }

    fn lay(&self, host: &mut Host, node: &Node, spec: &FileSpec, machine_id: &str) {
        let kind = match (&spec.text, spec.pki.as_ref().or(spec.program.as_ref())) {
            (Some(text), _) => Kind::File(self.fill(text, node, machine_id).into()),
            (None, Some(name)) => {
                let Some(bytes) = self.files.get(name) else { return };
                Kind::File(bytes.clone())
            }
            (None, None) => Kind::Dir,
        };
        let owner = Owner::both(spec.owner.as_deref().unwrap_or("root"));
        let path = PathBuf::from(spec.path.to_string_lossy().replace("{name}", node.name.as_str()));
        host.files.lay(&path, Entry { kind, mode: spec.mode(), owner, mtime: host.files.now - kube::layout::MADE });
    }

    fn fill(&self, text: &str, node: &Node, machine_id: &str) -> String {
        text.replace("{name}", node.name.as_str())
            .replace("{member}", member(self.scenario, node))
            .replace("{address}", &node.address.to_string())
            .replace("{fqdn}", &self.cluster.node_name(node))
            .replace("{machine_id}", machine_id)
            .replace("{etcd}", &self.scenario.etcd)
            .replace("{initial_cluster}", &self.initial_cluster)
    }
}

fn lay(host: &mut Host, path: &Path, bytes: Bytes, mode: u32) {
    let entry = Entry { kind: Kind::File(bytes), mode, owner: Owner::root(), mtime: host.files.now };
    host.files.lay(path, entry);
}

fn lay_program(host: &mut Host, path: &str) {
    lay(host, Path::new(path), Bytes::from_static(b"a program"), 0o755);
}

/// Sets up firewalld, ufw and SELinux with their files and programs.
fn add_firewalls(host: &mut Host, differs: &HostDiffers) {
    if let Some(active) = differs.firewalld {
        host.firewalld = Some(Firewall { open: [22].into(), permanent: [22].into() });
        let text = "[Unit]\nDescription=firewalld - dynamic firewall daemon\n\n[Service]\nExecStart=/usr/sbin/firewalld --nofork --nopid\n\n[Install]\nWantedBy=multi-user.target\n";
        let unit = Path::new("/usr/lib/systemd/system/firewalld.service");
        lay_program(host, "/usr/sbin/firewalld");
        lay_program(host, "/usr/bin/firewall-cmd");
        lay(host, unit, text.into(), 0o644);
        if active {
            let _ = host.files.link(Path::new("/etc/systemd/system/multi-user.target.wants/firewalld.service"), unit);
            let pid = host.new_pid();
            let state = units::State::Active;
            let result = "success";
            let unit = units::Unit { state, pid, last_pid: pid, result, ..units::Unit::default() };
            host.units.insert("firewalld".into(), unit);
        }
    }
    host.ufw = differs.ufw.map(|active| (active, [22].into()));
    host.selinux = differs.selinux;
    if let Some(enforcing) = differs.selinux {
        let word = if enforcing { "enforcing" } else { "permissive" };
        let text =
            format!("# This file controls the state of SELinux on the system.\nSELINUX={word}\nSELINUXTYPE=targeted\n");
        lay(host, Path::new("/etc/selinux/config"), text.into(), 0o644);
    }
}

/// Makes etcd look like a long-running cluster: members are connected, one is the leader, and keys exist.
fn aged(world: &mut World, scenario: &Scenario, takes: u64) {
    for cluster in world.etcd.clusters.values_mut() {
        cluster.leaderless = Some(Duration::ZERO);
        cluster.catch_up = Some(Duration::from_millis(2000 + takes));
    }
    world.settle();
    for cluster in world.etcd.clusters.values_mut() {
        for link in cluster.links.values_mut() {
            link.since = link.since.map(|_| Duration::ZERO);
        }
        cluster.term = 7;
        for n in 0..scenario.keys {
            let key = format!("/seed/{n:04}");
            let value = format!("value {n} of practice, {}", "x".repeat(64));
            cluster.store.put(&PbPutRequest { key: key.into(), value: value.into(), ..PbPutRequest::default() });
            cluster.index += 1;
        }
    }
    world.settle();
}

/// Random numbers that depend only on the seed (splitmix64).
#[derive(Debug)]
struct Chance(u64);

impl Chance {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn below(&mut self, limit: u64) -> u64 {
        self.next() % limit
    }
}
