//! A wait ends early if its component keeps failing, but not because of an error that can pass.

use std::time::Duration;

use banister::{
    cluster::HostName,
    engine::{Phase, confirm::Choice, event::Outcome},
    practice::{kube::process, units::Exit},
};

use super::{
    kubeadm_steps::{run_step, run_until},
    matrix::in_still_time,
    renew_limits::assert_done,
};
use crate::support::harness::{RENEWAL_DATE, Ran, TestCluster};

fn assert_ends_early(ran: &Ran, component: &str, cause: &str) {
    let said = format!("{} {:?}", ran.why, ran.failures());
    assert_ne!(ran.outcome, Outcome::Done);
    assert!(said.contains(component) && said.contains(cause) && !said.contains("(waited"), "{said}");
}

#[test]
#[ignore = "gate"]
fn a_new_apiserver_that_keeps_crashing_ends_the_wait() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        run_until(&desk, "kubeadm.ready@master04").await;
        desk.practice.remove_file("master04:/etc/kubernetes/pki/sa.pub").unwrap();
        let host = HostName::new("master04");
        desk.practice.with(|world| process::kill(world, &host, |p| p.program() != "etcd"));
        let ran = run_step(&desk, "kubeadm.ready@master04", Choice::Stop).await;
        assert_ends_early(&ran, "kube-apiserver fails to start on master04", "sa.pub");
    });
}

#[test]
fn a_restarted_kubelet_that_keeps_crashing_ends_the_wait() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        let prepared = desk.renewal(None, RENEWAL_DATE).await;
        let exit = Exit::new(1, vec!["Error: unknown flag: --typo".into()]);
        desk.host("node01", |host| host.broken = Some(("kubelet".into(), exit)));
        let ran = desk.run_through(&prepared, &prepared.steps, Choice::Stop, Phase::WORKERS).await;
        assert_ends_early(&ran, "kubelet fails to start on node01", "--typo");
    });
}

#[test]
fn a_port_that_is_still_held_does_not_end_the_wait() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        run_until(&desk, "etcd.join@master04").await;
        let exit = Exit::new(1, vec!["Error: listen tcp 10.10.33.40:2380: bind: address already in use".into()]);
        desk.host("master04", |host| host.broken = Some(("etcd".into(), exit)));
        let release = async {
            tokio::time::sleep(Duration::from_mins(1)).await;
            assert!(desk.host("master04", |host| host.units["etcd"].restarts) > 3);
            desk.host("master04", |host| host.broken = None);
        };
        let (ran, ()) = tokio::join!(run_step(&desk, "etcd.join@master04", Choice::Stop), release);
        assert_done(&ran);
    });
}
