//! What `banister backup` deletes, and when it raises the alarm instead.

use std::{num::NonZero, sync::Arc};

use async_trait::async_trait;
use banister::{
    backups,
    engine::Outcome,
    inspect::{Code, Severity},
    practice::{
        Fault, Practice,
        hook::{Hook, Mutation, Reply},
    },
    procedures::{BackUp, RoundChoice},
};
use etcd_client::proto::PbDeleteRequest;

use super::cron::{
    accepting, change_etcd, create_kube_system, damage, encrypted, files, finding_of_check, keep, make_old, rename,
    save, save_suspect, start_empty, without_keep,
};
use crate::{
    practice::restore::outage::{MASTERS, Outage, newest, overwriting},
    support::harness::TestCluster,
};

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn after_an_empty_start_every_backup_fails_and_deletes_nothing_until_the_restore() {
    let mut outage = Outage::new("kubeadm");
    outage.write_map("saved");
    let good = save(&mut outage, keep(2)).await;
    assert_eq!(finding_of_check(&mut outage).await, None);
    start_empty(&outage);
    save_suspect(&mut outage, keep(2), "started empty").await;
    create_kube_system(&outage, 0);
    // These are more than a restore reads of one history.
    for _ in 0..12 {
        save_suspect(&mut outage, keep(2), "started empty").await;
    }
    assert_eq!(finding_of_check(&mut outage).await, Some((Code::BackupHistory, Severity::Block)));
    assert_eq!(outage.session().check().await.observed.backup.as_ref().unwrap().path, good);

    outage.finish(overwriting(newest())).await.says(&format!("restores {}", good.display()));
    assert_eq!(outage.maps(), ["saved"]);
    assert_eq!(finding_of_check(&mut outage).await, Some((Code::BackupNone, Severity::Info)));
    let mut expected = files(&outage);
    save(&mut outage, keep(1)).await;
    expected.push(save(&mut outage, keep(1)).await);
    assert_eq!(files(&outage), expected);
    assert_eq!(finding_of_check(&mut outage).await, None);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_accepted_history_is_pruned_and_restored_while_the_earlier_one_stays() {
    let mut outage = Outage::new("kubeadm");
    let good = save(&mut outage, keep(1)).await;
    start_empty(&outage);
    save_suspect(&mut outage, BackUp::default(), "started empty").await;
    let accepted = save(&mut outage, accepting(keep(1))).await;
    create_kube_system(&outage, 0);
    let last = save(&mut outage, keep(2)).await;
    assert_eq!(files(&outage), [good, accepted, last]);
    start_empty(&outage);
    save_suspect(&mut outage, keep(1), "started empty").await;
    outage.lose_all_data();
    outage.finish(newest()).await.says("--accept-new-history has replaced");
    assert_eq!(outage.maps(), ["junk"]);
}

#[tokio::test(start_paused = true)]
async fn data_without_kube_system_is_suspect_under_any_name_of_the_cluster() {
    let mut outage = Outage::new("kubeadm");
    save(&mut outage, keep(1)).await;
    let request = PbDeleteRequest { key: "/registry/namespaces/kube-system".into(), ..PbDeleteRequest::default() };
    change_etcd(&outage, |etcd| etcd.store.delete(&request));
    rename(&mut outage, "10.10.33.37");
    save_suspect(&mut outage, keep(1), "started empty").await;
}

#[tokio::test(start_paused = true)]
async fn a_revision_that_went_backward_stays_suspect_after_it_has_caught_up() {
    let mut outage = Outage::new("kubeadm");
    let earlier = change_etcd(&outage, |etcd| etcd.store.clone());
    (0..20).for_each(|_| outage.write_map("lost"));
    let good = save(&mut outage, keep(1)).await;
    change_etcd(&outage, |etcd| etcd.store = earlier);
    save_suspect(&mut outage, keep(1), "gone backward").await;
    (0..40).for_each(|_| outage.write_map("later"));
    save_suspect(&mut outage, keep(1), "gone backward").await;
    let last = save(&mut outage, accepting(keep(1))).await;
    assert_eq!(files(&outage), [good, last]);
}

#[tokio::test(start_paused = true)]
async fn differing_hashes_can_only_be_accepted_after_the_repair() {
    let mut outage = Outage::new("kubeadm");
    let good = save(&mut outage, keep(1)).await;
    change_etcd(&outage, |etcd| etcd.diverged.insert(etcd.leader.unwrap()));
    save_suspect(&mut outage, accepting(keep(1)), "different hashes").await;
    change_etcd(&outage, |etcd| etcd.diverged.clear());
    save_suspect(&mut outage, keep(1), "different hashes").await;
    let last = save(&mut outage, accepting(keep(1))).await;
    assert_eq!(files(&outage), [good, last]);
}

#[tokio::test(start_paused = true)]
async fn a_new_cluster_id_is_suspect_without_the_record_of_a_restore() {
    let mut outage = Outage::new("kubeadm");
    save(&mut outage, keep(1)).await;
    outage.lose_two();
    outage.finish(newest()).await;
    outage.desk.host("master01", |host| host.files.remove("/root/backup".as_ref())).unwrap();
    save_suspect(&mut outage, keep(1), "new cluster ID").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_last_backup_with_all_ca_keys_stays() {
    for key in ["etcd/ca.key", "front-proxy-ca.key"] {
        let mut outage = Outage::new("kubeadm");
        save(&mut outage, keep(2)).await;
        let complete = save(&mut outage, encrypted(keep(2))).await;
        for master in MASTERS {
            outage.desk.host(master, |host| host.files.remove(format!("/etc/kubernetes/pki/{key}").as_ref())).unwrap();
        }
        save(&mut outage, keep(1)).await;
        let last = save(&mut outage, keep(1)).await;
        assert_eq!(files(&outage), [complete, last], "{key}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_damaged_backup_does_not_count_as_one_that_stays() {
    for nightly in [keep(2), encrypted(keep(2))] {
        let mut outage = Outage::new("kubeadm");
        let intact = save(&mut outage, nightly.clone()).await;
        damage(&save(&mut outage, nightly.clone()).await);
        let third = save(&mut outage, nightly.clone()).await;
        assert!(intact.exists());
        let fourth = save(&mut outage, nightly).await;
        assert_eq!(files(&outage), [third, fourth]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn each_directory_remembers_its_retention() {
    let mut outage = Outage::new("kubeadm");
    save(&mut outage, keep(9)).await;
    let nas = Some(outage.desk.home.path().join("nas"));
    save(&mut outage, BackUp { to: nas.clone(), ..keep(1) }).await;
    save(&mut outage, BackUp::default()).await;
    for _ in 0..8 {
        save(&mut outage, without_keep()).await;
    }
    save(&mut outage, BackUp { to: nas, ..without_keep() }).await;
    assert_eq!(files(&outage).len(), 9 + 1);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_directory_keeps_its_number_after_a_rotation_and_for_another_machine() {
    let mut outage = Outage::new("kubeadm");
    outage.has_referee = false;
    let nas = outage.desk.home.path().join("nas");
    let to_nas = |backup| BackUp { to: Some(nas.clone()), ..backup };
    save(&mut outage, to_nas(keep(14))).await;
    for round in [RoundChoice::Trust, RoundChoice::Switch, RoundChoice::Drop] {
        outage.run_all(crate::practice::transitions::round(round)).await.ends(Outcome::Done);
    }
    for machine in ["a", "b"] {
        outage.machine = machine;
        save(&mut outage, to_nas(without_keep())).await;
        assert_eq!(backups::list(&nas)[0].summary.keep, NonZero::new(14));
    }
}

#[tokio::test(start_paused = true)]
async fn a_backup_compares_the_members_of_a_large_or_degraded_cluster() {
    for is_large in [true, false] {
        let mut outage = Outage::new("kubeadm");
        outage.has_referee = false;
        if is_large {
            change_etcd(&outage, |etcd| etcd.space.history = 300 << 20);
        } else {
            outage.strike(&["master03"], |host| Fault::MemberDown { host });
            outage.desk.rest().await;
        }
        save(&mut outage, keep(1)).await;
        change_etcd(&outage, |etcd| etcd.diverged.extend(etcd.leader));
        let checked = outage.session().check().await;
        assert!(checked.observed.findings.iter().any(|finding| finding.code == Code::EtcdHashesUnknown));
        save_suspect(&mut outage, keep(1), "different hashes").await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn retention_continues_on_the_backups_of_an_earlier_version() {
    let mut outage = Outage::new("kubeadm");
    for _ in 0..8 {
        make_old(&save(&mut outage, without_keep()).await);
    }
    assert_eq!(files(&outage).len(), 7);
    for _ in 0..2 {
        make_old(&save(&mut outage, encrypted(keep(30))).await);
    }
    let first = save(&mut outage, without_keep()).await;
    assert_eq!(files(&outage).len(), 10, "the unknown retention is higher than the default");
    let second = save(&mut outage, keep(2)).await;
    assert_eq!(files(&outage), [first, second]);
}

#[tokio::test(start_paused = true)]
async fn the_backups_of_an_earlier_version_reveal_an_empty_start_before_the_upgrade() {
    for nightly in [keep(2), encrypted(keep(2))] {
        let mut outage = Outage::new("kubeadm");
        make_old(&save(&mut outage, nightly).await);
        start_empty(&outage);
        make_old(&save_suspect(&mut outage, keep(1), "started empty").await);
        create_kube_system(&outage, 0);
        save_suspect(&mut outage, keep(1), "started empty").await;
    }
}

/// Deletes a node and its machine while the snapshot is taken.
struct Autoscaler(Practice);

#[async_trait]
impl Hook for Autoscaler {
    async fn before(&self, change: &Mutation) {
        if change.what.contains("snapshot") {
            self.0.with(|world| {
                world.kube.kubelets.retain(|host, _| host.as_str() != "node02");
                world.kube.stores.values_mut().for_each(|store| store.remove_node("node02"));
            });
        }
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[tokio::test(start_paused = true)]
async fn a_backup_succeeds_while_an_autoscaler_deletes_a_node() {
    let cluster = TestCluster::new("no-backup");
    cluster.practice.set_hook(Some(Arc::new(Autoscaler(cluster.practice.clone()))));
    crate::practice::backup::save(&cluster, BackUp::default()).await;
    assert_eq!(cluster.look().await.observed.nodes.as_ref().unwrap().nodes.len(), 4);
}
