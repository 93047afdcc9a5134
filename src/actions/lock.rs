//! The cluster lock: only one run or undo can work on a cluster at a time. It is acquired before the first step,
//! renewed in the background, checked before each action and released at the end. See [`Lease`] and
//! [`crate::remote::script::lock`].

use std::{
    path::Path,
    sync::{Arc, Mutex},
    time::{Duration, SystemTime},
};

use rustix::{
    io::Errno,
    process::{Pid, test_kill_process},
};
use tokio::{task::JoinHandle, time::Instant};

use super::ActionError;
use crate::{
    cluster::{HostName, quorum},
    remote::{
        Do, Io, Look, Op, Reader, RemoteError, SharedRemote, locked,
        script::lock::{HELD, Holder, Lock, Over, PATH, parse},
    },
};

/// Seconds until a lock expires if it is not renewed.
pub const LEASE: u32 = 60;

const UPTIME: &str = "/proc/uptime";

/// Time between two renewals.
const RENEW: Duration = Duration::from_secs(15);

/// If the last renewal is older than this, the lock is renewed before the next action.
const FRESH: Duration = Duration::from_secs(20);

/// If the last renewal is older than this, the lock no longer counts as held, because it expires soon.
const DOUBT: Duration = Duration::from_secs(50);

/// Holder of a lock, and the host of the lock.
#[derive(Clone)]
pub struct Claim {
    remote: SharedRemote,
    host: HostName,
    holder: Holder,
}

impl Claim {
    /// Creates the claim of this process for the lock on `host`. `who` is `user@host`; `run` must be unique.
    pub fn new(remote: SharedRemote, host: HostName, who: &str, run: &str) -> Self {
        let holder =
            Holder { run: run.to_owned(), who: who.to_owned(), pid: std::process::id(), machine: machine("self") };
        Self { remote, host, holder }
    }

    /// Runs an operation on the lock. If another run holds it, returns that lock.
    async fn ask(&self, op: Do) -> Result<Option<Lock>, RemoteError> {
        let op = Op::Do(op);
        let out = self.remote.run(&self.host, &op, Io::default()).await?;
        if out.status == HELD {
            return Ok(Some(parse(&out.text())));
        }
        out.checked(&self.host, &op).map(|_| None)
    }

    /// The lock that the host has now.
    async fn read(&self) -> Result<Option<Lock>, ActionError> {
        read(&Reader::new(self.remote.clone()), &self.host).await
    }

    async fn acquire(&self, over: Option<Over>) -> Result<Option<Lock>, RemoteError> {
        let op = Do::AcquireLock { holder: self.holder.clone(), lease: LEASE, over };
        match self.ask(op.clone()).await {
            // The lock may have been acquired. Ask again: this is safe, because the request names the same run.
            Err(e) if e.outcome_unknown() => self.ask(op).await,
            other => other,
        }
    }
}

async fn read(reader: &Reader, host: &HostName) -> Result<Option<Lock>, ActionError> {
    let Some(text) = reader.on(host).text(Path::new(PATH)).await? else { return Ok(None) };
    // The lease counts from the boot of the host.
    let uptime = reader.on(host).text(Path::new(UPTIME)).await?.unwrap_or_default();
    Ok(Some(parse(&format!("{text}\nnow={}", uptime.split('.').next().unwrap_or_default()))))
}

/// The questions that [`active`] asks each host, for [`Reader::prepare`].
pub fn looks() -> [Look; 2] {
    [PATH, UPTIME].map(|path| Look::ReadFile { path: path.into() })
}

/// Whether this process holds a lock.
pub fn is_own(Lock { holder, .. }: &Lock) -> bool {
    holder.pid == std::process::id() && holder.machine == machine("self")
}

/// The lock of a run that is still working, on any of these hosts. It only reads, and ignores unreachable hosts.
pub async fn active(reader: &Reader, hosts: &[HostName]) -> Option<Lock> {
    let locks = futures::future::join_all(hosts.iter().map(|host| read(reader, host))).await;
    locks.into_iter().flatten().flatten().find(|lock| !lock.stale() && !is_dead(&lock.holder))
}

/// Last confirmed state of a lock. Its age is measured with two clocks, because one of them stops while a laptop
/// sleeps.
#[derive(Debug, Clone)]
struct Sure {
    at: Instant,
    wall: SystemTime,
    lost: Option<Lock>,
}

impl Sure {
    fn now() -> Self {
        Self { at: Instant::now(), wall: SystemTime::now(), lost: None }
    }

    fn age(&self) -> Duration {
        // If the clock was set to an earlier time, the age is unknown and counts as very old.
        self.at.elapsed().max(self.wall.elapsed().unwrap_or(Duration::MAX))
    }
}

/// Acquired lock, with its last confirmed state.
struct Acquired {
    claim: Claim,
    sure: Mutex<Sure>,
}

impl Acquired {
    fn sure(&self) -> Sure {
        locked(&self.sure).clone()
    }

    /// Renews the lock. Without an answer, its state stays the same and gets older.
    async fn renew(&self) -> Result<(), RemoteError> {
        let asked = Sure::now();
        let lost = self.claim.ask(Do::RenewLock { holder: self.claim.holder.clone(), lease: LEASE }).await?;
        *locked(&self.sure) = Sure { lost, ..asked };
        Ok(())
    }
}

/// Lock that is held, and the task that renews it.
struct Held {
    lock: Arc<Acquired>,
    renewal: JoinHandle<()>,
}

impl Drop for Held {
    fn drop(&mut self) {
        self.renewal.abort();
    }
}

impl Held {
    fn new(claim: Claim) -> Self {
        let lock = Arc::new(Acquired { claim, sure: Mutex::new(Sure::now()) });
        let renewed = lock.clone();
        let renewal = tokio::spawn(async move {
            loop {
                tokio::time::sleep(RENEW).await;
                let _ = renewed.renew().await;
            }
        });
        Self { lock, renewal }
    }
}

/// The cluster lock of this run: one lock on each existing master that answers. They are acquired in the order of the
/// masters' addresses, so that two runs meet at the first master that both can reach.
///
/// A run holds the cluster lock only while it holds the locks of more than half of the existing masters. Two majorities
/// always share a master. So two jump hosts that reach different masters can't both get the lock, and one of three
/// masters may be down. With one or two masters, all of them are needed.
///
/// If another run has taken over the lock of a single master, this run stops before its next action.
///
/// A clone, such as the one of a running action, only knows the locks that were held when it was created.
#[derive(Clone, Default)]
pub struct Lease {
    claims: Vec<Claim>,
    held: Vec<Arc<Held>>,
}

/// Lock of another run that was replaced, and the reason why that was allowed.
pub type Replaced = (Lock, &'static str);

impl Lease {
    /// Expects one claim per existing master, sorted by address.
    pub fn of(claims: impl IntoIterator<Item = Claim>) -> Self {
        Self { claims: claims.into_iter().collect(), held: Vec::new() }
    }

    /// Acquires the lock on all masters that answer. Calls `may` once per holder of an expired lock, to ask if it may
    /// be taken over. Returns the first lock that was replaced.
    pub async fn take<F>(&mut self, may: impl Fn(Lock) -> F) -> Result<Option<Replaced>, ActionError>
    where
        F: Future<Output = bool>,
    {
        let mut replaced = None;
        let mut granted = None;
        let mut silent = None;
        for claim in self.claims.clone() {
            match acquire(&claim, &may, &mut granted).await {
                Ok(other) => {
                    self.held.push(Arc::new(Held::new(claim)));
                    replaced = replaced.or(other);
                }
                Err(e @ ActionError::Lock(_)) => {
                    // Release the locks that were already acquired. If that fails, they expire.
                    let _ = self.release().await;
                    return Err(e);
                }
                Err(e) => silent = silent.or(Some(e)),
            }
        }
        let held = self.held.len();
        match silent {
            Some(e) if !self.enough(held) => {
                let _ = self.release().await;
                Err(self.too_few(held, &e))
            }
            _ => Ok(replaced),
        }
    }

    /// Fails as [`Self::take`] would, but only reads the locks. `takes_over` says whether an expired one may be replaced.
    pub async fn check_available(&self, takes_over: bool) -> Result<(), ActionError> {
        let locks = futures::future::join_all(self.claims.iter().map(Claim::read)).await;
        let mut available = 0;
        let mut silent = None;
        for (claim, lock) in self.claims.iter().zip(locks) {
            match lock {
                Ok(Some(lock)) if !(is_dead(&lock.holder) || (takes_over && lock.stale())) => {
                    return Err(refused(&claim.host, &lock));
                }
                Ok(_) => available += 1,
                Err(e) => silent = silent.or(Some(e)),
            }
        }
        match silent {
            Some(e) if !self.enough(available) => Err(self.too_few(available, &e)),
            _ => Ok(()),
        }
    }

    fn too_few(&self, held: usize, e: &ActionError) -> ActionError {
        let total = self.claims.len();
        ActionError::Lock(tr!(
            "acquired the cluster lock on only {held} of {total} existing masters, but {needed} are needed: {e}",
            held,
            total,
            needed = quorum(total),
            e
        ))
    }

    /// Whether this number of masters is a majority.
    fn enough(&self, held: usize) -> bool {
        held >= quorum(self.claims.len())
    }

    /// Whether the locks of a majority were renewed within this time.
    fn sure_within(&self, age: Duration) -> bool {
        self.enough(self.held.iter().filter(|h| h.lock.sure().age() < age).count())
    }

    /// Fails if another run holds the lock of any master.
    fn check_lost(&self) -> Result<(), ActionError> {
        for Acquired { claim, sure } in self.held.iter().map(|held| &*held.lock) {
            if let Some(lock) = &locked(sure).lost {
                return Err(ActionError::Lock(tr!(
                    "another run took over the cluster lock: {lock} (on {host}); contact its operator before you continue",
                    lock,
                    host = claim.host
                )));
            }
        }
        Ok(())
    }

    /// Checks that this run still holds the lock, and renews it if needed.
    pub async fn still(&self) -> Result<(), ActionError> {
        self.check_lost()?;
        if self.held.is_empty() || self.sure_within(FRESH) {
            return Ok(());
        }
        let renewals = futures::future::join_all(self.held.iter().map(|h| h.lock.renew())).await;
        self.check_lost()?;
        let silent = self.held.iter().zip(renewals).find_map(|(held, renewed)| Some((held, renewed.err()?)));
        match silent {
            // No other run can acquire the lock before it expires.
            Some((held, e)) if !self.sure_within(DOUBT) => Err(ActionError::Lock(tr!(
                "could not renew the cluster lock ({e}); another run may have started: restore the connection to {host}, then run again",
                e,
                host = held.lock.claim.host
            ))),
            _ => Ok(()),
        }
    }

    /// Releases the lock. A failure does not matter for the run, because the lock expires by itself.
    pub async fn release(&mut self) -> Result<(), ActionError> {
        let released = self.held.drain(..).map(|held| async move {
            held.renewal.abort();
            let op = Do::ReleaseLock { run: held.lock.claim.holder.run.clone() };
            held.lock.claim.ask(op).await.map(drop)
        });
        let released: Vec<_> = released.collect();
        let results = futures::future::join_all(released).await;
        Ok(results.into_iter().collect::<Result<(), _>>()?)
    }
}

/// Acquires the lock of one host. `granted` is the run whose lock may be taken over, as approved by the operator.
async fn acquire<F>(
    claim: &Claim,
    may: &impl Fn(Lock) -> F,
    granted: &mut Option<String>,
) -> Result<Option<Replaced>, ActionError>
where
    F: Future<Output = bool>,
{
    let Some(lock) = claim.acquire(None).await? else { return Ok(None) };
    let dead = is_dead(&lock.holder);
    let run = lock.holder.run.clone();
    let known = granted.as_ref() == Some(&run);
    if !dead && (!lock.stale() || !(known || may(lock.clone()).await)) {
        return Err(refused(&claim.host, &lock));
    }
    *granted = Some(run.clone());
    match claim.acquire(Some(Over { run, dead })).await? {
        Some(now) => Err(refused(&claim.host, &now)),
        None if dead => Ok(Some((lock, trs!("left by a crashed run on this machine")))),
        None => Ok(Some((lock, trs!("taken over after it expired")))),
    }
}

fn refused(host: &HostName, lock: &Lock) -> ActionError {
    ActionError::Lock(if lock.stale() {
        tr!(
            "another run holds the cluster lock: {lock} (on {host}); the lock has expired: make sure that \
             run has ended, then take over the lock in the terminal UI or with --take-over-lock",
            lock,
            host
        )
    } else {
        tr!(
            "another run holds the cluster lock: {lock} (on {host}); wait until that run ends, or contact its operator; if it has crashed, run again after the lock expires",
            lock,
            host
        )
    })
}

/// Identifies a process by boot ID, PID namespace and start time. Unknown parts are empty.
fn machine(pid: &str) -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let table = std::fs::read_link("/proc/self/ns/pid").unwrap_or_default();
    let began = stat(pid).map(|(_, began)| began).unwrap_or_default();
    format!("{} {} {began}", boot.trim(), table.display())
}

/// State and start time of a process on this machine.
fn stat(pid: &str) -> Option<(char, String)> {
    let text = std::fs::read_to_string(Path::new("/proc").join(pid).join("stat")).ok()?;
    // The process name is in parentheses and can contain any character.
    let rest = &text[text.rfind(')')? + 1..];
    let fields: Vec<&str> = rest.split_whitespace().collect();
    Some((fields.first()?.chars().next()?, (*fields.get(19)?).to_owned()))
}

/// Whether a run is certainly dead: it ran on this machine since the last boot, and its process has ended.
fn is_dead(holder: &Holder) -> bool {
    let own = machine("self");
    let own: Vec<_> = own.split(' ').collect();
    let theirs: Vec<_> = holder.machine.split(' ').collect();
    let [boot, table, _] = &own[..] else { return false };
    let [their_boot, their_table, began] = &theirs[..] else { return false };
    if own.iter().chain(&theirs).any(|part| part.is_empty()) || (boot, table) != (their_boot, their_table) {
        return false;
    }
    holder.pid != 0 && has_ended(holder.pid, began, stat(&holder.pid.to_string()))
}

/// Whether a process has ended. `seen` is its entry in `/proc`, which `hidepid` can hide for processes of other users.
/// If there is no entry, only the kernel's answer "no such process" is certain.
fn has_ended(pid: u32, began: &str, seen: Option<(char, String)>) -> bool {
    match seen {
        Some((state, now)) => matches!(state, 'Z' | 'X') || now != began,
        None => i32::try_from(pid)
            .ok()
            .and_then(Pid::from_raw)
            .is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holder(pid: u32, machine: String) -> Holder {
        Holder { run: "r".into(), who: "a@b".into(), pid, machine }
    }

    #[test]
    fn a_process_that_proc_hides_is_taken_for_running() {
        let mut other = std::process::Command::new("cat").stdin(std::process::Stdio::piped()).spawn().unwrap();
        assert!(!has_ended(other.id(), "1", None));
        drop(other.stdin.take());
        other.wait().unwrap();
        assert!(has_ended(other.id(), "1", None));
    }

    #[test]
    fn only_a_process_of_this_machine_is_known_to_be_dead() {
        let own = machine("self");
        assert_eq!(own.split(' ').count(), 3, "{own}");
        assert!(!is_dead(&holder(std::process::id(), own.clone())), "it lives");
        let mut other = std::process::Command::new("true").spawn().unwrap();
        let pid = other.id();
        let seen = machine(&other.id().to_string());
        other.wait().unwrap();
        assert!(is_dead(&holder(pid, seen.clone())), "{seen}");
        assert!(!is_dead(&holder(pid, seen.replacen(|c: char| c.is_ascii_hexdigit(), "x", 1))), "another boot");
        assert!(!is_dead(&holder(pid, String::new())));
        let later = format!("{own}0");
        assert!(is_dead(&holder(std::process::id(), later)), "the number is another process's by now");
    }
}
