//! Creates the simulated cluster of a scenario, with etcd and Kubernetes running.

use std::{path::Path, time::Duration};

use bytes::Bytes;
use etcd_client::proto::PbPutRequest;

use super::{
    balancers,
    clock::Clock,
    faults::Fault,
    files::{Entry, Kind},
    host::{Firewall, Host, Power},
    kube,
    layouts::Other,
    remote::Practice,
    roster::{Group, Roster},
    scenario::{HostDiffers, Layout, RoleLayout, Scenario, ScenarioError},
    template::Template,
    units,
    world::World,
};
use crate::{
    cluster::{Cluster, HostName, Node, Role, file},
    formats::{flags::flags, manifest::set_flag},
    remote::op::{Owner, UnitVerb, sha256_hex},
};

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
    let roster = Roster::of(scenario, options)?;
    let cluster = &roster.cluster;
    let other = scenario.layout.as_deref().map(Other::find).transpose()?;
    let template = Template::new(scenario, &roster, other.as_ref()).map_err(|e| ScenarioError::Pki(e.to_string()))?;
    let maker = Maker { template: &template, layout: Layout::of_program()? };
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
    let kubernetes = kube::layout::Builder::new(&template)?;
    for node in cluster.hosts() {
        kubernetes.host(&mut world, node);
    }
    add_flags(&mut world, scenario);
    if let Some(other) = &other {
        prepare_joins(&mut world, &maker, other, &kubernetes, &mut chance);
    }
    start_etcd(&mut world, &maker);
    let has_etcd_pods = world.etcd.clusters.is_empty();
    if let Some(wanted) = &scenario.virtual_ip {
        balancers::install(&mut world, cluster, wanted);
    }
    let takes = chance.below(3000);
    aged(&mut world, scenario, takes);
    if let Some(address) = scenario.api_address {
        kube::endpoint::set_in_files(&mut world, address);
    }
    kubernetes.start(&mut world);
    if has_etcd_pods {
        // kubelet has started it.
        aged(&mut world, scenario, takes);
    }
    kubernetes.fill_api(&mut world);
    if let Some(address) = scenario.api_address {
        kube::endpoint::set_in_api(&mut world, address);
    }
    if scenario.applications {
        kube::applications::install(&mut world);
    }
    if scenario.kube_proxy {
        kube::kube_proxy::install(&mut world);
    }
    save_snapshots(&mut world, scenario);
    if scenario.deleted_shop {
        kube::applications::apply(&mut world, kube::applications::SHOP);
        kube::applications::delete_namespace(&mut world, "shop");
    }
    // Members that cannot connect now, for example with expired certificates, received the objects earlier.
    world.etcd.clusters.values_mut().for_each(|etcd| etcd.behind.clear());
    for fault in &scenario.faults {
        fault.strike(&mut world, cluster);
    }
    for master in target
        .masters
        .keep
        .iter()
        .filter(|master| cluster.node(&master.name).is_some_and(|installed| installed.address != master.address))
    {
        world.change_address(&master.name, master.address);
    }
    take_out_of_balancer(&mut world, &target);
    Ok(Practice::new(target, world))
}

/// Makes the manual edits of the manifests.
fn add_flags(world: &mut World, scenario: &Scenario) {
    for (name, differs) in &scenario.hosts {
        let Some(files) = world.hosts.get_mut(&HostName::new(name)).map(|host| &mut host.files) else { continue };
        for (program, words) in &differs.flags {
            let path = Path::new("/etc/kubernetes/manifests").join(format!("{program}.yaml"));
            let Some((text, entry)) = files.text(&path).zip(files.entry(&path).cloned()) else { continue };
            let set = |text: String, (name, value): (String, String)| set_flag(&text, &name, &value).unwrap_or(text);
            let kind = Kind::File(flags(words).into_iter().fold(text, set).into());
            files.lay(&path, Entry { kind, ..entry });
        }
    }
}

fn save_snapshots(world: &mut World, scenario: &Scenario) {
    kube::registry::save(world);
    for (name, differs) in &scenario.hosts {
        let Some((path, etcd)) = differs.snapshot.as_ref().zip(world.etcd.clusters.values().next()) else { continue };
        let Some(files) = world.hosts.get_mut(&HostName::new(name)).map(|host| &mut host.files) else { continue };
        let kind = Kind::File(etcd.database(etcd.leader.unwrap_or(0)).snapshot().into());
        files.lay(path, Entry { kind, mode: 0o600, owner: Owner::root(), mtime: files.now - Duration::from_hours(9) });
        let newer = serde_json::json!({ "kind": "ConfigMap", "metadata": { "name": "prices" } });
        world.kube.stores.entry(etcd.id).or_default().create(
            "/api/v1/namespaces/shop/configmaps",
            newer,
            files.now.as_second(),
            "",
        );
    }
    kube::registry::save(world);
}

/// As if the operator had already taken the masters that leave, and still run, out of the API's DNS name.
pub fn take_out_of_balancer(world: &mut World, target: &Cluster) {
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

/// Starts the units of etcd's hosts, and the container runtime of new hosts.
fn start_etcd(world: &mut World, maker: &Maker<'_>) {
    let roster = maker.template.roster;
    for node in roster.cluster.hosts() {
        // An installer sets the state to `existing` after the first start.
        let settings = Path::new("/etc/etcd.env");
        let files = world.hosts.get_mut(&node.name).map(|host| &mut host.files);
        let installed = files.and_then(|files| {
            let entry = files.entry(settings)?.clone();
            let kind = Kind::File(files.text(settings)?.replace("STATE=existing", "STATE=new").into());
            files.lay(settings, Entry { kind, ..entry.clone() });
            Some(entry)
        });
        let runtime = matches!(node.role, Role::New | Role::Etcd).then_some("containerd");
        for unit in runtime.into_iter().chain(maker.role(node).units.iter().map(String::as_str)) {
            units::systemctl(world, &node.name, UnitVerb::Enable, unit);
            units::systemctl(world, &node.name, UnitVerb::Start, unit);
        }
        if let Some((entry, host)) = installed.zip(world.hosts.get_mut(&node.name)) {
            host.files.lay(settings, entry);
            units::systemctl(world, &node.name, UnitVerb::Restart, "etcd");
        }
    }
}

/// Installs on new masters what they have at first, and keeps the files that a master gets when it joins.
fn prepare_joins(
    world: &mut World,
    maker: &Maker<'_>,
    other: &Other,
    kubernetes: &kube::layout::Builder<'_>,
    chance: &mut Chance,
) {
    // With an external etcd, an empty host can also take the name and address of a master.
    let can_join = |node: &&Node| node.role == Role::New || !other.etcd_client.is_empty();
    for node in maker.template.roster.group(Group::Planned).into_iter().filter(can_join) {
        let name = &node.name;
        let joined = Node { role: Role::Existing, ..node.clone() };
        let Some(mut host) = world.hosts.insert(name.clone(), maker.host(&joined, chance)) else { continue };
        kubernetes.host(world, &joined);
        let Some(joined) = world.hosts.remove(name) else { continue };
        let files = joined.files.below(Path::new("/")).filter(|(_, entry)| matches!(entry.kind, Kind::File(_)));
        let files = files.map(|(path, entry)| (path.clone(), entry.clone()));
        let has_packages = other.preinstalled.master.is_none();
        let (installed, created): (Vec<_>, Vec<_>) =
            files.partition(|(path, _)| has_packages && kube::kubeadm::is_installed(path));
        for (path, entry) in installed {
            if host.files.entry(&path).is_none() {
                host.files.lay(&path, entry);
            }
        }
        if has_packages {
            for dir in ["/etc/kubernetes/manifests", "/var/lib/kubelet"] {
                host.files.lay(
                    Path::new(dir),
                    Entry { kind: Kind::Dir, mode: 0o755, owner: Owner::root(), mtime: host.files.now },
                );
            }
        }
        if host.files.text("/etc/hosts").is_none() {
            lay(&mut host, Path::new("/etc/hosts"), "127.0.0.1 localhost\n".into(), 0o644);
        }
        world.kube.joined.insert(name.clone(), created);
        world.hosts.insert(name.clone(), host);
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
    // Advice names a scenario file by this path, which every command accepts.
    let is_file = Path::new(&scenario.name).extension().is_some_and(|e| e == "yaml" || e == "yml");
    let path = if is_file { format!("practice:{}", scenario.name) } else { format!("practice/{}.yaml", scenario.name) };
    // The line numbers belong to the generated text, not to the scenario file.
    let cluster = file::parse(&text, Path::new(&path), None).map_err(|errors| {
        let problems: Vec<_> = errors.problems.iter().map(|one| format!("{}; {}", one.what, one.fix)).collect();
        wrong(problems.join("\n"))
    })?;
    Ok(cluster.adding(|node| scenario.new.iter().any(|new| new == node.name.as_str())))
}

/// Creates the hosts with their files.
struct Maker<'a> {
    template: &'a Template<'a>,
    layout: Layout,
}

impl Maker<'_> {
    fn role(&self, node: &Node) -> &RoleLayout {
        if self.template.roster.runs_etcd(node) {
            return self.template.other.map_or(&self.layout.master, |other| &other.etcd);
        }
        if node.role == Role::Worker { &self.layout.worker } else { &self.layout.new_master }
    }

    fn host(&self, node: &Node, chance: &mut Chance) -> Host {
        let differs = self.template.scenario.hosts.get(node.name.as_str()).cloned().unwrap_or_default();
        let free = differs.free_mib.unwrap_or(self.layout.free_mib) << 20;
        let first_pid = u32::try_from(400 + chance.below(2000)).unwrap_or(400);
        let mut host = Host::new(node.name.clone(), node.address, node.role, free, first_pid);
        let machine_id = sha256_hex(format!("{}{}", node.name, chance.next()).as_bytes());
        lay(&mut host, Path::new("/etc/machine-id"), machine_id[..32].to_owned().into(), 0o444);
        let of_master = self.template.other.filter(|_| node.role == Role::Existing);
        for file in of_master.iter().flat_map(|other| &other.etcd_client) {
            self.template.lay(&mut host, node, file);
        }
        for layout in [&self.layout.every, self.role(node)] {
            host.add_users(&layout.users);
            for file in &layout.files {
                self.template.lay(&mut host, node, file);
            }
        }
        for tool in &self.layout.tools {
            lay_program(&mut host, &format!("/usr/bin/{tool}"));
        }
        if let Some(hostname) = &differs.hostname {
            lay(&mut host, Path::new("/etc/hostname"), format!("{hostname}\n").into(), 0o644);
        }
        for file in &differs.files {
            self.template.lay(&mut host, node, file);
        }
        add_firewalls(&mut host, &differs);
        host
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
            host.units.insert("firewalld".into(), Box::new(unit));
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
    // Members whose certificates have expired cannot connect now, but they did when the cluster was new.
    for process in &world.etcd.processes {
        let cluster = world.etcd.clusters.get_mut(&process.cluster);
        if let Some(member) = cluster.and_then(|cluster| cluster.members.get_mut(&process.member)) {
            member.name.clone_from(&process.config.name);
            member.client_urls.clone_from(&process.config.advertise_client);
        }
    }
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
