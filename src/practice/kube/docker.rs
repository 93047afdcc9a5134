//! Docker on the workers: the container of their proxy.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use bytes::Bytes;
use tokio::sync::watch;

use super::{nginx, process, proxy::Main};
use crate::{
    cluster::HostName,
    practice::{clock::epoch_ms, world::World},
};

/// Time that `docker restart` takes, and time until nginx listens after it.
pub const RESTART: Duration = Duration::from_millis(600);
const LISTENS: Duration = Duration::from_millis(150);

/// Time that `docker run … nginx -t` takes.
pub const TEST: Duration = Duration::from_millis(700);

/// Path of the configuration file in the container.
pub const CONF: &str = "/etc/nginx/nginx.conf";

#[derive(Debug, Clone)]
pub struct Container {
    pub name: String,
    /// Configuration file on the host, which is mounted into the container.
    pub conf: PathBuf,
    pub state: State,
    /// For an nginx that docker does not run.
    pub main: Option<Main>,
    /// Time of the last start, in milliseconds since the epoch.
    pub started: i64,
    /// Content of the mounted file at the last start. If a rename replaces the file on the host, the container still
    /// sees the old one.
    pub seen: Bytes,
    /// Whether its image lacks the stream module, so that nginx rejects every configuration.
    pub lacks_stream: bool,
    /// One line for each failed start.
    pub log: Vec<String>,
    /// Index of the server that got the last connection.
    turn: usize,
}

#[derive(Debug, Clone)]
pub enum State {
    Exited,
    Running {
        /// Configuration that nginx has loaded.
        conf: nginx::Conf,
        /// Simulated time from which it listens.
        listens: Duration,
        /// Dropped when the process ends, which closes its connections.
        alive: watch::Sender<()>,
    },
    /// nginx fails at every start.
    Restarting,
}

impl Container {
    /// Gives a copied container its own connections.
    pub(super) fn wake(&mut self) {
        if let State::Running { alive, .. } = &mut self.state {
            *alive = watch::channel(()).0;
        }
    }

    /// Creates the proxy of a worker, without starting it.
    pub fn new(name: String, conf: PathBuf) -> Self {
        let state = State::Exited;
        let seen = Bytes::new();
        let log = Vec::new();
        Self { name, conf, state, main: None, started: 0, seen, lacks_stream: false, log, turn: 0 }
    }

    /// State as docker prints it.
    pub const fn word(&self) -> &'static str {
        match self.state {
            State::Exited => "exited",
            State::Running { .. } => "running",
            State::Restarting => "restarting",
        }
    }

    pub const fn runs(&self) -> bool {
        matches!(self.state, State::Running { .. })
    }

    /// Whether it listens on a port now.
    pub fn listens(&self, port: u16, now: Duration) -> bool {
        matches!(&self.state, State::Running { conf, listens, .. } if *listens <= now && conf.ports.contains(&port))
    }

    /// Upstream servers, with the next one in turn first, and a channel that closes when nginx ends. `None` if nginx
    /// does not listen on this port.
    pub fn servers(&mut self, port: u16, now: Duration) -> Option<(Vec<SocketAddr>, watch::Receiver<()>)> {
        if !self.listens(port, now) {
            return None;
        }
        let State::Running { conf, alive, .. } = &self.state else { return None };
        let mut servers = conf.servers.clone();
        if !servers.is_empty() {
            self.turn = (self.turn + 1) % servers.len();
            servers.rotate_left(self.turn);
        }
        Some((servers, alive.subscribe()))
    }

    /// Reads a configuration as `nginx -t` does.
    pub fn read_conf(&self, text: &str) -> Result<nginx::Conf, String> {
        if self.lacks_stream {
            return Err(format!("nginx: [emerg] unknown directive \"stream\" in {CONF}:1"));
        }
        // Those builds include the module.
        if self.main.is_some() { nginx::read(&format!("load_module stream;{text}")) } else { nginx::read(text) }
    }

    /// Starts nginx with the configuration file that the container sees.
    fn start(&mut self, listens: Duration) {
        self.state = match self.read_conf(&String::from_utf8_lossy(&self.seen)) {
            Ok(conf) => State::Running { conf, listens, alive: watch::channel(()).0 },
            Err(why) => {
                self.log.push(why);
                State::Restarting
            }
        };
    }
}

/// Whether docker runs on a host.
pub fn active(world: &World, host: &HostName) -> bool {
    world.hosts.get(host).and_then(|h| h.units.get("docker")).is_some_and(|unit| unit.is_active())
}

/// Whether the runtime of a host's pods runs: docker, or containerd where there is no docker.
pub fn runtime_active(world: &World, host: &HostName) -> bool {
    let units = world.hosts.get(host).map(|h| &h.units);
    units.and_then(|units| units.get("docker").or_else(|| units.get("containerd"))).is_some_and(|unit| unit.is_active())
}

/// Whether the proxy of a host reaches no master, so that its kubelet cannot reach the API.
pub fn cut_off(world: &World, host: &HostName) -> bool {
    let Some(proxy) = world.kube.containers.get(host) else { return false };
    let State::Running { conf, .. } = &proxy.state else { return proxy.main.is_some() };
    let mut masters = world.kube.processes.iter().filter(|p| p.is_apiserver()).filter_map(|p| world.hosts.get(&p.host));
    !masters.any(|master| conf.servers.iter().any(|s| s.ip() == master.address))
}

/// Starts or restarts the container of a host.
pub fn restart(world: &mut World, host: &HostName) {
    let listens = world.clock.now() + LISTENS;
    if let (Some(host), Some(container)) = (world.hosts.get(host), world.kube.containers.get_mut(host)) {
        container.started = host.epoch_ms();
        container.seen = host.files.read(&container.conf).unwrap_or_default();
        container.start(listens);
    }
}

/// Reloads nginx. The container may still see the old configuration file.
pub fn reload(world: &mut World, host: &HostName) {
    let now = world.clock.now();
    if let Some(container) = world.kube.containers.get_mut(host).filter(|c| c.runs()) {
        container.start(now);
    }
}

/// Stops all containers of a host, because docker or the host has stopped.
pub fn stopped(world: &mut World, host: &HostName) {
    if let Some(container) = world.kube.containers.get_mut(host) {
        container.state = State::Exited;
    }
    process::killed(world, host);
}

/// Makes all containers listen at once, as if they had run for 30 days.
pub fn settle_now(world: &mut World) {
    let ago = epoch_ms() - 30 * 86_400_000;
    for container in world.kube.containers.values_mut() {
        container.started = ago;
        if let State::Running { listens, .. } = &mut container.state {
            *listens = Duration::ZERO;
        }
    }
}
