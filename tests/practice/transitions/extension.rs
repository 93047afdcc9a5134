//! `banister ca extend`, and its use by `banister repair`.

use banister::{
    engine::event::Outcome,
    practice::Scenario,
    procedures::{Extend, Repair, Undo},
};

use super::{CA, MASTERS, assert_survives_a_reboot, certs, cluster, cluster_of, finish_despite_crashes, scenario};
use crate::support::sample::sample;

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn all_copies_get_the_later_expiry_despite_crashes() {
    let mut outage = cluster("ca-expiring");
    let findings = Box::pin(outage.session().check()).await.observed.findings.clone();
    assert!(findings.iter().any(|finding| finding.fix.contains("banister ca extend")), "{findings:#?}");
    let old = certs(&outage, "master01", CA).remove(0);
    finish_despite_crashes(&mut outage, Extend::default()).await;
    let new = certs(&outage, "master01", CA).remove(0);
    assert!(new.is_same_ca(&old) && new.days_left(old.not_after) > 3600);
    for host in ["master02", "master03", "node01"] {
        for path in [CA, "/etc/kubernetes/kubelet.conf"] {
            assert_eq!(certs(&outage, host, path)[0], new, "{host}:{path}");
        }
    }
    assert_survives_a_reboot(&mut outage).await;
}

#[tokio::test(start_paused = true)]
async fn a_repair_extends_expired_cas() {
    for layout in sample(["kubeadm", "kubeasz"]) {
        let mut outage = cluster_of(&Scenario { cas_last: Some(390), ..scenario(layout) });
        outage.run_all(Repair::default()).await.ends(Outcome::Done);
        let findings = Box::pin(outage.session().check()).await.observed.findings.clone();
        assert!(findings.iter().any(|finding| finding.why.starts_with("The old CA has expired")), "{findings:#?}");
        assert_survives_a_reboot(&mut outage).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_brings_back_the_old_expiry() {
    let mut outage = cluster("ca-expiring");
    let old = certs(&outage, "node01", CA);
    outage.run_all(Extend::default()).await.ends(Outcome::Done);
    assert_ne!(certs(&outage, "node01", CA), old);
    outage.run_all(Undo).await.ends(Outcome::Done);
    assert_eq!(certs(&outage, "node01", CA), old);
}

#[tokio::test(start_paused = true)]
async fn an_external_ca_is_reported_before_the_first_change() {
    let mut outage = cluster("ca-expiring");
    for host in MASTERS {
        outage.desk.practice.remove_file(&format!("{host}:/etc/kubernetes/pki/front-proxy-ca.key")).unwrap();
    }
    outage.assert_blocked(Extend::default(), "Have its owner sign it again").await;
}
