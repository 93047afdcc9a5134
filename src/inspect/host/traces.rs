//! Recognizes a kubeadm master by its certificates, for when no master has the manifest of an apiserver.

use std::path::{Path, PathBuf};

use crate::cluster::{EtcdFiles, EtcdLayout, EtcdRuns, Installed, KeyPair, Layout};

const CA: &str = "ca.crt";
const KUBELET_CLIENT: &str = "apiserver-kubelet-client.crt";
const ETCD_CLIENT: &str = "apiserver-etcd-client.crt";
const ETCD_SERVER: &str = "etcd/server.crt";

/// The files that [`of_kubeadm`] asks for.
pub(super) fn paths(likely: &Layout) -> [PathBuf; 4] {
    [CA, KUBELET_CLIENT, ETCD_CLIENT, ETCD_SERVER].map(|name| likely.kube.pki.join(name))
}

/// `likely` with the values of kubeadm, if the host has the certificates that only kubeadm names this way.
pub(super) fn of_kubeadm(likely: &Layout, can_have_etcd_pod: bool, exists: impl Fn(&Path) -> bool) -> Option<Layout> {
    let [ca, kubelet_client, etcd_client, etcd_server] = paths(likely);
    if !exists(&ca) || !exists(&kubelet_client) {
        return None;
    }
    let mut layout = likely.clone();
    layout.kube.installed = Installed::Kubeadm;
    layout.kube.ca_file = ca;
    if can_have_etcd_pod && exists(&etcd_client) && exists(&etcd_server) {
        let pki = likely.kube.pki.join("etcd");
        let client = KeyPair { key: etcd_client.with_extension("key"), cert: etcd_client };
        layout.etcd = EtcdLayout {
            runs: EtcdRuns::StaticPod,
            config: likely.kube.manifests.join("etcd.yaml"),
            files: EtcdFiles { client, ..EtcdFiles::usual(&pki) },
            dir: pki.clone(),
            pki,
            ..layout.etcd
        };
    }
    Some(layout)
}
