//! Restores on masters that have only etcd.

use super::judge::{BOTH_OFF, Data, etcdctl, restore, snapshot};
use crate::{banister::Desk, hosts::Lab, results::Processes};

const SUMS: &str = "find . -type f -exec sha256sum {} + | sort";

fn bad_snapshots_stop_nothing(lab: &Lab, desk: &Desk) {
    let good = std::fs::read(snapshot(lab, desk)).expect("the snapshot");
    let before = Processes::of(lab, &lab.masters);
    let mut damaged = good.clone();
    damaged[good.len() - 40] ^= 1;
    let path = desk.path().join("bad.db").display().to_string();
    for (bytes, why) in
        [(&good[..good.len() / 2], "truncated"), (&damaged, "checksum is wrong"), (&[7; 9000], "not an etcd snapshot")]
    {
        std::fs::write(&path, bytes).expect("a file");
        restore(lab, desk, &["--overwrite-etcd", "--snapshot", &path]).with_code(4).saying(why);
    }
    lab.on("master02", "{ cat /var/lib/etcd/member/snap/db; printf %32s; } >/tmp/bad.db");
    restore(lab, desk, &["--overwrite-etcd", "--snapshot", "master02:/tmp/bad.db"])
        .with_code(1)
        .saying("checksum is wrong");

    lab.on("master01", "mkdir -p /root/backup; mount -t tmpfs -o size=1m full /root/backup");
    restore(lab, desk, &["--overwrite-etcd"]).with_code(4).saying("but the restore needs");
    lab.on("master01", "umount /root/backup");

    std::fs::write(&path, good).expect("a file");
    etcdctl(lab, &lab.masters[0], "put /later yes");
    restore(lab, desk, &["--snapshot", &path]).with_code(4).saying("etcd has quorum");
    assert_eq!(before, Processes::of(lab, &lab.masters));
}

fn story(version: &str) {
    let lab = Lab::fresh(&["--etcd", version, "--bare", "0", "--workers", "0"]);
    let desk = Desk::new();
    let first = &lab.masters[0];
    bad_snapshots_stop_nothing(&lab, &desk);

    let data = Data::on(&lab, first);
    for master in &lab.masters {
        lab.on(&master.name, "systemctl stop etcd");
    }
    restore(&lab, &desk, &[]).with_code(4).saying("no restore is needed");
    let older = desk.path().join("by-hand.db").display().to_string();
    let plan = desk.run(&["restore", "--no-tui", "--overwrite-etcd", "--snapshot", &older], &lab.cluster_file());
    plan.with_code(3).saying("NOT the newest").saying("will be lost (1): /later");

    let only_copy = lab.on("master01", &format!("cd /var/lib/etcd/member; {SUMS}"));
    for lost in &lab.masters[1..] {
        lab.lab(["kill", &lost.name]);
    }
    let ran = restore(&lab, &desk, &BOTH_OFF).with_code(0);
    assert!(!ran.said.contains("write-ahead log cannot"), "{}", ran.said);
    assert_eq!(lab.on("master01", &format!("cd /var/lib/etcd/member.before-*; {SUMS}")), only_copy);
    data.assert_restored_on(&lab, &lab.masters[..1]);

    for lost in &lab.masters[1..] {
        lab.lab(["start", &lost.name]);
    }
    etcdctl(&lab, &lab.masters[1], "--dial-timeout 60s --command-timeout 60s put /of-old-members yes");
    restore(&lab, &desk, &[]).with_code(4).saying("etcd has quorum");
    restore(&lab, &desk, &["--overwrite-etcd"]).with_code(0);
    data.assert_restored_on(&lab, &lab.masters);
    assert_eq!(etcdctl(&lab, &lab.masters[1], "get /of-old-members"), "");
    lab.lab(["check-etcd", "3"]);

    // Both were learners first, and count as voters all the same.
    for master in &lab.masters {
        lab.on(&master.name, "systemctl stop etcd");
    }
    restore(&lab, &desk, &[]).with_code(4).saying("3 of 3 voters have their data");
}

/// Its tools cannot raise the revision.
#[test]
#[ignore = "release tier"]
fn a_stopped_member_of_3_4_is_restored_and_the_old_ones_return() {
    story("3.4.23");
}

#[test]
#[ignore = "on request"]
fn the_same_with_3_3_and_3_5() {
    story("3.3.25");
    story("3.5.16");
}
