//! What a renewal must not sign, delete or change.

use std::{collections::BTreeMap, path::Path};

use banister::{
    cluster::HostName,
    engine::{Event, Phase, event::Outcome, plan::PlanView},
    pki::{CertInfo, pem_to_der},
    practice::{
        files::{Entry, Kind},
        kube::serving,
        pki::{authority, params},
    },
    remote::op::Owner,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, Issuer, KeyPair};

use crate::support::harness::{RENEWAL_DATE, Ran, TestCluster};

const SELF_SIGNED: [&str; 2] = ["/var/lib/kubelet/pki/kubelet.crt", "/var/lib/kubelet/pki/kubelet.key"];
const SECRET: &str = "/api/v1/namespaces/kube-system/secrets/calico-etcd-secrets";

pub(super) fn put(desk: &TestCluster, host: &str, path: &str, text: &str) {
    let entry = Entry {
        kind: Kind::File(text.to_owned().into()),
        mode: 0o600,
        owner: Owner::root(),
        mtime: jiff::Timestamp::UNIX_EPOCH,
    };
    desk.host(host, |h| h.files.lay(Path::new(path), entry));
}

pub(super) fn text(desk: &TestCluster, host: &str, path: &str) -> String {
    desk.host(host, |h| h.files.text(path)).unwrap_or_else(|| panic!("{host}:{path} is gone"))
}

pub(super) fn info(pem: &str) -> CertInfo {
    CertInfo::from_pem(pem.as_bytes()).unwrap()
}

/// A client certificate with this age and lifetime in days, and its key.
pub(super) fn client(ca: &Issuer<'_, KeyPair>, group: &str, user: &str, age: i64, lasts: i64) -> [String; 2] {
    let mut params = params(&[(DnType::OrganizationName, group), (DnType::CommonName, user)], age, lasts);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate().unwrap();
    [params.signed_by(&key, ca).unwrap().pem(), key.serialize_pem()]
}

/// The CA with these files on the first master.
pub(super) fn ca(desk: &TestCluster, cert: &str, key: &str) -> Issuer<'static, KeyPair> {
    let der = pem_to_der(text(desk, "master01", cert).as_bytes()).unwrap().remove(0);
    let (_, parsed) = x509_parser::parse_x509_certificate(&der).unwrap();
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    for part in parsed.subject().iter_attributes() {
        let oid: Vec<_> = part.attr_type().iter().unwrap().collect();
        params.distinguished_name.push(DnType::from_oid(&oid), part.as_str().unwrap());
    }
    Issuer::new(params, KeyPair::from_pem(&text(desk, "master01", key)).unwrap())
}

pub(super) fn kubeadm_ca(desk: &TestCluster) -> Issuer<'static, KeyPair> {
    ca(desk, "/etc/kubernetes/pki/ca.crt", "/etc/kubernetes/pki/ca.key")
}

pub(super) fn plan_of<'a>(ran: &'a Ran, kind: &str) -> &'a PlanView {
    let found = ran.events.iter().find_map(|event| match event {
        Event::Preview(step, plan) if step.kind == kind => Some(plan),
        _ => None,
    });
    found.unwrap_or_else(|| panic!("no plan of {kind}: {}", ran.why))
}

pub(super) fn assert_done(ran: &Ran) {
    assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
}

/// Asserts that a run has ended with this blocker about a file.
fn assert_left(ran: &Ran, what: &str, place: &str) {
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    let blockers = &ran.failures()[0].refused;
    assert!(matches!(&blockers[..], [only] if only.what.contains(what) && only.why.contains(place)), "{blockers:?}");
}

#[tokio::test(start_paused = true)]
async fn only_the_identities_of_a_node_and_of_the_control_plane_are_revived() {
    let desk = TestCluster::new("all-expired");
    let ca = kubeadm_ca(&desk);
    let expired = |group, user, lasts| client(&ca, group, user, 400, lasts)[0].clone();
    let of_etcd = text(&desk, "master01", "/etc/kubernetes/pki/apiserver-etcd-client.crt");
    let files = [
        ("node01", "/var/lib/kubelet/pki/etcd.crt", of_etcd, false),
        ("node01", "/var/lib/kubelet/pki/admin.crt", expired("system:masters", "alice", 365), false),
        ("node01", "/var/lib/kubelet/pki/other.crt", expired("system:nodes", "system:node:node02", 365), false),
        ("node01", "/var/lib/kubelet/pki/group.crt", expired("system:masters", "system:node:node01", 365), false),
        ("master01", "/etc/kubernetes/pki/guest.crt", expired("system:masters", "guest", 1), false),
        ("node01", "/var/lib/kubelet/pki/own.crt", expired("system:nodes", "system:node:node01", 1), true),
        ("master02", "/etc/kubernetes/pki/apiserver-kubelet-client.crt", expired("system:masters", "api", 1), true),
    ];
    for (host, path, pem, _) in &files {
        put(&desk, host, path, pem);
    }
    let ran = desk.renew_through(Some(30), RENEWAL_DATE, Phase::CERTIFICATE).await;
    let notes = plan_of(&ran, "certs.renew").notes.join("\n");
    for (host, path, pem, is_renewed) in &files {
        assert_eq!(text(&desk, host, path) != *pem, *is_renewed, "{host}:{path}: {}", ran.why);
        assert_eq!(notes.contains(&format!("{host}:{path}")), !is_renewed, "{host}:{path}: {notes}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_kubelet_with_a_certificate_that_is_not_its_own_is_reported() {
    let desk = TestCluster::new("all-expired");
    let path = "/var/lib/kubelet/pki/kubelet-client-current.pem";
    let pem = client(&kubeadm_ca(&desk), "system:masters", "alice", 360, 365).concat();
    put(&desk, "node01", path, &pem);
    let ran = desk.renew(Some(30)).await;
    assert_left(&ran, "not belong to its node", &format!("node01:{path}"));
    assert_eq!(text(&desk, "node01", path), pem);
}

#[tokio::test(start_paused = true)]
async fn an_approval_does_not_cover_another_certificate_in_the_same_file() {
    let desk = TestCluster::new("all-expired");
    let ca = kubeadm_ca(&desk);
    let lay = |user| put(&desk, "master01", "/etc/kubernetes/pki/user.crt", &client(&ca, "dev", user, 400, 365)[0]);
    let steps = desk.renewal(Some(30), RENEWAL_DATE).await.steps;
    let step = steps.iter().find(|step| step.about().kind == "certs.renew").unwrap();
    lay("system:alice");
    let shown = step.preview().await.unwrap().view;
    assert!(shown.covers(&step.preview().await.unwrap().view));
    lay("system:bob");
    assert!(!shown.covers(&step.preview().await.unwrap().view));
}

#[tokio::test(start_paused = true)]
async fn stray_files_do_not_stop_the_renewal_of_the_others() {
    let desk = TestCluster::new("all-expired");
    // It has the name of the cluster's CA, and its certificates do not name its key.
    let earlier = authority(params(&[(DnType::CommonName, "kubernetes-ca")], 400, 3650)).unwrap();
    let [stray, _] = client(&earlier, "system:nodes", "system:node:node01", 400, 365);
    let [own, _] = client(&kubeadm_ca(&desk), "system:nodes", "system:node:node01", 400, 365);
    let data = STANDARD.encode(&own);
    let anchored = format!("users:\n- user: {{ client-certificate-data: &a {data} }}\n");
    let files = [
        ("node01", "/var/lib/kubelet/pki/old.crt", &stray),
        ("master02", "/etc/kubernetes/pki/old.crt", &stray),
        ("node01", "/etc/kubernetes/anchored.conf", &anchored),
        ("node01", "/var/lib/kubelet/pki/open.crt", &own),
    ];
    for (host, path, text) in files {
        put(&desk, host, path, text);
    }
    desk.host("node01", |h| h.files.set(Path::new(files[3].1), 0o666, &Owner::root())).unwrap();
    let ran = desk.renew(Some(30)).await;
    assert_done(&ran);
    assert!(desk.look().await.observed.nodes.is_ok());
    let notes = plan_of(&ran, "certs.renew").notes.join("\n");
    for (host, path, before) in files {
        assert_eq!(text(&desk, host, path), *before);
        assert!(notes.contains(&format!("{host}:{path}")), "{path}: {notes}");
    }
}

#[tokio::test(start_paused = true)]
async fn hosts_of_another_cluster_are_named_and_not_changed() {
    let desk = TestCluster::new("all-expired");
    let other = TestCluster::new("all-expired");
    let foreign = ["master03", "node02"];
    for host in foreign {
        let files = other.host(host, |h| h.files.clone());
        desk.host(host, |h| h.files = files);
    }
    let files = |host| {
        let all = desk.host(host, |h| {
            h.files.below(Path::new("/")).map(|(p, e)| (p.clone(), e.kind.clone())).collect::<Vec<_>>()
        });
        all.into_iter().filter(|(path, _)| !path.starts_with("/run")).collect::<Vec<_>>()
    };
    let kubelet = |host| desk.host(host, |h| h.units["kubelet"].pid);
    let before = foreign.map(|host| (files(host), kubelet(host)));
    let ran = desk.renew(Some(30)).await;
    assert!(before == foreign.map(|host| (files(host), kubelet(host))), "{}", ran.why);
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    assert!(ran.why.contains("this cluster's CA: master03 (10.10.33.39), node02 (10.10.33.52)"), "{}", ran.why);
    assert!(desk.look().await.observed.nodes.is_ok());
}

/// Gives a kubelet a self-signed serving certificate that expires in 5 days. Returns the content of its files.
fn sign_itself(desk: &TestCluster, host: &str) -> [String; 2] {
    desk.host(host, |h| serving::sign_itself(h, 360)).unwrap();
    desk.practice.with(|w| w.kube.serving_kubelets.insert(HostName::new(host)));
    SELF_SIGNED.map(|path| text(desk, host, path))
}

#[tokio::test(start_paused = true)]
async fn self_signed_certificates_are_replaced_host_by_host_and_an_undo_restores_them() {
    let desk = TestCluster::new("kubeadm");
    let hosts = ["node01", "node02"];
    let before = hosts.map(|host| sign_itself(&desk, host));
    let now = || hosts.map(|host| SELF_SIGNED.map(|path| text(&desk, host, path)));
    let ran = desk.renew(Some(30)).await;
    assert_done(&ran);
    assert!(now().iter().flatten().all(|new| !before.as_flattened().contains(new)));
    let mut order: Vec<_> = plan_of(&ran, "certs.nodes").actions.iter().filter_map(|a| a.host.as_ref()).collect();
    order.dedup();
    assert_eq!(order, hosts.map(HostName::new).each_ref());
    assert_done(&desk.undo_step().await);
    assert_eq!(now(), before);
}

#[tokio::test(start_paused = true)]
async fn files_that_no_kubelet_makes_again_stay() {
    let desk = TestCluster::new("kubeadm");
    let config = "/var/lib/kubelet/config.yaml";
    let named = format!("tlsCertFile: {}\ntlsPrivateKeyFile: {}\n", SELF_SIGNED[0], SELF_SIGNED[1]);
    put(&desk, "node01", config, &(text(&desk, "node01", config) + &named));
    let own = sign_itself(&desk, "node01");
    let rke2 = authority(params(&[(DnType::CommonName, "rke2-server-ca@1699941194")], 400, 3650)).unwrap();
    let other = client(&rke2, "dev", "agent", 360, 365);
    let paths = ["/etc/kubernetes/pki/agent.crt", "/etc/kubernetes/pki/agent.key"];
    for (path, text) in paths.iter().zip(&other) {
        put(&desk, "master01", path, text);
    }
    assert_left(&desk.renew(Some(30)).await, "will not generate a new one", "node01:/var/lib/kubelet/pki/kubelet.crt");
    assert_eq!(SELF_SIGNED.map(|path| text(&desk, "node01", path)), own);
    assert_eq!(paths.map(|path| text(&desk, "master01", path)), other);
}

#[tokio::test(start_paused = true)]
async fn the_settings_of_a_kubelet_that_does_not_run_come_from_its_unit() {
    let desk = TestCluster::new("all-expired");
    let flags = format!("KUBELET_KUBEADM_ARGS=\"--tls-cert-file={}\"\n", SELF_SIGNED[0]);
    put(&desk, "node01", "/var/lib/kubelet/kubeadm-flags.env", &flags);
    let hosts = ["node01", "node02"];
    let before = hosts.map(|host| sign_itself(&desk, host));
    for host in hosts {
        desk.practice.with(|w| banister::practice::units::stop(w, &HostName::new(host), "kubelet"));
    }
    assert_left(&desk.renew(Some(30)).await, "will not generate a new one", "node01:/var/lib/kubelet/pki/kubelet.crt");
    assert_eq!(SELF_SIGNED.map(|path| text(&desk, "node01", path)), before[0]);
    assert_ne!(text(&desk, "node02", SELF_SIGNED[0]), before[1][0]);
}

fn secret(desk: &TestCluster) -> BTreeMap<String, String> {
    let data = desk.practice.with(|w| w.kube.stores.values().next().unwrap().objects[SECRET].value["data"].clone());
    let decoded = |value: &serde_json::Value| STANDARD.decode(value.as_str().unwrap()).unwrap();
    data.as_object()
        .unwrap()
        .iter()
        .map(|(key, value)| (key.clone(), String::from_utf8(decoded(value)).unwrap()))
        .collect()
}

/// A cluster whose Calico has its own certificate, of this age in days.
fn with_own_calico(age: i64) -> TestCluster {
    let desk = TestCluster::new("etcd-3.4");
    let pair = client(&ca(&desk, "/etc/etcd/ssl/ca.crt", "/etc/etcd/ssl/ca.key"), "k8s", "calico", age, 365);
    desk.practice.with(|w| {
        let object = w.kube.stores.values_mut().next().unwrap().objects.get_mut(SECRET).unwrap();
        for (key, pem) in ["etcd-cert", "etcd-key"].into_iter().zip(pair) {
            object.value["data"][key] = STANDARD.encode(pem).into();
        }
    });
    desk
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn calicos_own_certificate_stays_while_it_is_not_due() {
    let desk = with_own_calico(100);
    let before = secret(&desk);
    let ran = desk.renew(Some(30)).await;
    assert_eq!((ran.outcome, ran.done()), (Outcome::Done, Vec::new()), "{}", ran.why);
    assert_done(&desk.add_through(Phase::START).await);
    assert!(secret(&desk) == before);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn calicos_own_certificate_is_renewed_once_for_its_own_key() {
    for (age, within) in [(360, Some(30)), (100, None)] {
        let desk = with_own_calico(age);
        let before = secret(&desk);
        assert_done(&desk.renew(within).await);
        let after = secret(&desk);
        assert!((&after["etcd-key"], &after["etcd-ca"]) == (&before["etcd-key"], &before["etcd-ca"]));
        let old = info(&before["etcd-cert"]);
        let new = info(&after["etcd-cert"]);
        assert_eq!((&new.subject, &new.key_fingerprint), (&old.subject, &old.key_fingerprint));
        assert_eq!(new.days_left(jiff::Timestamp::now().as_second()), 364);
        assert_eq!(desk.resume_renewal(within).await.done(), Vec::<String>::new());
        assert_done(&desk.undo_step().await);
        assert!(secret(&desk) == before);
    }
}

#[tokio::test(start_paused = true)]
async fn no_finding_advises_to_remove_a_ca_key_that_components_read() {
    let findings = TestCluster::unchanged("kubeasz").look().await.observed.findings.clone();
    let copies = findings.iter().find(|f| f.code == banister::inspect::Code::CaKeyCopies).unwrap();
    assert!(copies.fix.starts_with("No action needed") && !copies.fix.contains("remove"), "{}", copies.fix);
}

#[tokio::test(start_paused = true)]
async fn calicos_secret_stays_a_copy_of_its_file() {
    let desk = with_own_calico(360);
    let old = secret(&desk)["etcd-cert"].clone();
    for host in ["master01", "master02", "master03", "node01"] {
        put(&desk, host, "/etc/calico/ssl/calico.pem", &old);
    }
    assert_done(&desk.renew(Some(30)).await);
    let new = text(&desk, "node01", "/etc/calico/ssl/calico.pem");
    assert!(new != old && secret(&desk)["etcd-cert"] == new);
}
