//! A removed master keeps neither keys nor etcd data.

use std::path::{Path, PathBuf};

use banister::{
    engine::Outcome,
    procedures::{Masters, Renew, Rotate, RoundChoice},
};

use super::{BACKUPS, Outage, all_keys, change, cluster, remove_master};
use crate::practice::{renew_limits::put, restore::outage::Kill};

fn keys_on(outage: &Outage, host: &str) -> Vec<PathBuf> {
    all_keys(outage).into_iter().filter(|held| held.host == host).map(|held| held.path).collect()
}

fn has_etcd_data(outage: &Outage, host: &str) -> bool {
    let is_data = |path: &Path| path.ends_with("snap/db") || path.extension().is_some_and(|end| end == "db");
    outage.desk.host(host, |host| host.files.below(Path::new("/")).any(|(path, _)| is_data(path)))
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_copies_of_earlier_changes_leave_with_the_master() {
    let outage = &mut Outage::with_empty_hosts("etcd-3.4", 1);
    outage.has_referee = false;
    change(outage, Masters).await;
    let own = ["mine/notes", "banister-20260101T000000Z-renew.bak/notes", "banister-20260101T000000Z-renew"];
    let own = own.map(|name| format!("{BACKUPS}/{name}"));
    for path in &own {
        put(&outage.desk, "master02", path, "kept");
    }
    remove_master(outage, "master02");
    change(outage, Masters).await;
    let mut left = keys_on(outage, "master02");
    left.retain(|path| !path.starts_with("/root/.kube"));
    assert_eq!(left, [] as [PathBuf; 0]);
    assert!(!has_etcd_data(outage, "master02"));
    assert!(own.iter().all(|path| outage.desk.practice.read_text(&format!("master02:{path}")).is_ok()));
}

#[tokio::test(start_paused = true)]
async fn a_master_that_kubespray_has_installed_loses_the_keys_of_all_members() {
    let outage = &mut cluster("kubespray");
    remove_master(outage, "master03");
    change(outage, Masters).await;
    let left = keys_on(outage, "master03");
    assert!(left.iter().all(|path| path.starts_with("/root/.kube")), "{left:?}");
    assert!(!has_etcd_data(outage, "master03"));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_data_stays_until_the_cluster_is_verified_and_the_keys_of_a_paused_rotation_leave_too() {
    let outage = &mut Outage::new("etcd-3.4");
    outage.has_referee = false;
    let mut rotate = Rotate::one(RoundChoice::Trust);
    rotate.options.is_key_lost = true;
    change(outage, rotate).await;
    remove_master(outage, "master03");
    outage.kill = Some(Kill::After("move the contents of /var/lib/etcd"));
    assert_eq!(outage.run_all(Masters).await.outcome, None);
    assert!(has_etcd_data(outage, "master03"));
    change(outage, Masters).await;
    assert!(!has_etcd_data(outage, "master03"));
    assert!(keys_on(outage, "master03").iter().all(|path| path.starts_with("/root/.kube")));
}

#[tokio::test(start_paused = true)]
async fn the_last_copy_of_a_ca_key_is_never_deleted() {
    let outage = &mut cluster("kubeadm");
    change(outage, Renew::ALL).await;
    for host in ["master01", "master02", "master03"] {
        outage.desk.practice.remove_file(&format!("{host}:/etc/kubernetes/pki/front-proxy-ca.key")).unwrap();
    }
    remove_master(outage, "master03");
    outage.run_in_vain(Masters).await.ends(Outcome::Refused).says("a CA key that no remaining host has");
}

#[tokio::test(start_paused = true)]
async fn a_host_that_serves_again_keeps_its_rollback_copies() {
    let outage = &mut Outage::new("etcd-3.4");
    outage.has_referee = false;
    remove_master(outage, "master03");
    change(outage, Masters).await;
    let copy = format!("{BACKUPS}/banister-20260101T000000Z-renew/files/SHA256SUMS");
    put(&outage.desk, "master03", &copy, "kept");
    let ca = outage.session().check().await.cluster.usual_layout().kube.ca_file.clone();
    put(&outage.desk, "master03", ca.to_str().unwrap(), "another CA");
    change(outage, Masters).await;
    assert!(outage.desk.practice.read_text(&format!("master03:{copy}")).is_ok());
}
