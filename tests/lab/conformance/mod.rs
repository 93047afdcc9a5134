//! Compares a practice cluster with a lab in the same state: every operation, and every call of etcd's and Kubernetes'
//! APIs that the steps make. Results and errors must be identical.
//!
//! Parts that always differ are removed first ([`norm::Norm`]). `tests/simulation.md` lists each of them with
//! its reason. A new operation without a case does not compile, or fails here ([`twin::word`]).
//!
//! Many of etcd's answers name the leader, so it may change only when a case asks for that. These labs therefore use
//! `--late-elections`: with etcd's default timeout, a leader that waits a second for a processor can be replaced.

mod balancers;
mod containers;
mod etcd;
mod files;
mod hosts;
mod kube;
mod norm;
mod packages;
mod restore;
mod snapshots;
mod trees;
mod twin;
mod units;
mod wire;

use banister::remote::{Do, Look, op::Owner};

use crate::hosts::{Lab, say};
use twin::Twin;

#[test]
fn a_practice_cluster_answers_as_real_hosts_do() {
    let lab = Lab::without_applications(&["--kube", "--late-elections", "--workers", "1"]);
    compared(async {
        let mut twin = Twin::of(&lab, "etcd-3.4", true).await;
        say("files");
        files::all(&mut twin).await;
        say("trees");
        trees::all(&mut twin).await;
        say("hosts");
        hosts::all(&mut twin).await;
        say("units");
        units::all(&mut twin).await;
        say("balancers");
        balancers::all(&mut twin).await;
        say("packages");
        packages::all(&mut twin).await;
        say("snapshots");
        snapshots::all(&mut twin).await;
        restore::all(&mut twin).await;
        say("wire");
        wire::all(&mut twin).await;
        say("etcd");
        etcd::all(&mut twin, true).await;
        say("kube");
        kube::all(&mut twin).await;
        say("containers");
        containers::all(&mut twin).await;
        (twin.untried(), twin)
    });
}

/// Compares the API and the tools of an etcd version.
fn of_etcd(version: &str, scenario: &str, learners: bool) {
    let lab = Lab::fresh(&["--etcd", version, "--late-elections", "--workers", "1"]);
    compared(async {
        let mut twin = Twin::of(&lab, scenario, false).await;
        twin.op("its etcd", "master01", Look::EtcdVersion { bin: "/usr/local/bin".into() }).await;
        let dir = Do::MakeDir { path: twin::DIR.into(), mode: 0o755, owner: Owner::root() };
        twin.op("a directory", "master01", dir).await;
        say("snapshots");
        snapshots::all(&mut twin).await;
        restore::all(&mut twin).await;
        say("etcd");
        etcd::all(&mut twin, learners).await;
        (Vec::new(), twin)
    });
}

#[test]
fn practice_answers_as_etcd_3_3_does() {
    of_etcd("3.3.25", "etcd-3.3", false);
}

#[test]
fn practice_answers_as_etcd_3_5_does() {
    of_etcd("3.5.16", "etcd-3.5", true);
}

/// Asks the cases; nothing may differ.
fn compared(cases: impl Future<Output = (Vec<String>, Twin)>) {
    let began = std::time::Instant::now();
    let (mut missing, twin) = tokio::runtime::Runtime::new().expect("a runtime").block_on(cases);
    say(format!("{} cases in {:.0} s", twin.cases, began.elapsed().as_secs_f64()));
    missing.extend_from_slice(twin.differences());
    assert!(missing.is_empty(), "practice is not as the lab is:\n\n{}", missing.join("\n\n"));
}
