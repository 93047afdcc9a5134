//! Recognizes an installer by the files that it leaves on a master.

use std::path::{Path, PathBuf};

use crate::{
    cluster::{HostName, inventory::Inventory},
    remote::{Reader, script::stat::FileKind},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Installer {
    Kubespray,
    Kubeasz,
    KubeKey,
}

/// The first row counts whose paths all exist. `KubeKey` has etcd's paths from kubespray, but not kubelet's.
const TRACES: [(Installer, &[&str]); 5] = [
    (Installer::Kubeasz, &["/opt/kubeasz_prepare_tasks"]),
    (Installer::Kubeasz, &["/opt/kube/bin", "/etc/kubernetes/ssl/aggregator-proxy.pem"]),
    (Installer::Kubespray, &["/etc/kubernetes/kubelet.env", "/etc/kubernetes/kubeadm-config.yaml"]),
    (Installer::KubeKey, &["/usr/local/bin/kube-scripts"]),
    (Installer::KubeKey, &["/etc/etcd.env", "/etc/ssl/etcd/ssl", "/etc/kubernetes/pki/ca.crt"]),
];

impl Installer {
    /// Asks all `masters`, because one that banister has added lacks some traces.
    pub async fn recognize(remote: &Reader, masters: &[&HostName]) -> Option<Self> {
        let paths: Vec<_> = TRACES.iter().flat_map(|(_, paths)| *paths).map(PathBuf::from).collect();
        let reads: Vec<_> = masters.iter().map(|host| remote.on(host).stat_any_mode(paths.clone())).collect();
        let files: Vec<_> = futures::future::join_all(reads).await.into_iter().flatten().flatten().collect();
        let exists =
            |path: &&str| files.iter().any(|file| file.path == Path::new(path) && file.kind != FileKind::Absent);
        TRACES.iter().find(|(_, paths)| paths.iter().all(exists)).map(|(installer, _)| *installer)
    }

    /// The installer whose groups an inventory has.
    pub(super) fn of(inventory: &Inventory) -> Self {
        if inventory.members(&[Self::Kubeasz.masters()]).is_empty() { Self::Kubespray } else { Self::Kubeasz }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Kubespray => "kubespray",
            Self::Kubeasz => "kubeasz",
            Self::KubeKey => "KubeKey",
        }
    }

    /// Its group of the masters.
    pub(super) fn masters(self) -> &'static str {
        match self {
            Self::Kubespray => "kube_control_plane",
            Self::Kubeasz => "kube_master",
            Self::KubeKey => "control-plane",
        }
    }
}
