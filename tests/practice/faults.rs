//! Each accident by its name: what the engineer sees, what is left on the hosts, and that the next run after the repair
//! finishes the job.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    actions::ActionProgress,
    engine::Ending,
    engine::phase::up_to,
    engine::{Event, confirm::Choice, event::Outcome},
    inspect::Severity,
    practice::{
        Fault, Practice,
        hook::{Hook, Mutation, Reply},
    },
};
use tokio::sync::{OnceCell, mpsc};

use super::matrix::in_still_time;
use crate::support::harness::{LAST, TestCluster, differences};

fn on(host: &str) -> String {
    host.to_owned()
}

fn strike(desk: &TestCluster, fault: &Fault) {
    desk.practice.with(|w| fault.strike(w, &desk.practice.cluster));
}

fn fix(desk: &TestCluster, fault: &Fault) {
    desk.practice.with(|w| fault.fix(w, &desk.practice.cluster));
}

/// Result of a scale-out without faults.
async fn undisturbed() -> &'static BTreeMap<String, String> {
    static STATE: OnceCell<BTreeMap<String, String>> = OnceCell::const_new();
    let add = || async {
        let desk = TestCluster::new("etcd-3.4");
        let ran = desk.add().await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        desk.state()
    };
    STATE.get_or_init(add).await
}

async fn finishes(desk: &TestCluster, fault: &Fault) {
    fix(desk, fault);
    let mut ran = desk.add().await;
    for _ in 0..50 {
        // A member that was just repaired has to be found healthy first.
        if !ran.why.contains("leader") {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
        ran = desk.add().await;
    }
    assert_eq!(ran.outcome, Outcome::Done, "{fault:?}: {}", ran.why);
    assert_eq!(differences(undisturbed().await, &desk.state()), Vec::<String>::new(), "{fault:?}");
}

/// The preflight check blocks the scale-out before any change.
async fn stops(fault: Fault, sees: &str) {
    let desk = TestCluster::new("etcd-3.4");
    strike(&desk, &fault);
    let before = desk.state();
    let blocking = desk.blocking().await;
    let said: Vec<String> = blocking
        .iter()
        .map(|f| format!("{}: {} | {}", f.host.as_ref().map(ToString::to_string).unwrap_or_default(), f.what, f.fix))
        .collect();
    assert!(said.iter().any(|s| s.contains(sees)), "{fault:?} shows {said:#?}, nothing with {sees:?}");
    assert!(blocking.iter().all(|f| !f.fix.is_empty()), "{said:#?}");
    assert_eq!(differences(&before, &desk.state()), Vec::<String>::new(), "a look changes nothing");
    finishes(&desk, &fault).await;
}

/// A step fails; what it says, and how the hosts differ from before, is given to `judge`.
async fn fails(fault: Fault, step: &str, sees: &str) -> Vec<String> {
    let desk = TestCluster::new("etcd-3.4");
    let before = desk.state();
    let (prepared, steps) = desk.steps().await;
    strike(&desk, &fault);
    let ran = desk.run(&prepared, &steps, Choice::Stop).await;
    assert_ne!(ran.outcome, Outcome::Done, "{fault:?} went unnoticed");
    let failures = ran.failures();
    let last = failures.last().unwrap_or_else(|| panic!("{fault:?}: {}", ran.why));
    assert!(last.step.to_string().starts_with(step), "{fault:?} failed at {}: {}", last.step, last.error);
    let said = format!("{}\n{}", last.error, last.output.join("\n"));
    assert!(said.contains(sees), "{fault:?} shows {said:?}, nothing with {sees:?}");
    let left = differences(&before, &desk.state());
    assert!(!left.iter().any(|l| l.contains(".banister:") || l.contains(".partial")), "{left:#?}");
    finishes(&desk, &fault).await;
    left
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn host_down() {
    stops(Fault::HostDown { host: on("master04") }, "master04: ").await;
    fails(Fault::HostDown { host: on("master04") }, "etcd.host@master04", "no route to host").await;
}

#[tokio::test(start_paused = true)]
async fn host_hangs() {
    let left = fails(Fault::HostHangs { host: on("master05") }, "etcd.host@master05", "did not finish within").await;
    assert!(left.iter().all(|l| !l.starts_with("master05")), "{left:#?}");
}

/// Notes for each change the number of operations that its host has had.
struct Counter {
    practice: Practice,
    changes: Mutex<Vec<(String, u32)>>,
}

#[async_trait]
impl Hook for Counter {
    async fn before(&self, change: &Mutation) {
        let left = self.practice.with(|w| w.hosts[&change.host].line.drops_after);
        self.changes.lock().unwrap().extend(left.map(|left| (change.host.to_string(), u32::MAX - left)));
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[test]
#[ignore = "gate"]
fn ssh_drops() {
    in_still_time(async {
        // A lost read is often simply repeated, so an undisturbed run tells which operations are changes.
        let desk = TestCluster::new("etcd-3.4");
        let (prepared, steps) = desk.steps().await;
        let counter = Arc::new(Counter { practice: desk.practice.clone(), changes: Mutex::default() });
        desk.practice.set_hook(Some(counter.clone()));
        for host in ["master01", "master04"] {
            strike(&desk, &Fault::SshDrops { host: on(host), after: u32::MAX });
        }
        desk.run(&prepared, &steps, Choice::Stop).await;
        let changes = counter.changes.lock().unwrap().clone();
        for (name, change, step) in
            [("master04", 0, "etcd."), ("master04", 4, "etcd."), ("master01", 0, "backup.files")]
        {
            let (host, after) = changes.iter().filter(|(host, _)| host == name).nth(change).unwrap().clone();
            fails(Fault::SshDrops { host, after }, step, "connection lost during").await;
        }
    });
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn disk_full() {
    let left = fails(Fault::DiskFull { host: on("master01") }, "backup.files", "No space left on device").await;
    assert!(left.is_empty(), "{left:#?}");
    fails(Fault::DiskFull { host: on("master04") }, "etcd.host@master04", "No space left on device").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn read_only() {
    fails(Fault::ReadOnly { host: on("master04") }, "etcd.host@master04", "Read-only file system").await;
    fails(Fault::ReadOnly { host: on("master02") }, "backup.files", "Read-only file system").await;
}

#[tokio::test(start_paused = true)]
async fn wrong_port() {
    let desk = TestCluster::new("etcd-3.4");
    let fault = Fault::WrongPort { host: on("master01") };
    strike(&desk, &fault);
    let findings = desk.look().await.observed.findings.clone();
    let said = findings.iter().find(|f| f.what.contains("2378")).unwrap_or_else(|| panic!("{findings:#?}"));
    assert!(said.severity >= Severity::Warn, "{said:#?}");
    // The current members count, not the file. The last step also corrects the file.
    if desk.blocking().await.is_empty() {
        assert_eq!(desk.add().await.outcome, Outcome::Done);
        let text = desk.host("master01", |h| h.files.text("/etc/etcd/etcd.conf").unwrap());
        assert!(!text.contains("2378"), "{text}");
        assert_eq!(differences(undisturbed().await, &desk.state()), Vec::<String>::new());
    } else {
        finishes(&desk, &fault).await;
    }
}

#[tokio::test(start_paused = true)]
async fn san_missing() {
    stops(Fault::SanMissing { host: on("master02") }, "10.10.33.38").await;
}

#[tokio::test(start_paused = true)]
async fn foreign_ca() {
    stops(Fault::ForeignCa { host: on("master03") }, "master03: ").await;
}

#[tokio::test(start_paused = true)]
async fn expired_certificate() {
    stops(Fault::ExpiredCertificate { host: on("master01") }, "expired").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn clock_off() {
    stops(Fault::ClockOff { host: on("master05"), seconds: -95 }, "master05: ").await;
}

#[tokio::test(start_paused = true)]
async fn old_data() {
    stops(Fault::OldData { host: on("master04") }, "master04: ").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn unit_fails() {
    let left = fails(Fault::UnitFails { host: on("master04") }, "etcd.join@master04", "226/NAMESPACE").await;
    assert!(
        left.iter().any(|l| l.starts_with("etcd ") && l.contains("10.10.33.40")),
        "it is a learner, unstarted: {left:#?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_failed_join_can_be_taken_back_at_once() {
    let desk = TestCluster::new("etcd-3.4");
    let (prepared, steps) = desk.steps().await;
    strike(&desk, &Fault::UnitFails { host: on("master04") });
    let ran = desk.run(&prepared, &steps, Choice::Undo).await;
    assert!(ran.why.contains("was rolled back"), "{}", ran.why);
    assert_eq!(desk.members().await.members.len(), 3);
    desk.host("master04", |h| {
        assert!(h.files.text("/etc/etcd/etcd.conf").is_none());
        assert!(h.files.children("/var/lib/etcd".as_ref()).is_empty());
    });
}

#[tokio::test(start_paused = true)]
async fn learner_stuck() {
    let desk = TestCluster::new("etcd-3.4");
    let fault = Fault::LearnerStuck;
    let (prepared, steps) = desk.steps().await;
    strike(&desk, &fault);
    let (events, mut arriving) = mpsc::unbounded_channel();
    let mut engine = desk.engine(&prepared, Choice::Stop, events);
    let seen = async {
        while let Some(event) = arriving.recv().await {
            if let Event::ActionProgress(id, _, ActionProgress::Waiting { what, .. }) = event
                && id.kind == "etcd.join"
                && what.contains("revision ")
            {
                return what;
            }
        }
        String::new()
    };
    let what = tokio::select! {
        Ending { why, .. } = engine.run(up_to(&steps, LAST)) => panic!("{why}"),
        what = seen => what,
    };
    assert!(what.contains(", waiting for "), "how far it is, and how far it has to be: {what}");
    let voters = desk.members().await.voters();
    assert_eq!(
        (voters.total, voters.healthy, voters.learners),
        (3, 3, 1),
        "a learner that is stuck costs nobody a vote"
    );
    drop(engine);
    desk.lapse();
    finishes(&desk, &fault).await;
}

#[tokio::test(start_paused = true)]
async fn member_down() {
    stops(Fault::MemberDown { host: on("master03") }, "master03").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_false_member_list() {
    let missing = "master02: its etcd member list differs from that of master01: member";
    stops(Fault::FalseMemberList { host: on("master02") }, missing).await;
    // Also where it appears during a run.
    let left =
        fails(Fault::FalseMemberList { host: on("master01") }, "backup.files", "differs from that of master02").await;
    assert!(left.is_empty(), "{left:#?}");
}

#[tokio::test(start_paused = true)]
async fn member_added_and_never_started() {
    let fault = Fault::MemberAdded { host: on("master04") };
    let left = fails(fault, "etcd.certs@", "4 voters (3 healthy), quorum 3, can lose 0").await;
    // Earlier steps changed only the new masters, which does no harm.
    let harmless = |l: &String| ["etcd ", "master04", "master05"].iter().any(|on| l.starts_with(on));
    assert!(left.iter().all(harmless), "nothing but the member and the joiners: {left:#?}");
}

#[tokio::test(start_paused = true)]
async fn second_member_added_before_the_first_has_started() {
    let desk = TestCluster::new("etcd-3.3");
    let faults = ["master04", "master05"].map(|host| Fault::MemberAdded { host: on(host) });
    for f in &faults {
        strike(&desk, f);
    }
    let seen = desk.members().await.voters();
    assert_eq!((seen.total, seen.healthy, seen.margin()), (5, 3, 0));
    let before = desk.state();
    let ran = desk.add().await;
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    assert!(ran.why.contains("5 voters (3 healthy), quorum 3, can lose 0"), "{}", ran.why);
    // Earlier steps changed only the new masters, which does no harm.
    let left = differences(&before, &desk.state());
    assert!(left.iter().all(|l| l.starts_with("master04") || l.starts_with("master05")), "{left:#?}");
    for f in &faults {
        fix(&desk, f);
    }
    assert_eq!(desk.add().await.outcome, Outcome::Done);
}

#[tokio::test(start_paused = true)]
async fn no_space() {
    stops(Fault::NoSpace, "NOSPACE").await;
}

#[tokio::test(start_paused = true)]
async fn slow_host() {
    let desk = TestCluster::new("etcd-3.4");
    let fault = Fault::SlowHost { host: on("master05"), ms: 4000 };
    strike(&desk, &fault);
    assert_eq!(desk.add().await.outcome, Outcome::Done, "slow is not broken");
    assert_eq!(differences(undisturbed().await, &desk.state()), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn hostile_output() {
    let desk = TestCluster::new("etcd-3.4");
    for host in ["master01", "master04"] {
        strike(&desk, &Fault::HostileOutput { host: on(host) });
    }
    let looked = desk.look().await;
    let ran = desk.add().await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let shown = format!("{:?} {:?} {:?}", looked.observed.findings, looked.observed.hosts, ran.events);
    assert!(shown.contains("everything is fine"), "what it said is shown");
    let shown: String = ran
        .events
        .iter()
        .filter_map(|e| {
            if let Event::ActionProgress(_, _, ActionProgress::Line(line)) = e { Some(line.as_str()) } else { None }
        })
        .collect();
    assert!(!shown.contains('\u{1b}') && !shown.contains('\u{7}') && !shown.contains('\u{202e}'), "{shown:?}");
    assert_eq!(differences(undisturbed().await, &desk.state()), Vec::<String>::new());
}
