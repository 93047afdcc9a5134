//! A rotation sends each key only to the hosts that had its predecessor, and leaves no extra copy.

use std::{collections::BTreeSet, path::Path};

use banister::{
    inspect::transition::{Purpose, Vault},
    procedures::{RoundChoice, history::FullReport},
};

use super::{Outage, VAULT, all_keys, change, cluster, extra_live_keys, places};
use crate::practice::{
    renew_limits::put,
    restore::outage::{Kill, MASTERS},
    transitions::{rotate, round},
};

/// The hosts that have the old or the new key of etcd's CA in any file.
async fn holders_of_etcd_ca(outage: &mut Outage) -> BTreeSet<String> {
    let rotation = Box::pin(outage.session().check()).await.observed.transitions().rotation.unwrap();
    let pair = rotation.cas.iter().find(|ca| ca.purposes.contains(&Purpose::Etcd)).unwrap().key_pair();
    all_keys(outage).into_iter().filter(|held| pair.contains(&held.key)).map(|held| held.host).collect()
}

fn assert_no_extra_keys(outage: &Outage) {
    assert_eq!(all_keys(outage).into_iter().find(super::Held::is_extra), None);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn no_master_gets_the_ca_key_of_an_external_etcd() {
    let outage = &mut cluster("external-etcd");
    let before = places(outage);
    for next in [RoundChoice::Trust, RoundChoice::Switch, RoundChoice::Back, RoundChoice::Switch, RoundChoice::Drop] {
        change(outage, round(next)).await;
        let holders = holders_of_etcd_ca(outage).await;
        assert!(!holders.is_empty() && holders.iter().all(|host| host.starts_with("etcd")), "{next:?}: {holders:?}");
    }
    assert_eq!(places(outage), before);
    assert_no_extra_keys(outage);
}

/// Release 0.2.0 stored all keys on each master and none on etcd hosts, and kept rollback copies of that file.
#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_rotation_with_all_keys_on_the_masters_continues() {
    let outage = &mut cluster("external-etcd");
    change(outage, round(RoundChoice::Trust)).await;
    let mut whole = Vault::default();
    for held in all_keys(outage).iter().filter(|held| held.path == Path::new(VAULT)) {
        let file = format!("{}:{VAULT}", held.host);
        if let Ok(text) = outage.desk.practice.read_text(&file) {
            whole.add(&serde_json::from_str(&text).unwrap());
            outage.desk.practice.remove_file(&file).unwrap();
        }
    }
    let copy = format!("/root/backup/banister-20260101T000000Z-rotate/replaced/change.record.2{VAULT}");
    for (host, path) in MASTERS.into_iter().flat_map(|host| [(host, VAULT), (host, &copy)]) {
        put(&outage.desk, host, path, &serde_json::to_string(&whole).unwrap());
    }
    outage.kill = Some(Kill::After("rotation-keys.json"));
    assert_eq!(outage.run_all(rotate()).await.outcome, None);
    change(outage, rotate()).await;
    assert!(holders_of_etcd_ca(outage).await.iter().all(|host| host.starts_with("etcd")));
    assert_no_extra_keys(outage);
}

#[tokio::test(start_paused = true)]
async fn a_canceled_rotation_leaves_no_copy_even_if_its_cleanup_is_interrupted() {
    let outage = &mut cluster("kubeadm");
    change(outage, round(RoundChoice::Trust)).await;
    outage.kill = Some(Kill::After("-rotate and its contents"));
    assert_eq!(outage.run_all(round(RoundChoice::Back)).await.outcome, None);
    change(outage, round(RoundChoice::Back)).await;
    assert_no_extra_keys(outage);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn going_back_past_switch_after_drop_needs_the_old_key_from_a_backup() {
    let outage = &mut cluster("kubeadm");
    let read =
        |outage: &Outage| outage.desk.practice.read_text("master01:/etc/kubernetes/pki/front-proxy-ca.key").unwrap();
    let old = read(outage);
    let mut one = rotate();
    one.options.only = [Purpose::FrontProxy].into();
    change(outage, one).await;
    assert_eq!(extra_live_keys(outage), []);
    let run_logs = crate::practice::history::undo::run_logs(outage);
    let report = FullReport::open(&run_logs, &outage.file, "backups".as_ref()).unwrap().unwrap();
    assert_eq!(report.frame.undo, [], "the rollback copies are gone");
    change(outage, round(RoundChoice::Back)).await;
    outage.assert_blocked(round(RoundChoice::Back), "previous-ca.key").await;
    put(&outage.desk, "master02", "/etc/kubernetes/pki/previous-ca.key", &old);
    change(outage, round(RoundChoice::Back)).await;
    assert_eq!(read(outage), old);
}
