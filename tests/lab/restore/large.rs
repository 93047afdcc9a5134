//! A large database is backed up and restored as a stream.

use super::judge::{Data, RESTORE};
use crate::{
    banister::Desk,
    hosts::{Lab, say},
};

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
#[ignore = "on request: needs 12 GB of disk"]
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
