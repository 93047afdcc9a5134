//! A client fills etcd until its NOSPACE alarm, while another one keeps writing.

use std::time::Duration;

use crate::{
    banister::Desk,
    hosts::{Host, Lab, say, wait_for},
    writer::{self, Writer},
};

pub const DEFRAG: [&str; 6] = ["defrag", "--watch", "2", "--no-tui", "--auto-approve", "disruptive"];

const QUOTA: u64 = 32 << 20;

fn set_quota(lab: &Lab, desk: &Desk, members: &[&Host]) {
    let flag = format!("--quota-backend-bytes={QUOTA}");
    let in_pod = format!("sed -i '/^    - etcd$/a\\    - {flag}' /etc/kubernetes/manifests/etcd.yaml");
    let in_unit = format!("sed -i 's/--metrics basic/& {flag}/' /etc/etcd/etcd.conf; systemctl restart etcd");
    for host in members {
        lab.on(&host.name, &format!("if [ -f /etc/etcd/etcd.conf ]; then {in_unit}; else {in_pod}; fi"));
    }
    wait_for("the new quota", Duration::from_mins(4), || {
        let ran = desk.run(&["check", "-o", "prometheus"], &lab.cluster_file());
        let is_quota =
            |line: &&str| line.starts_with("banister_etcd_quota_bytes") && line.ends_with(&format!(" {QUOTA}"));
        if ran.code == Some(0) && ran.said.lines().filter(is_quota).count() == members.len() {
            Ok(())
        } else {
            Err(ran.last())
        }
    });
}

/// All masters of the lab are members.
pub fn repairs_a_full_etcd(lab: &Lab, desk: &Desk) {
    let file = lab.cluster_file();
    let members = lab.all_masters();
    set_quota(lab, desk, &members);
    let writer = Writer::start(lab);
    writer::fill(lab);
    desk.run(&["check"], &file).with_code(4).saying("NOSPACE").saying("`banister defrag`");

    let killed = desk.until(&DEFRAG, &file, |line| line.contains("defrag.members: action 1/") && line.contains("done"));
    assert_eq!(killed.code, None, "{}", killed.last());
    killed.saying("[etcd] example.com/reports");
    let ran = desk.run(&DEFRAG, &file).with_code(0).saying("backup.snapshot: already done").saying(": hash ");
    assert!(ran.said.matches("| defragmenting ").count() < members.len(), "{}", ran.last());

    writer.goes_on(5);
    writer.end().assert_on_each(lab, &members);
    assert_eq!(lab.lab(["etcdctl", "alarm", "list"]).trim(), "");
    for host in &members {
        // bbolt reserves up to 16 MiB after the data.
        let size: u64 = lab.on(&host.name, "stat -c %s /var/lib/etcd/member/snap/db").trim().parse().expect("a size");
        assert!(size < QUOTA, "{}: {size}", host.name);
    }
    desk.run(&DEFRAG, &file).with_code(0).saying("nothing to do");
    desk.run(&["check", "--db-percent", "1,2"], &file).with_code(4).saying("% of its quota");
    say("a full etcd was repaired");
}

#[test]
#[ignore = "on request"]
fn with_etcd_3_4() {
    repairs_a_full_etcd(&Lab::fresh(&["--etcd", "3.4.23", "--bare", "0", "--workers", "0"]), &Desk::new());
}

fn on_kubeadm(version: &str) {
    let lab = Lab::fresh(&["--kubeadm", "--kubernetes", version, "--bare", "0", "--workers", "0"]);
    repairs_a_full_etcd(&lab, &Desk::new());
    assert!(lab.lab(["kubectl", "create", "configmap", "after-defrag"]).contains("created"));
}

#[test]
#[ignore = "release tier"]
fn with_kubeadm() {
    on_kubeadm("1.36");
}

#[test]
#[ignore = "on request"]
fn with_etcd_3_7() {
    on_kubeadm("1.37");
}

/// A removal needs writes, so the other two members are defragmented first.
#[test]
#[ignore = "release tier"]
fn with_a_dead_master() {
    let lab = Lab::fresh(&["--etcd", "3.5.16", "--bare", "0", "--workers", "0"]);
    let desk = Desk::new();
    set_quota(&lab, &desk, &lab.all_masters());
    writer::fill(&lab);
    lab.lab(["kill", "master03"]);
    desk.run(&DEFRAG, &lab.cluster_file()).with_code(0).saying("master03 was down and was not defragmented");
    for host in &lab.masters[..2] {
        assert_eq!(lab.etcdctl_on(host, &["alarm", "list"]).trim(), "");
        assert_eq!(lab.etcdctl_on(host, &["put", "/after-defrag", &host.name]).trim(), "OK");
    }
}
