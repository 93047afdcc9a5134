//! `banister ca rotate`.

use std::sync::Arc;

use banister::{
    cluster::Role,
    engine::event::Outcome,
    inspect::transition::Purpose,
    practice::{Fault, kube::tokens},
    procedures::{BackUp, Masters, Rotate, RoundChoice, Task, Undo},
    steps::ca::rotation::Options,
};

use super::{
    CA, Kill, Outage, accepting, assert_survives_a_reboot, certs, cluster, finish_despite_crashes, rotate, text,
};
use crate::practice::restore::outage::newest;

const ADMIN: &str = "/etc/kubernetes/admin.conf";

fn new_token(outage: &Outage) -> String {
    tokens::stored(text(outage, "master01", "/etc/kubernetes/pki/sa.key").as_bytes(), "shop", "ci", "ci").unwrap()
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn each_round_survives_crashes_and_the_old_credentials_work_until_the_last() {
    let mut outage = cluster("kubeadm");
    let admin = certs(&outage, "master01", ADMIN).pop().unwrap();
    let token = new_token(&outage);
    for (round, trusts_old) in [(RoundChoice::Trust, true), (RoundChoice::Switch, true), (RoundChoice::Drop, false)] {
        finish_despite_crashes(&mut outage, super::round(round)).await;
        assert_eq!(accepting(&outage, &token), if trusts_old { 3 } else { 0 }, "{round:?}");
        assert_eq!(certs(&outage, "master03", CA).iter().any(|ca| admin.is_from(ca)), trusts_old, "{round:?}");
        assert_survives_a_reboot(&mut outage).await;
    }
    assert_eq!(accepting(&outage, &new_token(&outage)), 3);
    assert_ne!(certs(&outage, "master01", ADMIN).pop().unwrap().key_fingerprint, admin.key_fingerprint);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_rotation_announces_the_steps_of_all_its_rounds() {
    let mut outage = cluster("kubeadm");
    // The second rotation replaces no token key, and its first round also deletes outdated copies.
    let options = Options { only: [Purpose::FrontProxy].into(), ..rotate().options };
    for rotation in [rotate(), Rotate { options, ..Rotate::default() }] {
        let mut round = Box::pin(outage.run(Task::whole(rotation))).await;
        let announced = round.announced.clone();
        let mut listed = Vec::new();
        loop {
            listed.extend_from_slice(&round.announced[..round.announced.len() - round.later_steps]);
            let Some(next) = round.ends(Outcome::Done).then.clone() else { break };
            round = Box::pin(outage.run(Task::whole(next))).await;
        }
        assert_eq!(announced, listed);
        assert_eq!(listed.iter().filter(|kind| **kind == "change.finish").count(), 3);
    }
}

#[tokio::test(start_paused = true)]
async fn the_way_back_ends_with_the_old_keys() {
    let mut outage = cluster("kubeadm");
    let old = certs(&outage, "node01", CA);
    let token = new_token(&outage);
    outage.run_all(Rotate::one(RoundChoice::Trust)).await.ends(Outcome::Done);
    outage.assert_blocked(Rotate::one(RoundChoice::Drop), "the next one is `switch`").await;
    outage.assert_blocked(Undo, "--round back").await;
    for round in [RoundChoice::Switch, RoundChoice::Back, RoundChoice::Back] {
        outage.run_all(Rotate::one(round)).await.ends(Outcome::Done);
    }
    assert_eq!(certs(&outage, "node01", CA), old);
    assert_eq!(accepting(&outage, &token), 3);
    assert_survives_a_reboot(&mut outage).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn one_ca_is_replaced_alone_and_an_older_backup_is_restored() {
    let mut outage = cluster("kubeadm");
    let cas = |outage: &Outage| [CA, "/etc/kubernetes/pki/etcd/ca.crt"].map(|path| certs(outage, "master02", path));
    let old = cas(&outage);
    outage.write_map("prices");
    outage.run_all(BackUp::default()).await.ends(Outcome::Done);
    let options = Options { only: [Purpose::Kubernetes].into(), ..rotate().options };
    outage.run_all(Rotate { options, ..Rotate::default() }).await.ends(Outcome::Done);
    outage.lose_all_data();
    outage.run_all(newest()).await.ends(Outcome::Done);
    let new = cas(&outage);
    assert!(new[0] != old[0] && new[1] == old[1]);
    assert_eq!(outage.maps(), ["prices"]);
    assert_survives_a_reboot(&mut outage).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_ca_without_a_key_is_only_replaced_on_request() {
    let mut outage = cluster("etcd-3.4");
    outage.assert_blocked(Rotate::default(), "--key-lost").await;
    let options = Options { is_key_lost: true, ..rotate().options };
    outage.run_all(Rotate { options, ..Rotate::default() }).await.ends(Outcome::Done);
    assert_survives_a_reboot(&mut outage).await;
}

#[tokio::test(start_paused = true)]
async fn obstacles_are_reported_before_the_first_change() {
    cluster("kubeasz").assert_blocked(Rotate::default(), "copy the key that signs tokens").await;
    let mut outage = cluster("kubeadm");
    let config = format!("{}token: {}\n", text(&outage, "node01", CA), new_token(&outage));
    outage.desk.practice.write_text("node01:/etc/kubernetes/agent.yaml", &config).unwrap();
    outage
        .assert_blocked(Rotate::default(), "contain a service account token: node01:/etc/kubernetes/agent.yaml")
        .await;
    Arc::make_mut(&mut outage.file).workers = std::iter::empty().collect();
    outage.assert_blocked(Rotate::default(), "not in the cluster file: node01").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_master_that_dies_during_a_round_can_be_removed() {
    let mut outage = cluster("kubeadm");
    outage.kill = Some(Kill::After("restart etcd"));
    assert_eq!(outage.run_all(rotate()).await.outcome, None);
    outage.desk.practice.pass(std::time::Duration::from_mins(1));
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.desk.practice.pass(std::time::Duration::from_mins(1));
    outage.assert_blocked(Rotate::default(), "remove it from the cluster").await;
    let masters = &mut Arc::make_mut(&mut outage.file).masters;
    masters.remove.push(masters.keep.remove(2));
    masters.remove[0].role = Role::Removed;
    outage.run_all(Masters).await.ends(Outcome::Done);
    Arc::make_mut(&mut outage.file).masters.remove.clear();
    outage.run_all(rotate()).await.ends(Outcome::Done);
    assert_survives_a_reboot(&mut outage).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_rotation_of_the_etcd_ca_names_its_bundle_and_claims_no_revoked_kubeconfig() {
    let mut outage = cluster("kubeadm");
    let options = Options { only: [Purpose::Etcd].into(), ..rotate().options };
    let told = outage.run_all(Rotate { options, ..Rotate::default() }).await;
    told.ends(Outcome::Done).says("CA bundle for clients of etcd: /etc/kubernetes/pki/etcd/ca.crt on master0");
    for claim in ["CA bundle for clients: ", "all kubeconfigs, certificates and tokens", "need the new token"] {
        assert!(!told.text.contains(claim), "{}", told.text);
    }
}
