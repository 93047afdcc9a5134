//! One operator at a time.

use std::{
    path::Path,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    actions::{Lease, lock::Claim},
    cluster::{Cluster, HostName, Node},
    engine::Ending,
    engine::phase::up_to,
    engine::{Phase, confirm::Choice, event::Outcome, run_log::Record},
    practice::{
        Practice,
        files::Kind,
        hook::{Hook, Mutation, Reply},
        host::Power,
    },
    remote::{
        BoxStream, Io, Op, Output, Remote, RemoteError, SharedRemote, Target,
        script::lock::{Holder, PATH, text},
    },
};
use tokio::sync::mpsc;

use tokio::time::Instant;

use super::matrix::in_still_time;
use crate::support::harness::{LAST, TestCluster, differences};

const FIRST: &str = "master01";

/// Creates the lock of another run, which expires at this second of the host's clock.
fn lay(practice: &Practice, ends: u64) {
    let holder = Holder { run: "theirs".into(), who: "li@jump02".into(), pid: 4711, machine: "another".into() };
    practice.with(|w| {
        let host = w.hosts.values_mut().find(|h| h.name.as_str() == FIRST).unwrap();
        let mut entry = host.files.entry(Path::new("/etc/hostname")).unwrap().clone();
        entry.kind = Kind::File(text(&holder, "2026-11-23T17:40:12Z", ends).into());
        host.files.lay(Path::new(PATH), entry);
    });
}

fn lock(desk: &TestCluster) -> Option<String> {
    desk.host(FIRST, |h| h.files.text(PATH))
}

#[test]
fn a_second_operator_is_told_who_works_there_and_changes_nothing() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        lay(&desk.practice, u64::MAX >> 1);
        let before = desk.state();
        let ran = desk.add().await;
        assert_eq!(ran.outcome, Outcome::Refused);
        for said in ["li@jump02", "pid 4711", "2026-11-23T17:40:12Z", "expires in", "wait until"] {
            assert!(ran.why.contains(said), "{said} is not in: {}", ran.why);
        }
        assert_eq!(differences(&before, &desk.state()), Vec::<String>::new());
    });
}

#[test]
fn a_lock_whose_lease_has_run_out_is_taken_over_only_with_a_yes() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        lay(&desk.practice, 1);
        *desk.take_over.lock().unwrap() = false;
        let ran = desk.add().await;
        assert_eq!(ran.outcome, Outcome::Refused);
        assert!(ran.why.contains("--take-over-lock"), "{}", ran.why);
        assert!(lock(&desk).unwrap().contains("run=theirs"), "a no leaves it alone");
        *desk.take_over.lock().unwrap() = true;
        assert_eq!(desk.add().await.outcome, Outcome::Done);
        let holders: Vec<_> = desk
            .run_log()
            .into_iter()
            .filter_map(|l| if let Record::Lock { holder, .. } = l.record { Some(holder) } else { None })
            .collect();
        assert_eq!(holders, ["li@jump02"], "it is on record");
        assert_eq!(lock(&desk), None, "given back at the end");
    });
}

/// Gives the lock to another run in the middle of an operation, and waits until this run can notice it.
struct Thief {
    practice: Practice,
    at: usize,
    seen: AtomicUsize,
}

#[async_trait]
impl Hook for Thief {
    async fn before(&self, _: &Mutation) {
        if self.seen.fetch_add(1, Ordering::SeqCst) == self.at {
            lay(&self.practice, u64::MAX >> 1);
            tokio::time::sleep(Duration::from_secs(20)).await;
        }
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[test]
fn a_run_whose_lock_was_taken_over_does_nothing_more_not_even_an_undo() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        // In the middle of a step of several operations, whichever it is.
        let thief = Arc::new(Thief { practice: desk.practice.clone(), at: 12, seen: AtomicUsize::new(0) });
        desk.practice.set_hook(Some(thief.clone()));
        let ran = desk.add_choosing(Choice::Undo).await;
        assert_eq!(ran.outcome, Outcome::Failed);
        assert!(ran.why.contains("another run took over the cluster lock: li@jump02"), "{}", ran.why);
        assert_eq!(thief.seen.load(Ordering::SeqCst), 13, "the operation that ran was the last one");
        assert!(lock(&desk).unwrap().contains("run=theirs"), "theirs is not given back");
    });
}

#[test]
fn of_two_runs_at_once_one_changes_everything_and_the_other_nothing() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let (one, other) = tokio::join!(desk.add(), desk.add());
        let mut outcomes = [one.outcome, other.outcome];
        outcomes.sort_by_key(|o| o.code());
        assert_eq!(outcomes, [Outcome::Done, Outcome::Refused], "{} | {}", one.why, other.why);
        let refused = if one.outcome == Outcome::Refused { one } else { other };
        assert!(refused.done().is_empty());
    });
}

/// Gives the lock to another run when the first pod is deleted, and records the times of further deletions.
struct WhileRolling {
    practice: Practice,
    deleted: Mutex<Vec<Instant>>,
}

#[async_trait]
impl Hook for WhileRolling {
    async fn before(&self, change: &Mutation) {
        if change.what.starts_with("DELETE") && change.what.contains("/pods/") {
            if self.deleted.lock().unwrap().is_empty() {
                lay(&self.practice, u64::MAX >> 1);
            }
            self.deleted.lock().unwrap().push(Instant::now());
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[test]
fn an_action_that_runs_when_the_lock_is_lost_changes_nothing_more() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let rolling = Arc::new(WhileRolling { practice: desk.practice.clone(), deleted: Mutex::default() });
        desk.practice.set_hook(Some(rolling.clone()));
        let ran = desk.add_through(Phase::WORKERS).await;
        assert!(ran.why.contains("another run took over the cluster lock: li@jump02"), "{}", ran.why);
        assert_eq!(ran.failures()[0].step.kind, "calico.pods");
        let deleted = rolling.deleted.lock().unwrap();
        let pods = desk.practice.with(|w| w.kube.stores.values().map(|s| s.agents.len()).sum::<usize>());
        assert!(deleted.len() < pods, "{} of {pods} were replaced", deleted.len());
        // A lock is asked about every 15 s.
        assert!(*deleted.last().unwrap() - deleted[0] <= Duration::from_secs(16));
    });
}

#[test]
fn a_lock_that_cannot_be_renewed_stops_the_run_and_a_reboot_takes_none_away() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let first = desk.cluster().masters.keep[0].name.clone();
        let claim = Claim::new(desk.remote(), first.clone(), "ann@jump01", "ours");
        let mut lease = Lease::of([claim]);
        lease.take(|_| async { false }).await.unwrap();
        desk.practice.with(|w| w.power(&first, Power::Down));
        tokio::time::sleep(Duration::from_secs(30)).await;
        lease.still().await.expect("nobody can have taken it yet");
        tokio::time::sleep(Duration::from_secs(30)).await;
        let why = lease.still().await.unwrap_err().to_string();
        assert!(why.contains("could not renew the cluster lock") && why.contains(FIRST), "{why}");
        desk.practice.with(|w| w.power(&first, Power::Up));
        assert_eq!(lock(&desk), None, "the reboot emptied /run");
        lease.still().await.unwrap();
        assert!(lock(&desk).unwrap().contains("ann@jump01"), "it is there again");
        lease.release().await.unwrap();
        assert_eq!(lock(&desk), None);
    });
}

#[test]
fn a_lock_is_kept_while_the_operator_thinks() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let first = desk.cluster().masters.keep[0].name.clone();
        let mut lease = Lease::of([Claim::new(desk.remote(), first, "ann@jump01", "ours")]);
        lease.take(|_| async { false }).await.unwrap();
        // For other runs, the lock has expired. The next renewal corrects this.
        desk.lapse();
        let lapsed = lock(&desk).unwrap();
        tokio::time::sleep(Duration::from_secs(16)).await;
        assert_ne!(lock(&desk).unwrap(), lapsed, "renewed");
        lease.release().await.unwrap();
    });
}

fn lease(desk: &TestCluster, run: &str) -> Lease {
    let claim = |host: &Node| Claim::new(desk.remote(), host.name.clone(), "ann@jump01", run);
    Lease::of(desk.cluster().by_address().map(claim))
}

/// Two cluster files that name the masters in another order, and a master that is down for one of the runs, and up again.
#[test]
fn two_runs_meet_whatever_the_order_of_their_files_and_whichever_master_is_down() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let first = desk.cluster().masters.keep[0].name.clone();
        let mut turned = (**desk.cluster()).clone();
        turned.masters.keep.reverse();
        let names = |c: &Cluster| c.by_address().map(|n| n.name.clone()).collect::<Vec<_>>();
        assert_eq!(names(&turned), names(desk.cluster()));
        desk.practice.with(|w| w.power(&first, Power::Down));
        let mut ours = lease(&desk, "ours");
        ours.take(|_| async { false }).await.expect("the others answer");
        desk.practice.with(|w| w.power(&first, Power::Up));
        let refused = lease(&desk, "theirs").take(|_| async { true }).await.unwrap_err().to_string();
        assert!(refused.contains("ann@jump01") && refused.contains("master02"), "{refused}");
        assert_eq!(lock(&desk), None, "what it took on the way is given back");
        ours.still().await.unwrap();
        ours.release().await.unwrap();
        lease(&desk, "theirs").take(|_| async { false }).await.expect("free again");
    });
}

/// A jump host that reaches some hosts only.
struct JumpHost {
    practice: Practice,
    reaches: Vec<HostName>,
}

impl JumpHost {
    /// One that reaches the masters whose bit is set.
    fn reaching(desk: &TestCluster, masters: usize) -> SharedRemote {
        let reached = |(at, node): (usize, &Node)| (masters >> at & 1 == 1).then(|| node.name.clone());
        let reaches = desk.cluster().masters.keep.iter().enumerate().filter_map(reached).collect();
        Arc::new(Self { practice: desk.practice.clone(), reaches })
    }

    fn way(&self, host: &HostName) -> Result<(), RemoteError> {
        if self.reaches.contains(host) {
            return Ok(());
        }
        let host = host.clone();
        let address = String::new();
        Err(RemoteError::Unreachable { host, address, why: "no route to host".into() })
    }
}

#[async_trait]
impl Remote for JumpHost {
    async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, RemoteError> {
        self.way(host)?;
        self.practice.run(host, op, io).await
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        self.way(via)?;
        self.practice.dial(via, to).await
    }
}

fn lease_from(desk: &TestCluster, remote: &SharedRemote, run: &str) -> Lease {
    Lease::of(desk.cluster().by_address().map(|host| Claim::new(remote.clone(), host.name.clone(), "ann@jump01", run)))
}

#[test]
fn of_two_jump_hosts_that_reach_different_masters_one_at_most_gets_the_lock() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        for (a, b) in (0..8).flat_map(|a| (0..8).map(move |b| (a, b))) {
            let [ours, theirs] = [a, b].map(|masters| JumpHost::reaching(&desk, masters));
            let mut ours = lease_from(&desk, &ours, "ours");
            let mut theirs = lease_from(&desk, &theirs, "theirs");
            let both = tokio::join!(ours.take(|_| async { true }), theirs.take(|_| async { true }));
            assert!(both.0.is_err() || both.1.is_err(), "{a:03b} and {b:03b}");
            ours.release().await.unwrap();
            theirs.release().await.unwrap();
            // A run that reaches two of the three masters gets the lock.
            assert_eq!(ours.take(|_| async { false }).await.is_ok(), a.count_ones() >= 2, "{a:03b}");
            ours.release().await.unwrap();
            assert_eq!(lock(&desk), None, "{a:03b} and {b:03b}");
        }
    });
}

#[test]
fn a_run_that_reaches_too_few_masters_for_the_lock_changes_nothing_and_names_one_that_is_away() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let (prepared, steps) = desk.steps().await;
        let before = desk.state();
        let mut engine = desk.engine(&prepared, Choice::Stop, mpsc::unbounded_channel().0);
        engine.lock = lease_from(&desk, &JumpHost::reaching(&desk, 0b100), "ours");
        let Ending { outcome, why } = engine.run(&steps).await;
        assert_eq!(outcome, Outcome::Refused, "{why}");
        assert!(why.contains("on only 1 of 3 existing masters") && why.contains("master01"), "{why}");
        assert_eq!(differences(&before, &desk.state()), Vec::<String>::new());
        // One master that is away is no obstacle.
        engine.lock = lease_from(&desk, &JumpHost::reaching(&desk, 0b101), "ours");
        let Ending { outcome, why } = engine.run(up_to(&steps, LAST)).await;
        assert_eq!(outcome, Outcome::Done, "{why}");
    });
}

#[test]
fn a_run_stops_once_more_than_half_of_the_masters_cannot_renew_its_lock() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let mut ours = lease(&desk, "ours");
        ours.take(|_| async { false }).await.unwrap();
        let away = ["master01", "master02"].map(HostName::new);
        desk.practice.with(|w| w.power(&away[0], Power::Down));
        tokio::time::sleep(Duration::from_mins(5)).await;
        ours.still().await.expect("two of three are enough");
        desk.practice.with(|w| w.power(&away[1], Power::Down));
        tokio::time::sleep(Duration::from_mins(1)).await;
        let why = ours.still().await.unwrap_err().to_string();
        assert!(why.contains("could not renew the cluster lock"), "{why}");
    });
}
