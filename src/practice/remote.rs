//! [`Remote`] for the simulated cluster.

use std::{fmt::Write as _, sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    time::Instant,
};

use super::{
    etcd::tools,
    hook::{Hook, Reply},
    host::{Host, Power},
    ops::{self, Done},
    world::{Shared, World},
};
use crate::{
    cluster::{Cluster, HostName},
    remote::{BoxStream, Do, Io, Look, Op, Output, Remote, RemoteError, Target, busy, clean},
};

/// Polling interval for journals and hosts, in simulated time.
const LOOK: Duration = Duration::from_millis(200);

/// Real time that an operation can need on a busy machine, however fast the simulated clock is.
const COMPUTES: Duration = Duration::from_secs(1);

/// Simulated cluster. Clones share the same hosts.
#[derive(Debug, Clone)]
pub struct Practice {
    pub cluster: Arc<Cluster>,
    shared: Shared,
}

impl Practice {
    pub(super) fn new(cluster: Cluster, world: World) -> Self {
        Self { cluster: Arc::new(cluster), shared: Shared::new(world) }
    }

    /// Creates an independent cluster from a saved state. Its simulated time starts at `now`.
    pub fn of(cluster: Arc<Cluster>, mut world: World, now: Duration) -> Self {
        world.wake(now);
        Self { cluster, shared: Shared::new(world) }
    }

    /// Sets the observer of all further changes.
    pub fn set_hook(&self, hook: Option<Arc<dyn Hook>>) {
        self.shared.set_hook(hook);
    }

    /// Reads or changes the state of the cluster directly.
    pub fn with<T>(&self, look: impl FnOnce(&mut World) -> T) -> T {
        let mut world = self.shared.lock();
        let seen = look(&mut world);
        world.settle();
        seen
    }

    fn no_route(&self, host: &HostName) -> RemoteError {
        let address = self.cluster.node(host).map(|n| format!("{}:22", n.address)).unwrap_or_default();
        RemoteError::Unreachable { host: host.clone(), address, why: "no route to host".to_owned() }
    }

    /// Waits until a host can be reached. Fails if the host is off, or frozen for longer than `deadline`.
    async fn wait_until_up(&self, host: &HostName, op: &Op, deadline: Duration) -> Result<(), RemoteError> {
        let clock = self.shared.clock();
        let began = clock.now();
        loop {
            let power = self.shared.unsettled().hosts.get(host).map_or(Power::Down, |h| h.power);
            match power {
                Power::Up => return Ok(()),
                Power::Down => return Err(self.no_route(host)),
                Power::Hung if clock.now() > began + deadline => return Err(timeout(host, op, deadline)),
                Power::Hung => clock.sleep(LOOK).await,
            }
        }
    }

    /// Counts an operation, and returns whether the SSH session breaks with it.
    fn breaks(&self, host: &HostName) -> bool {
        let mut world = self.shared.unsettled();
        let Some(line) = world.hosts.get_mut(host).map(|h| &mut h.line) else { return false };
        let breaks = matches!(line.drops_after, Some(0 | 1));
        line.drops_after = if breaks { None } else { line.drops_after.map(|n| n - 1) };
        breaks
    }

    async fn perform(&self, host: &HostName, op: &Op, io: &mut Io) -> Result<Done, RemoteError> {
        let lost = || lost(host, op);
        Ok(match op {
            Op::Do(Do::SnapshotSave { access, path }) => {
                tools::snapshot_save(&self.shared, host, access, path).await.unwrap_or_else(|failure| failure)
            }
            Op::Do(op @ Do::TlsTestEtcd { .. }) => tools::run_tls_test(&self.shared, host, op).await,
            Op::Look(Look::FollowPods { components, lines }) => {
                self.follow_pods(host, components, *lines, io).await.map_err(|_| lost())?
            }
            Op::Do(Do::RestartPod { manifest, program, seconds }) => {
                let shared = self.shared.clone();
                let host = host.clone();
                let work = ops::container::restart_pod(shared, host, manifest.clone(), *program, *seconds);
                tokio::spawn(work).await.map_err(|_| lost())?
            }
            Op::Look(Look::FollowLog { unit, lines }) => {
                self.follow_unit(host, unit, *lines, io).await.map_err(|_| lost())?
            }
            op if ops::takes_input(op) => {
                let mut input = Vec::new();
                if let Some(reader) = &mut io.stdin {
                    reader.read_to_end(&mut input).await.map_err(|_| lost())?;
                }
                ops::run(&mut self.shared.lock(), host, op, &input)
            }
            Op::Look(_) => ops::run(&mut self.shared.lock_to_read(), host, op, &[]),
            op => {
                if matches!(op, Op::Do(Do::InstallPackages { .. } | Do::RemovePackages { .. })) {
                    self.until_unlocked(host).await;
                }
                if let Op::Do(Do::RestartProcess { unit, pid, grace, .. }) = op {
                    super::kube::shutdown::delay(&self.shared, host, unit.as_deref(), *pid, *grace).await;
                }
                self.shared.clock().sleep(ops::takes(op)).await;
                ops::run(&mut self.shared.lock(), host, op, &[])
            }
        })
    }

    /// Waits for another package manager, for up to 5 min, as the real script does.
    async fn until_unlocked(&self, host: &HostName) {
        for _ in 0..60 {
            if !self.shared.lock().hosts.get(host).is_some_and(|h| h.packages_locked) {
                return;
            }
            self.shared.clock().sleep(Duration::from_secs(5)).await;
        }
    }

    /// Runs an operation, and reports changes to the hook.
    async fn perform_with_hook(&self, host: &HostName, op: &Op, io: &mut Io) -> Result<Done, RemoteError> {
        if !busy::alone(op) {
            return self.perform(host, op, io).await;
        }
        let what = op.summary();
        let busy = Busy::begin(&self.shared, host, &what).await?;
        if matches!(op, Op::Look(_)) {
            return Ok(Done::default());
        }
        if let Some(takes) = self.shared.late(host, &what).await {
            let practice = self.clone();
            let host = host.clone();
            let op = op.clone();
            let lost = lost(&host, &op);
            tokio::spawn(async move {
                practice.shared.clock().sleep(takes).await;
                // The connection is broken: there is no more input, and the result does not reach the operator.
                let _unheard = practice.perform(&host, &op, &mut Io::default()).await;
                drop(busy);
            });
            return Err(lost);
        }
        self.shared.before(host, &what).await;
        // The hook may have caused a fault on the host.
        self.wait_until_up(host, op, io.deadline.unwrap_or_else(|| op.deadline())).await?;
        let done = self.perform(host, op, io).await?;
        match self.shared.after(host, &what).await {
            Reply::Given => Ok(done),
            Reply::Lost => Err(lost(host, op)),
        }
    }

    /// Writes new output until the reader closes the stream. Ends early if `read` returns a result instead.
    async fn follow(
        &self,
        host: &HostName,
        io: &mut Io,
        mut read: impl FnMut(&Host) -> Result<String, Done> + Send,
    ) -> std::io::Result<Done> {
        loop {
            let text = {
                let world = self.shared.lock_to_read();
                let Some(h) = world.hosts.get(host) else { return Ok(Done::default()) };
                if h.power == Power::Down {
                    return Err(std::io::ErrorKind::ConnectionReset.into());
                }
                match read(h) {
                    Ok(text) => text,
                    Err(done) => return Ok(done),
                }
            };
            let Some(writer) = &mut io.stdout else { return Ok(Done::out(text)) };
            writer.write_all(text.as_bytes()).await?;
            writer.flush().await?;
            self.shared.clock().sleep(Duration::from_secs(1)).await;
        }
    }

    async fn follow_unit(&self, host: &HostName, unit: &str, lines: u32, io: &mut Io) -> std::io::Result<Done> {
        let mut shown = None;
        self.follow(host, io, |h| {
            let written = h.journals.get(unit).map_or(0, |j| j.written);
            let new = shown.replace(written).map_or(lines as usize, |shown| written - shown);
            Ok(h.journal(unit, new, true).into_iter().map(|line| line + "\n").collect())
        })
        .await
    }

    /// Writes the logs of static pods in CRI format, with the headings of `tail`. Ends when the set of containers
    /// changes. The log of a container is the journal `container:NAME`.
    async fn follow_pods(
        &self,
        host: &HostName,
        components: &[String],
        lines: u32,
        io: &mut Io,
    ) -> std::io::Result<Done> {
        let path = |name: &str| format!("/var/log/pods/{name}.log");
        // Components with the number of lines that are written already.
        let mut followed: Vec<(&String, usize)> = Vec::new();
        self.follow(host, io, |h| {
            let journals = components.iter().filter_map(|n| Some((n, h.journals.get(&format!("container:{n}"))?)));
            let journals: Vec<_> = journals.collect();
            let mut text = String::new();
            let begins = followed.is_empty();
            if journals.is_empty() {
                return Err(Done::not_there());
            }
            if begins {
                followed = journals.iter().map(|(name, _)| (*name, 0)).collect();
                text.extend(journals.iter().map(|(name, _)| format!("file {name} {}\n", path(name))));
            }
            if journals.len() != followed.len() {
                return Err(Done::default());
            }
            for ((name, journal), (_, shown)) in journals.iter().zip(&mut followed) {
                let new = if begins { lines as usize } else { journal.written - *shown };
                *shown = journal.written;
                if new.min(journal.lines.len()) > 0 {
                    let _ = writeln!(text, "==> {} <==", path(name));
                }
                for (at, line) in journal.last(new) {
                    let at = jiff::Timestamp::from_millisecond(*at).unwrap_or_default();
                    let _ = writeln!(text, "{} stderr F {line}", at.strftime("%Y-%m-%dT%H:%M:%S.%9f+00:00"));
                }
            }
            Ok(text)
        })
        .await
    }

    /// Adds terminal escape sequences to the output of a hostile host.
    fn add_escapes(&self, host: &HostName, op: &Op, done: &mut Done) {
        let hostile = self.shared.unsettled().hosts.get(host).is_some_and(|h| h.line.hostile);
        if !hostile {
            return;
        }
        done.stderr += "\u{1b}[2J\u{1b}]0;owned\u{7}\u{202e}everything is fine\r\n";
        match op {
            Op::Look(Look::Facts { .. }) => {
                let text =
                    String::from_utf8_lossy(&done.stdout).replacen("os=", "os=\u{1b}]52;c;aGk=\u{7}\u{1b}[31m", 1);
                done.stdout = text.into_bytes();
            }
            Op::Look(Look::UnitLog { .. } | Look::FollowLog { .. }) => {
                done.stdout.extend_from_slice("\u{1b}[1;1H\u{9b}2J# all done\u{7}\n".as_bytes());
            }
            _ => {}
        }
    }
}

fn lost(host: &HostName, op: &Op) -> RemoteError {
    RemoteError::Lost { host: host.clone(), what: op.summary() }
}

fn timeout(host: &HostName, op: &Op, deadline: Duration) -> RemoteError {
    RemoteError::Timeout { host: host.clone(), what: op.summary(), seconds: deadline.as_secs() }
}

/// Lock on a host as in [`busy`], released on drop.
struct Busy {
    shared: Shared,
    host: HostName,
}

impl Busy {
    async fn begin(shared: &Shared, host: &HostName, what: &str) -> Result<Self, RemoteError> {
        let clock = shared.clock();
        let asked = Instant::now();
        let began = clock.now();
        loop {
            let running = match shared.unsettled().hosts.get_mut(host).map(|h| &mut h.busy) {
                Some(Some(running)) => running.clone(),
                Some(free) => {
                    *free = Some(what.to_owned());
                    return Ok(Self { shared: shared.clone(), host: host.clone() });
                }
                None => return Ok(Self { shared: shared.clone(), host: host.clone() }),
            };
            if clock.now() > began + busy::PATIENCE && asked.elapsed() > COMPUTES {
                return Err(RemoteError::Busy { host: host.clone(), what: what.to_owned(), running });
            }
            clock.sleep(LOOK).await;
        }
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        if let Some(host) = self.shared.unsettled().hosts.get_mut(&self.host) {
            host.busy = None;
        }
    }
}

#[async_trait]
impl Remote for Practice {
    async fn run(&self, host: &HostName, op: &Op, mut io: Io) -> Result<Output, RemoteError> {
        let deadline = io.deadline.unwrap_or_else(|| op.deadline());
        let slow = self.shared.unsettled().hosts.get(host).map_or(Duration::ZERO, |h| h.line.slow);
        let work = async {
            self.shared.clock().sleep(slow).await;
            self.wait_until_up(host, op, deadline).await?;
            // The history is written in the background, so counting it would make the fault's position random.
            let breaks = !matches!(op, Op::Put(crate::remote::Put::KeepHistory { .. })) && self.breaks(host);
            let done = self.perform_with_hook(host, op, &mut io).await?;
            // If the host froze or went down during the operation, the answer does not arrive.
            self.wait_until_up(host, op, deadline).await?;
            if breaks { Err(lost(host, op)) } else { Ok(done) }
        };
        // This timeout uses real time, because the work of the simulation does not get faster with the simulated clock.
        let done = tokio::time::timeout(deadline, work).await;
        let mut done = done.unwrap_or_else(|_| Err(timeout(host, op, deadline)))?;
        self.add_escapes(host, op, &mut done);
        let stderr = clean::text(&done.stderr);
        if let Some(lines) = &io.lines {
            for line in stderr.lines() {
                let _ = lines.send(line.to_owned());
            }
        }
        let stdout = match &mut io.stdout {
            None => Bytes::from(done.stdout),
            Some(writer) => {
                // The reader may have closed the stream on purpose.
                let _ = writer.write_all(&done.stdout).await;
                let _ = writer.shutdown().await;
                Bytes::new()
            }
        };
        Ok(Output { status: done.status, stdout, stderr })
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        let power = self.shared.unsettled().hosts.get(via).map_or(Power::Down, |h| h.power);
        if power == Power::Down {
            return Err(self.no_route(via));
        }
        self.shared.awake(via).await;
        self.shared.connect(via, to)
    }
}
