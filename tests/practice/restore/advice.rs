//! The advice about an incomplete restore leads to a working cluster when the operator follows it.

use banister::{
    engine::Outcome,
    inspect::Code,
    practice::{Fault, Scenario},
    procedures::{Renew, Repair, Task, Undo},
};

use super::outage::{Kill, Outage, newest, until};
use crate::practice::others;

async fn fix(outage: &mut Outage, code: Code) -> Option<String> {
    let checked = Box::pin(outage.session().check()).await;
    checked.observed.findings.iter().find(|finding| finding.code == code).map(|finding| finding.fix.clone())
}

async fn assert_advice(outage: &mut Outage, code: Code, start: &str) {
    let fix = fix(outage, code).await.unwrap();
    assert!(fix.starts_with(start), "{fix}");
}

/// Its certificates expire within a year.
fn without_quorum() -> Outage {
    let mut scenario =
        Scenario { keys: 20, certificates_last: Some(600), new: Vec::new(), ..Scenario::find("kubeadm").unwrap() };
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(3);
    let outage = Outage::of(&scenario);
    outage.lose_two();
    outage
}

async fn expired_after(phase: &str) -> Outage {
    let mut outage = without_quorum();
    outage.run(until(phase, newest())).await.ends(Outcome::Done);
    outage.desk.practice.with(others::a_year_passes);
    outage
}

#[tokio::test(start_paused = true)]
async fn certificates_expire_before_the_api_has_started() {
    let mut outage = expired_after("etcd").await;
    assert_advice(&mut outage, Code::RestoreUnfinished, "Certificates have expired, so run `banister undo`").await;
    outage.run(Task::whole(Undo)).await.ends(Outcome::Done);
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(fix(&mut outage, Code::RestoreUnfinished).await, None);
}

#[tokio::test(start_paused = true)]
async fn certificates_expire_after_the_api_has_started() {
    let mut outage = expired_after("api").await;
    assert_advice(&mut outage, Code::RestoreUnfinished, "Run `banister repair").await;
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(fix(&mut outage, Code::RestoreUnfinished).await, None);
}

#[tokio::test(start_paused = true)]
async fn the_old_quorum_returns_before_etcd_was_stopped() {
    let mut outage = Outage::new("kubeadm");
    outage.lose_two();
    outage.kill = Some(Kill::After("restore.json"));
    assert_eq!(outage.run(Task::whole(newest())).await.outcome, None);
    outage.fix(&["master02", "master03"], |host| Fault::HostDown { host });
    for code in [Code::RestoreUnfinished, Code::RestoreOldMember] {
        assert_advice(&mut outage, code, "etcd has quorum without the restored data.").await;
    }
    outage.run(Task::whole(Undo)).await.ends(Outcome::Done);
    assert_eq!(fix(&mut outage, Code::RestoreUnfinished).await, None);
    assert_eq!(outage.voters(), 3);
}

#[tokio::test(start_paused = true)]
async fn certificates_expire_while_the_restore_is_starting_the_api() {
    let mut outage = without_quorum();
    outage.kill = Some(Kill::After("api-started"));
    assert_eq!(outage.run(Task::whole(newest())).await.outcome, None);
    outage.desk.practice.with(others::a_year_passes);
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(fix(&mut outage, Code::RestoreUnfinished).await, None);
}

#[tokio::test(start_paused = true)]
async fn only_a_renewal_that_prepares_a_restore_runs_without_a_majority_of_the_masters() {
    let mut outage = without_quorum();
    outage.desk.practice.with(others::a_year_passes);
    outage.run(Task::whole(Renew::default())).await.ends(Outcome::Refused).says("cluster lock");
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(outage.voters(), 1);
}
