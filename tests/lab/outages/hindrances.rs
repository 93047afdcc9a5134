//! Firewalls and limits that keep running components from working.

use std::time::{Duration, Instant};

use regex::Regex;
use serde_json::Value;

use super::bench::Bench;
use crate::{
    banister::BINARY,
    hosts::{say, wait_for},
};

const ETCD_CGROUP: &str =
    r"cd /sys/fs/cgroup/cpu$(sed -n 's/^[0-9]*:cpu\(,cpuacct\)\?://p' /proc/$(pidof -s etcd)/cgroup)";

/// Runs a line on all masters when the test ends.
struct Cleanup<'a>(&'a Bench, String);

impl Drop for Cleanup<'_> {
    fn drop(&mut self) {
        for master in &self.0.lab.masters {
            self.0.lab.try_on(&master.name, &self.1);
        }
    }
}

fn on_masters(bench: &Bench, line: &str) -> Vec<String> {
    bench.lab.masters.iter().map(|master| bench.lab.on(&master.name, line)).collect()
}

/// The first finding once it has this code, and the time of that check.
fn first_finding(bench: &Bench, code: &str) -> (Value, Duration) {
    wait_for(code, Duration::from_secs(40), || {
        let began = Instant::now();
        let all = bench.check_with(BINARY);
        say(format!("{:?}: {}", began.elapsed(), Value::from(all.clone())));
        let first = all.first().filter(|one| one["code"] == code).cloned();
        first.map(|one| (one, began.elapsed())).ok_or_else(|| format!("{all:?}"))
    })
}

fn commands(finding: &Value) -> Vec<String> {
    let pattern = Regex::new("run `([^`]+)`").expect("a pattern");
    pattern.captures_iter(finding["fix"].as_str().expect("a fix")).map(|found| found[1].to_owned()).collect()
}

fn assert_repair_is_blocked(bench: &Bench, code: &str) {
    let etcds = on_masters(bench, "pidof etcd");
    let arguments = ["repair", "--no-tui", "--auto-approve", "all"];
    let ran = bench.desk.run(&arguments, &bench.lab.cluster_file()).with_code(4).saying(code);
    assert!(!ran.said.contains("banister restore") && !ran.said.contains("Start the masters"), "{}", ran.last());
    assert_eq!(on_masters(bench, "pidof etcd"), etcds);
}

fn assert_recovers(bench: &Bench) {
    assert_eq!(bench.judge(&bench.lab.masters[0].name, Duration::from_mins(2)), "");
}

#[test]
#[ignore = "release tier"]
fn a_firewall_that_admits_only_ssh_is_named_within_ten_seconds() {
    only_ssh_is_admitted(&Bench::of_three_masters());
}

pub(super) fn only_ssh_is_admitted(bench: &Bench) {
    on_masters(bench, "iptables -S INPUT >/run/input-rules");
    let _cleanup =
        Cleanup(bench, "iptables -P INPUT ACCEPT; iptables -F INPUT; xargs -L 1 iptables </run/input-rules".into());
    on_masters(bench, "iptables -A INPUT -p tcp -m multiport --dports 22,2222 -j ACCEPT; iptables -P INPUT DROP");
    let (finding, took) = first_finding(bench, "connection.filtered");
    let what = finding["what"].as_str().expect("a text");
    assert!(
        ["master03", "iptables", "2379, 2380, 6443", "-P INPUT DROP"].iter().all(|word| what.contains(word)),
        "{what}"
    );
    assert_repair_is_blocked(bench, "connection.filtered");
    on_masters(bench, &commands(&finding)[0]);
    assert_recovers(bench);
    assert!(took < Duration::from_secs(10), "{took:?}");
}

#[test]
#[ignore = "release tier"]
fn a_rule_against_one_peer_is_found_while_the_cluster_works() {
    let bench = Bench::of_three_masters();
    let _cleanup = Cleanup(&bench, "nft delete table inet cut".into());
    let rule = format!("ip saddr {} tcp dport 2380 ct state new reject", bench.lab.masters[0].address);
    let table = format!("table inet cut {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}");
    bench.lab.on("master03", &format!("echo '{table}' | nft -f -"));
    let (finding, _) = first_finding(&bench, "connection.filtered");
    assert!(finding["host"] == "master03" && finding["severity"] == "warning", "{finding}");
    bench.lab.on("master03", &commands(&finding)[0]);
    assert!(bench.check_with(BINARY).iter().all(|one| one["code"] != "connection.filtered"));
}

#[test]
#[ignore = "release tier"]
fn a_quota_on_etcd_is_named_and_nothing_is_restarted() {
    etcd_has_a_quota(&Bench::of_three_masters());
}

pub(super) fn etcd_has_a_quota(bench: &Bench) {
    let _cleanup =
        Cleanup(bench, format!("{ETCD_CGROUP} && echo -1 >cpu.cfs_quota_us && echo 100000 >cpu.cfs_period_us"));
    on_masters(bench, &format!("{ETCD_CGROUP} && echo 1000000 >cpu.cfs_period_us && echo 1000 >cpu.cfs_quota_us"));
    let (finding, _) = first_finding(bench, "component.starved");
    assert!(finding["what"].as_str().is_some_and(|what| what.contains("limits etcd to 0.1% of one CPU")), "{finding}");
    assert_repair_is_blocked(bench, "component.starved");
    assert_eq!(commands(&finding).len(), 3, "{finding}");
    for (master, command) in bench.lab.masters.iter().zip(commands(&finding)) {
        bench.lab.on(&master.name, &command);
    }
    assert_recovers(bench);
}
