//! Which source a restore or a rebuild takes when there are several histories.

use std::{fs, path::PathBuf, sync::Arc};

use banister::{
    practice::Fault,
    procedures::{Goal, Rebuild},
    remote::op::Owner,
};

use super::cron::{create_kube_system, damage, finding_of_check, keep, rename, save, save_suspect, start_empty};
use crate::practice::restore::outage::{MASTERS, Outage, from, newest, overwriting};

/// Restores an isolated copy of the hosts, and backs that up under another name.
async fn test_a_restore(outage: &mut Outage) -> PathBuf {
    let production = outage.desk.practice.with(|world| world.clone());
    let name = outage.file.name.clone();
    rename(outage, "test");
    outage.lose_all_data();
    outage.finish(newest()).await;
    let backup = save(outage, keep(7)).await;
    outage.desk.practice.with(|world| *world = production);
    rename(outage, &name);
    backup
}

fn lose_all_masters(outage: &Outage) {
    outage.strike(&MASTERS, |host| Fault::HostDown { host });
}

async fn rebuilt_from(outage: &mut Outage) -> Option<PathBuf> {
    let session = outage.session();
    let goal = session.instead(&newest().into(), &session.check().await)?;
    let Goal::Rebuild(Rebuild { backup, .. }) = goal else { panic!("{goal:?} is not a rebuild") };
    Some(backup)
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_empty_start_never_wins_however_old_it_is() {
    for (days, verdict) in [(3, "started empty here"), (60, "different histories")] {
        let mut outage = Outage::new("kubeadm");
        outage.write_map("saved");
        let good = save(&mut outage, keep(2)).await;
        start_empty(&outage);
        create_kube_system(&outage, days);
        outage.assert_blocked(overwriting(newest()), &format!("--snapshot {} --overwrite-etcd", good.display())).await;
        save_suspect(&mut outage, keep(2), "started empty").await;
        outage.assert_blocked(newest(), verdict).await;
        outage.finish(overwriting(from(good))).await;
        assert_eq!(outage.maps(), ["saved"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_suspect_backup_is_only_restored_by_name() {
    let mut outage = Outage::new("kubeadm");
    let good = save(&mut outage, keep(2)).await;
    start_empty(&outage);
    let suspect = save_suspect(&mut outage, keep(2), "started empty").await;
    outage.lose_all_data();
    damage(&good);
    outage.assert_blocked(newest(), "no usable").await;
    fs::remove_file(good).unwrap();
    outage.assert_blocked(newest(), "only suspect backups").await;
    outage.finish(from(suspect)).await;
    save(&mut outage, keep(2)).await;
}

#[tokio::test(start_paused = true)]
async fn snapshots_of_an_empty_start_do_not_hide_the_last_good_one_on_a_master() {
    let mut outage = Outage::new("kubeadm");
    for hour in 0..40 {
        match hour {
            14 => outage.write_map("saved"),
            15 => start_empty(&outage),
            20 => create_kube_system(&outage, 0),
            _ => {}
        }
        let snapshot = outage.snapshot();
        let path = PathBuf::from(format!("/root/etcd-{hour}.db"));
        outage.desk.host("master01", |host| {
            host.files.put(&path, snapshot.into(), 0o600, Owner::root()).unwrap();
            let mut entry = host.files.entry(&path).unwrap().clone();
            entry.mtime -= jiff::SignedDuration::from_hours(40 - hour);
            host.files.lay(&path, entry);
        });
    }
    outage.finish(overwriting(newest())).await.says("restores master01:/root/etcd-14.db");
    assert_eq!(outage.maps(), ["saved"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_backup_of_a_restore_test_does_not_win_by_its_raised_revision() {
    for has_later_backup in [true, false] {
        let mut outage = Outage::new("kubeadm");
        let mut production = save(&mut outage, keep(7)).await;
        let test = test_a_restore(&mut outage).await;
        assert_eq!(finding_of_check(&mut outage).await, None);
        if has_later_backup {
            outage.write_map("later");
            production = save(&mut outage, keep(7)).await;
        }
        outage.lose_all_data();
        for backup in [&test, &production] {
            outage.assert_blocked(newest(), &format!("--snapshot {}`", backup.display())).await;
        }
        let told = outage.finish(from(production)).await;
        assert!(!told.text.contains("NOT the newest"), "{}", told.text);
        assert_eq!(outage.maps().len(), usize::from(has_later_backup));
    }
}

#[tokio::test(start_paused = true)]
async fn a_rebuild_blocks_when_time_and_revision_disagree() {
    let mut outage = Outage::with_empty_hosts("kubeadm", 1);
    save(&mut outage, keep(7)).await;
    test_a_restore(&mut outage).await;
    let production = save(&mut outage, keep(7)).await;
    lose_all_masters(&outage);
    assert_eq!(rebuilt_from(&mut outage).await, None);
    outage.assert_blocked(newest(), &format!("--snapshot {}`", production.display())).await;
}

#[tokio::test(start_paused = true)]
async fn a_check_and_a_rebuild_find_the_last_good_backup_under_another_name() {
    let mut outage = Outage::with_empty_hosts("kubeadm", 1);
    rename(&mut outage, "prod");
    let older = save(&mut outage, keep(7)).await;
    rename(&mut outage, "10.10.33.37");
    let nightly = save(&mut outage, keep(7)).await;
    start_empty(&outage);
    save_suspect(&mut outage, keep(7), "started empty").await;
    rename(&mut outage, "prod");
    assert_eq!(outage.session().check().await.observed.backup.as_ref().unwrap().path, nightly);
    lose_all_masters(&outage);
    assert_eq!(rebuilt_from(&mut outage).await.as_ref(), Some(&nightly), "by the CA of a worker");
    Arc::make_mut(&mut outage.file).workers.clear();
    assert_eq!(rebuilt_from(&mut outage).await.as_ref(), Some(&nightly), "by the CA in the older backup");
    fs::remove_file(older).unwrap();
    assert_eq!(rebuilt_from(&mut outage).await, Some(nightly), "by the addresses of the masters");
}

#[tokio::test(start_paused = true)]
async fn a_directory_that_was_not_searched_fully_is_reported() {
    let mut outage = Outage::new("kubeadm");
    let hidden = outage.save_on("master02", outage.snapshot());
    outage.desk.host("master02", |host| host.slow_dirs.push("/var/backups".into()));
    outage.lose_all_data();
    outage.assert_blocked(newest(), "master02: /var/backups was not searched fully").await;
    outage.finish(from(hidden)).await;
}

#[tokio::test(start_paused = true)]
async fn after_an_incomplete_search_the_operator_chooses_the_source() {
    let mut outage = Outage::new("kubeadm");
    let older = outage.save_on("master01", outage.snapshot());
    outage.write_map("newer");
    outage.save_on("master02", outage.snapshot());
    outage.desk.host("master02", |host| host.slow_dirs.push("/var/backups".into()));
    outage.lose_all_data();
    outage.assert_blocked(newest(), &format!("--snapshot {older}")).await;
    outage.finish(from(older)).await;
}

#[tokio::test(start_paused = true)]
async fn after_an_incomplete_search_a_surviving_member_can_be_chosen() {
    let mut outage = Outage::new("kubeadm");
    outage.desk.host("master01", |host| host.slow_dirs.push("/var/backups".into()));
    outage.lose_two();
    let told = outage.run_in_vain(newest()).await;
    let advice = told.says("the search for snapshots is incomplete").text.split_once("--snapshot ").unwrap().1;
    outage.finish(from(advice.split('`').next().unwrap().trim_matches('\''))).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn restoring_an_empty_start_from_another_machine_does_not_make_it_trusted() {
    let mut outage = Outage::new("kubeadm");
    outage.write_map("saved");
    let good = save(&mut outage, keep(1)).await;
    start_empty(&outage);
    create_kube_system(&outage, 0);
    outage.machine = "b";
    outage.finish(overwriting(newest())).await;

    outage.machine = "a";
    outage.assert_blocked(overwriting(newest()), &format!("--snapshot {} --overwrite-etcd", good.display())).await;
    save_suspect(&mut outage, keep(1), "started empty").await;
    save_suspect(&mut outage, keep(1), "started empty").await;
    outage.finish(overwriting(from(good))).await;
    assert_eq!(outage.maps(), ["saved"]);
}
