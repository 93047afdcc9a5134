//! Other contents of the masters' files are never shown or recorded, and banister notices different keys wherever they
//! are.

use std::path::Path;

use banister::{
    engine::{Phase, event::Outcome, step::Probe},
    inspect::Finding,
    pki::San,
    practice::{
        files::{Entry, Kind},
        host::Host,
    },
    remote::op::Owner,
    ui::plain::json::Record,
};

use crate::support::harness::{Ran, TestCluster};

fn lay(host: &mut Host, path: &str, text: &str) {
    let kind = Kind::File(text.to_owned().into());
    host.files
        .lay(Path::new(path), Entry { kind, mode: 0o600, owner: Owner::root(), mtime: jiff::Timestamp::UNIX_EPOCH });
}

/// Everything that a run showed, and what it recorded.
fn said(desk: &TestCluster, ran: &Ran) -> [String; 2] {
    [format!("{} {:?}", ran.why, ran.events), serde_json::to_string(&desk.run_log()).unwrap()]
}

#[tokio::test(start_paused = true)]
async fn a_message_names_a_files_line_and_nothing_else_of_it() {
    let desk = TestCluster::new("etcd-3.4");
    desk.host("master01", |h| {
        lay(h, "/var/lib/kubelet/config.json", r#"{"auths":{"10.10.33.37:5000":{"auth":"c2VjcmV0"}}}"#);
    });
    let ran = desk.add_through(Phase::KUBERNETES).await;
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    let [shown, recorded] = said(&desk, &ran);
    assert!(shown.contains("/var/lib/kubelet/config.json:1 still refers to 10.10.33.37"), "{}", ran.why);
    assert!(!shown.contains("c2VjcmV0") && !recorded.contains("c2VjcmV0"));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_journal_has_edited_words_and_checksums_of_new_files() {
    let desk = TestCluster::new("etcd-3.4");
    desk.host("master01", |h| {
        lay(h, "/etc/docker/daemon.json", r#"{"proxies":{"http-proxy":"http://ops:hunter2@10.0.0.9:3128"}}"#);
        let conf = h.files.text("/etc/etcd/etcd.conf").unwrap();
        lay(h, "/etc/etcd/etcd.conf", &format!("{conf}BACKUP_KEY=hunter3\n"));
        // A manifest in a single line.
        let mut pod: serde_json::Value = serde_json::from_str(&h.files.text(MANIFEST).unwrap()).unwrap();
        pod["metadata"]["annotations"] = serde_json::json!({ "proxy": "http://ops:hunter4@10.0.0.9:3128" });
        lay(h, MANIFEST, &pod.to_string());
    });
    let ran = desk.add_through(Phase::CERTIFICATE).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let [shown, recorded] = said(&desk, &ran);
    assert!(!shown.contains("hunter") && !recorded.contains("hunter"));
    let json: String =
        ran.events.iter().filter_map(Record::of).map(|record| record.line(jiff::Timestamp::UNIX_EPOCH)).collect();
    assert!(json.contains("--initial-cluster master01=") && !json.contains("hunter") && !json.contains("PRIVATE KEY"));
    assert!(recorded.contains(r#""path":"/etc/docker/daemon.json","diff":"61 bytes, sha256 "#), "{recorded}");
    assert!(recorded.contains(r"\n+  --initial-cluster master01="), "the edit itself is there: {recorded}");
    assert!(recorded.contains("\\n+…--etcd-servers=https://10.10.33.37:2379,"), "{recorded}");
}

/// Findings that block the step for the cluster's keys, after a change on every master.
async fn blocked(change: impl Fn(&mut Host, bool)) -> Vec<Finding> {
    let desk = TestCluster::new("etcd-3.4");
    let (_, steps) = desk.steps().await;
    for master in ["master01", "master02", "master03"] {
        desk.host(master, |h| change(h, master == "master02"));
    }
    let step = steps.iter().find(|s| s.id().kind == "kube.pki").unwrap();
    match step.probe().await.unwrap() {
        Probe::Blocked(findings) => findings,
        other => panic!("{other:?}"),
    }
}

const ENCRYPTION: &str = "/etc/kubernetes/encryption.yaml";

/// The encryption config, with another key on one master.
fn config(host: &Host, other: bool) -> String {
    let text = host.files.text(ENCRYPTION).unwrap();
    if other { text.replace("secret: ", "secret: x") } else { text }
}

#[tokio::test(start_paused = true)]
async fn different_encryption_keys_are_noticed_behind_links() {
    let found = blocked(|h, other| {
        let text = config(h, other);
        lay(h, "/srv/keys/encryption.yaml", &text);
        h.files.remove(Path::new(ENCRYPTION)).unwrap();
        h.files.link(Path::new(ENCRYPTION), Path::new("/srv/keys/encryption.yaml")).unwrap();
    })
    .await;
    assert_eq!(found[0].what, format!("encryption config ({ENCRYPTION}) differs on master02"));
}

const MANIFEST: &str = "/etc/kubernetes/manifests/kube-apiserver.json";

/// The apiserver is told of a file by another path.
fn elsewhere(host: &mut Host, file: &str, path: &str, mount: &str) {
    let text = host.files.text(MANIFEST).unwrap();
    let text = text.replace(&format!("={file}"), &format!("={path}"));
    lay(host, MANIFEST, &text.replace(r#""mountPath": "/etc/kubernetes""#, &format!(r#""mountPath": "{mount}""#)));
}

#[tokio::test(start_paused = true)]
async fn different_encryption_keys_are_noticed_under_another_path_in_the_pod() {
    let found = blocked(|h, other| {
        let text = config(h, other);
        lay(h, ENCRYPTION, &text);
        elsewhere(h, ENCRYPTION, "/keys/encryption.yaml", "/keys");
    })
    .await;
    assert_eq!(found[0].what, format!("encryption config ({ENCRYPTION}) differs on master02"));
}

#[tokio::test(start_paused = true)]
async fn an_encryption_config_that_is_found_nowhere_blocks() {
    let found = blocked(|h, _| elsewhere(h, ENCRYPTION, "/in-the-image/encryption.yaml", "/etc/kubernetes")).await;
    assert_eq!(found[0].what, "encryption config (/in-the-image/encryption.yaml) is missing on all masters");
}

#[tokio::test(start_paused = true)]
async fn the_apiservers_certificate_is_found_under_another_path_in_the_pod() {
    let desk = TestCluster::new("etcd-3.4");
    let (_, steps) = desk.steps().await;
    let cert = "/etc/kubernetes/pki/apiserver.pem";
    desk.host("master01", |h| {
        elsewhere(h, cert, "/keys/pki/apiserver.pem", "/keys");
        // The host has another file at the path that the pod sees.
        let other = h.files.text("/etc/etcd/ssl/server.crt").unwrap();
        lay(h, "/keys/pki/apiserver.pem", &other);
    });
    let rollout = steps.iter().find(|s| s.id().to_string() == "apiserver.rollout@master01").unwrap();
    let plan = rollout.preview().await.unwrap();
    let [change] = &plan.view.certs[..] else { panic!("{:?}", plan.view.certs) };
    assert_eq!(change.path, Path::new(cert));
    assert!(change.sans.kept.contains(&San::Dns("kubernetes".into())), "{change:?}");
}
