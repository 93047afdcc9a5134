//! Simulated kubelet: runs the pods in its manifests directory, and registers its node.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use rustls::pki_types::{CertificateDer, UnixTime};
use serde_json::Value;

use super::process::klog;
use super::{
    calico, docker, endpoint, layout,
    process::{Phase, Process},
    serving,
};
use crate::{
    cluster::{ApiEndpoint, HostName, Role},
    formats::flags::flag,
    pki::pem_to_der,
    practice::{
        balancers,
        etcd::{config::command_line, links::wrong_name},
        files::{Entry, Files, Kind},
        host::{Host, Power},
        memo::is_signed_by,
        ops::look,
        units::{self, Exit},
        world::World,
    },
    remote::op::Owner,
};

pub const PORT: u16 = 10250;
/// Port of `/healthz`, only on the loopback interface.
pub const HEALTH_PORT: u16 = 10248;

/// Time until kubelet notices a changed manifest.
const NOTICES: Duration = Duration::from_secs(1);

/// Time to create the container of a new pod, and of a pod that replaces another one.
const MAKES: Duration = Duration::from_secs(1);
const REPLACES: Duration = Duration::from_secs(2);

/// Time between the start of kubelet and the registration of its node.
pub const REGISTERS: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub struct Kubelet {
    pub unit: String,
    /// Name under which it registers.
    pub node: String,
    /// `None` if it only runs static pods.
    pub kubeconfig: Option<PathBuf>,
    /// The server in that file at its start.
    pub server: Option<ApiEndpoint>,
    /// Its configuration file at its start.
    pub config: Bytes,
    /// Version, such as `v1.20.1`.
    pub version: String,
    /// Simulated time of its start.
    pub since: Duration,
    pub registered: bool,
    /// TLS on its port, if it has a serving certificate.
    pub serving: Option<Arc<rustls::ServerConfig>>,
    /// Manifests directory; `None` on workers without static pods.
    manifests: Option<PathBuf>,
    /// Change counter of the host's files at the last check, and time of the next check.
    seen: Option<u64>,
    next: Option<Duration>,
    /// Files in the manifests directory at the last check.
    last: Vec<(PathBuf, Bytes)>,
}

impl Kubelet {
    pub fn create_all_again(&mut self) {
        self.last.clear();
        self.next = Some(Duration::ZERO);
    }
}

/// Whether systemd starts docker before a unit, and stops the unit together with docker.
pub fn requires_docker(unit: &str) -> bool {
    unit.lines().any(|l| l.trim().strip_prefix("Requires=").is_some_and(|r| r.contains("docker")))
}

/// Starts the kubelet of a unit.
pub fn started(world: &mut World, name: &HostName, unit: &str, text: &str, program: &str) -> Result<(), Exit> {
    if requires_docker(text) && !docker::active(world, name) {
        units::start(world, name, "docker", true);
    }
    let since = world.clock.now();
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    let (args, _) = command_line(host, text);
    let header = klog(host, 'F', "server.go:269]");
    let fatal = |why: String| Exit::new(255, vec![format!("{header} {why}")]);
    let config = flag(&args, "config").and_then(|path| host.files.text(path));
    let settings = config.as_deref().map(serde_yaml::from_str::<Value>).transpose();
    let path = flag(&args, "config").unwrap_or_default();
    let undecoded =
        |why| fatal(format!("failed to load Kubelet config file {path}, error failed to decode: yaml: {why}"));
    let settings = settings.map_err(undecoded)?.unwrap_or_default();
    let kubeconfig = flag(&args, "kubeconfig").map(PathBuf::from);
    if kubeconfig.is_none() && settings["authentication"]["webhook"]["enabled"] != false {
        return Err(fatal("failed to run Kubelet: no client provided, cannot use webhook authentication".into()));
    }
    let is_foreign = |address: &IpAddr| *address != host.address && !address.is_loopback() && !address.is_unspecified();
    if let Some(address) = settings["address"].as_str().and_then(|address| address.parse().ok()).filter(is_foreign) {
        return Err(fatal(format!("listen tcp {address}:{PORT}: bind: cannot assign requested address")));
    }
    if let Some(kubeconfig) = kubeconfig.as_ref().filter(|path| host.files.read(path).is_err()) {
        let path = kubeconfig.display();
        let why = format!("failed to run Kubelet: invalid kubeconfig: stat {path}: no such file or directory");
        return Err(fatal(why));
    }
    if let Some(config) = flag(&args, "config")
        && host.files.text(config).is_none()
    {
        return Err(fatal(format!(
            "failed to load Kubelet config file {config}, error failed to read kubelet config file \"{config}\", error: open {config}: no such file or directory"
        )));
    }
    let node = flag(&args, "hostname-override").map_or_else(|| host.hostname().to_lowercase(), str::to_owned);
    let version = layout::version_of(&host.files, program.as_ref()).unwrap_or_default();
    let has_certificate = settings["tlsCertFile"].is_string();
    create_files(&mut host.files, has_certificate);
    let line = klog(host, 'I', &format!("kubelet_node_status.go:71] Attempting to register node {node}"));
    host.log(unit, line);
    let manifests = flag(&args, "pod-manifest-path").or_else(|| settings["staticPodPath"].as_str());
    let manifests = manifests.filter(|dir| host.role != Role::Worker || !host.files.children(dir.as_ref()).is_empty());
    let serves = has_certificate || world.kube.serving_kubelets.contains(name);
    let serving =
        serves.then(|| serving::load(host, config.as_deref().unwrap_or_default())).transpose().map_err(fatal)?;
    let kubelet = Kubelet {
        unit: unit.to_owned(),
        node,
        server: kubeconfig.as_ref().and_then(|path| endpoint::server_in(&host.files.text(path)?)),
        kubeconfig,
        config: flag(&args, "config").and_then(|path| host.files.read(path.as_ref()).ok()).unwrap_or_default(),
        version,
        since,
        registered: false,
        serving,
        manifests: manifests.map(PathBuf::from),
        seen: None,
        next: Some(since),
        last: Vec::new(),
    };
    world.kube.kubelets.insert(name.clone(), kubelet);
    world.kube.busy_kubelets.insert(name.clone());
    calico::start_agents(world, name);
    Ok(())
}

/// Creates the files that every kubelet creates in `/var/lib/kubelet`.
fn create_files(files: &mut Files, has_certificate: bool) {
    let state = r#"{"policyName":"none","defaultCpuSet":"","checksum":1353318690}"#;
    for (name, mode, kind) in [
        ("pki", 0o755, Kind::Dir),
        ("pods", 0o750, Kind::Dir),
        ("plugins", 0o750, Kind::Dir),
        ("plugins_registry", 0o750, Kind::Dir),
        ("device-plugins", 0o750, Kind::Dir),
        ("cpu_manager_state", 0o600, Kind::File(state.into())),
    ] {
        let path = Path::new("/var/lib/kubelet").join(name);
        if files.entry(&path).is_none() && files.writable().is_ok() && !(has_certificate && name == "pki") {
            files.lay(&path, Entry { kind, mode, owner: Owner::root(), mtime: files.now });
        }
    }
}

/// Records that a kubelet has ended. Its pods keep running.
pub fn stopped(world: &mut World, name: &HostName) {
    let now = world.clock.now();
    let Some(kubelet) = world.kube.kubelets.remove(name) else { return };
    world.kube.previous_kubelets.insert(name.clone(), kubelet.since);
    let nodes = world.kube.stores.values_mut().filter_map(|s| s.nodes.get_mut(&kubelet.node));
    nodes.filter(|n| &n.host == name).for_each(|n| n.silent_since = Some(now));
}

/// Reads the manifests that have changed.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    let mut due = Vec::new();
    world
        .kube
        .busy_kubelets
        .retain(|n| world.kube.kubelets.get(n).is_some_and(|k| k.manifests.is_some() || !k.registered));
    for name in &world.kube.busy_kubelets {
        let Some(kubelet) = world.kube.kubelets.get_mut(name).filter(|k| k.manifests.is_some()) else { continue };
        let Some(host) = world.hosts.get(name).filter(|h| h.power == Power::Up) else { continue };
        if kubelet.next.is_none() && kubelet.seen != Some(host.files.changes) {
            kubelet.next = Some(now + NOTICES);
        }
        if kubelet.next.is_some_and(|at| at <= now) {
            due.push(name.clone());
        }
    }
    for name in due {
        read_manifests(world, &name, now);
    }
}

pub fn read_manifests(world: &mut World, name: &HostName, now: Duration) {
    let (Some(host), Some(kubelet)) = (world.hosts.get_mut(name), world.kube.kubelets.get_mut(name)) else { return };
    kubelet.seen = Some(host.files.changes);
    kubelet.next = None;
    let files = manifest_files(host, kubelet.manifests.as_deref().unwrap_or(Path::new("")));
    if !files.is_empty() && files == kubelet.last {
        return;
    }
    let mut wanted = BTreeMap::new();
    for (path, bytes) in &files {
        match pod(bytes) {
            // If several files define the same pod, the last one counts.
            Some((pod, manifest)) => drop(wanted.insert(pod, manifest)),
            None => host.log(
                &kubelet.unit,
                klog(host, 'E', &format!("file.go:187] Can't process manifest file {:?}: couldn't parse as pod, please check config file", path.display().to_string())),
            ),
        }
    }
    kubelet.last = files;
    // kubelet deletes no pod until it has read its list of pods from the API once.
    let can_delete = kubelet.registered || kubelet.kubeconfig.is_none();
    let mut replaced = Vec::new();
    for process in world.kube.processes.iter_mut().filter(|p| &p.host == name && !p.is_unit && !p.is_ending()) {
        if wanted.get(&process.pod) == Some(&process.manifest) {
            wanted.remove(&process.pod);
        } else if !can_delete && process.exists() && !wanted.contains_key(&process.pod) {
            kubelet.create_all_again();
        } else {
            replaced.push(process.pod.clone());
            process.end(now);
        }
    }
    for (pod, manifest) in wanted {
        let wait = if replaced.contains(&pod) { REPLACES } else { MAKES };
        world.kube.processes.push(Process::new(name, pod, manifest, Phase::Coming(now + wait)));
    }
}

/// Files that kubelet reads in its manifests directory: all except those with a dot name.
fn manifest_files(host: &Host, dir: &Path) -> Vec<(PathBuf, Bytes)> {
    let is_shown = |path: &PathBuf| path.file_name().is_some_and(|n| !n.to_string_lossy().starts_with('.'));
    let files = host.files.children(dir).into_iter().filter(is_shown);
    files.filter_map(|path| host.files.read(&path).ok().map(|bytes| (path, bytes))).collect()
}

/// Names and manifests of the pods in a manifests directory, one per file.
pub fn pods(host: &Host, dir: &Path) -> Vec<(String, Value)> {
    manifest_files(host, dir).iter().filter_map(|(_, bytes)| pod(bytes)).collect()
}

/// Name and manifest of a pod.
fn pod(bytes: &[u8]) -> Option<(String, Value)> {
    let manifest: Value = serde_json::from_slice(bytes).ok().or_else(|| serde_yaml::from_slice(bytes).ok())?;
    manifest["spec"]["containers"].get(0)?;
    Some((manifest["metadata"]["name"].as_str()?.to_owned(), manifest))
}

/// etcd cluster behind the apiserver that a kubelet reaches with its kubeconfig. `None` if it reaches none, or if the
/// apiserver rejects it.
pub fn reached_by(world: &mut World, name: &HostName) -> Option<u64> {
    let host = world.hosts.get(name)?;
    let text = host.files.read(world.kube.kubelets.get(name)?.kubeconfig.as_ref()?).ok()?;
    let config: Value = serde_yaml::from_slice(&text).ok()?;
    let cluster = &config["clusters"][0]["cluster"];
    let user = &config["users"][0]["user"];
    let (name_or_address, port) = cluster["server"].as_str()?.split_once("://")?.1.rsplit_once(':')?;
    let port = port.parse().ok()?;
    let file = |holder: &Value, key: &str| match holder[format!("{key}-data")].as_str() {
        Some(data) => STANDARD.decode(data).ok().map(Bytes::from),
        None => host.files.read(holder[key].as_str()?.as_ref()).ok(),
    };
    let ca = file(cluster, "certificate-authority")?;
    let cert = file(user, "client-certificate")?;
    let cert = CertificateDer::from(pem_to_der(&cert).ok()?.into_iter().next()?);
    let now = world.clock.now();
    let is_of_another =
        |node: String| world.kube.stores.values().any(|s| s.nodes.get(&node).is_some_and(|n| n.host != *name));
    if node_in(&cert).filter(|node| *node != world.kube.kubelets[name].node).is_some_and(is_of_another) {
        return None;
    }
    let servers = servers_behind(world, name, name_or_address, port)?;
    servers.into_iter().find_map(|server| {
        let there = world.hosts.values().find(|h| h.address == server.ip() && h.power == Power::Up)?;
        if there.name != *name && !there.lets_in(server.port()) {
            return None;
        }
        let process = world.kube.processes.iter().find(|p| p.host == there.name && p.listens(server.port(), now))?;
        let api = process.api.as_ref()?;
        let time = Duration::from_secs(u64::try_from(there.epoch_ms() / 1000).ok()?);
        api.callers.verify_client_cert(&cert, &[], UnixTime::since_unix_epoch(time)).ok()?;
        let named = |ip| wrong_name(api.served(), ip, false).is_none();
        let trusted = is_signed_by(api.served(), &ca) && name_or_address.parse().map_or(true, named);
        if trusted { api.etcd(world, &there.name) } else { None }
    })
}

/// The addresses that a host reaches through an endpoint, behind any proxy or load balancer.
pub fn servers_behind(world: &mut World, name: &HostName, name_or_address: &str, port: u16) -> Option<Vec<SocketAddr>> {
    let now = world.clock.now();
    let host = world.hosts.get(name)?;
    let resolved = String::from_utf8(look::resolve(host, name_or_address).stdout).ok()?;
    let addresses = resolved.lines().filter_map(|l| l.parse().ok()).collect::<Vec<IpAddr>>();
    let mut servers = Vec::new();
    for address in addresses {
        let proxy = if address.is_loopback() { world.kube.containers.get_mut(name) } else { None };
        match proxy.and_then(|container| container.servers(port, now)) {
            Some((behind, _)) => servers.extend(behind),
            None if address.is_loopback() => {
                let is_bound = |p: &Process| p.host == *name && p.is_apiserver() && p.bound() == Some(host.address);
                if !world.kube.processes.iter().any(is_bound) {
                    servers.push(SocketAddr::new(host.address, port));
                }
            }
            None => servers.push(SocketAddr::new(address, port)),
        }
    }
    let behind = |to| balancers::servers(world, to).map_or_else(|| vec![to], |(_, servers)| servers);
    Some(servers.into_iter().flat_map(behind).collect())
}

/// The node whose credentials a certificate is.
fn node_in(cert: &[u8]) -> Option<String> {
    let (_, cert) = x509_parser::parse_x509_certificate(cert).ok()?;
    Some(cert.subject().iter_common_name().next()?.as_str().ok()?.strip_prefix("system:node:")?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_is_read_from_json_with_tabs_and_from_yaml() {
        let json =
            "{\n\t\"metadata\": {\"name\": \"a\"}, \"spec\": {\"containers\": [{\"command\": [\"x\", \"--y=1\"]}]}}";
        let yaml = "metadata: {name: a}\nspec:\n  containers:\n  - command: [x]\n    args: [--y=1]\n";
        for text in [json, yaml] {
            let (name, manifest) = pod(text.as_bytes()).unwrap();
            let process = Process::new(&HostName::new("m"), name, manifest, Phase::Coming(Duration::ZERO));
            assert_eq!((process.pod.as_str(), flag(&process.args, "y")), ("a", Some("1")), "{text}");
        }
        assert!(pod(b"nothing").is_none());
    }
}
