//! Whole restores, and what follows them.

use std::sync::Arc;

use banister::{
    cluster::{Node, Role},
    engine::{Outcome, Pace, questions::Style},
    inspect::Code,
    practice::Fault,
    procedures::Restore,
};

use super::outage::{LAYOUTS, MASTERS, Outage, from, newest, overwriting};
use crate::support::sample::sample;

#[tokio::test(start_paused = true)]
async fn the_survivor_of_three_keeps_all_objects_and_old_members_join_again() {
    for layout in sample(LAYOUTS) {
        let mut outage = Outage::new(layout);
        outage.write_map("before");
        outage.lose_two();
        outage.finish(newest()).await.says("restores master01:etcd");
        assert_eq!(outage.voters(), 1);
        outage.write_map("later");

        outage.fix(&MASTERS[1..], |host| Fault::HostDown { host });
        assert!(outage.desk.blocking().await.iter().any(|finding| finding.code == Code::RestoreOldMember));
        outage.assert_blocked(newest(), "etcd has quorum on master02, master03").await;
        outage.finish(overwriting(newest())).await.says("continues the restore");
        assert_eq!(outage.voters(), 3);
        assert_eq!(outage.maps(), ["before", "later"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopped_survivor_has_only_the_writes_that_it_received() {
    for layout in LAYOUTS {
        let mut outage = Outage::new(layout);
        outage.write_map("received");
        outage.strike(&["master03"], |host| Fault::MemberDown { host });
        outage.write_map("missed");
        outage.strike(&MASTERS[..2], |host| Fault::HostDown { host });
        outage.finish(newest()).await.says("restores master03:/var/lib/etcd/member");
        assert_eq!(outage.maps(), ["received"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_brings_back_all_masters_after_their_data_is_destroyed() {
    for layout in sample(LAYOUTS) {
        let mut outage = Outage::new(layout);
        outage.write_map("saved");
        let file = outage.save_here(&outage.snapshot());
        outage.write_map("newer");
        outage.lose_all_data();
        outage.finish(from(file)).await;
        assert_eq!(outage.voters(), 3);
        assert_eq!(outage.maps(), ["saved"]);
        assert_eq!(outage.desk.blocking().await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn empty_hosts_take_the_places_of_the_lost_masters() {
    for layout in sample(&LAYOUTS[..2]) {
        let mut outage = Outage::with_empty_hosts(layout, 2);
        outage.lose_two();
        let next = outage.finish(newest()).await.then.unwrap();
        outage.finish(next).await;
        assert_eq!(outage.voters(), 3);
        assert!(outage.objects(|store| store.nodes.keys().all(|node| !node.starts_with("master02"))));
    }
}

#[tokio::test(start_paused = true)]
async fn a_master_that_is_to_be_removed_stops_too() {
    let mut outage = Outage::new("kubeadm");
    outage.strike(&MASTERS[1..], |host| Fault::DataLost { host });
    let masters = &mut Arc::make_mut(&mut outage.file).masters;
    masters.remove.extend(masters.keep.pop().map(|node| Node { role: Role::Removed, ..node }));
    let told = outage.finish(newest()).await;
    assert!(told.operations.contains(&"master03: stop kube-apiserver".into()));
}

#[tokio::test(start_paused = true)]
async fn a_half_added_master_gets_only_its_etcd_back() {
    let mut outage = Outage::with_empty_hosts("etcd-3.4", 1);
    assert_eq!(outage.desk.add().await.outcome, Outcome::Done);
    outage.lose_two();
    outage.finish(newest()).await;
    assert_eq!(outage.voters(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_second_restore_raises_the_revision_although_the_data_of_the_first_is_gone() {
    let mut outage = Outage::new("kubeadm");
    outage.save_on("master01", outage.snapshot());
    for _ in 0..2 {
        outage.lose_all_data();
        outage.finish(newest()).await;
        // More writes than the clock allows for, as if that of the next machine were slow.
        outage
            .desk
            .practice
            .with(|world| world.etcd.clusters.values_mut().for_each(|etcd| etcd.store.revision += 50_000_000));
    }
}

#[tokio::test(start_paused = true)]
async fn each_question_fits_the_smallest_terminal() {
    for layout in sample(["kubeadm", "etcd-3.3"]) {
        let mut outage = Outage::new(layout);
        outage.style = Style::Prompts(Pace::Quick);
        outage.lose_two();
        outage
            .finish(Restore::default())
            .await
            .says("powered off: master02 and master03?")
            .says("pods not in the restored data");
        outage.fix(&MASTERS[1..], |host| Fault::HostDown { host });
        outage.finish(Restore::default()).await.says("a separate quorum");
    }
}
