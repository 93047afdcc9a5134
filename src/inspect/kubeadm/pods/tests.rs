//! Compares the predicted pods with those that the real kubeadm has created.

use super::*;

const DEFAULT: &str = include_str!("../../../../tests/fixtures/kubeadm/default.yaml");
const EXTRAS: &str = include_str!("../../../../tests/fixtures/kubeadm/extras.yaml");

/// Differences of all pods in a file from its settings, which are its first document.
fn found(file: &str) -> Vec<String> {
    let mut documents = file.split("\n---\n");
    let settings = Settings::parse(documents.next().unwrap()).unwrap();
    let pods: Vec<_> = documents.collect();
    assert_eq!(pods.len(), 4);
    pods.iter().flat_map(|pod| settings.edits_in(pod, 6443)).map(|edit| edit.name).collect()
}

#[test]
fn the_manifests_of_kubeadm_match_their_settings() {
    assert_eq!(found(DEFAULT), [""; 0]);
    assert_eq!(found(EXTRAS), [""; 0]);
}

#[test]
fn defaults_of_other_versions_are_no_difference() {
    let flex = "/usr/libexec/kubernetes/kubelet-plugins/volume/exec";
    let older = DEFAULT
        .replace("--feature-gates=InitialCorruptCheck=true", "--experimental-initial-corrupt-check=true")
        .replace("--watch-progress", "--experimental-watch-progress")
        .replace("/etc/ssl/certs", flex);
    assert_eq!(found(&older), [""; 0]);
    let oldest = DEFAULT
        .replace("    - kube-apiserver\n", "    - kube-apiserver\n    - --insecure-port=0\n")
        .replace("    - --leader-elect=true\n", "    - --leader-elect=true\n    - --port=0\n")
        .replace("        memory: 100Mi\n", "        ephemeral-storage: 100Mi\n        memory: 100Mi\n");
    assert_eq!(found(&oldest), [""; 0]);
    let later = DEFAULT.replace("v1.36.3", "v1.37.0").replace("    - --allow-privileged=true\n", "");
    assert_eq!(found(&later), [""; 0]);
}

#[test]
fn each_change_by_hand_is_named_without_its_value() {
    for (from, to, expected) in [
        ("    - kube-apiserver\n", "    - kube-apiserver\n    - --oidc-client-id=secret\n", "--oidc-client-id"),
        ("    - --enable-bootstrap-token-auth=true\n", "", "--enable-bootstrap-token-auth"),
        ("InitialCorruptCheck=true", "InitialCorruptCheck=false", "--feature-gates"),
        ("scheduler: {}", "scheduler: {extraArgs: {v: '4'}}", "--v"),
        ("path: /var/lib/etcd", "path: /mnt/etcd", "mount /var/lib/etcd"),
        ("registry.k8s.io/etcd", "mirror.example.com/etcd", "image"),
        ("cpu: 250m", "cpu: '2'", "resources"),
        ("    name: kube-scheduler\n", "    name: kube-scheduler\n    env: [{ name: GOGC, value: '50' }]\n", "$GOGC"),
    ] {
        assert_eq!(found(&DEFAULT.replace(from, to)), [expected]);
    }
}
