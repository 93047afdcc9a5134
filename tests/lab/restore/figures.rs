//! The time of a restore beside that of a script, and its memory. No time is judged.

use std::time::Instant;

use super::judge::{BOTH_OFF, Data, RESTORE, wait_for_api};
use crate::{
    banister::Desk,
    hosts::{Lab, say},
};

/// The commands of an expert, without any check.
const BY_HAND: &str = r"set -e
cd /etc/kubernetes
cp /proc/$(pidof etcd)/root/usr/local/bin/etcd{ctl,utl} /root
/root/etcdctl --cacert pki/etcd/ca.crt --cert pki/etcd/peer.crt --key pki/etcd/peer.key snapshot save /root/etcd.db
mkdir /root/stopped
mv manifests/* /root/stopped
while crictl ps --name 'etcd|kube-(apiserver|scheduler|controller)' -q | grep -q .; do sleep 1; done
mv /var/lib/etcd /var/lib/etcd.old
/root/etcdutl snapshot restore /root/etcd.db --data-dir /var/lib/etcd --name master01 --initial-cluster master01=$peer \
  --initial-advertise-peer-urls $peer --initial-cluster-token by-hand --bump-revision 1000000000 --mark-compacted
mv /root/stopped/* manifests";

fn without_two_masters() -> Lab {
    let lab = Lab::fresh(&["--kubeadm", "--bare", "0", "--workers", "1"]);
    for lost in &lab.masters[1..] {
        lab.lab(["kill", &lost.name]);
    }
    lab
}

#[test]
#[ignore = "two more clusters; tests/lab/run --all-faults"]
fn a_restore_beside_a_script() {
    let by_hand = {
        let lab = without_two_masters();
        let began = Instant::now();
        lab.on("master01", &format!("peer=https://{}:2380\n{BY_HAND}", lab.masters[0].address));
        wait_for_api(&lab, &lab.masters[0]);
        began.elapsed()
    };
    let lab = without_two_masters();
    let ran = Desk::new()
        .until(&[&RESTORE[..], &BOTH_OFF].concat(), &lab.cluster_file(), |line| line.contains("the API responds on"));
    let took = ran.saying("the API responds on").took;
    say(format!("until the API answers: banister {took:.1?}, the script {by_hand:.1?}"));
}

/// Runs a command, and checks its progress lines and the peak of its memory.
fn assert_streams(lab: &Lab, desk: &Desk, command: &[&str]) {
    let mut peak_kib = 0;
    let ran = desk.until_limited(command, &lab.cluster_file(), None, |_, pid| {
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
        let peak =
            status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim_end_matches("kB").trim().parse().ok());
        peak_kib = peak.unwrap_or(peak_kib);
        false
    });
    ran.with_code(0).saying("MiB/s");
    say(format!("peak memory: {} MB", peak_kib * 1024 / 1_000_000));
    assert!((1..100_000_000_u64 / 1024).contains(&peak_kib), "{peak_kib} KiB");
}

#[test]
#[ignore = "needs 12 GB of disk; tests/lab/run --all-faults"]
fn two_gibibytes_need_little_memory() {
    let lab = Lab::fresh(&["--etcd", "3.5.16", "--masters", "1", "--bare", "0", "--workers", "0"]);
    let fill = r"set -e
        mkdir -p /etc/systemd/system/etcd.service.d
        printf '[Service]\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=8000000000\n' >/etc/systemd/system/etcd.service.d/quota.conf
        systemctl daemon-reload; systemctl restart etcd
        head -c 1400K /dev/urandom >/tmp/value; cd /etc/etcd/ssl
        for n in $(seq 1500); do
          etcdctl --endpoints https://127.0.0.1:2379 --command-timeout 60s --cacert ca.crt --cert client.crt --key client.key put /large/$n </tmp/value
        done";
    lab.on("master01", fill);
    let desk = Desk::new();
    let data = Data::on(&lab, &lab.masters[0]);
    assert_streams(&lab, &desk, &["backup", "--no-tui"]);
    lab.on("master01", "systemctl stop etcd; rm -rf /var/lib/etcd/member");
    assert_streams(&lab, &desk, &RESTORE);
    data.assert_restored_on(&lab, &lab.masters);
}
