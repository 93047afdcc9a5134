//! The files of a master that kubeadm knows.

use std::path::{Path, PathBuf};

use crate::{
    cluster::{KubeLayout, Layout},
    remote::script::processes::Program,
};

/// Files in the certificate directory that all masters share. If one of them is missing, kubeadm creates a new CA without
/// a warning.
pub const SHARED: [&str; 8] =
    ["ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key", "etcd/ca.crt", "etcd/ca.key"];

/// Directories with the CA certificates of the system. kubeadm mounts those that a host has.
pub const TRUST_STORES: [&str; 5] = [
    "/etc/ssl/certs",
    "/etc/pki",
    "/etc/ca-certificates",
    "/usr/share/ca-certificates",
    "/usr/local/share/ca-certificates",
];

/// Certificates that kubeadm creates for each master, in the certificate directory and without their extensions.
const OWN: [&str; 7] = [
    "apiserver",
    "apiserver-kubelet-client",
    "apiserver-etcd-client",
    "front-proxy-client",
    "etcd/server",
    "etcd/peer",
    "etcd/healthcheck-client",
];

const KUBECONFIGS: [&str; 4] = ["admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf"];

/// Whether kubeadm can mount this directory for the CA certificates of the system.
pub fn is_trust_store(dir: &Path) -> bool {
    TRUST_STORES.iter().chain(&["/etc/pki/ca-trust", "/etc/pki/tls/certs"]).any(|store| dir == Path::new(store))
}

pub fn manifest(kube: &KubeLayout, program: Program) -> PathBuf {
    kube.manifests.join(format!("{}.yaml", program.name()))
}

/// The kubeconfigs, certificates and keys that kubeadm creates for the control plane of each master.
pub fn created(kube: &KubeLayout) -> Vec<PathBuf> {
    let pairs = OWN.iter().flat_map(|name| ["crt", "key"].map(|ending| kube.pki.join(format!("{name}.{ending}"))));
    KUBECONFIGS.iter().map(|name| kube.dir.join(name)).chain(pairs).collect()
}

/// Those of [`SHARED`] that a master has.
pub fn shared_names(layout: &Layout) -> Vec<&'static str> {
    SHARED.into_iter().filter(|name| layout.etcd.is_pod() || !name.starts_with("etcd/")).collect()
}

/// The paths of [`shared_names`].
pub fn shared_files(layout: &Layout) -> Vec<PathBuf> {
    shared_names(layout).iter().map(|name| layout.kube.pki.join(name)).collect()
}

/// Whether kubeadm has this file only if it also runs etcd.
pub fn is_for_etcd(kube: &KubeLayout, path: &Path) -> bool {
    path.strip_prefix(&kube.pki).is_ok_and(|name| name.to_string_lossy().contains("etcd"))
}

/// Whether each master of kubeadm has this file.
pub fn is_of_kubeadm(kube: &KubeLayout, path: &Path) -> bool {
    let of_kubelet = [kube.dir.join("kubelet.conf"), "/var/lib/kubelet/pki/kubelet-client-current.pem".into()];
    SHARED.iter().map(|name| kube.pki.join(name)).chain(created(kube)).chain(of_kubelet).any(|own| own == path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_kubeadm_are_told_from_others() {
        let kube = KubeLayout::default();
        for (path, own) in [
            ("/etc/kubernetes/pki/ca.crt", true),
            ("/etc/kubernetes/pki/etcd/server.key", true),
            ("/etc/kubernetes/pki/apiserver-kubelet-client.crt", true),
            ("/etc/kubernetes/scheduler.conf", true),
            ("/etc/kubernetes/pki/oidc-ca.crt", false),
            ("/etc/kubernetes/pki/etcd/encryption.yaml", false),
            ("/etc/kubernetes/audit/policy.yaml", false),
            ("/etc/kubernetes/encryption.yaml", false),
        ] {
            assert_eq!(is_of_kubeadm(&kube, Path::new(path)), own, "{path}");
        }
    }
}
