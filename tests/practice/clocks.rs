//! Clocks that differ block only what they endanger, and do not change what banister concludes from Leases.

use banister::{
    actions::{Observer, conditions::LeasesRenewed, wait::Condition as _},
    cluster::HostName,
    engine::event::Outcome,
    inspect::{Code, Severity, api_at, leases},
    practice::Fault,
    procedures::{Extend, Goal, Masters, Renew, Repair, Rotate, Sans},
    remote::op::UnitVerb,
};

use super::restore::outage::{Outage, newest};
use crate::support::harness::TestCluster;
use crate::support::sample::sample;

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
const SKEWS: [i64; 4] = [20, -20, 420, -420];

/// Sets the clocks of the hosts whose names start with `hosts`. For all hosts, it is this machine that is wrong.
fn skew(desk: &TestCluster, hosts: &str, seconds: i64) {
    println!("the clocks of {hosts:?} are {seconds} s ahead");
    desk.practice.with(|world| {
        for host in world.hosts.values_mut().filter(|host| host.name.as_str().starts_with(hosts)) {
            host.clock.error = jiff::SignedDuration::from_secs(seconds);
        }
    });
}

fn cluster(layout: &str) -> Outage {
    let mut outage = Outage::new(layout);
    outage.has_referee = false;
    outage
}

fn stop_kubelet(desk: &TestCluster, host: &str) {
    desk.practice
        .with(|world| banister::practice::units::systemctl(world, &HostName::new(host), UnitVerb::Stop, "kubelet"));
}

/// The severities that the findings about clocks have for a procedure, except those about a small drift.
async fn judged(desk: &TestCluster, goal: impl Into<Goal>) -> Vec<(Code, Severity)> {
    let findings = desk.examine(&goal.into()).await.0.observed.findings.clone();
    let of_clocks = findings.iter().filter(|finding| matches!(finding.code, Code::HostClock | Code::OwnClock));
    of_clocks.map(|finding| (finding.code, finding.severity)).collect()
}

#[tokio::test(start_paused = true)]
async fn a_repair_starts_a_kubelet_whatever_the_clocks_say() {
    for (hosts, seconds) in [("node01", 120), ("node01", -2 * HOUR), ("master02", 420), ("", -420)] {
        let mut outage = cluster("kubeadm");
        skew(&outage.desk, hosts, seconds);
        stop_kubelet(&outage.desk, "master01");
        outage.run_all(Repair::default()).await.ends(Outcome::Done).says("clock is");
        assert!(outage.desk.practice.with(|world| world.kube.kubelets.contains_key(&HostName::new("master01"))));
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_issues_no_certificate_that_a_host_would_reject() {
    let mut outage = cluster("kubeadm");
    outage.desk.practice.remove_file("master01:/etc/kubernetes/pki/apiserver.crt").unwrap();
    skew(&outage.desk, "node01", -2 * HOUR);
    outage.assert_blocked(Repair::default(), "Block node01: its clock").await;
    skew(&outage.desk, "node01", -420);
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
}

#[tokio::test(start_paused = true)]
async fn a_clock_blocks_a_renewal_only_if_a_host_would_reject_the_certificates() {
    let desk = TestCluster::new("all-expired");
    for (hosts, seconds, expected) in [
        ("node01", DAY, (Code::HostClock, Severity::Warn)),
        ("node01", 400 * DAY, (Code::HostClock, Severity::Block)),
        ("node01", -2 * HOUR, (Code::HostClock, Severity::Block)),
        ("master02", -420, (Code::HostClock, Severity::Warn)),
        ("", -420, (Code::OwnClock, Severity::Warn)),
        ("", -2 * HOUR, (Code::OwnClock, Severity::Block)),
        ("", 60 * DAY, (Code::OwnClock, Severity::Block)),
    ] {
        skew(&desk, "", 0);
        skew(&desk, hosts, seconds);
        assert_eq!(judged(&desk, Renew::ALL).await, [expected]);
    }
}

#[tokio::test(start_paused = true)]
async fn each_procedure_is_blocked_only_by_the_clocks_that_it_depends_on() {
    let desk = TestCluster::unchanged("kubeadm");
    let san = || Sans::of(vec!["api.example.com".parse().unwrap()], false);
    let (warns, blocks) = ([(Code::HostClock, Severity::Warn)], [(Code::HostClock, Severity::Block)]);
    skew(&desk, "master02", 420);
    assert_eq!(judged(&desk, san()).await, warns);
    assert_eq!(judged(&desk, Extend::default()).await, warns);
    assert_eq!(judged(&desk, Masters).await, warns);
    // The other apiservers would reject its new tokens.
    assert_eq!(judged(&desk, Rotate::default()).await, blocks);

    skew(&desk, "", 0);
    skew(&desk, "node01", -2 * HOUR);
    assert_eq!(judged(&desk, san()).await, blocks);
    assert_eq!(judged(&desk, Renew::default()).await, warns, "nothing is due");

    let adding = TestCluster::new("etcd-3.4");
    for (seconds, expected) in [(-45, warns), (-95, blocks)] {
        skew(&adding, "master05", seconds);
        assert_eq!(judged(&adding, Masters).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_running_kubelet_counts_as_renewing_its_lease() {
    for seconds in SKEWS {
        let desk = TestCluster::unchanged("kubeadm");
        skew(&desk, "node", seconds);
        stop_kubelet(&desk, "node01");
        let observer = Observer::silent(&desk.reader(), &desk.etcd().await.unwrap());
        let api = api_at(desk.cluster(), &desk.cluster().masters.keep[0]);
        let renewed = LeasesRenewed::new(api, leases::OF_NODES, vec!["node01".into(), "node02".into()]);
        let mut watch = leases::Watch::default();
        renewed.check(&observer, &mut watch).await.unwrap();
        desk.rest().await;
        assert_eq!(renewed.check(&observer, &mut watch).await.unwrap(), ["node01 has not renewed its Lease yet"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_renewal_verifies_although_clocks_differ() {
    for (hosts, seconds) in sample([("node", -20), ("master01", -420), ("master01", 420), ("", -420), ("", 420)]) {
        let mut outage = cluster("etcd-3.4");
        skew(&outage.desk, hosts, seconds);
        outage.run_all(Renew::ALL).await.ends(Outcome::Done);
        assert_eq!(
            outage
                .run_all(Renew::default())
                .await
                .ends(Outcome::Done)
                .operations
                .iter()
                .find(|one| one.contains("restart")),
            None
        );
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_restore_verifies_although_clocks_differ() {
    for seconds in SKEWS {
        let mut outage = Outage::new("etcd-3.4");
        skew(&outage.desk, "", seconds);
        outage.lose_two();
        outage.finish(newest()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_finds_the_leader_on_a_master_with_a_wrong_clock() {
    for seconds in SKEWS {
        let desk = TestCluster::unchanged("kubeadm");
        desk.practice.strike(&Fault::ClockOff { host: "master01".into(), seconds });
        let observed = desk.look().await.observed;
        assert!(observed.all_findings().all(|one| !Code::OUTAGES.contains(&one.code)), "{:#?}", observed.findings);
    }
}
