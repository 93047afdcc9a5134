//! Which outages run on which clusters. A single master has a backup; three masters have only each other.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Duration,
};

use super::{
    bench::Bench,
    score::{Trial, assert_no_new_miss},
};
use crate::{
    banister::BINARY,
    hosts::{Lab, say, wait_for},
};

const PKI: &str = "/etc/kubernetes/pki";

fn cluster(kind: &str, masters: &str) -> Bench {
    Bench::new(Lab::fresh(&[kind, "--masters", masters, "--bare", "0", "--workers", "0"]))
}

/// The masters take turns, unless an outage begins with `HOST@`.
pub(super) fn run(bench: &Bench, outages: &[String]) -> Vec<Trial> {
    let usual = bench.check_with(BINARY);
    say(format!("findings of the healthy cluster: {:?}", usual.iter().map(|one| &one["code"]).collect::<Vec<_>>()));
    let mut trials = Vec::new();
    for (outage, master) in outages.iter().zip(bench.lab.masters.iter().cycle()) {
        let (host, outage) = outage.split_once('@').unwrap_or((&master.name, outage));
        let trial = bench.try_outage(host, outage, &usual);
        if !trial.wrong.is_empty() {
            bench.call(host, "reset");
            assert_eq!(bench.judge(host, Duration::from_mins(2)), "", "the cluster stays broken after {trial}");
        }
        trials.push(trial);
    }
    trials
}

/// The numbers of outages to draw.
struct Sample {
    quick: usize,
    pairs: usize,
    rebooted: usize,
    slow: usize,
}

impl Sample {
    /// A trial on three masters takes three times as long.
    const ONE_MASTER: Self = Self { quick: 115, pairs: 20, rebooted: 2, slow: 3 };
    const THREE_MASTERS: Self = Self { quick: 40, pairs: 5, rebooted: 1, slow: 3 };

    /// `BANISTER_OUTAGES_SEED` draws a different sample.
    fn draw(&self, bench: &Bench) -> Vec<String> {
        let seed = std::env::var("BANISTER_OUTAGES_SEED").unwrap_or_default();
        let last = &bench.lab.masters[bench.lab.masters.len() - 1].name;
        let listed = bench.call(last, "list_faults");
        let shuffled = |cost: &str| {
            let mut faults: Vec<_> = listed.lines().filter_map(|line| line.strip_prefix(cost)).collect();
            faults.sort_by_key(|fault| {
                let mut hasher = DefaultHasher::new();
                (&seed, last, fault).hash(&mut hasher);
                hasher.finish()
            });
            faults
        };
        let quick = shuffled("quick ");
        let target = |fault: &str| fault.split([':', '.']).nth(1).map(str::to_owned);
        // Signing needs the files that the first fault of a pair can have destroyed.
        let pairs =
            quick.rchunks_exact(2).filter(|two| target(two[0]) != target(two[1]) && !two[1].starts_with("drop"));
        let mut outages: Vec<_> = quick.iter().take(self.quick).map(ToString::to_string).collect();
        outages.extend(pairs.take(self.pairs).map(|two| two.join("+")));
        outages.extend(quick.iter().rev().take(self.rebooted).map(|fault| format!("{fault}+reboot")));
        outages.extend(shuffled("slow ").iter().take(self.slow).map(ToString::to_string));
        outages
    }

    fn run_on(&self, bench: &Bench) {
        if bench.lab.masters.len() == 1 {
            bench.back_up();
        }
        assert_no_new_miss(&bench.lab, &run(bench, &self.draw(bench)));
    }
}

#[test]
#[ignore = "release tier"]
fn a_seeded_sample() {
    let bench = cluster("--kubeadm", "1");
    assert_eq!(bench.check_with(BINARY), [""; 0]);
    Sample { quick: 8, pairs: 2, rebooted: 0, slow: 0 }.run_on(&bench);
}

#[test]
#[ignore = "on request"]
fn generated_on_one_kubeadm_master() {
    Sample::ONE_MASTER.run_on(&cluster("--kubeadm", "1"));
}

#[test]
#[ignore = "on request"]
fn generated_on_three_kubeadm_masters() {
    Sample::THREE_MASTERS.run_on(&cluster("--kubeadm", "3"));
}

#[test]
#[ignore = "on request"]
fn generated_on_one_hand_built_master() {
    Sample::ONE_MASTER.run_on(&cluster("--kube", "1"));
}

#[test]
#[ignore = "on request"]
fn generated_on_three_hand_built_masters() {
    Sample::THREE_MASTERS.run_on(&cluster("--kube", "3"));
}

/// `BANISTER_OUTAGES` replaces the list, and then uses the lab that is up. An example is
/// `backup delete:/etc/kubernetes/pki/sa.key+reboot`.
fn chosen(masters: &str, outages: Vec<String>) -> (Bench, Vec<String>) {
    match std::env::var("BANISTER_OUTAGES") {
        Ok(list) => (Bench::new(Lab::running()), list.split_whitespace().map(str::to_owned).collect()),
        Err(_) => (cluster("--kubeadm", masters), outages),
    }
}

#[test]
#[ignore = "release tier"]
fn reported_on_one_master() {
    let (bench, outages) = chosen(
        "1",
        vec![
            format!("drop-endpoint:{PKI}/apiserver.crt"),
            format!("delete:{PKI}/apiserver.crt"),
            "delete:/etc/kubernetes/admin.conf".into(),
            "webhook:all".into(),
            "move-data:data+reboot".into(),
            "snapshot".into(),
            "zero-page:data".into(),
            "backup".into(),
            format!("remove:{PKI}"),
            "expire-all+zero-page:data".into(),
        ],
    );
    let mut trials = Vec::new();
    for outage in outages {
        match outage.as_str() {
            "backup" => bench.back_up(),
            "snapshot" => drop(bench.call("master01", "save_snapshot")),
            _ => trials.extend(run(&bench, &[outage])),
        }
    }
    assert_no_new_miss(&bench.lab, &trials);
}

#[test]
#[ignore = "release tier"]
fn reported_on_three_masters() {
    let own_key = format!("master02@foreign-key:{PKI}/sa.key+foreign-public:{PKI}/sa.pub+reboot");
    let (bench, outages) = chosen("3", vec!["master03@truncate-database:data".into(), own_key]);
    assert_no_new_miss(&bench.lab, &run(&bench, &outages));
}

#[test]
#[ignore = "on request"]
fn a_killed_repair_restarts_the_apiserver_and_ends_with_a_working_master() {
    let bench = cluster("--kubeadm", "1");
    bench.back_up();
    let apiserver = || bench.lab.on("master01", "pidof kube-apiserver");
    let before = apiserver();
    bench.call("master01", &format!("cause empty {PKI}/sa.key"));
    // The wait for the scheduler keeps the first stage running until the kill arrives.
    bench.call("master01", "cause move-manifest /etc/kubernetes/manifests/kube-scheduler.yaml");
    let repair = ["repair", "--no-tui", "--auto-approve=disruptive"];
    let file = bench.lab.cluster_file();
    let killed = bench.desk.until(&repair, &file, |line| line.contains("repair.files") && line.contains(": done"));
    assert_eq!(killed.code, None, "{}", killed.last());
    assert_eq!(apiserver(), before);

    let ran = bench.desk.run(&repair, &file);
    say(&ran.said);
    ran.with_code(0).saying("the repair is complete");
    assert_ne!(apiserver(), before);
    assert_eq!(bench.check_with(BINARY), [""; 0]);
    assert_eq!(bench.judge("master01", Duration::from_secs(12)), "");
}

#[test]
#[ignore = "on request"]
fn an_apiserver_is_verified_on_the_port_that_it_returns_to() {
    let bench = cluster("--kubeadm", "1");
    let edit = "sed -i 's/--secure-port=.*/--secure-port=8081/' /etc/kubernetes/manifests/kube-apiserver.yaml";
    bench.lab.on("master01", edit);
    super::proof::await_finding(&bench, "config.changed", "--secure-port is 8081");
    let repair = ["repair", "--no-tui", "--auto-approve=all"];
    bench.desk.run(&repair, &bench.lab.cluster_file()).with_code(0).saying("the repair is complete");
    assert_eq!(bench.judge("master01", Duration::from_secs(12)), "");
}

#[test]
#[ignore = "on request"]
fn the_last_of_three_masters_has_expired_certificates() {
    repair_the_last_master(["expire"]);
}

#[test]
#[ignore = "on request"]
fn the_last_of_three_masters_has_expired_cas() {
    let bench = repair_the_last_master(["expire", "--cas"]);
    let apply = ["apply", "--no-tui", "--auto-approve=all", "--powered-off=master02,master03"];
    bench.desk.run(&apply, &bench.lab.cluster_file()).with_code(0);
    let rollout = "-n kube-system rollout status daemonset/kube-proxy --timeout=5s";
    wait_for("the restart of kube-proxy", Duration::from_mins(3), || {
        let said = bench.lab.on("master01", &format!("{} {rollout} 2>&1 || true", crate::renew::KUBECTL));
        if said.contains("successfully rolled out") { Ok(()) } else { Err(said) }
    });
}

fn repair_the_last_master<const N: usize>(expire: [&str; N]) -> Bench {
    let bench = cluster("--kubeadm", "3");
    let lab = &bench.lab;
    lab.lab(expire);
    lab.lab(["kill", "master02"]);
    lab.lab(["kill", "master03"]);
    let repair = ["repair", "--no-tui", "--auto-approve=all", "--powered-off=master02,master03"];
    let ran = bench.desk.run(&repair, &lab.cluster_file());
    say(&ran.said);
    ran.with_code(0).saying("the repair is complete");
    // The judge's own credential has expired with the others, and the lost nodes take a while to become NotReady.
    bench.call("master01", "cp /etc/kubernetes/admin.conf $STATE");
    wait_for("a working master", Duration::from_mins(2), || {
        let wrong = bench.call("master01", "judge 1");
        if wrong.is_empty() { Ok(()) } else { Err(wrong) }
    });
    bench
}
