//! Which source is used, and which is refused.

use std::{sync::Arc, time::Duration};

use banister::{
    cluster::HostName,
    engine::Outcome,
    inspect::restore::read_revision,
    practice::{
        Fault,
        etcd::database::{Database, with_sum},
    },
    procedures::Task,
    remote::op::Owner,
};

use super::{
    outage::{LAYOUTS, MAPS, MASTERS, Outage, from, newest, overwriting},
    referee::DATA,
};

const PAGE: usize = 4096;

#[tokio::test(start_paused = true)]
async fn the_newest_whole_source_of_this_cluster_wins() {
    let mut outage = Outage::new("kubeadm");
    outage.strike(&["master01"], |host| Fault::MemberDown { host });
    outage.desk.practice.pass(Duration::from_secs(5));
    for (host, map) in [("master01", "first"), ("master03", "second")] {
        outage.write_map(map);
        outage.save_on(host, outage.snapshot());
    }
    let foreign = Outage::new("kubeadm");
    (0..9).for_each(|_| foreign.write_map("foreign"));
    outage.save_on("master02", foreign.snapshot());
    outage.strike(&MASTERS[1..], |host| Fault::DataLost { host });
    let told = outage.finish(newest()).await;
    told.says("restores master03:/var/backups/etcd.db, the newest of 3 sources").says("its CA is different");
    assert_eq!(outage.maps(), ["first", "second"]);
}

#[tokio::test(start_paused = true)]
async fn an_older_source_names_the_objects_that_it_loses() {
    for is_running in [true, false] {
        let mut outage = Outage::new("kubeadm");
        outage.write_map("changed");
        outage.write_map("deleted");
        let old = outage.save_on("master01", outage.snapshot());
        outage.write_map("changed");
        outage.write_map("created");
        outage.objects(|store| store.remove(&format!("{MAPS}/deleted")));
        outage.lose_two();
        if !is_running {
            outage.strike(&["master01"], |host| Fault::MemberDown { host });
        }
        let told = outage.finish(from(old)).await;
        told.says("NOT the newest")
            .says("will be lost (1): configmaps/shop/created; will revert (1): configmaps/shop/changed");
        // A running member does not tell its deletions.
        assert!(is_running || told.text.contains("will reappear (1): configmaps/shop/deleted"), "{}", told.text);
        assert_eq!(outage.maps(), ["changed", "deleted"]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_etcd_that_has_started_empty_is_no_source_even_with_a_higher_revision() {
    for layout in &LAYOUTS[..2] {
        let mut outage = Outage::new(layout);
        outage.write_map("saved");
        outage.save_on("master02", outage.snapshot());
        outage.lose_all_data();
        outage.fix(&MASTERS, |host| Fault::DataLost { host });
        (0..99).for_each(|_| outage.write_map("junk"));
        assert_eq!(outage.maps(), ["junk"]);
        outage.assert_blocked(newest(), "--overwrite-etcd").await;
        outage.finish(overwriting(newest())).await.says("etcd has started empty here");
        assert_eq!(outage.maps(), ["saved"]);
    }
}

fn flipped(mut snapshot: Vec<u8>) -> Vec<u8> {
    let at = memchr::memmem::find(&snapshot, b"of practice").unwrap();
    snapshot[at] ^= 1;
    snapshot
}

#[tokio::test(start_paused = true)]
async fn a_bad_snapshot_is_refused_before_anything_changes() {
    let mut outage = Outage::new("kubeadm");
    let good = outage.snapshot();
    let mut endless = Database::parse(&good).unwrap();
    endless.store.compacted = i64::MAX - 5;
    outage.lose_two();
    for (bytes, reason) in [
        (good[..good.len() / 2].to_vec(), "it is truncated"),
        (good[..good.len() - 32].to_vec(), "it has no trailing checksum"),
        (Vec::new(), "it is truncated"),
        (vec![b'x'; good.len()], "it is not an etcd snapshot"),
        (Outage::new("kubeadm").snapshot(), "it belongs to another cluster"),
        (endless.snapshot(), "it is damaged"),
    ] {
        let reason = format!("cannot be restored: {reason}");
        outage.assert_blocked(from(outage.save_here(&bytes)), &reason).await;
        outage.assert_blocked(from(outage.save_on("master01", bytes)), &reason).await;
    }
    outage.assert_blocked(from(outage.save_here(&flipped(good))), "its checksum is wrong").await;
    outage.assert_blocked(from(outage.desk.home.path().join("none.db")), "No such file").await;
    outage.assert_blocked(from(outage.desk.home.path()), "it is not a file").await;
    outage.assert_blocked(from("master01:/root/none.db"), "it does not exist").await;
}

#[tokio::test(start_paused = true)]
async fn a_wrong_checksum_on_a_host_shows_before_anything_stops() {
    let mut outage = Outage::new("etcd-3.4");
    let damaged = outage.save_on("master01", flipped(outage.snapshot()));
    outage.lose_two();
    let before = outage.processes();
    outage.run(Task::whole(from(damaged))).await.ends(Outcome::Failed).says("its checksum is wrong");
    assert_eq!(before, outage.processes());
}

/// Changes each field in the headers of the pages and of their first elements. Small numbers make loops of pages.
fn mutations(file: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let places = (0..file.len()).step_by(PAGE).flat_map(|page| (page..page + 64).step_by(2));
    places.flat_map(move |at| {
        [0, u16::MAX, u16::try_from(at / PAGE).unwrap()].map(|number| {
            let mut changed = file.to_vec();
            changed[at..at + 2].copy_from_slice(&number.to_le_bytes());
            changed
        })
    })
}

#[tokio::test(start_paused = true)]
async fn a_mutated_database_is_read_or_refused() {
    let mut outage = Outage::new("kubeadm");
    let file = Database::parse(&outage.snapshot()).unwrap().file();
    outage.lose_two();
    Arc::make_mut(&mut outage.file).workers.clear();
    let session = outage.session();
    let checked = session.check().await;
    let mut refused = 0;
    for (number, changed) in mutations(&file).enumerate() {
        if number % 41 == 0 {
            let task = Task::whole(from(outage.save_here(&with_sum(changed.clone()))));
            let start = Box::pin(session.start(&task, checked.clone())).await;
            assert!(
                start.prepared.is_some() || start.checked.observed.blocking()[0].what.contains("cannot be restored")
            );
        }
        let path = format!("{DATA}/member/snap/db");
        outage
            .desk
            .host("master01", |host| host.files.put(path.as_ref(), changed.into(), 0o600, Owner::root()))
            .unwrap();
        refused +=
            usize::from(read_revision(&outage.desk.reader(), &HostName::new("master01"), DATA.as_ref()).await.is_err());
    }
    assert!(refused > 50, "{refused}");
}
