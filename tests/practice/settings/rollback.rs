//! Settings that fail only on a real start, and runs that are killed while a host's timer is running.

use std::collections::BTreeSet;

use banister::{change::settings::Preset, engine::Outcome, practice::Fault};

use super::{Outage, cluster, get, let_timers_fire, preset, serving, set, stored, timers};
use crate::practice::restore::outage::{Kill, Told};

const TTL: &str = "apiserver.event-ttl=2h";

fn hosts_with_timers(told: &Told) -> BTreeSet<&str> {
    told.operations.iter().filter_map(|one| Some(one.split_once(": start a timer")?.0)).collect()
}

/// The numbers of the operations from the start of the first timer to the one before its confirmation.
async fn unconfirmed_operations() -> std::ops::Range<usize> {
    let operations = cluster("kubeadm").finish(set(TTL)).await.operations;
    let first = |words: &str| operations.iter().position(|one| one.contains(words)).unwrap();
    first("start a timer")..first("confirm the change")
}

async fn killed_after(number: usize) -> Outage {
    let mut outage = cluster("kubeadm");
    outage.kill = Some(Kill::AfterNumber(number));
    assert_eq!(outage.run_all(set(TTL)).await.outcome, None);
    assert_eq!(timers(&outage), 1);
    outage
}

#[tokio::test(start_paused = true)]
async fn a_component_that_cannot_start_is_rolled_back_on_the_first_master() {
    for layout in ["kubeadm", "kubeasz"] {
        let mut outage = cluster(layout);
        let port = get(&mut outage, "scheduler.secure-port").await;
        // The controller-manager has this port, but not in the network namespace of the test start.
        let told = outage.run_all(set("scheduler.secure-port=10257")).await;
        told.ends(Outcome::Failed).says("was rolled back");
        assert_eq!(hosts_with_timers(&told).len(), 1);
        assert_eq!(get(&mut outage, "scheduler.secure-port").await, port);
        assert_eq!(timers(&outage), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_setting_that_fails_its_proof_is_rolled_back_and_reaches_no_other_master() {
    let mut outage = cluster("kubeadm");
    let settings = "apiserver.oidc-issuer-url=https://login.invalid apiserver.oidc-client-id=kubernetes";
    let told = outage.run_all(preset(Preset::Oidc, settings)).await;
    told.ends(Outcome::Failed).says("cannot use the issuer").says("was rolled back");
    assert_eq!(hosts_with_timers(&told).len(), 1);
    assert_eq!(serving(&outage, "kube-apiserver", "oidc-issuer-url", None), 3);
    assert!(!stored(&outage, "kubeadm-config").contains("oidc"));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_timer_rolls_a_host_back_after_banister_was_killed() {
    for number in unconfirmed_operations().await {
        let mut outage = killed_after(number).await;
        let_timers_fire(&outage).await;
        assert_eq!(serving(&outage, "kube-apiserver", "event-ttl", None), 3, "operation {number}");
        outage.finish(set(TTL)).await;
        assert_eq!(get(&mut outage, "apiserver.event-ttl").await, TTL, "operation {number}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_second_run_confirms_the_change_of_a_killed_one() {
    for number in unconfirmed_operations().await {
        let mut outage = killed_after(number).await;
        outage.machine = "b";
        outage.finish(set(TTL)).await;
        assert_eq!(timers(&outage), 0, "operation {number}");
        let_timers_fire(&outage).await;
        assert_eq!(get(&mut outage, "apiserver.event-ttl").await, TTL, "operation {number}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_timer_of_another_change_blocks_until_it_has_fired() {
    let mut outage = killed_after(unconfirmed_operations().await.end - 1).await;
    outage.assert_blocked(set("kubelet.maxPods=200"), "unconfirmed change").await;
    let_timers_fire(&outage).await;
    outage.finish(set("kubelet.maxPods=200")).await;
}

#[tokio::test(start_paused = true)]
async fn a_reboot_ends_the_timer_and_the_next_run_finishes_the_change() {
    let mut outage = killed_after(unconfirmed_operations().await.end - 1).await;
    let host = outage.desk.practice.with(|world| world.timers.keys().next().unwrap().to_string());
    outage.strike(&[&host], |host| Fault::HostDown { host });
    outage.fix(&[&host], |host| Fault::HostDown { host });
    assert_eq!(timers(&outage), 0);
    outage.finish(set(TTL)).await;
    assert_eq!(get(&mut outage, "apiserver.event-ttl").await, TTL);
}

#[tokio::test(start_paused = true)]
async fn a_second_run_confirms_a_member_of_etcd_that_has_restarted_already() {
    const SETTING: &str = "etcd.max-request-bytes=3000000";
    let operations = cluster("kubeadm").finish(set(SETTING)).await.operations;
    let mut outage = cluster("kubeadm");
    outage.kill =
        operations.iter().position(|one| one.contains("confirm the change")).map(|at| Kill::AfterNumber(at - 1));
    assert_eq!(outage.run_all(set(SETTING)).await.outcome, None);
    outage.finish(set(SETTING)).await;
    assert_eq!(get(&mut outage, "etcd.max-request-bytes").await, SETTING);
}
