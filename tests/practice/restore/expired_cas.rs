//! A restore needs valid CAs, and their extension needs etcd. `repair` has to resolve this circle.

use banister::{
    engine::Outcome,
    inspect::{Code, Severity},
    practice::{Fault, Scenario},
    procedures::{Repair, Task},
};

use super::{
    outage::{Kill, Outage, newest, until},
    referee,
};
use crate::practice::others;
use crate::support::sample::sample;

/// Its certificates expire within a year.
fn cluster(layout: &str) -> Outage {
    println!("layout {layout}");
    let mut scenario =
        Scenario { keys: 20, certificates_last: Some(600), new: Vec::new(), ..Scenario::find(layout).unwrap() };
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(3);
    scenario.cluster["masters"][0]["remove"] = false.into();
    scenario.hosts.clear();
    let outage = Outage::of(&scenario);
    outage.write_map("orders");
    outage
}

fn expired_without_quorum(layout: &str) -> Outage {
    let outage = cluster(layout);
    outage.lose_two();
    outage.desk.practice.with(others::the_cas_expire);
    outage
}

async fn assert_repaired(mut outage: Outage, voters: usize) {
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(outage.desk.practice.with(|world| referee::flaw(world)), None);
    assert_eq!(outage.voters(), voters);
    assert_eq!(outage.maps(), ["orders"]);
    let checked = Box::pin(outage.session().check()).await;
    let codes = [Code::CertExpired, Code::TransitionUnfinished, Code::RestoreUnfinished];
    let left = checked.observed.all_findings().find(|one| codes.contains(&one.code) && one.severity > Severity::Info);
    assert_eq!(left, None);
}

#[tokio::test(start_paused = true)]
async fn the_last_master_is_repaired() {
    for layout in sample(["kubeadm", "etcd-3.4", "kubeasz"]) {
        Box::pin(assert_repaired(expired_without_quorum(layout), 1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_lost_masters_are_to_be_deleted_and_not_started() {
    let told = expired_without_quorum("kubeadm").run_all(Repair::default()).await;
    told.says("these lost masters are deleted: master02, master03");
    assert!(!told.text.contains("make them reachable"), "{}", told.text);
    assert_eq!(told.text.matches("Take a new backup").count(), 1, "{}", told.text);
}

#[tokio::test(start_paused = true)]
async fn two_masters_have_lost_their_data() {
    let outage = cluster("kubeadm");
    outage.strike(&["master02", "master03"], |host| Fault::DataLost { host });
    outage.desk.practice.with(others::the_cas_expire);
    Box::pin(assert_repaired(outage, 3)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_interrupted_repair_continues() {
    let first_stage = expired_without_quorum("kubeadm").run(Task::whole(Repair::default())).await.operations;
    for (number, last) in first_stage.iter().enumerate().take(first_stage.len() - 1).step_by(first_stage.len() / 4) {
        println!("killed after {last}");
        let mut outage = expired_without_quorum("kubeadm");
        outage.kill = Some(Kill::AfterNumber(number));
        assert_eq!(outage.run_all(Repair::default()).await.outcome, None);
        Box::pin(assert_repaired(outage, 1)).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_repair_continues_its_stopped_restore() {
    for phase in ["etcd", "api"] {
        let mut outage = expired_without_quorum("kubeadm");
        outage.run(Task::whole(Repair::default())).await.ends(Outcome::Done);
        outage.run(until(phase, newest())).await.ends(Outcome::Done);
        Box::pin(assert_repaired(outage, 1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_cas_expire_after_a_restore_has_started_the_api() {
    let mut outage = cluster("kubeadm");
    outage.lose_two();
    outage.run(until("api", newest())).await.ends(Outcome::Done);
    outage.desk.practice.with(others::the_cas_expire);
    // The referee judges only restores, and the extension has to restart the only member.
    outage.has_referee = false;
    outage.run(Task::whole(Repair::default())).await.ends(Outcome::Done).says("will extend the CAs");
    outage.has_referee = true;
    Box::pin(assert_repaired(outage, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn the_last_master_must_not_be_marked_for_removal() {
    let mut outage = Outage::of(&Scenario { certificates_last: Some(600), ..Scenario::find("kubeasz").unwrap() });
    outage.lose_two();
    outage.desk.practice.with(others::the_cas_expire);
    outage.run_in_vain(Repair::default()).await.ends(Outcome::Refused).says("Delete its `remove: true`");
}

#[tokio::test(start_paused = true)]
async fn a_scenario_can_begin_with_expired_certificates_and_without_quorum() {
    for cas_last in [None, Some(380)] {
        let scenario = Scenario { certificates_last: Some(365), cas_last, ..Scenario::find("lost-quorum").unwrap() };
        let mut outage = Outage::of(&scenario);
        outage.run_all(Repair::default()).await.ends(Outcome::Done);
        assert_eq!(outage.desk.practice.with(|world| referee::flaw(world)), None);
        assert_eq!(outage.voters(), 1);

        let checked = Box::pin(outage.session().check()).await;
        let not_ready: Vec<_> = checked.observed.all_findings().filter(|one| one.code == Code::NodeNotReady).collect();
        assert_eq!(not_ready.len(), 2, "{not_ready:#?}");
        assert!(not_ready.iter().all(|one| one.fix.contains("do not start it")), "{not_ready:#?}");
    }
}
