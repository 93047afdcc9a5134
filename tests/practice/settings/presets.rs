//! The ready-made changes.

use banister::{
    change::settings::Preset,
    engine::Outcome,
    practice::Fault,
    procedures::{Task, Undo},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use super::{cluster, preset, serving, stored};
use crate::{
    practice::restore::{outage::MASTERS, referee},
    support::sample::sample,
};

const ISSUER: &str = "https://login.example.com";

#[tokio::test(start_paused = true)]
async fn each_master_records_a_test_request_in_its_audit_log_until_an_undo() {
    for layout in sample(["kubeadm", "etcd-3.4", "kubespray", "kubeasz"]) {
        let mut outage = cluster(layout);
        outage.finish(preset(Preset::Audit, "")).await;
        for master in &outage.file.masters.keep {
            let log = outage.desk.practice.read_text(&format!("{}:/var/log/kubernetes/audit/audit.log", master.name));
            assert!(log.unwrap().contains("banister-audit-"));
        }
        assert!(layout != "kubeadm" || stored(&outage, "kubeadm-config").contains("extraVolumes"));
        Box::pin(outage.run(Task::whole(Undo))).await.ends(Outcome::Done);
        assert_eq!(serving(&outage, "kube-apiserver", "audit-policy-file", None), outage.file.masters.keep.len());
    }
}

#[tokio::test(start_paused = true)]
async fn oidc_is_verified_with_a_token_on_each_master() {
    let mut outage = cluster("kubeadm");
    let mut oidc =
        preset(Preset::Oidc, &format!("apiserver.oidc-issuer-url={ISSUER} apiserver.oidc-client-id=kubernetes"));
    let file = outage.desk.home.path().join("token");
    oidc.0.token_file = Some(file.clone());
    for (audience, outcome, masters) in [("other", Outcome::Failed, 0), ("kubernetes", Outcome::Done, MASTERS.len())] {
        let claims = format!(r#"{{"iss":"{ISSUER}","aud":"{audience}","sub":"li"}}"#);
        std::fs::write(&file, ["{}", &claims, "practice"].map(|part| URL_SAFE_NO_PAD.encode(part)).join(".")).unwrap();
        outage.run_all(oidc.clone()).await.ends(outcome);
        assert_eq!(serving(&outage, "kube-apiserver", "oidc-groups-prefix", Some("oidc:")), masters);
    }
}

#[tokio::test(start_paused = true)]
async fn an_expiring_ca_of_the_oidc_issuer_is_not_taken_for_one_of_the_cluster() {
    use banister::practice::pki;

    let mut outage = cluster("kubeadm");
    let file = outage.desk.home.path().join("issuer.pem");
    let ca = pki::authority(pki::params(&[(rcgen::DnType::CommonName, "issuer")], 1, 20)).unwrap();
    std::fs::write(&file, ca.pem()).unwrap();
    let login = format!("apiserver.oidc-issuer-url={ISSUER} apiserver.oidc-client-id=kubernetes");
    outage.finish(preset(Preset::Oidc, &format!("{login} apiserver.oidc-ca-file=@{}", file.display()))).await;
    let checked = Box::pin(outage.session().check()).await;
    assert!(checked.observed.blocking().is_empty(), "{:?}", checked.observed.blocking());
    assert!(checked.observed.findings.iter().any(|one| one.fix.contains("apiserver.oidc-ca-file=@FILE")));
}

#[tokio::test(start_paused = true)]
async fn a_larger_quota_ends_the_alarm_of_a_full_etcd() {
    for is_full in [false, true] {
        let mut outage = cluster("kubeadm");
        if is_full {
            outage.desk.practice.strike(&Fault::DatabaseFull);
        }
        outage.finish(preset(Preset::EtcdQuota, "")).await;
        outage.desk.practice.with(|world| {
            assert_eq!(world.etcd.processes.iter().map(|one| one.config.quota).collect::<Vec<_>>(), [8 << 30; 3]);
            assert!(referee::current(world).alarms.is_empty());
        });
    }
}

#[tokio::test(start_paused = true)]
async fn a_graceful_shutdown_is_watched_on_one_master() {
    for layout in sample(["kubeadm", "kubeasz"]) {
        let mut outage = cluster(layout);
        outage.finish(preset(Preset::GracefulShutdown, "")).await.says("the load balancer checks /readyz");
        assert_eq!(serving(&outage, "kube-apiserver", "shutdown-delay-duration", Some("15s")), 3);
    }
}

#[tokio::test(start_paused = true)]
async fn an_apiserver_leaves_the_balancers_and_uses_its_delay_before_its_manifest_changes() {
    let mut outage = cluster("production");
    outage.finish(preset(Preset::GracefulShutdown, "")).await;
    let told = outage.finish(super::set("apiserver.max-requests-inflight=900")).await;
    let titles: Vec<_> = told.plans["config.apply"].actions.iter().map(|action| action.title.as_str()).collect();
    let before_writes = titles.windows(3).filter(|three| three[2].starts_with("write the files"));
    let expected = ["route new requests to the other apiservers", "shut down kube-apiserver with its delay of 15 s"];
    assert_eq!(before_writes.map(|three| &three[..2]).collect::<Vec<_>>(), [expected; 3]);
    assert_eq!(serving(&outage, "kube-apiserver", "max-requests-inflight", Some("900")), 3);
}
