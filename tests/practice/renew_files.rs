//! Kubeconfigs, bundles and chains are read and renewed as their programs read them.

use banister::{
    engine::Phase,
    formats::kubeconfig::{Kubeconfig, Pem, decode},
    inspect::{Code, Finding, Severity},
    pki::{CertInfo, PrivateKey, Reissue, San, is_signed_by, reissue, with_added},
    practice::pki::{authority, leaf, params},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use rcgen::{BasicConstraints, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, SanType};

use super::renew_limits::{assert_done, ca, client, info, kubeadm_ca, put, text};
use crate::support::harness::{RENEWAL_DATE, TestCluster};

/// Warnings and blockers, except the one about the scenario's fourth master.
async fn loud(desk: &TestCluster) -> Vec<Finding> {
    let observed = desk.look().await.observed;
    observed
        .findings
        .iter()
        .filter(|f| f.severity > Severity::Info && f.code != Code::EtcdVoterCount)
        .cloned()
        .collect()
}

fn days_left(cert: &CertInfo) -> i64 {
    cert.days_left(jiff::Timestamp::now().as_second())
}

#[tokio::test(start_paused = true)]
async fn each_copy_of_the_admin_in_the_kubeconfig_of_the_login_user_is_checked_and_renewed() {
    let desk = TestCluster::new("kubeadm");
    let ca = kubeadm_ca(&desk);
    let admin = admin_name(&desk);
    let user = |name: &str, age: i64| {
        let data = STANDARD.encode(&client(&ca, "dev", &admin, age, 365)[0]);
        let lines: Vec<_> = data.as_bytes().chunks(76).map(String::from_utf8_lossy).collect();
        format!("- name: {name}\n  user:\n    client-certificate-data: |\n      {}\n", lines.join("\n      "))
    };
    let fresh = user("a", 1);
    let context = "current-context: z\ncontexts:\n- { name: z, context: { user: z } }\n";
    let path = "/srv/people/ann/.kube/config";
    put(&desk, "master01", "/etc/passwd", "ann:x:1000:1000::/srv/people/ann:/bin/sh\n");
    put(&desk, "master01", path, &format!("{context}users:\n{fresh}{}{}", user("m", 355), user("z", 362)));
    let found = loud(&desk).await;
    assert!(
        matches!(&found[..], [only] if only.what.contains(&format!("2 certificates expire soon; the first is {path}"))),
        "{found:#?}"
    );

    let before = text(&desk, "master01", path);
    assert_done(&desk.renew(Some(30)).await);
    let after = text(&desk, "master01", path);
    assert!(after.contains(&fresh) && after.lines().all(|line| line.len() <= 82), "{after}");
    let config = Kubeconfig::parse(after.as_bytes()).unwrap();
    for pem in config.client_certs() {
        let Pem::Inside(data) = pem else { panic!("{after}") };
        assert!(days_left(&CertInfo::from_pem(&decode(data).unwrap()).unwrap()) > 360);
    }
    assert_done(&desk.undo_step().await);
    assert_eq!(text(&desk, "master01", path), before);
}

fn admin_name(desk: &TestCluster) -> String {
    let blocks = banister::formats::pem::blocks(&text(desk, "master01", "/etc/kubernetes/admin.conf"));
    blocks.iter().filter_map(|block| block.cert()).find(|cert| !cert.is_ca).unwrap().subject_values("CN")[0].to_owned()
}

#[tokio::test(start_paused = true)]
async fn the_expired_certificates_of_other_users_are_reported_and_stay_expired() {
    let desk = TestCluster::new("kubeadm");
    let ca = kubeadm_ca(&desk);
    let expired = |user: &str| client(&ca, "system:masters", user, 400, 365)[0].clone();
    let config =
        |user: &str| format!("users:\n- user: {{ client-certificate-data: {} }}\n", STANDARD.encode(expired(user)));
    let files = [
        ("/etc/kubernetes/bob.conf", config("bob")),
        ("/etc/kubernetes/admin-eve.conf", config(&admin_name(&desk))),
        ("/root/.kube/config", config("carol")),
        ("/etc/kubernetes/pki/dave.crt", expired("dave")),
        ("/etc/kubernetes/pki/gone.crt", expired("system:node:gone")),
    ];
    for (path, content) in &files {
        put(&desk, "master01", path, content);
    }
    let copy = "/etc/kubernetes/copy.conf";
    let of_admin = text(&desk, "master02", "/etc/kubernetes/admin.conf");
    put(&desk, "master01", copy, &of_admin);
    assert_eq!(loud(&desk).await, []);
    let findings = desk.look().await.observed.findings.clone();

    let ran = desk.renew(None).await;
    assert_done(&ran);
    let notes = super::renew_limits::plan_of(&ran, "certs.renew").notes.join("\n");
    for (path, content) in &files {
        assert_eq!(text(&desk, "master01", path), *content, "{path}");
        assert!(notes.contains(path), "{path}: {notes}");
        assert!(findings.iter().any(|one| one.code == Code::CertOfUser && one.what.contains(path)), "{path}");
    }
    assert_ne!(text(&desk, "master01", copy), of_admin);
}

const BOOTSTRAP: &str = "/etc/kubernetes/bootstrap-kubelet.conf";

/// A common workaround for a kubelet that does not start is to copy `admin.conf` to its bootstrap kubeconfig.
fn leave_expired_bootstrap_kubeconfig(desk: &TestCluster, host: &str, issuer: &Issuer<'_, KeyPair>) {
    let [cert, key] = client(issuer, "system:masters", &admin_name(desk), 400, 365).map(|pem| STANDARD.encode(pem));
    let context = "current-context: a\ncontexts:\n- { name: a, context: { user: a } }\n";
    let user = format!("users:\n- name: a\n  user:\n    client-certificate-data: {cert}\n    client-key-data: {key}\n");
    put(desk, host, BOOTSTRAP, &format!("{context}{user}"));
}

#[tokio::test(start_paused = true)]
async fn an_expired_bootstrap_kubeconfig_is_only_a_warning_once_kubelet_has_its_own_certificate() {
    let desk = TestCluster::new("kubeadm");
    leave_expired_bootstrap_kubeconfig(&desk, "master02", &kubeadm_ca(&desk));
    let found = loud(&desk).await;
    assert!(
        matches!(&found[..], [only] if only.severity == Severity::Warn && only.what.starts_with(BOOTSTRAP)),
        "{found:#?}"
    );
    assert_done(&desk.renew(Some(30)).await);
    assert_eq!(loud(&desk).await, []);
}

#[tokio::test(start_paused = true)]
async fn an_expired_bootstrap_kubeconfig_blocks_while_kubelet_needs_it() {
    let desk = TestCluster::new("kubeadm");
    leave_expired_bootstrap_kubeconfig(&desk, "master02", &kubeadm_ca(&desk));
    put(&desk, "master02", "/etc/kubernetes/kubelet.conf", "");
    let found = loud(&desk).await;
    let expired = found.iter().flat_map(Finding::with_causes).find(|one| one.what.starts_with(BOOTSTRAP));
    assert_eq!(expired.map(|one| one.severity), Some(Severity::Block), "{found:#?}");
}

#[tokio::test(start_paused = true)]
async fn an_unused_bootstrap_kubeconfig_from_a_former_cluster_does_not_leave_a_renewal_incomplete() {
    let desk = TestCluster::new("kubeadm");
    let former = authority(params(&[(DnType::CommonName, "former")], 900, 3650)).unwrap();
    leave_expired_bootstrap_kubeconfig(&desk, "node01", &former);
    assert_done(&desk.renew(None).await);
}

#[tokio::test(start_paused = true)]
async fn a_file_that_cannot_be_read_is_a_finding_and_one_of_another_kind_is_not() {
    let desk = TestCluster::new("kubeadm");
    let broken = [
        ("/root/.kube/config", "users:\n- user: { client-certificate-data: [\n"),
        ("/etc/kubernetes/data.conf", "users:\n- user: { client-certificate-data: '%%' }\n"),
        ("/etc/kubernetes/pki/cut.crt", "-----BEGIN CERTIFICATE-----\nMIIB\n"),
        ("/etc/kubernetes/pki/empty.crt", ""),
    ];
    let others = [("/etc/kubernetes/nginx.conf", "stream { [\n"), ("/etc/kubernetes/pki/dh.pem", "parameters")];
    for (path, text) in broken.iter().chain(&others) {
        put(&desk, "master02", path, text);
    }
    let found = loud(&desk).await;
    assert_eq!(found.len(), broken.len(), "{found:#?}");
    for (path, _) in broken {
        assert!(found.iter().any(|f| f.code == Code::CertUnreadable && f.what.starts_with(path)), "{path}: {found:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_bundle_counts_in_any_order_and_the_ca_of_each_certificate_signs() {
    let desk = TestCluster::new("kubeadm");
    let expired = authority(params(&[(DnType::CommonName, "kubernetes-ca")], 4000, 3650)).unwrap().pem();
    for (host, is_first) in [("master01", true), ("master02", false), ("master03", true)] {
        for path in ["/etc/kubernetes/pki/ca.crt", "/etc/kubernetes/pki/etcd/ca.crt"] {
            let own = text(&desk, host, path);
            put(&desk, host, path, &if is_first { format!("{expired}{own}") } else { format!("{own}{expired}") });
        }
    }
    assert_eq!(loud(&desk).await, []);
    let serial = || info(&text(&desk, "master01", "/etc/kubernetes/pki/etcd/peer.crt")).serial;
    let before = serial();
    assert_done(&desk.renew(None).await);
    assert_ne!(serial(), before);
}

#[tokio::test(start_paused = true)]
async fn a_chain_leads_to_the_ca_and_stays_in_its_file() {
    let desk = TestCluster::new("kubeadm");
    let at = |name: &str| format!("/etc/kubernetes/pki/etcd/{name}");
    let root = ca(&desk, &at("ca.crt"), &at("ca.key"));
    let mut between = params(&[(DnType::CommonName, "etcd-issuer")], 400, 3000);
    between.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let between = CertifiedIssuer::signed_by(between, KeyPair::generate().unwrap(), &root).unwrap();
    let mut own = params(&[(DnType::CommonName, "master01")], 350, 365);
    own.subject_alt_names = ["10.10.33.37", "127.0.0.1"].map(|ip| SanType::IpAddress(ip.parse().unwrap())).into();
    let server = leaf(&between, own, &[ExtendedKeyUsagePurpose::ServerAuth]).unwrap();
    for (name, pem) in [
        ("server.crt", server.pem() + &between.pem()),
        ("server.key", server.key().serialize_pem()),
        ("issuer-ca.crt", between.pem()),
        ("issuer-ca.key", between.key().serialize_pem()),
    ] {
        put(&desk, "master01", &at(name), &pem);
    }
    let codes: Vec<_> = loud(&desk).await.iter().map(|f| f.code).collect();
    assert_eq!(codes, [Code::CertExpiresSoon]);
    desk.renew_through(Some(30), RENEWAL_DATE, Phase::CERTIFICATE).await;
    let new = text(&desk, "master01", &at("server.crt"));
    assert!(new.ends_with(&between.pem()) && days_left(&info(&new)) > 360);
    assert!(is_signed_by(new.as_bytes(), text(&desk, "master01", &at("ca.crt")).as_bytes()));
}

/// Halfway through a rotation, `ca.key` already belongs to the new CA, while the certificates are still from the old one.
#[tokio::test(start_paused = true)]
async fn a_new_san_is_signed_by_the_ca_of_its_certificate_whatever_the_key_is_called() {
    let desk = TestCluster::new("etcd-3.4");
    let at = |name: &str| format!("/etc/kubernetes/pki/{name}");
    let old = text(&desk, "master01", &at("ca.pem"));
    let old_key = text(&desk, "master01", "/opt/kubernetes/pki/ca-key.pem");
    let new = authority(params(&[(DnType::CommonName, "kubernetes-ca")], 1, 3650)).unwrap();
    for host in ["master01", "master02", "master03"] {
        put(&desk, host, &at("ca.pem"), &(new.pem() + &old));
        put(&desk, host, &at("ca-key.pem"), &new.key().serialize_pem());
        put(&desk, host, &at("old-ca-key.pem"), &old_key);
    }
    put(&desk, "master01", "/opt/kubernetes/pki/ca.pem", &new.pem());
    put(&desk, "master01", "/opt/kubernetes/pki/ca-key.pem", &new.key().serialize_pem());

    assert_done(&desk.add_through(Phase::CERTIFICATE).await);
    let served = text(&desk, "master02", &at("apiserver.pem"));
    assert!(is_signed_by(served.as_bytes(), old.as_bytes()));
    assert!(info(&served).sans.iter().any(|san| san.to_string() == "10.10.33.40"));
}

/// The issuing directory has a certificate with the new masters from an earlier add. Since then, the apiservers' certificate
/// was renewed, or has got an additional SAN.
#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_add_keeps_the_validity_and_the_sans_that_the_apiservers_have() {
    const IN_USE: &str = "/etc/kubernetes/pki/apiserver.pem";
    for (age, extra) in [(300, None), (0, Some(San::Dns("api.example.org".into())))] {
        let desk = TestCluster::new("etcd-3.4");
        let read = |name: &str| text(&desk, "master01", &format!("/opt/kubernetes/pki/{name}"));
        let (old, ca) = (read("apiserver.pem"), read("ca.pem"));
        let ca_key = &PrivateKey::from_pem(read("ca-key.pem").as_bytes()).unwrap();
        let issue = |days_ago: i64, more: &[San]| {
            let now = jiff::Timestamp::now().as_second() - days_ago * 86_400;
            let sans = &with_added(&info(&old).sans, more);
            let (cert, ca) = (old.as_bytes(), ca.as_bytes());
            reissue(&Reissue {
                cert,
                ca,
                ca_key,
                sans,
                new_key: None,
                common_name: None,
                changes_ca: false,
                lifetime_days: Some(365),
                now,
            })
            .unwrap()
            .pem
        };
        let new_masters = [40, 41].map(|last| San::Ip([10, 10, 33, last].into()));
        put(&desk, "master01", "/opt/kubernetes/pki/apiserver.pem", &issue(age, &new_masters));
        let in_use = issue(0, extra.as_slice());
        for host in ["master01", "master02", "master03"] {
            put(&desk, host, IN_USE, &in_use);
        }

        assert_done(&desk.add_through(Phase::CERTIFICATE).await);
        let served = info(&text(&desk, "master02", IN_USE));
        assert!(days_left(&served) > 360, "{} days are left", days_left(&served));
        assert!(extra.iter().chain(&new_masters).all(|san| served.sans.contains(san)), "{:?}", served.sans);
    }
}
