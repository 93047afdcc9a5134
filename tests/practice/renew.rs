//! Renewing certificates on every layout.

use std::{collections::BTreeMap, path::Path};

use banister::{
    actions::UndoAction,
    engine::{Event, Phase, event::Outcome, run_log::Record},
    inspect::{Severity, inspect_hosts},
    pki::CertInfo,
    practice::Fault,
};

use super::matrix::in_still_time;
use crate::support::harness::{Ran, TestCluster};

/// The certificates of all hosts but the CAs, by host and path.
async fn certificates(desk: &TestCluster) -> BTreeMap<String, CertInfo> {
    let cluster = desk.cluster().as_it_is();
    let mut all = BTreeMap::new();
    for host in inspect_hosts(&cluster, &desk.reader(), &|_| ()).await {
        let seen = host.seen.unwrap();
        for on_disk in seen.certificates.iter().chain(&seen.other_certificates) {
            let cert = on_disk.cert.clone().unwrap();
            if !cert.is_ca {
                all.insert(format!("{}:{}", host.name, on_disk.path.display()), cert);
            }
        }
    }
    all
}

#[test]
#[ignore = "gate"]
fn all_certificates_are_new_and_have_the_same_keys_and_names() {
    in_still_time(async {
        for scenario in ["kubeadm", "kubespray", "kubekey", "kubeasz", "etcd-3.4"] {
            let desk = TestCluster::unchanged(scenario);
            let before = certificates(&desk).await;
            let ran = desk.renew(None).await;
            assert_eq!(ran.outcome, Outcome::Done, "{scenario}: {}\n{:?}", ran.why, ran.failures());
            let after = certificates(&desk).await;
            assert_eq!(before.keys().collect::<Vec<_>>(), after.keys().collect::<Vec<_>>());
            for (place, old) in &before {
                let new = &after[place];
                let same =
                    |c: &CertInfo| (c.subject.clone(), c.key_fingerprint.clone(), c.sans.clone(), c.usages.clone());
                assert_eq!(same(old), same(new), "{scenario}: {place}");
                // The key of this CA is on none of the hosts.
                let has_ca = scenario != "etcd-3.4" || !old.issuer.contains("front-proxy");
                assert_eq!(new.serial != old.serial, has_ca, "{scenario}: {place}");
            }
            let again = desk.resume_renewal(None).await;
            assert_eq!(again.done(), Vec::<String>::new(), "{scenario}: {}", again.why);

            let back = desk.undo_step().await;
            assert_eq!(back.outcome, Outcome::Done, "{scenario}: {}", back.why);
            let serials = |all: &BTreeMap<String, CertInfo>| all.values().map(|c| c.serial.clone()).collect::<Vec<_>>();
            assert_eq!(serials(&before), serials(&certificates(&desk).await), "{scenario}");
        }
    });
}

#[test]
fn a_cluster_whose_certificates_have_all_expired_works_again() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        let checked = desk.look().await;
        assert!(checked.observed.etcd.is_err() && checked.observed.nodes.is_err(), "{:#?}", checked.observed.etcd);
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
        desk.rest().await;
        let findings = &desk.look().await.observed.findings;
        assert!(findings.iter().all(|f| f.severity == Severity::Info), "{findings:#?}");
        // An expired certificate is no help.
        let renewed = certificates(&desk).await;
        desk.undo_step().await;
        assert_eq!(certificates(&desk).await, renewed);
    });
}

#[test]
fn without_the_key_of_its_ca_a_certificate_is_explained() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        for host in ["master01", "master02", "master03"] {
            desk.host(host, |h| {
                for key in ["ca.key", "front-proxy-ca.key", "etcd/ca.key"] {
                    h.files.remove(Path::new(&format!("/etc/kubernetes/pki/{key}"))).unwrap();
                }
            });
        }
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
        assert!(ran.why.contains("no reachable host has the key of the CA"), "{}", ran.why);
    });
}

#[test]
fn the_kubeconfig_of_an_earlier_cluster_is_left_alone() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        let old = TestCluster::new("all-expired");
        // Its CA has the same name.
        let config = old.host("master01", |h| h.files.entry(Path::new("/etc/kubernetes/admin.conf")).unwrap().clone());
        let path = Path::new("/root/.kube/config");
        desk.host("master01", |h| h.files.lay(path, config.clone()));
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
        assert!(
            desk.host("master01", |h| h.files.text(path))
                == old.host("master01", |h| h.files.text("/etc/kubernetes/admin.conf"))
        );
    });
}

#[test]
fn an_undo_after_the_old_certificates_have_expired_keeps_the_new_ones() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        assert_eq!(desk.renew(None).await.outcome, Outcome::Done);
        let renewed = certificates(&desk).await;
        // As if the undo came after that day.
        let mut expired = 0;
        for line in desk.paper.lines.lock().unwrap().iter_mut() {
            let Record::Intent { undo, .. } = &mut line.record else { continue };
            for action in undo {
                if let UndoAction::RestoreCert { until, .. } = action {
                    (*until, expired) = (0, expired + 1);
                }
            }
        }
        assert_eq!(expired, renewed.len());
        assert_eq!(desk.undo_step().await.outcome, Outcome::Done);
        let serials = |all: &BTreeMap<String, CertInfo>| all.values().map(|c| c.serial.clone()).collect::<Vec<_>>();
        assert_eq!(serials(&renewed), serials(&certificates(&desk).await));
    });
}

/// Titles of the actions that a run has planned.
fn planned(ran: &Ran) -> String {
    let plans = ran.events.iter().filter_map(|e| if let Event::Preview(_, plan) = e { Some(plan) } else { None });
    plans.flat_map(|plan| &plan.actions).map(|action| action.line() + "\n").collect()
}

fn remove_on_masters(desk: &TestCluster, path: &str) {
    for master in &desk.cluster().masters.keep {
        desk.practice.remove_file(&format!("{}:{path}", master.name)).unwrap();
    }
}

#[test]
fn without_a_certificate_that_is_due_nothing_changes() {
    in_still_time(async {
        let ran = TestCluster::new("kubeadm").renew(Some(30)).await;
        assert_eq!((ran.outcome, planned(&ran)), (Outcome::Done, String::new()), "{}", ran.why);
    });
}

#[test]
fn old_processes_restart_also_if_another_run_has_renewed_the_files() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        desk.renew_through(Some(30), "2026-12-21T10:00:00Z", Phase::CERTIFICATE).await;
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let restarts = |program| planned(&ran).lines().filter(|line| line.contains(program)).count();
        assert_eq!(
            ["scheduler on master01, master02 and master03", "restart apiserver"].map(restarts),
            [1, 0],
            "{}",
            planned(&ran)
        );
    });
}

#[test]
fn an_apiserver_restarts_if_its_version_may_not_read_new_files() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        let program = desk.host("master02", |h| h.files.read("/usr/bin/kubelet".as_ref()).unwrap());
        let older = String::from_utf8_lossy(&program).replace("v1.36.3", "v1.16.3");
        desk.practice.write_text("master02:/usr/bin/kubelet", &older).unwrap();
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let planned = planned(&ran);
        let restarts: Vec<_> = planned.lines().filter(|line| line.contains("restart apiserver")).collect();
        assert!(matches!(restarts[..], [only] if only.starts_with("master02")), "{planned}");
    });
}

#[test]
fn a_limit_above_the_lifetime_renews_once() {
    in_still_time(async {
        let ran = TestCluster::new("all-expired").renew(Some(400)).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    });
}

#[test]
fn a_ca_key_on_a_single_host_is_enough() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        for host in ["master02", "master03"] {
            desk.practice.remove_file(&format!("{host}:/etc/etcd/ssl/ca.key")).unwrap();
        }
        // It is still in the directory where the runbook signs.
        remove_on_masters(&desk, "/etc/kubernetes/pki/ca-key.pem");
        let before = certificates(&desk).await;
        desk.renew_through(None, "2026-12-21T10:00:00Z", Phase::CERTIFICATE).await;
        let after = certificates(&desk).await;
        for place in ["master03:/etc/kubernetes/pki/apiserver.pem", "master03:/etc/etcd/ssl/peer.crt"] {
            assert_ne!(before[place].serial, after[place].serial, "{place}");
        }
    });
}

#[test]
fn a_run_that_leaves_something_out_repairs_the_rest_and_does_not_report_success() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        remove_on_masters(&desk, "/etc/kubernetes/pki/front-proxy-ca.key");
        desk.practice.strike(&Fault::HostDown { host: "node02".into() });
        let foreign = include_str!("../fixtures/pki/expired.crt");
        desk.practice.write_text("master02:/etc/kubernetes/pki/apiserver-kubelet-client.crt", foreign).unwrap();
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
        for reason in ["key of the CA CN=kubernetes-front-proxy-ca", "is an external CA", "are unreachable: node02"] {
            assert!(ran.why.contains(reason), "{reason}: {}", ran.why);
        }
        assert!(desk.look().await.observed.nodes.is_ok());
    });
}

#[test]
fn with_an_expired_ca_no_certificate_changes() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        let key = desk.practice.read_text("master01:/etc/kubernetes/pki/ca.key").unwrap();
        let mut ca = rcgen::CertificateParams::default();
        ca.distinguished_name.push(rcgen::DnType::CommonName, "kubernetes-ca");
        ca.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        ca.not_after = rcgen::date_time_ymd(2020, 1, 1);
        let expired = ca.self_signed(&rcgen::KeyPair::from_pem(&key).unwrap()).unwrap().pem();
        for host in desk.cluster().hosts() {
            desk.practice.write_text(&format!("{}:/etc/kubernetes/pki/ca.crt", host.name), &expired).unwrap();
        }
        let before = certificates(&desk).await;
        let ran = desk.renew(Some(30)).await;
        assert!(ran.why.contains("the CA CN=kubernetes-ca has expired"), "{}", ran.why);
        assert_eq!(certificates(&desk).await, before);
    });
}
