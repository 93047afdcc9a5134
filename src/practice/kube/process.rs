//! Processes of the control plane, which run in the containers of static pods.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use bytes::Bytes;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::kubeadm;
use super::{
    apiserver::{Apiserver, READS_AGAIN, read_optional},
    docker, layout, proxy,
    token_controller::TokenController,
};
use crate::{
    cluster::HostName,
    formats::flags::flag,
    practice::{
        etcd::{
            config::Config,
            start::{self, Launch},
        },
        files::Files,
        host::{Host, Power},
        world::World,
    },
    remote::op::Owner,
};

/// Time for which a process still serves open requests, after it was told to end.
const DRAINS: Duration = Duration::from_secs(4);

/// Minimum time until an apiserver listens, and time until the other components listen.
const STARTS: Duration = Duration::from_secs(3);
const STARTS_OTHERS: Duration = Duration::from_secs(2);

/// Time for which an apiserver waits for etcd before it fails.
const GIVES_UP: Duration = Duration::from_secs(20);

/// Time between two attempts of an apiserver to reach etcd.
const AGAIN: Duration = Duration::from_millis(500);

/// Shortest and longest time that kubelet waits before it restarts a failed container.
const BACK_OFF: (Duration, Duration) = (Duration::from_secs(10), Duration::from_mins(5));

/// Program of etcd in a static pod.
const ETCD: &str = "etcd";

/// Program that the image of nginx starts.
const NGINX: &str = "nginx";

/// Name of a static pod among the etcd processes of the host, where a unit can have the name of the program. It is
/// also the name of its log.
pub const ETCD_POD: &str = "container:etcd";

/// Components that can also be units.
pub const CONTROL_PLANE: [&str; 3] = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// The container is being created, until this time.
    Coming(Duration),
    /// The process runs, since this time.
    Running(Duration),
    /// The process was told to end. Its port is closed, and it is gone at this time.
    Ending(Duration),
    /// The process failed. kubelet restarts it at this time.
    Waiting(Duration),
}

/// Process of a static pod.
#[derive(Debug, Clone)]
pub struct Process {
    pub host: HostName,
    /// Name of the pod in its manifest, or of the unit.
    pub pod: String,
    /// Whether it is the main process of a unit.
    pub is_unit: bool,
    pub manifest: Value,
    /// Command line, with the program first.
    pub args: Vec<String>,
    /// The version that it was started with, such as `v1.36.3`.
    pub version: String,
    pub phase: Phase,
    /// 0 if there is no process.
    pub pid: u32,
    /// Start time, in clock ticks since the host booted.
    pub start: u64,
    /// Simulated time from which it listens; `None` if it does not run.
    listens: Option<Duration>,
    /// Configuration, if it is a running apiserver.
    pub api: Option<Apiserver>,
    pub(super) token_controller: Option<TokenController>,
    /// Number of failures, for the back-off.
    pub failures: u32,
    /// Dropped when the process ends, which closes its connections.
    alive: Option<watch::Sender<()>>,
}

impl Process {
    /// Gives a copied process its own connections.
    pub(super) fn wake(&mut self) {
        self.alive = self.alive.as_ref().map(|_| watch::channel(()).0);
    }

    /// Creates the process of the first container in a manifest.
    pub fn new(host: &HostName, pod: String, manifest: Value, phase: Phase) -> Self {
        let container = &manifest["spec"]["containers"][0];
        let words = ["command", "args"].into_iter().filter_map(|key| container[key].as_array()).flatten();
        let mut args: Vec<_> = words.filter_map(|w| w.as_str().map(str::to_owned)).collect();
        if args.is_empty() && container["image"].as_str().is_some_and(|image| image.contains("/nginx:")) {
            args.push(NGINX.into());
        }
        let host = host.clone();
        Self {
            host,
            pod,
            is_unit: false,
            manifest,
            args,
            version: String::new(),
            phase,
            pid: 0,
            start: 0,
            listens: None,
            api: None,
            token_controller: None,
            failures: 0,
            alive: None,
        }
    }

    /// Creates the main process of a unit.
    pub fn of_unit(host: &HostName, unit: &str, command: &[String], phase: Phase) -> Self {
        let manifest = json!({ "spec": { "containers": [{ "command": command }] } });
        Self { is_unit: true, ..Self::new(host, unit.to_owned(), manifest, phase) }
    }

    pub fn program(&self) -> &str {
        self.args.first().map_or("", |a| a.rsplit('/').next().unwrap_or(a))
    }

    /// The tag of a static pod's image, or what the binary of a unit reports.
    fn installed_version(&self, files: &Files) -> String {
        let tag = self.manifest["spec"]["containers"][0]["image"].as_str().and_then(|image| image.rsplit_once(':'));
        let of_binary = || layout::version_of(files, self.args.first()?.as_ref());
        tag.map(|(_, tag)| tag.to_owned()).or_else(of_binary).unwrap_or_else(|| "unknown".into())
    }

    pub fn is_apiserver(&self) -> bool {
        self.program() == "kube-apiserver"
    }

    pub const fn is_ending(&self) -> bool {
        matches!(self.phase, Phase::Ending(_))
    }

    pub const fn exists(&self) -> bool {
        matches!(self.phase, Phase::Running(_) | Phase::Ending(_))
    }

    /// Port from the command line, or the default port of the program.
    pub fn port(&self) -> Option<u16> {
        let usual = match self.program() {
            "kube-apiserver" => 6443,
            "kube-controller-manager" => 10257,
            "kube-scheduler" => 10259,
            _ => return None,
        };
        Some(flag(&self.args, "secure-port").and_then(|v| v.parse().ok()).unwrap_or(usual))
    }

    pub fn listens(&self, port: u16, now: Duration) -> bool {
        self.port() == Some(port) && self.serves(now)
    }

    /// The only address on which it listens; `None` for all.
    pub fn bound(&self) -> Option<IpAddr> {
        flag(&self.args, "bind-address")?.parse().ok().filter(|address: &IpAddr| !address.is_unspecified())
    }

    /// The port on which it listens now.
    pub fn open_port(&self, now: Duration) -> Option<u16> {
        if self.serves(now) { self.port() } else { None }
    }

    /// Whether it listens on its port.
    pub fn serves(&self, now: Duration) -> bool {
        let listens = matches!(self.phase, Phase::Running(_)) && self.listens.is_some_and(|at| at <= now);
        listens && self.port().is_some() && self.api.as_ref().is_none_or(|a| a.up)
    }

    /// Channel that closes when the process ends.
    pub fn alive(&self) -> Option<watch::Receiver<()>> {
        self.alive.as_ref().map(watch::Sender::subscribe)
    }

    pub fn end(&mut self, now: Duration) {
        self.phase = match self.phase {
            Phase::Running(_) => Phase::Ending(now + DRAINS),
            Phase::Ending(at) => Phase::Ending(at),
            Phase::Coming(_) | Phase::Waiting(_) => Phase::Ending(now),
        };
    }
}

fn remove(world: &mut World, which: impl Fn(&Process) -> bool) {
    for gone in world.kube.processes.extract_if(.., |process| which(process)).collect::<Vec<_>>() {
        proxy::stop_if(world, &gone.host, |main| main.pid == gone.pid);
    }
}

/// Kills the static pods of a host. A running kubelet creates them again.
pub fn killed(world: &mut World, host: &HostName) {
    kill(world, host, |_| true);
}

/// Like [`killed`], for some of them.
pub fn kill(world: &mut World, host: &HostName, which: impl Fn(&Process) -> bool) {
    remove(world, |p| &p.host == host && !p.is_unit && which(p));
    if !world.kube.processes.iter().any(|p| &p.host == host && p.program() == ETCD && p.exists()) {
        world.etcd.stop(host, ETCD_POD);
    }
    if let Some(kubelet) = world.kube.kubelets.get_mut(host) {
        kubelet.create_all_again();
    }
}

/// Tells static pods of a host to end. kubelet then creates them again, so that they read their files again.
pub fn restart(world: &mut World, host: &HostName, which: impl Fn(&Process) -> bool) {
    let now = world.clock.now();
    world.kube.processes.iter_mut().filter(|p| &p.host == host && which(p)).for_each(|p| p.end(now));
    if let Some(kubelet) = world.kube.kubelets.get_mut(host) {
        kubelet.create_all_again();
    }
}

/// Keeps the etcd in a host's static pod down, or lets kubelet start it again.
pub fn hold_etcd(world: &mut World, host: &HostName, is_down: bool) {
    world.etcd.stop(host, ETCD_POD);
    let due = if is_down { Duration::MAX } else { world.clock.now() };
    for pod in world.kube.processes.iter_mut().filter(|p| &p.host == host && p.program() == ETCD && !p.is_ending()) {
        pod.phase = Phase::Waiting(due);
    }
}

/// Advances all processes to the current simulated time.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    let ending = world.kube.processes.iter().filter(|p| p.program() == ETCD && p.is_ending());
    for host in ending.map(|p| p.host.clone()).collect::<Vec<_>>() {
        world.etcd.stop(&host, ETCD_POD);
    }
    remove(world, |p| matches!(p.phase, Phase::Ending(at) if at <= now));
    for at in 0..world.kube.processes.len() {
        let process = &world.kube.processes[at];
        if world.hosts.get(&process.host).is_none_or(|h| h.power != Power::Up) {
            continue;
        }
        match process.phase {
            Phase::Coming(due) if due <= now => launch(world, at, now),
            Phase::Waiting(due) if due <= now && world.kube.kubelets.contains_key(&process.host) => {
                launch(world, at, now);
            }
            Phase::Running(since) if process.is_apiserver() => serve(world, at, since, now),
            _ => {}
        }
    }
}

/// Starts all processes at once, as if they had run for a long time.
pub fn settle_now(world: &mut World) {
    super::kubelet::settle(world);
    let now = world.clock.now();
    for at in 0..world.kube.processes.len() {
        launch(world, at, Duration::ZERO);
        let process = &mut world.kube.processes[at];
        if let Phase::Running(_) = process.phase {
            process.listens = Some(Duration::ZERO);
            process.start = process.start.saturating_sub(layout::RUNS_FOR);
        }
        if let Some(api) = &mut process.api {
            api.up = true;
            api.reads = now + READS_AGAIN;
        }
    }
}

fn launch(world: &mut World, at: usize, now: Duration) {
    let process = &world.kube.processes[at];
    if !process.is_unit && !docker::runtime_active(world, &process.host) {
        return;
    }
    if process.program() == ETCD {
        return launch_etcd(world, at, now);
    }
    if let Err(why) = check_settings(world, process, now) {
        return fail(world, at, now, &why);
    }
    let process = &mut world.kube.processes[at];
    let Some(host) = world.hosts.get_mut(&process.host) else { return };
    let pid = host.new_pid();
    let api =
        if let Some(foreign) = process.bound().filter(|address| !address.is_loopback() && *address != host.address) {
            Err(format!("failed to create listener: listen tcp {foreign}: bind: cannot assign requested address"))
        } else if process.is_apiserver() {
            Apiserver::read(&host.files, &process.args, now).map(Some)
        } else {
            check_files(&host.files, &process.args).map(|()| None)
        };
    let api = match api {
        Ok(api) => api,
        Err(why) => return fail(world, at, now, &why),
    };
    // A plugin creates its socket. The simulated one is an empty file.
    if let Some(socket) = flag(&process.args, "listen").and_then(|url| url.strip_prefix("unix://")) {
        let _ = host.files.put(socket.as_ref(), Bytes::new(), 0o600, Owner::root());
    }
    let wait = if api.is_some() { STARTS + Duration::from_millis(u64::from(pid % 7) * 300) } else { STARTS_OTHERS };
    process.pid = pid;
    process.phase = Phase::Running(now);
    process.listens = Some(now + wait);
    process.start = host.start_ticks(now);
    if api.is_some() {
        world.kube.kubelet_clients.remove(&host.name);
    }
    process.api = api;
    process.token_controller = TokenController::read(&host.files, &process.args);
    process.alive = Some(watch::channel(()).0);
    process.version = process.installed_version(&host.files);
    log(host, process.program(), 'I', &format!("server.go:189] Version: {}", process.version));
    let name = host.name.clone();
    if process.program() == NGINX
        && let Err(why) = proxy::start_pod(world, &name, pid)
    {
        fail(world, at, now, &why);
    }
}

/// Fails if a process rejects its settings, or if another component has its port.
fn check_settings(world: &World, process: &Process, now: Duration) -> Result<(), String> {
    let Some((host, port)) = world.hosts.get(&process.host).zip(process.port()) else { return Ok(()) };
    super::options::validate(process.program(), &process.args, |path| host.files.open(path.as_ref()))?;
    let has_port = |other: &Process| {
        other.host == process.host && other.program() != process.program() && other.listens(port, now)
    };
    if world.kube.processes.iter().any(has_port) {
        return Err(format!("failed to create listener: listen tcp :{port}: bind: address already in use"));
    }
    Ok(())
}

fn launch_etcd(world: &mut World, at: usize, now: Duration) {
    let process = &world.kube.processes[at];
    // kubelet waits for the old pod of the same name.
    if world.kube.processes.iter().any(|old| old.host == process.host && old.program() == ETCD && old.is_ending()) {
        return;
    }
    let Some(host) = world.hosts.get_mut(&process.host) else { return };
    let pid = host.new_pid();
    let start = host.start_ticks(now);
    let image = process.manifest["spec"]["containers"][0]["image"].as_str().unwrap_or_default();
    let launch = Launch {
        host: process.host.clone(),
        unit: ETCD_POD.to_owned(),
        user: "root".to_owned(),
        program: process.args[0].clone().into(),
        image: image.rsplit(':').next().map(str::to_owned),
        pid,
    };
    let manifest = process.manifest.clone();
    let config = Config::of_flags(&process.args[1..], &BTreeMap::new());
    let started = config.map_err(|(_, why)| why).and_then(|mut config| {
        config.data = mounted(&manifest, &config.data).unwrap_or(config.data);
        start::process(world, launch, config).map_err(|exit| exit.lines.last().cloned().unwrap_or_default())
    });
    if let Err(why) = started {
        return fail(world, at, now, &why);
    }
    let process = &mut world.kube.processes[at];
    process.pid = pid;
    process.start = start;
    process.phase = Phase::Running(now);
}

/// Ends a process with an error, and logs it as kubelet does.
fn fail(world: &mut World, at: usize, now: Duration, why: &str) {
    let process = &mut world.kube.processes[at];
    let (first, most) = BACK_OFF;
    let wait = (first * 2u32.saturating_pow(process.failures)).min(most);
    process.failures += 1;
    process.phase = Phase::Waiting(now + wait);
    process.pid = 0;
    process.listens = None;
    process.alive = None;
    process.api = None;
    let pod = &process.pod;
    let program = process.program();
    let unit = world.kube.kubelets.get(&process.host).map_or("kubelet", |k| k.unit.as_str());
    if let Some(host) = world.hosts.get_mut(&process.host) {
        let line = format!(
            "pod_workers.go:191] Error syncing pod {pod}_kube-system, skipping: failed to \"StartContainer\" for \"{program}\" with CrashLoopBackOff: \"back-off restarting failed container={program} pod={pod}_kube-system\"; its last line: Error: {why}"
        );
        host.log(unit, klog(host, 'E', &line));
        if kubeadm::minor(host) >= 24 && program != "etcd" {
            log(host, program, 'E', &format!("run.go:72] \"command failed\" err={why:?}"));
        } else {
            log(host, program, 'F', &format!("server.go:210] Error: {why}"));
        }
    }
}

/// Writes a line to the log of a container.
pub(super) fn log(host: &mut Host, program: &str, letter: char, words: &str) {
    let line = klog(host, letter, words);
    host.log(&format!("container:{program}"), line);
}

/// Formats a log line as klog does.
pub(super) fn klog(host: &Host, letter: char, words: &str) -> String {
    let now = host.clock.now();
    format!("{letter}{}       1 {words}", now.strftime("%m%d %H:%M:%S.%6f"))
}

/// Updates a running apiserver: it listens once etcd answers, and reads its certificate again regularly.
fn serve(world: &mut World, at: usize, since: Duration, now: Duration) {
    let process = &world.kube.processes[at];
    let Some(api) = &process.api else { return };
    let next = if api.up { Some(api.reads) } else { process.listens };
    if next.is_none_or(|at| at > now) {
        return;
    }
    let etcd = if api.up { None } else { api.etcd(world, &process.host) };
    let reached = api.up || etcd.is_some();
    if let Some(etcd) = etcd {
        let ca = api.ca.clone();
        super::registry::found(world, etcd, &ca, crate::practice::clock::epoch_ms() / 1000);
    }
    if !reached && now >= since + GIVES_UP {
        return fail(world, at, now, "context deadline exceeded");
    }
    let process = &mut world.kube.processes[at];
    let port = process.port().unwrap_or_default();
    let (Some(host), Some(api)) = (world.hosts.get_mut(&process.host), &mut process.api) else { return };
    if !reached {
        // Time of the next attempt.
        process.listens = Some(now + AGAIN);
    } else if !api.up {
        api.up = true;
        log(host, "kube-apiserver", 'I', &format!("secure_serving.go:197] Serving securely on [::]:{port}"));
    } else {
        api.reads = now + READS_AGAIN;
        api.read_again(&host.files);
    }
}

/// Checks that the files which a component needs exist.
fn check_files(files: &Files, args: &[String]) -> Result<(), String> {
    for name in ["config", "kubeconfig", "service-account-private-key-file", "root-ca-file", "cluster-signing-key-file"]
    {
        read_optional(files, args, name)?;
    }
    Ok(())
}

/// The `hostPath` of the volume that a pod mounts at this path.
fn mounted(manifest: &Value, inside: &std::path::Path) -> Option<std::path::PathBuf> {
    let mut mounts = manifest["spec"]["containers"][0]["volumeMounts"].as_array()?.iter();
    let mount = mounts.find(|mount| mount["mountPath"].as_str() == inside.to_str())?;
    let volume = manifest["spec"]["volumes"].as_array()?.iter().find(|volume| volume["name"] == mount["name"])?;
    volume["hostPath"]["path"].as_str().map(Into::into)
}
