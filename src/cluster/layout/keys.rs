//! The keys below `layout` in the cluster file.

use std::path::{Path, PathBuf};

use super::{CalicoLayout, EtcdFiles, EtcdLayout, KubeLayout, Layout, Ports};

/// Directories that several programs use.
const SHARED: &str = "/ /bin /boot /dev /etc /etc/systemd /etc/systemd/system /home /lib /lib64 /media /mnt /opt /proc \
    /root /run /sbin /srv /sys /tmp /usr /usr/bin /usr/lib /usr/local /usr/local/bin /usr/sbin /var /var/lib /var/log \
    /var/run /var/tmp";

/// Whether several programs use a directory. Then no step may change its owner, move it or empty it.
pub fn is_shared_dir(dir: &Path) -> bool {
    SHARED.split(' ').any(|shared| dir == Path::new(shared))
}

/// `None` is a key that the file neither has nor implies.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Keys {
    pub etcd: EtcdKeys,
    pub kube: KubeKeys,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct EtcdKeys {
    pub unit: Option<String>,
    pub unit_file: Option<PathBuf>,
    pub dir: Option<PathBuf>,
    pub config: Option<PathBuf>,
    pub pki: Option<PathBuf>,
    pub data: Option<PathBuf>,
    pub bin: Option<PathBuf>,
    pub user: Option<String>,
    pub client_port: Option<u16>,
    pub peer_port: Option<u16>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct KubeKeys {
    pub dir: Option<PathBuf>,
    pub manifests: Option<PathBuf>,
    pub pki: Option<PathBuf>,
    pub issue_dir: Option<PathBuf>,
    pub admin_conf: Option<PathBuf>,
    pub kubelet_unit_file: Option<PathBuf>,
    pub api_port: Option<u16>,
    pub nginx_conf: Option<PathBuf>,
    pub nginx_container: Option<String>,
    pub calico_namespace: Option<String>,
    pub calico_secret: Option<String>,
    pub calico_configmap: Option<String>,
    pub calico_daemonset: Option<String>,
    pub calico_manifest: Option<PathBuf>,
}

impl Keys {
    /// The given paths, and the defaults for all others.
    pub fn layout(&self) -> Layout {
        Layout { etcd: self.etcd.clone().or_default(), kube: self.kube.clone().or_default() }
    }

    /// The given ports, and `others` for the rest.
    pub fn ports(&self, others: Ports) -> Ports {
        Ports {
            etcd_client: self.etcd.client_port.unwrap_or(others.etcd_client),
            etcd_peer: self.etcd.peer_port.unwrap_or(others.etcd_peer),
            api: self.kube.api_port.unwrap_or(others.api),
        }
    }

    /// The given paths that the components of a host can also tell.
    pub fn paths(&self) -> Vec<PathBuf> {
        self.clone().path_keys().into_iter().filter_map(Option::take).collect()
    }

    /// The keys that count on a host: without those of [`Self::paths`] that do not exist there.
    #[must_use]
    pub fn existing(&self, exists: impl Fn(&Path) -> bool) -> Self {
        let mut keys = self.clone();
        for key in keys.path_keys() {
            key.take_if(|path| !exists(path));
        }
        keys
    }

    fn path_keys(&mut self) -> [&mut Option<PathBuf>; 11] {
        let Self { etcd, kube } = self;
        [
            &mut etcd.unit_file,
            &mut etcd.dir,
            &mut etcd.config,
            &mut etcd.pki,
            &mut etcd.data,
            &mut etcd.bin,
            &mut kube.dir,
            &mut kube.manifests,
            &mut kube.pki,
            &mut kube.admin_conf,
            &mut kube.kubelet_unit_file,
        ]
    }
}

impl EtcdKeys {
    fn or_default(self) -> EtcdLayout {
        let default = EtcdLayout::default();
        let pki = self.pki.unwrap_or(default.pki);
        EtcdLayout {
            wal: None,
            runs: default.runs,
            unit: self.unit.unwrap_or(default.unit),
            unit_file: self.unit_file.unwrap_or(default.unit_file),
            dir: self.dir.unwrap_or(default.dir),
            config: self.config.unwrap_or(default.config),
            config_file: None,
            files: EtcdFiles::usual(&pki),
            pki,
            data: self.data.unwrap_or(default.data),
            bin: self.bin.unwrap_or(default.bin),
            user: self.user.unwrap_or(default.user),
        }
    }
}

impl KubeKeys {
    fn or_default(self) -> KubeLayout {
        let default = KubeLayout::default();
        let pki = self.pki.unwrap_or(default.pki);
        KubeLayout {
            has_kubelet: true,
            units: super::KubeUnits::default(),
            installed: default.installed,
            dir: self.dir.unwrap_or(default.dir),
            manifests: self.manifests.unwrap_or(default.manifests),
            ca_file: KubeLayout::usual_ca(&pki),
            pki,
            issue_dir: self.issue_dir.unwrap_or(default.issue_dir),
            admin_conf: self.admin_conf.unwrap_or(default.admin_conf),
            kubelet_unit_file: self.kubelet_unit_file.unwrap_or(default.kubelet_unit_file),
            nginx_conf: self.nginx_conf.unwrap_or(default.nginx_conf),
            nginx_container: self.nginx_container.unwrap_or(default.nginx_container),
            calico: CalicoLayout {
                namespace: self.calico_namespace.unwrap_or(default.calico.namespace),
                secret: self.calico_secret.unwrap_or(default.calico.secret),
                configmap: self.calico_configmap.unwrap_or(default.calico.configmap),
                daemonset: self.calico_daemonset.unwrap_or(default.calico.daemonset),
                manifest: self.calico_manifest.unwrap_or(default.calico.manifest),
            },
        }
    }
}
