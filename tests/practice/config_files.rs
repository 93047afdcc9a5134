//! Only the keys that name files make a component need a file.

use banister::inspect::{Code, Finding, Severity};

use super::renew_limits::{put, text};
use crate::support::harness::TestCluster;

const MASTERS: [&str; 3] = ["master01", "master02", "master03"];
const CONFIG: &str = "/etc/kubernetes/pki/settings.yaml";

/// The warnings and blockers after all apiservers have got a flag that names a file with this content.
async fn findings_with(scenario: &str, flag: &str, content: &str) -> Vec<Finding> {
    let desk = TestCluster::unchanged(scenario);
    let before = desk.look().await.observed.findings.clone();
    let (file, anchor, separator) = match scenario {
        "kubeadm" => ("/etc/kubernetes/manifests/kube-apiserver.yaml", "--client-ca-file=", "\n    - "),
        _ => ("/etc/systemd/system/kube-apiserver.service", "--client-ca-file=", " "),
    };
    for master in MASTERS {
        put(&desk, master, CONFIG, content);
        let old = text(&desk, master, file);
        assert!(old.contains(anchor), "{old}");
        let new = old.replacen(anchor, &format!("--{flag}={CONFIG}{separator}{anchor}"), 1);
        desk.practice.write_text(&format!("{master}:{file}"), &new).unwrap();
    }
    desk.rest().await;
    let mut findings = desk.look().await.observed.findings.clone();
    findings.retain(|one| one.severity > Severity::Info && before.iter().all(|old| old.code != one.code));
    findings
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn valid_files_yield_no_findings() {
    let authentication =
        "kind: AuthenticationConfiguration\nanonymous: { enabled: true, conditions: [{ path: /livez }] }";
    for (scenario, flag, content) in [
        ("kubeasz", "authentication-config", authentication),
        ("kubeadm", "authentication-config", authentication),
        ("kubeadm", "admission-control-config-file", "imagePolicy: { allowTTL: 50, defaultAllow: true }"),
        (
            "kubeadm",
            "admission-control-config-file",
            "podNodeSelectorPluginConfig: { clusterDefaultNodeSelector: a=b }",
        ),
        (
            "kubeadm",
            "admission-control-config-file",
            "kind: AdmissionConfiguration\nplugins: [{ name: A, path: /etc/kubernetes/pki/unused, configuration: { a: b } }]",
        ),
    ] {
        let findings = findings_with(scenario, flag, content).await;
        // The flag itself is a manual edit, which kubeadm does not know.
        assert!(findings.iter().all(|one| one.code == Code::KubeadmPodDiffers), "{content}: {findings:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_a_configuration_names_is_still_needed() {
    let missing = "/etc/kubernetes/pki/missing.yaml";
    for (flag, content) in [
        ("admission-control-config-file", "kind: AdmissionConfiguration\nplugins: [{ name: A, path: FILE }]"),
        ("admission-control-config-file", "imagePolicy: { kubeConfigFile: FILE }"),
        (
            "authorization-config",
            "kind: AuthorizationConfiguration\nauthorizers: [{ webhook: { connectionInfo: { kubeConfigFile: FILE } } }]",
        ),
        ("audit-webhook-config-file", "clusters: [{ cluster: { certificate-authority: FILE } }]"),
    ] {
        let findings = findings_with("kubeadm", flag, &content.replace("FILE", missing)).await;
        assert!(findings.iter().any(|one| one.what.contains(missing)), "{content}: {findings:#?}");
    }
}
