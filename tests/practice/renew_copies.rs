//! The copies of a certificate stay identical.

use std::collections::{BTreeMap, BTreeSet};

use banister::engine::Phase;

use super::renew_limits::{assert_done, client, kubeadm_ca, plan_of, put, text};
use crate::support::harness::{RENEWAL_DATE, TestCluster};
use crate::support::sample::sample;

const COPIED: &str = "/etc/kubernetes/pki/member-kubekey1.pem";
const MASTERS: [&str; 3] = ["master01", "master02", "master03"];

/// The places of each certificate that a CA has signed, by its fingerprint.
async fn copies(desk: &TestCluster) -> BTreeMap<String, BTreeSet<String>> {
    let mut found: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for host in &desk.look().await.observed.hosts {
        for (path, cert) in host.seen.as_ref().unwrap().readable_certificates().filter(|(_, cert)| !cert.is_ca) {
            found.entry(cert.fingerprint.clone()).or_default().insert(format!("{}:{}", host.name, path.display()));
        }
    }
    found.retain(|_, places| places.len() > 1);
    found
}

#[tokio::test(start_paused = true)]
async fn each_certificate_is_signed_once_for_all_its_files() {
    for scenario in sample(["kubespray", "kubeasz", "external-etcd"]) {
        let desk = TestCluster::unchanged(scenario);
        let before = copies(&desk).await;
        assert_done(&desk.renew(None).await);
        let after = copies(&desk).await;
        assert!(!before.is_empty() && before.keys().all(|old| !after.contains_key(old)), "{scenario}");
        assert_eq!(before.values().collect::<BTreeSet<_>>(), after.values().collect(), "{scenario}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_copy_that_a_run_has_missed_gets_the_certificate_of_the_others() {
    for (within, date) in [(None, RENEWAL_DATE), (Some(30), "2026-12-25T10:00:00Z")] {
        let desk = TestCluster::new("kubeadm");
        let [old, _] = client(&kubeadm_ca(&desk), "dev", "system:agent", 350, 365);
        for host in MASTERS {
            put(&desk, host, COPIED, &old);
        }
        assert_done(&desk.renew_through(within, RENEWAL_DATE, Phase::CERTIFICATE).await);
        let new = text(&desk, "master01", COPIED);
        assert_ne!(new, old);
        put(&desk, "master02", COPIED, &old);
        // The same subject with another key is no copy.
        put(
            &desk,
            "master03",
            "/etc/kubernetes/pki/other.pem",
            &client(&kubeadm_ca(&desk), "dev", "system:agent", 350, 365)[0],
        );

        let ran = desk.renew_through(within, date, Phase::WORKERS).await;
        assert_done(&ran);
        let short = &plan_of(&ran, "certs.renew").actions[0].short;
        let copy = format!("# {COPIED}: copied from");
        assert!(short.iter().any(|one| one.text.starts_with(&copy)), "{short:?}");
        assert!(MASTERS.iter().all(|host| text(&desk, host, COPIED) == new));
        assert_ne!(text(&desk, "master03", "/etc/kubernetes/pki/other.pem"), new);
    }
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_no_flag_names_is_found_on_a_master_without_etcd() {
    let desk = TestCluster::unchanged("external-etcd");
    let path = "/etc/ssl/etcd/ssl/node-master02.pem";
    let old = text(&desk, "etcd01", path);
    put(&desk, "master02", path, &old);
    assert_done(&desk.renew_through(None, RENEWAL_DATE, Phase::CERTIFICATE).await);
    let new = text(&desk, "master02", path);
    assert!(new != old && new == text(&desk, "etcd01", path));
}
