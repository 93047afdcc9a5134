//! Before a restore stops anything, it proves that the cluster can work with the data.

use std::path::PathBuf;

use banister::{
    backups,
    engine::{Outcome, Pace, questions::Style},
    inspect::restore::{Flaw, Request},
    practice::{Fault, kube::encryption::rotate_key},
    procedures::{BackUp, Restore, Task, Undo},
};
use serde_json::json;

use super::{
    outage::{MASTERS, Outage, from, newest, overwriting, until},
    referee,
};

const CONFIG: &str = "/etc/kubernetes/encryption.yaml";

pub fn encrypted_cluster() -> Outage {
    Outage::new("etcd-3.4")
}

pub async fn back_up(outage: &mut Outage) -> PathBuf {
    outage.run(Task::whole(BackUp::default())).await.ends(Outcome::Done);
    listed(outage).remove(0)
}

pub fn listed(outage: &Outage) -> Vec<PathBuf> {
    let dir = outage.desk.home.path().join(outage.machine);
    let home = banister::app::Home { state: dir.join("state"), data: dir.join("data") };
    backups::list(&home.backups(&outage.file)).into_iter().map(|listed| listed.path).collect()
}

pub fn rotate(outage: &Outage, name: &str) {
    assert!(outage.desk.practice.with(|world| rotate_key(world, name)));
}

fn configs(outage: &Outage) -> [String; 3] {
    MASTERS.map(|host| outage.desk.host(host, |host| host.files.text(CONFIG).unwrap()))
}

pub fn edit_configs(outage: &Outage, old: &str, new: &str) {
    for (host, text) in MASTERS.iter().zip(configs(outage)) {
        assert!(text.contains(old));
        outage.desk.practice.write_text(&format!("{host}:{CONFIG}"), &text.replace(old, new)).unwrap();
    }
}

fn secrets(config: &str) -> Vec<&str> {
    config.lines().filter_map(|line| line.trim().strip_prefix("secret: ")).collect()
}

fn accepting(flaw: Flaw, restore: Restore) -> Restore {
    Restore(Request { accept: vec![flaw], ..restore.0 })
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_backup_from_before_a_rotation_brings_its_key_even_if_the_name_was_reused() {
    for name in ["key2", "key1"] {
        let mut outage = encrypted_cluster();
        let backup = back_up(&mut outage).await;
        let [old, ..] = configs(&outage);
        rotate(&outage, name);
        let [new, ..] = configs(&outage);
        outage.style = Style::Prompts(Pace::Quick);
        let told = outage.finish(overwriting(from(backup))).await;
        told.says("needs the encryption provider aescbc/key1");
        let order = if name == "key1" { [&old, &new] } else { [&new, &old] };
        let expected = order.map(|config| secrets(config)[0]);
        for config in configs(&outage) {
            assert_eq!(secrets(&config), expected);
        }
        assert!(expected.iter().all(|secret| !told.text.contains(secret)));
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_removes_the_added_key() {
    let mut outage = encrypted_cluster();
    let backup = back_up(&mut outage).await;
    rotate(&outage, "key2");
    let before = configs(&outage);
    outage.run(until("etcd", overwriting(from(backup)))).await.ends(Outcome::Done);
    assert_ne!(configs(&outage), before);
    outage.run(Task::whole(Undo)).await.ends(Outcome::Done);
    assert_eq!(configs(&outage), before);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_whose_key_is_gone_stops_nothing() {
    for name in ["key2", "key1"] {
        let mut outage = encrypted_cluster();
        let snapshot = outage.save_on("master02", outage.snapshot());
        rotate(&outage, name);
        let restore = overwriting(from(snapshot));
        outage.assert_blocked(restore.clone(), "secrets (aescbc/key1) in this data").await;
        outage.run(until("etcd", accepting(Flaw::UnreadableObjects, restore))).await.ends(Outcome::Done);
    }
}

#[tokio::test(start_paused = true)]
async fn secrets_from_before_the_encryption_get_the_identity_provider() {
    let mut outage = encrypted_cluster();
    outage.objects(|store| store.put("/api/v1/namespaces/shop/secrets/plain", json!({ "metadata": {} }), 0, ""));
    let snapshot = outage.save_here(&outage.snapshot());
    edit_configs(&outage, "- identity: {}", "");
    outage.finish(overwriting(from(snapshot))).await.says("needs the encryption provider identity");
}

#[tokio::test(start_paused = true)]
async fn an_invalid_encryption_config_blocks() {
    let mut outage = encrypted_cluster();
    edit_configs(&outage, "providers:", "providers: [");
    outage.lose_two();
    outage.assert_blocked(newest(), "is missing or invalid").await;
}

#[tokio::test(start_paused = true)]
async fn a_master_that_returns_without_the_added_key_does_not_join() {
    let mut outage = encrypted_cluster();
    let backup = back_up(&mut outage).await;
    rotate(&outage, "key2");
    outage.lose_two();
    outage.finish(from(backup)).await;
    outage.fix(&["master02"], |host| Fault::HostDown { host });
    outage.assert_blocked(newest(), "master02 lacks encryption keys that master01 has").await;
    outage.desk.practice.write_text(&format!("master02:{CONFIG}"), &configs(&outage)[0]).unwrap();
    outage.finish(newest()).await;
}

#[tokio::test(start_paused = true)]
async fn a_corrupt_alarm_is_cleared_only_if_the_operator_accepts_it() {
    let mut outage = Outage::new("kubeadm");
    outage.desk.practice.with(|world| {
        let id = referee::current(world).id;
        world.etcd.clusters.get_mut(&id).unwrap().alarms.insert((1, 2));
    });
    outage.lose_two();
    outage.assert_blocked(newest(), "--accept corrupt-alarm").await;
    outage.finish(accepting(Flaw::CorruptAlarm, newest())).await.says("has a CORRUPT alarm");
}
