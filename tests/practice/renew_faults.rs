//! A renewal on a cluster with another fault does what it can, and then names that fault.

use banister::{
    engine::{Phase, event::Outcome},
    inspect::{Code, Finding},
};

use super::{
    matrix::in_still_time,
    outages::{edit, manifest},
    renew_limits::{assert_done, client, kubeadm_ca, put, text},
};
use crate::support::harness::{RENEWAL_DATE, TestCluster};
use crate::support::sample::sample;

const MASTERS: [&str; 3] = ["master01", "master02", "master03"];
const ADMIN_CONF: &str = "/etc/kubernetes/admin.conf";

async fn assert_renews_and_names(desk: &TestCluster, fault: &str) {
    let certificates = || MASTERS.map(|host| text(desk, host, "/etc/kubernetes/pki/apiserver.crt"));
    let before = certificates();
    desk.rest().await;
    let ran = desk.renew(None).await;
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    assert!(ran.why.contains(fault) && !ran.why.contains("firewall"), "{}", ran.why);
    assert!(before.iter().zip(certificates()).all(|(old, new)| *old != new), "{}", ran.why);
    let checked = desk.look().await;
    assert!(checked.observed.findings.iter().flat_map(Finding::with_causes).all(|f| f.code != Code::CertExpired));
}

#[test]
fn a_missing_admin_conf_is_named_after_all_restarts() {
    for scenario in sample(["kubeadm", "all-expired"]) {
        for hosts in [&MASTERS[..1], &MASTERS] {
            in_still_time(async {
                let desk = TestCluster::unchanged(scenario);
                for host in hosts {
                    desk.practice.remove_file(&format!("{host}:{ADMIN_CONF}")).unwrap();
                }
                let schedulers = || -> Vec<u32> {
                    desk.practice.with(|world| {
                        world.kube.processes.iter().filter(|p| p.pod == "kube-scheduler").map(|p| p.pid).collect()
                    })
                };
                let old = schedulers();
                assert_renews_and_names(&desk, "admin.conf: file not found").await;
                assert!(schedulers().iter().all(|pid| !old.contains(pid)), "{scenario} {hosts:?}");
            });
        }
    }
}

/// Breaks a static pod with a wrong path. After the repair, a second renewal finishes the work.
fn with_broken(scenario: &str, hosts: &[&str], program: &str, file: &str) {
    in_still_time(async {
        let desk = TestCluster::unchanged(scenario);
        for host in hosts {
            edit(&desk, &manifest(host, program), file, "typo.pem");
        }
        assert_renews_and_names(&desk, &format!("{program} keeps failing")).await;
        for host in hosts {
            edit(&desk, &manifest(host, program), "typo.pem", file);
        }
        desk.rest().await;
        assert_done(&desk.renew(Some(30)).await);
    });
}

#[test]
#[ignore = "gate"]
fn an_etcd_that_cannot_start_is_named() {
    with_broken("kubeadm", &MASTERS, "etcd", "peer.key");
    with_broken("all-expired", &MASTERS, "etcd", "peer.key");
    with_broken("all-expired", &MASTERS[1..2], "etcd", "peer.key");
}

#[test]
#[ignore = "gate"]
fn an_apiserver_that_cannot_start_is_named() {
    with_broken("kubeadm", &MASTERS[..1], "kube-apiserver", "sa.pub");
    with_broken("all-expired", &MASTERS, "kube-apiserver", "sa.pub");
}

#[test]
fn a_continued_renewal_renews_a_certificate_that_has_expired_since() {
    in_still_time(async {
        let desk = TestCluster::unchanged("kubeadm");
        desk.renew_through(None, RENEWAL_DATE, Phase::CERTIFICATE).await;
        let path = "/etc/kubernetes/pki/apiserver-kubelet-client.crt";
        let [expired, key] = client(&kubeadm_ca(&desk), "system:masters", "api", 400, 365);
        put(&desk, "master02", path, &expired);
        put(&desk, "master02", &path.replace(".crt", ".key"), &key);
        let ran = desk.renew_through(Some(30), RENEWAL_DATE, Phase::CERTIFICATE).await;
        assert_ne!(text(&desk, "master02", path), expired, "{}", ran.why);
    });
}
