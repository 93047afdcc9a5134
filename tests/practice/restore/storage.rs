//! etcd's data directory has a different path on the host than in its container.

use std::{path::Path, sync::Arc, time::Duration};

use banister::{
    cluster::Layouts,
    guard::Replacement,
    inspect::Code,
    practice::Fault,
    remote::{Do, op::RestoreOp, script::processes::Program},
};

use super::{
    guard::assert_op_is_refused,
    outage::{Outage, from, overwriting},
};

const STALE: &str = "/var/lib/etcd";
const USED: &str = "/var/lib/etcd-new";

fn edit(outage: &Outage, place: &str, old: &str, new: &str) {
    let text = outage.desk.practice.read_text(place).unwrap();
    assert!(text.contains(old), "{text}");
    outage.desk.practice.write_text(place, &text.replace(old, new)).unwrap();
}

/// As after a manual restore on master02, which changed only the `hostPath` and left the old directory behind.
fn with_moved_data() -> Outage {
    let outage = Outage::new("kubeadm");
    outage.strike(&["master02"], |host| Fault::MemberDown { host });
    outage.desk.host("master02", |host| host.files.copy(STALE.as_ref(), USED.as_ref(), None).unwrap());
    edit(
        &outage,
        "master02:/etc/kubernetes/manifests/etcd.yaml",
        &format!(" path: {STALE}"),
        &format!(" path: {USED}"),
    );
    outage.fix(&["master02"], |host| Fault::MemberDown { host });
    outage.desk.practice.pass(Duration::from_mins(1));
    outage
}

fn name_stale_directory(outage: &mut Outage) {
    let mut keys = outage.file.layouts.keys().clone();
    keys.etcd.data = Some(STALE.into());
    Arc::make_mut(&mut outage.file).layouts = Layouts::new(keys);
    outage.desk.practice.cluster = outage.file.clone();
}

async fn advice(outage: &Outage) -> Vec<String> {
    let checked = outage.desk.look().await;
    let found = checked.observed.findings.iter().filter(|finding| finding.code == Code::EtcdDataElsewhere);
    found.map(|finding| finding.fix.clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_moved_host_path_needs_no_setting() {
    let mut outage = with_moved_data();
    assert_eq!(advice(&outage).await, [""; 0]);
    let file = outage.save_here(&outage.snapshot());
    outage.finish(overwriting(from(file))).await;
    assert_eq!(outage.voters(), 3);
    let entries =
        outage.desk.host("master02", |host| [STALE, USED].map(|dir| host.files.children(Path::new(dir)).len()));
    assert_eq!(entries, [1, 2], "the old data is kept in the directory that etcd uses");
}

#[tokio::test(start_paused = true)]
async fn a_stale_directory_in_the_cluster_file_blocks_before_anything_stops() {
    let mut outage = with_moved_data();
    name_stale_directory(&mut outage);
    assert!(advice(&outage).await[0].contains("etcd's data is in /var/lib/etcd-new."));
    let file = outage.save_here(&outage.snapshot());
    outage.assert_blocked(overwriting(from(file)), "etcd's data directory is /var/lib/etcd-new").await;
}

#[tokio::test(start_paused = true)]
async fn a_unit_that_would_start_on_a_different_directory_blocks() {
    let mut outage = Outage::new("etcd-3.4");
    edit(&outage, "master02:/etc/etcd/etcd.conf", STALE, USED);
    let file = outage.save_here(&outage.snapshot());
    outage.assert_blocked(overwriting(from(file)), "etcd's data directory is /var/lib/etcd-new").await;
}

#[tokio::test(start_paused = true)]
async fn the_guard_refuses_a_directory_that_etcd_does_not_use() {
    let mut outage = with_moved_data();
    name_stale_directory(&mut outage);
    let stops = RestoreOp::EndProcess { program: Program::Etcd, pid: 0, start: 0 }.into();
    let moves = Do::MoveToBackup { path: Path::new(STALE).join("member"), backup: Path::new(STALE).join("old") };
    for op in [stops, moves] {
        let restore = Replacement::Restore { restored: 1, ends_quorum: true };
        assert_op_is_refused(&outage, "etcd's data directory is /var/lib/etcd-new", restore, &op).await;
    }
}
