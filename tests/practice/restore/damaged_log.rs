//! Data directories that are only partly usable: without their write-ahead log, or without any object.

use banister::{
    engine::Outcome,
    practice::{Fault, Scenario, etcd::disk},
    procedures::{Repair, Task},
};

use super::{
    outage::{MASTERS, Outage, from, newest},
    referee,
};
use crate::practice::others;

const DATA: &str = "/var/lib/etcd";

fn single_master() -> Outage {
    let mut scenario = Scenario { keys: 20, ..Scenario::find("no-backup").unwrap() };
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(1);
    Outage::of(&scenario)
}

fn stop(outage: &Outage, hosts: &[&str]) {
    outage.write_map("orders");
    outage.desk.practice.pass(std::time::Duration::from_secs(1));
    outage.strike(hosts, |host| Fault::MemberDown { host });
}

/// `change` gets the content of the log. etcd then tries to start.
fn damage_log(outage: &Outage, name: &str, change: fn(String) -> String) {
    let path = std::path::Path::new(DATA).join(disk::WAL);
    outage.desk.host(name, |host| {
        let log = change(host.files.text(&path).unwrap());
        others::rewrite(host, &path, log.into());
    });
    outage.fix(&[name], |host| Fault::MemberDown { host });
}

fn wrong_checksum(log: String) -> String {
    log + "a damaged record"
}

#[tokio::test(start_paused = true)]
async fn the_only_master_is_restored_from_its_database() {
    let damages: [fn(&Outage); 3] = [
        |outage| damage_log(outage, "master01", wrong_checksum),
        |outage| damage_log(outage, "master01", |log| log[..5].to_owned()),
        |outage| outage.desk.host("master01", |host| host.files.remove(format!("{DATA}/member/wal").as_ref()).unwrap()),
    ];
    for damage in damages {
        let mut outage = single_master();
        stop(&outage, &["master01"]);
        damage(&outage);
        let told = outage.run(Task::whole(Repair::default())).await;
        told.ends(Outcome::Done).says("writes that had not reached its database may be lost");
        outage.run_all(told.then.unwrap()).await.ends(Outcome::Done);
        assert_eq!(outage.desk.practice.with(|world| referee::flaw(world)), None);
        assert_eq!(outage.maps(), ["orders"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_member_with_its_log_is_preferred() {
    let mut outage = Outage::new("kubeadm");
    stop(&outage, &MASTERS);
    for host in &MASTERS[..2] {
        damage_log(&outage, host, wrong_checksum);
    }
    outage.finish(newest()).await.says("restores master03:/var/lib/etcd/member, the newest of 3 sources");
    assert_eq!((outage.maps(), outage.voters()), (vec!["orders".to_owned()], 3));
}

#[tokio::test(start_paused = true)]
async fn a_host_without_a_client_for_its_runtime_blocks_the_restore() {
    let mut outage = single_master();
    stop(&outage, &["master01"]);
    damage_log(&outage, "master01", wrong_checksum);
    outage.desk.host("master01", |host| host.files.remove("/usr/bin/crictl".as_ref()).unwrap());
    outage.assert_blocked(newest(), "Install crictl").await;
}

#[tokio::test(start_paused = true)]
async fn data_without_objects_is_restored_only_by_name() {
    let mut outage = Outage::new("kubeadm");
    outage.lose_two();
    outage.desk.rest().await;
    outage.desk.practice.with(|world| {
        let databases = world.etcd.clusters.values_mut().flat_map(|etcd| etcd.behind.values_mut());
        databases.for_each(|database| database.store = banister::practice::etcd::store::Store::default());
    });
    outage.assert_blocked(Repair::default(), "has no kube-system namespace").await;
    outage.assert_blocked(newest(), "--snapshot master01:etcd").await;
    outage.has_referee = false;
    outage.run(super::outage::until("prepare", from("master01:etcd"))).await.ends(Outcome::Done);
}

#[tokio::test(start_paused = true)]
async fn the_last_master_keeps_its_objects_although_the_certificates_have_expired() {
    let mut outage = Outage::of(&Scenario { certificates_last: Some(365), ..Scenario::find("no-backup").unwrap() });
    outage.lose_two();
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert!(outage.desk.practice.with(|world| referee::current(world).store.all().count()) > 400);
}
