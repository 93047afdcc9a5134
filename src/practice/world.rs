//! State of the simulated cluster, behind one lock.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::sync::watch;

use super::{
    balancers::{self, Balancers},
    clock::Clock,
    etcd::{self, model::Etcd},
    hook::{Hook, Mutation, Reply},
    host::{Host, Power},
    kube::{self, Kube},
    ops::timer::{self, Timer},
    units,
};
use crate::{
    cluster::HostName,
    remote::{BoxStream, RemoteError, Target},
};

/// Polling interval while a host is frozen, in simulated time.
const THAW: Duration = Duration::from_millis(200);

/// Number of times that [`World::settle`] can have an effect at one moment. For example, kubelet starts an etcd, then the
/// members connect and kubeadm promotes it, then it counts as a voter.
const ROUNDS: u8 = 3;

#[derive(Debug, Clone, Default)]
pub struct World {
    pub clock: Clock,
    pub hosts: BTreeMap<HostName, Host>,
    pub etcd: Etcd,
    pub kube: Kube,
    pub balancers: Balancers,
    /// Units that wait for a restart by systemd. This index exists because scanning up to 1000 hosts is slow.
    pub restarting: BTreeSet<(HostName, String)>,
    /// The rollback timers that are running.
    pub timers: BTreeMap<HostName, Timer>,
    /// The simulated time at which each rebooting host began its shutdown.
    pub rebooting: BTreeMap<HostName, Duration>,
    settled: Settled,
}

/// How often the state was advanced to one moment, since its last change.
#[derive(Debug, Clone, Copy, Default)]
struct Settled {
    at: Duration,
    rounds: u8,
}

impl World {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, ..Self::default() }
    }

    /// Advances units, etcd and Kubernetes to the current simulated time.
    pub fn settle(&mut self) {
        super::ops::upkeep::settle(self);
        timer::settle(self);
        units::settle(self);
        etcd::model::settle(self);
        balancers::settle(self);
        kube::settle(self);
    }

    /// Advances simulated time at once, without waiting.
    pub fn pass(&mut self, time: Duration) {
        const STEP: Duration = Duration::from_millis(500);
        let end = self.clock.now() + time;
        while self.clock.now() < end {
            self.clock = Clock::from(self.clock.now() + STEP, self.clock.speed());
            self.settle();
        }
    }

    /// Returns a copy of the state and its time, from which [`super::Practice::of`] can start another cluster.
    pub fn kept(&mut self) -> (Self, Duration) {
        self.settle();
        (self.clone(), self.clock.now())
    }

    /// Sets the clock to `now`, and gives this copy its own connections.
    pub(super) fn wake(&mut self, now: Duration) {
        self.clock = Clock::from(now, self.clock.speed());
        for process in &mut self.etcd.processes {
            process.alive = watch::channel(()).0;
        }
        kube::wake(&mut self.kube);
    }

    /// Reboots a host with another address. None of its files change.
    pub fn change_address(&mut self, name: &HostName, address: std::net::IpAddr) {
        self.power(name, Power::Down);
        if let Some(host) = self.hosts.get_mut(name) {
            host.address = address;
        }
        self.power(name, Power::Up);
    }

    /// Changes the power state of a host. Enabled units start when the host boots.
    pub fn power(&mut self, name: &HostName, power: Power) {
        let Some(host) = self.hosts.get_mut(name) else { return };
        let before = std::mem::replace(&mut host.power, power);
        match (before, power) {
            (Power::Up | Power::Hung, Power::Down) => {
                for unit in host.units.values_mut() {
                    unit.state = units::State::Inactive;
                    unit.pid = 0;
                }
                super::ops::lock::forget(host);
                host.redirects.clear();
                self.etcd.processes.retain(|p| &p.host != name);
                kube::powered_off(self, name);
                timer::stop(self, name);
            }
            (Power::Down, Power::Up) => {
                host.clock.reboot();
                let wants = host.files.children(std::path::Path::new("/etc/systemd/system/multi-user.target.wants"));
                let named = |p: std::path::PathBuf| p.file_stem().map(|s| s.to_string_lossy().into_owned());
                for unit in wants.into_iter().filter_map(named) {
                    units::start(self, name, &unit, true);
                }
            }
            _ => {}
        }
        self.settle();
    }
}

/// Shared handle to the [`World`] and its [`Hook`].
#[derive(Clone)]
pub struct Shared {
    world: Arc<Mutex<World>>,
    hook: Arc<Mutex<Option<Arc<dyn Hook>>>>,
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Shared").field(&self.world).finish()
    }
}

impl Shared {
    pub fn new(world: World) -> Self {
        Self { world: Arc::new(Mutex::new(world)), hook: Arc::default() }
    }

    pub fn set_hook(&self, hook: Option<Arc<dyn Hook>>) {
        *self.hook.lock().unwrap_or_else(PoisonError::into_inner) = hook;
    }

    fn hook(&self) -> Option<Arc<dyn Hook>> {
        self.hook.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Tells the hook that a change is about to start.
    pub async fn before(&self, host: &HostName, what: &str) {
        if let Some(hook) = self.hook() {
            hook.before(&Mutation { host: host.clone(), what: what.to_owned() }).await;
        }
    }

    /// Asks the hook whether to break the connection now. See [`Hook::late`].
    pub async fn late(&self, host: &HostName, what: &str) -> Option<Duration> {
        self.hook()?.late(&Mutation { host: host.clone(), what: what.to_owned() }).await
    }

    /// Tells the hook that a change was made, and returns whether the answer arrives.
    pub async fn after(&self, host: &HostName, what: &str) -> Reply {
        match self.hook() {
            Some(hook) => hook.after(&Mutation { host: host.clone(), what: what.to_owned() }).await,
            None => Reply::Given,
        }
    }

    /// Locks the state and advances it to the current simulated time.
    pub fn lock(&self) -> MutexGuard<'_, World> {
        let mut world = self.lock_to_read();
        world.settled = Settled::default();
        world
    }

    /// Like [`Self::lock`], for callers that change nothing that [`World::settle`] reacts to. This saves most of its
    /// work in tests, whose clock stands still while banister reads.
    pub(super) fn lock_to_read(&self) -> MutexGuard<'_, World> {
        let mut world = self.unsettled();
        let now = world.clock.now();
        if world.settled.at != now {
            world.settled = Settled { at: now, rounds: 0 };
        }
        if world.settled.rounds < ROUNDS {
            world.settled.rounds += 1;
            world.settle();
        }
        world
    }

    /// Records that a caller of [`Self::lock_to_read`] has made a change after all.
    pub(super) fn note_change(&self) {
        self.unsettled().settled = Settled::default();
    }

    /// Much faster than [`Self::lock`], for what does not change with time.
    pub(super) fn unsettled(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn clock(&self) -> Clock {
        self.unsettled().clock
    }

    /// Waits while a host is frozen.
    pub async fn awake(&self, host: &HostName) {
        let hung = || self.unsettled().hosts.get(host).is_some_and(|h| h.power == Power::Hung);
        while hung() {
            self.clock().sleep(THAW).await;
        }
    }

    /// Connects from a host to a port. Fails with the errors that the kernel or a firewall would cause.
    pub fn connect(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        let failed = |why: &str| RemoteError::Dial {
            host: via.clone(),
            target: to.to_string(),
            why: tr!("{why}; check that a process is listening on this port and that no firewall blocks it", why),
        };
        let balanced = balancers::servers(&mut self.lock_to_read(), SocketAddr::new(to.address, to.port));
        if let Some((host, servers)) = balanced {
            let open = |at: SocketAddr| self.connect(&host, Target { address: at.ip(), port: at.port() }).ok();
            return Ok(servers.into_iter().find_map(open).unwrap_or_else(closed));
        }
        let (target, (servers, alive)) = {
            let mut guard = self.lock_to_read();
            let world = &mut *guard;
            let caller = world.hosts.get(via).ok_or_else(|| failed("connect failed"))?;
            let own = to.address.is_loopback() || to.address == caller.address;
            let target = if own { Some(caller) } else { world.hosts.values().find(|h| h.address == to.address) };
            let target = target.filter(|t| t.power != Power::Down).ok_or_else(|| failed("no route to host"))?;
            let name = target.name.clone();
            if target.power == Power::Hung {
                // A frozen machine does not answer at all, so the connection hangs.
                let (ours, theirs) = tokio::io::duplex(64);
                tokio::spawn(hold(self.clone(), name, theirs));
                return Ok(Box::new(ours));
            }
            if !own && !target.lets_in(to.port) {
                return Err(failed("no route to host"));
            }
            if let Some((process, peer)) = world.etcd.listener(&name, to.port) {
                if process.config.without_tls.contains(&SocketAddr::new(to.address, to.port)) {
                    return Ok(closed());
                }
                let from = if to.address.is_loopback() { to.address } else { caller.address };
                return Ok(etcd::server::connect(self, process, peer, from));
            }
            let now = world.clock.now();
            let apiserver = |p: &&kube::process::Process| {
                p.host == name
                    && p.is_apiserver()
                    && p.listens(to.port, now)
                    && p.bound().is_none_or(|bound| bound == to.address)
            };
            if let Some(process) = world.kube.processes.iter().find(apiserver)
                && let Some(alive) = process.alive()
            {
                return Ok(kube::server::connect(self, &name, process.pid, alive));
            }
            if to.port == kube::kubelet::PORT
                && let Some(serving) = world.kube.kubelets.get(&name).and_then(|kubelet| kubelet.serving.clone())
            {
                return Ok(kube::serving::connect(serving));
            }
            if to.port == kube::kube_proxy::PORT
                && let Some(proxy) = kube::kube_proxy::on(world, &name)
            {
                return Ok(proxy.connect());
            }
            let proxy = world.kube.containers.get_mut(&name).filter(|c| c.main.is_none() || to.address.is_loopback());
            match proxy.and_then(|c| c.servers(to.port, now)) {
                Some(proxy) => (name, proxy),
                None if kube::listener(world, &name, to.port).is_some() => return Ok(closed()),
                None => return Err(failed("connection refused")),
            }
        };
        // nginx tries the next server if one does not answer, and closes the connection if none does.
        let open = |server: SocketAddr| {
            let at_server = |h: &Host| h.address == server.ip();
            let frozen = self.unsettled().hosts.values().find(|h| at_server(h)).is_some_and(|h| h.power == Power::Hung);
            let to = Target { address: server.ip(), port: server.port() };
            if frozen { None } else { self.connect(&target, to).ok() }
        };
        let stream = servers.into_iter().find_map(open);
        Ok(stream.map_or_else(closed, |stream| kube::server::while_alive(stream, alive)))
    }
}

/// Connection that the server closes at once. banister sends no requests to such ports.
fn closed() -> BoxStream {
    Box::new(tokio::io::duplex(1).0)
}

/// Keeps a connection to a frozen host open until the host runs again, and then breaks it, as TCP would.
async fn hold(shared: Shared, host: HostName, end: tokio::io::DuplexStream) {
    shared.awake(&host).await;
    drop(end);
}
