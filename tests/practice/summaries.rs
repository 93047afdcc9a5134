//! A plan and a result claim no more than is true.

use banister::{
    engine::{Event, Outcome, Phase, confirm::Choice, event::StepState},
    pki::{CertInfo, day},
    procedures::{Goal, Sans},
};

use super::joining::{MASTERS, lay};
use crate::support::harness::TestCluster;

#[tokio::test(start_paused = true)]
async fn the_rollback_of_a_failed_step_names_the_changes_that_remain() {
    let desk = TestCluster::unchanged("kubeadm");
    let goal = Goal::from(Sans::of(vec!["new.example.com".parse().unwrap()], false));
    let (checked, examination) = desk.examine(&goal).await;
    let prepared = desk.prepare_examined(goal, checked, &examination).await;
    let denied = "PATCH /api/v1/namespaces/kube-system/configmaps/kubeadm-config";
    desk.practice.with(|world| world.kube.denied = Some((denied.into(), "denied".into())));
    let ran = desk.run_through(&prepared, &prepared.steps, Choice::Undo, Phase::WORKERS).await;
    let (failed, remaining) = ran.why.split_once("the changes of these steps remain").expect(&ran.why);
    assert!(failed.starts_with("san.settings failed") && remaining.contains("san.cert"), "{}", ran.why);
}

#[tokio::test(start_paused = true)]
async fn an_endpoint_with_one_master_is_a_single_point_of_failure_and_an_open_task() {
    let desk = TestCluster::new("kubeadm");
    for host in MASTERS.into_iter().chain(["master04"]) {
        lay(&desk, host, "/etc/hosts", "10.10.33.37 api.example.com\n");
    }
    let ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let (mut done, mut tasks) = (String::new(), String::new());
    for event in &ran.events {
        match event {
            Event::State(step, StepState::AlreadyDone(seen)) => done.extend([step.kind, seen]),
            Event::Remark(_, remark) => tasks.extend(remark.task()),
            _ => {}
        }
    }
    assert!(done.contains("master01 is a single point of failure"), "{done}");
    assert!(!done.contains("of 4 masters") && !done.contains("balancer"), "{done}");
    assert!(tasks.contains("10.10.33.38:6443, 10.10.33.39:6443 and 10.10.33.40:6443"), "{tasks}");
}

#[tokio::test(start_paused = true)]
async fn the_plan_shows_the_expiry_that_the_ca_imposes() {
    let desk = TestCluster::new("etcd-3.4");
    let ran = desk.add().await;
    let plans = ran.events.iter().filter_map(|event| match event {
        Event::Preview(step, plan) if step.to_string() == "etcd.certs@master01" => Some(plan),
        _ => None,
    });
    let changes: Vec<_> = plans.flat_map(|plan| &plan.certs).collect();
    assert!(!changes.is_empty(), "{}", ran.why);
    for change in changes {
        let pem = desk.practice.read_text(&format!("master01:{}", change.path.display())).unwrap();
        let expiry = day(CertInfo::from_pem(pem.as_bytes()).unwrap().not_after);
        let notes = change.notes.concat();
        assert!(notes.contains(&expiry) && !notes.contains("3650"), "{notes}");
    }
}
