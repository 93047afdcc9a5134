//! Faults at an operation, and how the tests cause them.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    cluster::{Cluster, HostName, quorum},
    engine::confirm::Choice,
    practice::{
        Fault, Practice,
        hook::{Hook, Mutation, Reply},
        host::Power,
        world::World,
    },
};
use etcd_client::proto::PbPutRequest;
use tokio::sync::{Notify, watch};

use super::Stage;

const HALF_A_MINUTE: Duration = Duration::from_secs(30);

/// Message of an admission webhook.
const DENIED: &str = "admission webhook \"policy.example.com\" denied the request: not today";

/// Everything that may happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Strike {
    /// banister is killed before the operation.
    KilledBefore,
    /// It took effect, and banister is killed before it hears of it.
    KilledDuring,
    /// banister has heard of it, and is killed at its next breath.
    KilledAfter,
    /// Like `KilledDuring`, but the next run undoes the changes.
    KilledAndTakenBack,
    /// Like `KilledDuring`; the next run finishes, and then everything is undone.
    KilledFinishedAndTakenBack,
    /// The operation takes effect, but the connection breaks before its answer arrives.
    Cut,
    /// The same, and the operator tries again at once.
    CutAndRetried,
    /// The same, and the step is undone.
    CutAndUndone,
    /// The same, and the answer to the first undo action is lost, too; `banister undo` does the rest.
    UndoCut,
    /// The line breaks, and again when the step is retried; then it is undone.
    CutTwiceAndUndone,
    /// banister is killed, the next run comes 25 h later, and everything is undone then.
    FinishedNextDayAndTakenBack,
    /// The target freezes, and thaws half a minute later: slow is not broken.
    Frozen,
    /// The target freezes for longer than anything may take.
    FrozenForLong,
    /// The target reboots right after it took effect.
    Rebooted,
    /// Another member is stopped.
    OtherMemberStopped,
    /// Two existing members stop while one joins.
    TwoMembersStopped,
    /// The same, and the join is undone while they are down; `banister undo` does the rest once they run.
    TwoMembersStoppedAndUndone,
    /// Another member leads when etcd's membership is changed, and the answer is lost.
    NewLeader,
    /// etcd's space is used up when its membership is changed.
    Alarm,
    /// The target's clock jumps two years ahead.
    ClockJumped,
    /// Another member's server certificate has expired.
    CertificateExpired,
    /// The API denies the change, and the step is undone.
    ApiDenied,
    /// Not a byte is free on the target.
    DiskFull,
    /// The operator's disk is full from that line of the journal on.
    NoRoomForJournal,
    /// The operator's directory for backups cannot be made.
    NoPlaceForBackup,
}

/// How a disturbed run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ended {
    Killed,
    Failed,
    Well,
}

impl Strike {
    pub const ALL: &[Self] = &[
        Self::KilledBefore,
        Self::KilledDuring,
        Self::KilledAfter,
        Self::KilledAndTakenBack,
        Self::KilledFinishedAndTakenBack,
        Self::Cut,
        Self::CutAndRetried,
        Self::CutAndUndone,
        Self::UndoCut,
        Self::CutTwiceAndUndone,
        Self::FinishedNextDayAndTakenBack,
        Self::Frozen,
        Self::FrozenForLong,
        Self::Rebooted,
        Self::OtherMemberStopped,
        Self::TwoMembersStopped,
        Self::TwoMembersStoppedAndUndone,
        Self::NewLeader,
        Self::Alarm,
        Self::ClockJumped,
        Self::CertificateExpired,
        Self::ApiDenied,
        Self::DiskFull,
        Self::NoRoomForJournal,
        Self::NoPlaceForBackup,
    ];

    /// How often it can strike at a step: at every operation, at every line of its journal, or at what it fetches.
    pub fn times(self, stage: &Stage) -> usize {
        match self {
            // The record of the preflight check is written before the fault.
            Self::NoRoomForJournal => stage.lines - 1,
            Self::NoPlaceForBackup => usize::from(stage.step == "backup.snapshot"),
            Self::TwoMembersStopped | Self::TwoMembersStoppedAndUndone if !stage.step.starts_with("etcd.join") => 0,
            _ => stage.changes.iter().filter(|c| self.concerns(c)).count(),
        }
    }

    /// Whether it can strike at that change.
    fn concerns(self, change: &Mutation) -> bool {
        match self {
            Self::NewLeader | Self::Alarm => change.what.starts_with("etcd member "),
            Self::ApiDenied => change.what.contains(" /api"),
            _ => true,
        }
    }

    /// Choices of the operator for each time the step fails.
    pub fn choices(self) -> &'static [Choice] {
        match self {
            Self::CutAndRetried => &[Choice::Retry],
            Self::ApiDenied | Self::CutAndUndone | Self::UndoCut | Self::TwoMembersStoppedAndUndone => &[Choice::Undo],
            Self::CutTwiceAndUndone => &[Choice::Retry, Choice::Undo],
            _ => &[Choice::Stop],
        }
    }

    /// How many voters it stops.
    fn stops(self) -> usize {
        if matches!(self, Self::TwoMembersStopped | Self::TwoMembersStoppedAndUndone) { 2 } else { 1 }
    }

    /// Whether the second run repeats all steps up to this one. Otherwise it starts with this step, because the steps
    /// before it have left the same state as in a run without faults.
    pub fn walks_all(self) -> bool {
        matches!(self, Self::KilledDuring | Self::Rebooted)
    }

    /// Whether it strikes on the operator's own machine.
    pub fn at_home(self) -> bool {
        matches!(self, Self::NoRoomForJournal | Self::NoPlaceForBackup)
    }

    /// How the disturbed run ends in some case at least, if the fault is one.
    pub fn expected(self) -> Ended {
        match self {
            Self::KilledBefore
            | Self::KilledDuring
            | Self::KilledAfter
            | Self::KilledAndTakenBack
            | Self::KilledFinishedAndTakenBack
            | Self::FinishedNextDayAndTakenBack => Ended::Killed,
            Self::CutAndRetried | Self::Frozen | Self::NewLeader => Ended::Well,
            _ => Ended::Failed,
        }
    }
}

/// Writes down every change.
#[derive(Debug, Default)]
pub struct Scribe(Mutex<Vec<Mutation>>);

impl Scribe {
    pub fn changes(&self) -> Vec<Mutation> {
        self.0.lock().unwrap().clone()
    }
}

#[async_trait]
impl Hook for Scribe {
    async fn before(&self, change: &Mutation) {
        self.0.lock().unwrap().push(change.clone());
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

/// Strikes once, at one change.
pub struct Striker {
    practice: Practice,
    strike: Strike,
    at: usize,
    seen: AtomicUsize,
    struck: Mutex<Option<Mutation>>,
    /// banister is dead.
    pub killed: Notify,
    /// Releases the calls that wait for an answer from a dead run.
    over: watch::Sender<bool>,
    pub hit: AtomicBool,
    /// Whether the answer to the next change is lost, too.
    again: AtomicBool,
    fixed: Mutex<Vec<Fault>>,
    /// Keys that etcd accepted during the fault. None of them may be lost.
    pub acknowledged: Mutex<Vec<String>>,
    /// Moments with fewer voters than quorum that the fault itself does not account for.
    pub lost: Mutex<Vec<String>>,
}

impl Striker {
    pub fn new(practice: &Practice, strike: Strike, at: usize) -> Arc<Self> {
        Arc::new(Self {
            practice: practice.clone(),
            strike,
            at,
            seen: AtomicUsize::new(0),
            struck: Mutex::new(None),
            killed: Notify::new(),
            over: watch::channel(false).0,
            hit: AtomicBool::new(false),
            again: AtomicBool::new(false),
            fixed: Mutex::default(),
            acknowledged: Mutex::default(),
            lost: Mutex::new(Vec::new()),
        })
    }

    /// Ends the calls that wait for the dead run, and fixes the fault.
    pub fn fix(&self) {
        self.over.send_replace(true);
        let cluster = self.practice.cluster.clone();
        for fault in self.fixed.lock().unwrap().drain(..) {
            self.practice.with(|w| fault.fix(w, &cluster));
        }
    }

    async fn kill(&self) {
        self.killed.notify_one();
        // A server finishes a request even after its client has died.
        let mut over = self.over.subscribe();
        let _ = over.wait_for(|over| *over).await;
    }

    fn fault(&self, fault: Fault) {
        let cluster = self.practice.cluster.clone();
        self.practice.with(|w| fault.strike(w, &cluster));
        self.fixed.lock().unwrap().push(fault);
    }

    /// Restores power or resumes the host after this time.
    fn back_up(&self, host: &HostName, later: Duration) {
        let practice = self.practice.clone();
        let host = host.clone();
        tokio::spawn(async move {
            practice.with(|w| w.clock).sleep(later).await;
            practice.with(|w| w.power(&host, Power::Up));
        });
    }

    /// Writes a key to etcd if there is a leader.
    fn write(&self) {
        self.practice.with(|w| {
            let led = w.etcd.clusters.values_mut().filter(|c| c.leader.is_some());
            let Some(cluster) = led.max_by_key(|c| c.members.len()) else { return };
            let mut acknowledged = self.acknowledged.lock().unwrap();
            let key = format!("/live/{:04}", acknowledged.len());
            cluster.store.put(&PbPutRequest {
                key: key.clone().into(),
                value: "taken".into(),
                ..PbPutRequest::default()
            });
            cluster.index += 1;
            acknowledged.push(key);
        });
    }

    fn count_voters(&self, change: &Mutation) {
        let excused = if self.hit.load(Ordering::SeqCst) { self.strike.stops() } else { 0 };
        self.practice.with(|w| {
            if let Some(why) = short(w, excused) {
                self.lost.lock().unwrap().push(format!("{why} at {}: {}", change.host, change.what));
            }
        });
    }
}

/// Why fewer voters run than quorum wants, `excused` of them aside.
fn short(world: &World, excused: usize) -> Option<String> {
    let cluster = world.etcd.clusters.values().max_by_key(|c| c.members.len())?;
    let voters: Vec<_> = cluster.members.values().filter(|m| !m.learner).collect();
    // Without learners a lone voter's first companion counts before it runs: there is no other way.
    if voters.len() == 2 && voters.iter().any(|m| m.name.is_empty()) {
        return None;
    }
    let runs = |id: u64| {
        world
            .etcd
            .of_member(cluster.id, id)
            .is_some_and(|p| world.hosts.get(&p.host).is_some_and(|h| h.power == Power::Up))
    };
    let running = voters.iter().filter(|m| runs(m.id)).count();
    (running + excused < quorum(voters.len())).then(|| format!("{running} of {} voters run", voters.len()))
}

/// The existing masters other than that host, the last one first.
fn others<'a>(cluster: &'a Cluster, host: &'a HostName) -> impl Iterator<Item = String> + 'a {
    cluster.masters.keep.iter().rev().filter(move |m| m.name != *host).map(|m| m.name.to_string())
}

/// Another voter leads from now on.
fn new_leader(world: &mut World) {
    for etcd in world.etcd.clusters.values_mut() {
        let next = etcd
            .voters()
            .map(|m| m.id)
            .find(|id| Some(*id) != etcd.leader && etcd.linked(*id, etcd.leader.unwrap_or(0)));
        if next.is_some() {
            (etcd.leader, etcd.term) = (next, etcd.term + 1);
        }
    }
}

#[async_trait]
impl Hook for Striker {
    async fn before(&self, change: &Mutation) {
        self.count_voters(change);
        self.write();
        if !self.strike.concerns(change) || self.seen.fetch_add(1, Ordering::SeqCst) != self.at {
            return;
        }
        self.hit.store(true, Ordering::SeqCst);
        *self.struck.lock().unwrap() = Some(change.clone());
        let host = change.host.to_string();
        match self.strike {
            Strike::KilledBefore => self.kill().await,
            Strike::Frozen | Strike::FrozenForLong => {
                self.fault(Fault::HostHangs { host });
                let long = self.strike == Strike::FrozenForLong;
                self.back_up(&change.host, if long { Duration::from_mins(20) } else { HALF_A_MINUTE });
            }
            Strike::OtherMemberStopped | Strike::TwoMembersStopped | Strike::TwoMembersStoppedAndUndone => {
                for host in others(&self.practice.cluster, &change.host).take(self.strike.stops()) {
                    self.fault(Fault::MemberDown { host });
                }
            }
            Strike::NewLeader => self.practice.with(new_leader),
            Strike::Alarm => self.fault(Fault::NoSpace),
            Strike::ClockJumped => self.fault(Fault::ClockOff { host, seconds: 2 * 365 * 86_400 }),
            Strike::CertificateExpired => {
                let other = others(&self.practice.cluster, &change.host).next();
                self.fault(Fault::ExpiredCertificate { host: other.unwrap_or(host) });
            }
            Strike::ApiDenied => self.fault(Fault::ApiDenies { change: change.what.clone(), says: DENIED.into() }),
            Strike::DiskFull => self.fault(Fault::DiskFull { host }),
            _ => {}
        }
    }

    async fn after(&self, change: &Mutation) -> Reply {
        self.count_voters(change);
        self.write();
        if self.struck.lock().unwrap().take_if(|s| s == change).is_none() {
            return if self.again.swap(false, Ordering::SeqCst) { Reply::Lost } else { Reply::Given };
        }
        match self.strike {
            Strike::KilledDuring
            | Strike::KilledAndTakenBack
            | Strike::KilledFinishedAndTakenBack
            | Strike::FinishedNextDayAndTakenBack => self.kill().await,
            Strike::KilledAfter => self.killed.notify_one(),
            Strike::Cut | Strike::CutAndRetried | Strike::CutAndUndone | Strike::NewLeader => return Reply::Lost,
            Strike::UndoCut | Strike::CutTwiceAndUndone => {
                self.again.store(true, Ordering::SeqCst);
                return Reply::Lost;
            }
            Strike::Rebooted => {
                self.fault(Fault::HostDown { host: change.host.to_string() });
                self.back_up(&change.host, HALF_A_MINUTE);
            }
            _ => {}
        }
        Reply::Given
    }
}
