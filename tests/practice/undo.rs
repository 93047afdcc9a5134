//! Effects that an undo must never have, and changes that it must not miss.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, SystemTime},
};

use async_trait::async_trait;
use banister::{
    cluster::HostName,
    engine::{Phase, confirm::Choice, event::Outcome, run_log::Record, undo},
    practice::{
        Fault, Practice, Scenario,
        hook::{Hook, Mutation, Reply},
        host::Power,
        units::systemctl,
    },
    remote::op::UnitVerb,
};

use super::matrix::in_still_time;
use crate::support::harness::{SPEED, TestCluster, differences};

/// One master without learners gets a second one, whose etcd does not start.
const SINGLE: &str = "
about: one master without learners, etcd on the new master does not start
etcd: 3.3.25
keys: 40
new: [master02]
cluster:
  cluster: single
  domain: example.com
  masters: [{ name: master01, address: 10.10.33.37 }, { name: master02, address: 10.10.33.38 }]
faults: [{ fault: unit-fails, host: master02 }]
hosts: { master02: { firewalld: true } }
";

/// Four workers, changed one at a time; the third one's proxy refuses its new configuration.
const WORKERS: &str = "
about: four workers
etcd: 3.4.23
keys: 40
new: [master04, master05]
cluster:
  cluster: workers
  domain: example.com
  worker_batch: 1
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
    - { name: master05, address: 10.10.33.41 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
    - { name: node03, address: 10.10.33.53 }
    - { name: node04, address: 10.10.33.54 }
hosts: { master04: { firewalld: true }, master05: { firewalld: true } }
";

fn desk(scenario: &str) -> TestCluster {
    TestCluster::of(&Scenario::parse("x", scenario).unwrap(), SPEED)
}

fn fix(desk: &TestCluster, fault: &Fault) {
    desk.practice.with(|w| fault.fix(w, &desk.practice.cluster));
}

/// A member that was just started has to be found healthy before anything else is done.
async fn added(desk: &TestCluster) {
    let mut ran = desk.add().await;
    for _ in 0..10 {
        if ran.outcome == Outcome::Done {
            break;
        }
        desk.rest().await;
        ran = desk.add().await;
    }
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let voters = desk.members().await.voters();
    assert_eq!((voters.total, voters.healthy), (2, 2));
}

#[test]
#[ignore = "gate"]
fn a_member_that_quorum_needs_is_not_undone_and_the_next_run_starts_it() {
    in_still_time(async {
        let desk = desk(SINGLE);
        let ran = desk.add_choosing(Choice::Undo).await;
        assert_eq!(ran.outcome, Outcome::Failed, "{}", ran.why);
        let failure = ran.failures()[0];
        assert!(failure.undo.is_none(), "it is not even offered");
        for said in ["etcd has no quorum until etcd on master02 is running", "uses the data on master01"] {
            assert!(failure.left.contains(said), "{said}: {}", failure.left);
        }
        desk.host("master02", |h| {
            assert!(h.files.text("/etc/etcd/etcd.conf").is_some(), "what it needs to start is there");
            let enabled = "/etc/systemd/system/multi-user.target.wants/etcd.service";
            assert!(h.files.entry(enabled.as_ref()).is_some());
        });
        fix(&desk, &Fault::UnitFails { host: "master02".into() });
        added(&desk).await;
        desk.practice.with(|w| systemctl(w, &HostName::new("master02"), UnitVerb::Stop, "etcd"));
        assert!(desk.members().await.leader().is_none(), "quorum needs both");
        // Two hours later no new snapshot can be taken.
        let snapshot = desk.run_log().into_iter().find_map(|l| match l.record {
            Record::Run { stamp, .. } => Some(desk.home.path().join("backups").join(stamp).join("etcd-master01.db")),
            _ => None,
        });
        let file = std::fs::File::options().append(true).open(snapshot.unwrap()).unwrap();
        file.set_modified(SystemTime::now() - Duration::from_hours(2)).unwrap();
        added(&desk).await;
    });
}

fn proxies(desk: &TestCluster) -> Vec<String> {
    let text = |n: u8| desk.host(&format!("node0{n}"), |h| h.files.text("/opt/nginx/nginx.conf").unwrap());
    (1..=4).map(text).collect()
}

#[test]
#[ignore = "gate"]
fn an_undo_after_a_retry_restores_what_the_first_try_changed() {
    in_still_time(async {
        for later in [false, true] {
            let desk = desk(WORKERS);
            let before = proxies(&desk);
            let fault = Fault::NginxRefused { host: "node03".into() };
            desk.practice.with(|w| fault.strike(w, &desk.practice.cluster));
            let refused = proxies(&desk)[2].clone();
            if later {
                let ran = desk.add_through(Phase::WORKERS).await;
                assert!(ran.why.contains("node03"), "{}", ran.why);
            } else {
                desk.retries.store(1, Ordering::SeqCst);
            }
            assert_eq!(proxies(&desk)[0] != before[0], later);
            let (prepared, steps) = desk.steps().await;
            let ran = desk.run_through(&prepared, &steps, Choice::Undo, Phase::WORKERS).await;
            assert!(ran.why.contains("was rolled back"), "{}", ran.why);
            let shown = format!("{:?}", ran.failures().last().unwrap().undo);
            assert!(["node01", "node02"].iter().all(|host| shown.contains(host)), "{shown}");
            let after = proxies(&desk);
            assert_eq!((&after[..2], &after[2], &after[3]), (&before[..2], &refused, &before[3]));
        }
    });
}

/// A worker that goes away when its undo begins.
struct Leaves(Practice);

#[async_trait]
impl Hook for Leaves {
    async fn before(&self, change: &Mutation) {
        if change.host.as_str() == "node01" && change.what.contains("restore /opt/nginx/nginx.conf") {
            self.0.with(|w| w.power(&change.host, Power::Down));
        }
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[test]
#[ignore = "gate"]
fn what_an_undo_could_not_do_is_named_and_done_by_the_next_one() {
    in_still_time(async {
        let desk = desk(WORKERS);
        let before = proxies(&desk);
        let fault = Fault::NginxRefused { host: "node03".into() };
        desk.practice.with(|w| fault.strike(w, &desk.practice.cluster));
        desk.practice.set_hook(Some(Arc::new(Leaves(desk.practice.clone()))));
        let (prepared, steps) = desk.steps().await;
        let ran = desk.run_through(&prepared, &steps, Choice::Undo, Phase::WORKERS).await;
        for said in ["rollback of workers.nginx is incomplete", "node01", "run banister undo"] {
            assert!(ran.why.contains(said), "{said}: {}", ran.why);
        }
        desk.practice.set_hook(None);
        fix(&desk, &fault);
        desk.practice.with(|w| w.power(&HostName::new("node01"), Power::Up));
        let left = proxies(&desk);
        assert!(left[0] != before[0] && left[1] == before[1], "other hosts are undone all the same");
        let begun = undo::begun(&desk.run_log());
        assert_eq!(
            (&*begun[0].step, begun[0].undo.iter().map(|u| u.host().to_string()).collect::<Vec<_>>()),
            ("workers.nginx", vec!["node01".into()])
        );
        let ran = desk.undo_step().await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(proxies(&desk), before);
    });
}

/// The connection breaks at one change, and the command keeps running for a minute.
struct Late {
    practice: Practice,
    what: &'static str,
    struck: AtomicBool,
}

#[async_trait]
impl Hook for Late {
    async fn late(&self, change: &Mutation) -> Option<Duration> {
        let strikes = change.what.starts_with(self.what) && !self.struck.swap(true, Ordering::SeqCst);
        strikes.then_some(Duration::from_mins(1))
    }

    async fn before(&self, change: &Mutation) {
        let busy = self.practice.with(|w| w.hosts[&change.host].busy.clone());
        assert!(busy.is_none_or(|b| b == change.what), "{} while another command runs", change.what);
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[test]
#[ignore = "gate"]
fn an_undo_and_a_retry_wait_for_a_command_whose_answer_was_lost() {
    in_still_time(async {
        let undisturbed = TestCluster::new("etcd-3.4");
        let before = undisturbed.state();
        assert_eq!(undisturbed.add().await.outcome, Outcome::Done);
        let after = undisturbed.state();
        for (choice, what) in [
            (Choice::Undo, "create system user"),
            (Choice::Undo, "write /etc/systemd"),
            (Choice::Retry, "write /etc/systemd"),
            (Choice::Stop, "write /etc/systemd"),
        ] {
            // At the pace of the operator's own deadlines.
            let desk = TestCluster::of(&Scenario::find("etcd-3.4").unwrap(), 1);
            let late = Late { practice: desk.practice.clone(), what, struck: AtomicBool::new(false) };
            desk.practice.set_hook(Some(Arc::new(late)));
            let ran = desk.add_choosing(choice).await;
            let waited = ran.events.iter().any(|e| format!("{e:?}").contains("waiting for"));
            match choice {
                Choice::Retry => assert!(waited && ran.outcome == Outcome::Done, "{}", ran.why),
                Choice::Undo => {
                    assert!(waited && ran.why.contains("was rolled back"), "{what}: {}", ran.why);
                    desk.undo_step().await;
                    let left = differences(&before, &desk.state());
                    assert!(left.iter().all(|l| l.contains(" unit ")), "{what}: {left:#?}");
                    continue;
                }
                _ => {
                    assert!(ran.why.contains("connection lost"), "{}", ran.why);
                    let next = desk.add().await;
                    assert_eq!(next.outcome, Outcome::Done, "{}", next.why);
                }
            }
            assert_eq!(differences(&after, &desk.state()), Vec::<String>::new(), "{choice:?} {what}");
        }
    });
}
