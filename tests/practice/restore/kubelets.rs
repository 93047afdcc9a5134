//! Restores after which some kubelets cannot report their status.

use banister::{
    cluster::HostName,
    engine::{Outcome, Pace, questions::Style},
    practice::{Scenario, kube::kubelet::reached_by, units},
    procedures::{Renew, Task},
};

use super::outage::{Outage, newest};
use crate::practice::others;

fn worker_reaches_api(outage: &Outage) -> bool {
    outage.desk.practice.with(|world| reached_by(world, &HostName::new("node01")).is_some())
}

/// Sets the addresses to which the worker resolves the endpoint's name.
fn resolve_endpoint_to(outage: &Outage, addresses: &[&str]) {
    let lines: Vec<_> = addresses.iter().map(|address| format!("{address} api.example.com\n")).collect();
    outage.desk.host("node01", |host| others::rewrite(host, "/etc/hosts".as_ref(), lines.concat().into_bytes()));
}

fn last_master_behind(addresses: &[&str]) -> Outage {
    let outage = Outage::new("kubeadm");
    resolve_endpoint_to(&outage, addresses);
    outage.lose_two();
    outage
}

#[tokio::test(start_paused = true)]
async fn expired_workers_are_announced_and_can_be_renewed_afterwards() {
    let mut scenario =
        Scenario { keys: 20, certificates_last: Some(600), new: Vec::new(), ..Scenario::find("kubeadm").unwrap() };
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(3);
    let mut outage = Outage::of(&scenario);
    outage.style = Style::Prompts(Pace::Quick);
    outage.lose_two();
    outage.desk.practice.with(|world| {
        let master = HostName::new("master01");
        let valid_files = world.hosts[&master].files.clone();
        others::a_year_passes(world);
        world.hosts.get_mut(&master).unwrap().files = valid_files;
    });

    outage.finish(newest()).await.says("kubelet's client certificate has expired on").says("Run `banister renew`");
    assert!(!worker_reaches_api(&outage));

    outage.has_referee = false;
    outage.finish(Renew { within: Some(30) }).await;
    assert!(worker_reaches_api(&outage));
}

#[tokio::test(start_paused = true)]
async fn a_stale_address_in_the_endpoints_name_does_not_hide_that_its_master_is_lost() {
    let mut outage = last_master_behind(&["10.10.33.38", "10.10.33.99"]);
    outage.finish(newest()).await.says("reach the API only through master02, which is lost");
}

#[tokio::test(start_paused = true)]
async fn an_endpoint_that_includes_a_survivor_is_not_reported() {
    let mut outage = last_master_behind(&["10.10.33.37", "10.10.33.38", "10.10.33.99"]);
    let told = outage.finish(newest()).await;
    assert!(!told.text.contains("reach the API only through"), "{}", told.text);
    assert!(worker_reaches_api(&outage));
}

/// banister cannot know beforehand where an external load balancer will lead.
#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn both_ways_to_finish_a_restore_with_a_silent_worker_succeed() {
    let ways: [fn(&Outage); 2] = [
        |outage| resolve_endpoint_to(outage, &["10.10.33.37"]),
        |outage| outage.desk.practice.with(|world| units::stop(world, &HostName::new("node01"), "kubelet")),
    ];
    for follow_advice in ways {
        let mut outage = last_master_behind(&["10.10.33.99"]);
        let told = outage.run(Task::whole(newest())).await;
        told.ends(Outcome::Failed).says("points to a remaining master").says("stop its kubelet");
        follow_advice(&outage);
        outage.finish(newest()).await;
    }
}
