//! Repairs in which one fault is in the way of the remedy for another.

use std::sync::Arc;

use banister::{
    cluster::Role,
    engine::Outcome,
    practice::{Fault, Scenario},
    procedures::{Masters, Renew, Repair},
};

use super::restore::{
    outage::{Outage, from, overwriting},
    referee,
};

fn moved_without_data(hosts: &[&str]) -> Outage {
    let mut outage = Outage::of(&Scenario::find("new-addresses").unwrap());
    outage.has_referee = false;
    outage.strike(hosts, |host| Fault::DataLost { host });
    outage
}

fn move_back(outage: &mut Outage, index: usize) {
    let master = &mut Arc::make_mut(&mut outage.file).masters.keep[index];
    master.address = format!("10.10.33.{}", 37 + index).parse().unwrap();
    outage.desk.practice.with(|world| world.change_address(&master.name, master.address));
}

#[tokio::test(start_paused = true)]
async fn a_majority_follows_its_addresses_without_the_member_that_lost_its_data() {
    let mut outage = moved_without_data(&["master03"]);
    Box::pin(outage.assert_blocked(Repair::default(), "Power off master03")).await;

    move_back(&mut outage, 2);
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.run_all(Repair::default()).await.says("completed stages of this repair: update etcd");

    let masters = &mut Arc::make_mut(&mut outage.file).masters;
    let mut dead = masters.keep.remove(2);
    dead.role = Role::Removed;
    masters.remove.push(dead);
    outage.run_all(Masters).await.ends(Outcome::Done);
    assert_eq!(outage.voters(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_minority_is_restored_at_the_old_addresses() {
    let mut outage = moved_without_data(&["master02", "master03"]);
    Box::pin(outage.assert_blocked(Repair::default(), "old addresses back")).await;

    for index in 0..3 {
        move_back(&mut outage, index);
    }
    outage.desk.rest().await;
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(outage.desk.practice.with(|world| referee::flaw(world)), None);
    assert_eq!(outage.voters(), 3);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn one_repair_renews_expired_certificates_and_frees_a_full_etcd() {
    let mut outage = Outage::of(&Scenario { certificates_last: Some(365), ..Scenario::find("full-etcd").unwrap() });
    outage.has_referee = false;
    outage.run_all(Repair::default()).await.ends(Outcome::Done).says("renew the certificates; free up space");
    assert!(outage.desk.members().await.alarms.is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_result_of_a_renewal_says_that_a_full_etcd_got_no_snapshot() {
    let scenario = Scenario { keys: 20, certificates_last: Some(365), ..Scenario::find("full-etcd").unwrap() };
    let mut outage = Outage::of(&scenario);
    outage.has_referee = false;
    outage.run_all(Renew::default()).await.ends(Outcome::Done).says("no snapshot was taken");
}

#[tokio::test(start_paused = true)]
async fn a_single_master_without_data_is_restored_only_at_its_old_address() {
    let mut scenario = Scenario::find("new-addresses").unwrap();
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(1);
    scenario.hosts.retain(|name, _| name == "master01");
    let mut outage = Outage::of(&scenario);
    outage.has_referee = false;
    outage.write_map("saved");
    let snapshot = outage.desk.practice.with(|world| {
        let etcd = referee::current(world);
        etcd.database(0).snapshot()
    });
    let source = outage.save_on("master01", snapshot);
    outage.strike(&["master01"], |host| Fault::DataLost { host });
    outage.desk.rest().await;
    Box::pin(outage.assert_blocked(Repair::default(), "old addresses back")).await;
    Box::pin(outage.assert_blocked(overwriting(from(source)), "its address has changed from 10.10.33.37")).await;

    move_back(&mut outage, 0);
    outage.desk.rest().await;
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(outage.desk.practice.with(|world| referee::flaw(world)), None);
    assert_eq!(outage.maps(), ["saved"]);
}
