//! Kubernetes on one host. The defaults are those of the runbook.

use std::path::{Path, PathBuf};

/// How Kubernetes gets onto a master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Installed {
    /// `kubeadm join` creates its files.
    Kubeadm,
    /// It has copies of another master's files.
    Copies,
}

/// Kubernetes on the masters, and the proxies on the workers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KubeLayout {
    pub installed: Installed,
    /// Configuration directory. Default `/etc/kubernetes`.
    pub dir: PathBuf,
    /// Directory of the static pod manifests. Default `/etc/kubernetes/manifests`.
    pub manifests: PathBuf,
    /// Directory of the certificates that the components use. Default `/etc/kubernetes/pki`.
    pub pki: PathBuf,
    /// CA certificate. Default `ca.pem` in `pki`.
    pub ca_file: PathBuf,
    /// Directory where the apiserver's certificate is issued, with `openssl.conf`. Default `/opt/kubernetes/pki`.
    pub issue_dir: PathBuf,
    /// kubeconfig of kubectl. Default `/etc/kubernetes/admin.conf`.
    pub admin_conf: PathBuf,
    /// Default `/etc/systemd/system/kubelet.service`.
    pub kubelet_unit_file: PathBuf,
    /// `false` for a master that runs only the control plane, as units.
    pub has_kubelet: bool,
    pub units: KubeUnits,
    /// `nginx.conf` on a worker. Default `/opt/nginx/nginx.conf`.
    pub nginx_conf: PathBuf,
    /// Container of the proxy on a worker. Default `nginx-proxy`.
    pub nginx_container: String,
    /// Only used if Calico stores its data in etcd.
    pub calico: CalicoLayout,
}

/// The programs of a master that are systemd units, by their names without `.service`. The others are pods.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct KubeUnits {
    pub apiserver: Option<String>,
    pub manager: Option<String>,
    pub scheduler: Option<String>,
    pub proxy: Option<String>,
}

impl KubeUnits {
    pub fn control_plane(&self) -> impl DoubleEndedIterator<Item = &String> {
        [&self.apiserver, &self.manager, &self.scheduler].into_iter().flatten()
    }

    /// In the order in which they start.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = &String> {
        self.control_plane().chain(&self.proxy)
    }
}

/// Names of Calico's objects. The defaults are those of Calico's own manifests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CalicoLayout {
    /// Default `kube-system`.
    pub namespace: String,
    /// Secret with etcd's CA, client certificate and key. Default `calico-etcd-secrets`.
    pub secret: String,
    /// ConfigMap with `etcd_endpoints`. Default `calico-config`.
    pub configmap: String,
    /// DaemonSet of the Calico agent. Default `calico-node`.
    pub daemonset: String,
    /// Manifest of these objects on each master; may be missing. Default `/etc/kubernetes/addon/calico.yaml`.
    pub manifest: PathBuf,
}

impl Default for CalicoLayout {
    fn default() -> Self {
        Self {
            namespace: "kube-system".into(),
            secret: "calico-etcd-secrets".into(),
            configmap: "calico-config".into(),
            daemonset: "calico-node".into(),
            manifest: "/etc/kubernetes/addon/calico.yaml".into(),
        }
    }
}

impl Default for KubeLayout {
    fn default() -> Self {
        Self {
            installed: Installed::Copies,
            dir: "/etc/kubernetes".into(),
            manifests: "/etc/kubernetes/manifests".into(),
            pki: "/etc/kubernetes/pki".into(),
            ca_file: "/etc/kubernetes/pki/ca.pem".into(),
            issue_dir: "/opt/kubernetes/pki".into(),
            admin_conf: "/etc/kubernetes/admin.conf".into(),
            kubelet_unit_file: "/etc/systemd/system/kubelet.service".into(),
            has_kubelet: true,
            units: KubeUnits::default(),
            nginx_conf: "/opt/nginx/nginx.conf".into(),
            nginx_container: "nginx-proxy".into(),
            calico: CalicoLayout::default(),
        }
    }
}

impl KubeLayout {
    pub fn kubelet_unit(&self) -> String {
        let name = self.kubelet_unit_file.file_stem();
        name.map_or_else(|| "kubelet".into(), |n| n.to_string_lossy().into_owned())
    }

    /// CA certificate that the components use.
    pub fn ca(&self) -> PathBuf {
        self.ca_file.clone()
    }

    /// The runbook's name for the CA certificate, in a directory.
    pub fn usual_ca(pki: &Path) -> PathBuf {
        pki.join("ca.pem")
    }

    /// Apiserver certificate in the directory where it is issued.
    pub fn issued_cert(&self) -> PathBuf {
        self.issue_dir.join("apiserver.pem")
    }

    /// Source of the SANs in the apiserver's certificate.
    pub fn openssl_conf(&self) -> PathBuf {
        self.issue_dir.join("openssl.conf")
    }

    /// CA certificate that signs new certificates.
    pub fn issuing_ca(&self) -> PathBuf {
        self.issue_dir.join("ca.pem")
    }

    pub fn issuing_ca_key(&self) -> PathBuf {
        self.issue_dir.join("ca-key.pem")
    }

    /// Files that can contain the key of the Kubernetes CA. The last one is that of kubeadm.
    pub fn ca_keys(&self) -> [PathBuf; 3] {
        [self.issuing_ca_key(), self.pki.join("ca-key.pem"), self.pki.join("ca.key")]
    }
}
