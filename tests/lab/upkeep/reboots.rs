//! The parts of the stories that reboot hosts.

use std::time::Duration;

use super::workload;
use crate::{
    hosts::wait_for,
    identity::{client::Client, story::Story},
};

const REBOOT: [&str; 1] = ["reboot"];

/// The moment at which each host's systemd started. The lab's hosts share one kernel, and so its boot ID.
fn boots(story: &Story) -> Vec<String> {
    let of = |name| story.lab.on(name, "cut -d ' ' -f 22 /proc/1/stat");
    story.lab.masters.iter().chain(&story.lab.workers).map(|host| of(&host.name)).collect()
}

pub fn hosts_that_would_not_return_are_refused(story: &Story) {
    let (lab, before) = (&story.lab, boots(story));
    lab.on("master02", "systemctl disable kubelet");
    lab.on("node01", "echo '/dev/missing /srv/data ext4 defaults 0 2' >>/etc/fstab");
    workload::set_budget(story, 3);
    story.run(&REBOOT).with_code(4).saying("would not start at boot").saying("/srv/data").saying("default/front");
    lab.on("master02", "systemctl enable kubelet");
    lab.on("node01", "sed -i /missing/d /etc/fstab");
    workload::set_budget(story, 2);
    workload::survives(story, || drop(story.run_with(&REBOOT, &["node01", "--run", "exit 7"]).with_code(1)));
    assert_eq!(boots(story), before);
}

/// kubespray itself has changed `ETCD_INITIAL_CLUSTER_STATE` since etcd started, which must not block a reboot.
pub fn only_an_edit_that_etcd_would_use_is_refused(story: &Story) {
    story.lab.on("master01", "echo ETCD_MAX_WALS=7 >>/etc/etcd.env");
    story.run(&REBOOT).with_code(4).saying("/etc/etcd.env has changed");
    story.lab.on("master01", "sed -i /MAX_WALS=7/d /etc/etcd.env");
    all_reboot(story);
}

/// Reboots all hosts. With `is_killed`, banister is killed while the first master goes down, and the command is repeated.
fn all_reboot_once(story: &Story, is_killed: bool) {
    let before = boots(story);
    let run = ["--run", "echo patched >>/root/patches.log"];
    for host in story.lab.nodes() {
        story.lab.on(&host.name, "rm -f /root/patches.log");
    }
    workload::survives(story, || {
        if is_killed {
            let is_down = |line: &str| line.contains("reboot.master") && line.contains("is shutting down");
            assert_eq!(story.until(&REBOOT, &run, is_down).code, None);
        }
        let ran = wait_for("the end of a reboot", Duration::from_mins(5), || {
            let ran = story.run_with(&REBOOT, &run);
            let is_early = is_killed && ran.code == Some(4) && ran.said.contains("may still be rebooting");
            if is_early { Err(ran.last()) } else { Ok(ran) }
        });
        ran.with_code(0);
    });
    assert!(boots(story).iter().zip(&before).all(|(now, old)| now != old));
    for host in story.lab.masters.iter().chain(&story.lab.workers) {
        assert_eq!(story.lab.on(&host.name, "cat /root/patches.log").trim(), "patched", "{}", host.name);
    }
    story.assert_healthy();
}

pub fn all_reboot(story: &Story) {
    all_reboot_once(story, false);
}

pub fn all_reboot_despite_a_crash(story: &Story) {
    all_reboot_once(story, true);
}

pub fn all_reboot_without_a_failed_request(story: &Story) {
    let client = Client::of_admin(&story.lab);
    all_reboot(story);
    assert_eq!(client.failures(), [""; 0]);
    client.assert_nothing_lost(story);
}

/// The repository has a kubelet 9.0.0.
pub fn dnf_does_not_patch_kubelet(story: &Story) {
    let version = || story.lab.on("node01", "rpm -q kubelet");
    let before = version();
    story.lab.on("node01", "sed -i /^exclude/d /etc/yum.repos.d/kubernetes.repo");
    workload::survives(story, || drop(story.run_with(&REBOOT, &["node01", "--run", "dnf -y upgrade"]).with_code(0)));
    assert_eq!(version(), before);
}

pub fn a_host_that_does_not_return_stops_the_run(story: &Story) {
    let before = boots(story);
    // Like a kernel that does not boot, this keeps sshd from starting.
    let breaks = "[ -e /root/broken ] || touch /root/broken /etc/ssh/sshd_not_to_be_run";
    let arguments = ["node01", "node02", "--timeout", "30", "--run", breaks];
    story.lab.on("node02", "touch /root/broken");
    story.run_with(&REBOOT, &arguments).with_code(1).saying("node01");
    assert_eq!(boots(story).last(), before.last());
    assert!(story.finding("node.in-maintenance", &story.file()).is_object());
    story.lab.on("node01", "rm /etc/ssh/sshd_not_to_be_run; systemctl start ssh");
    story.run_with(&REBOOT, &arguments).with_code(0);
    assert!(story.finding("node.in-maintenance", &story.file()).is_null());
}
