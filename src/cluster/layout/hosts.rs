//! The layout of one host, and those of all hosts.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{EtcdLayout, Installed, Keys, KubeLayout};
use crate::cluster::HostName;

/// Paths and names on one host.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Layout {
    pub etcd: EtcdLayout,
    pub kube: KubeLayout,
}

impl Layout {
    /// Files and directories with the configuration and the certificates of a master. None is inside another one.
    pub fn configuration(&self) -> Vec<PathBuf> {
        let Self { etcd, kube } = self;
        let mut all = vec![&etcd.dir];
        if !etcd.is_pod() {
            all.push(&etcd.unit_file);
        }
        all.extend([&kube.dir, &etcd.config, &etcd.pki, &kube.manifests, &kube.pki, &kube.ca_file]);
        all.extend(&etcd.config_file);
        all.extend(etcd.files.all());
        let mut outermost: Vec<PathBuf> = Vec::new();
        for path in all {
            if !outermost.iter().any(|outer| path.starts_with(outer)) {
                outermost.retain(|inner| !inner.starts_with(path));
                outermost.push(path.clone());
            }
        }
        outermost
    }

    /// The name that a host has in the names of etcd's files. That is its name in an inventory, which can be another one.
    pub fn name_in_files(&self, host: &HostName) -> HostName {
        let cert = &self.etcd.files.server.cert;
        match cert.file_stem().and_then(|stem| stem.to_str()?.strip_prefix("member-")) {
            Some(name) if !is_named_after(cert, host) => HostName::new(name),
            _ => host.clone(),
        }
    }

    /// This layout of the master `source`, for the master `new`. A certificate that is named after its host gets the new
    /// name, unless one of the `others` uses the same file.
    fn for_new_master(&self, source: &HostName, new: &HostName, others: &[&Self]) -> Self {
        let mut layout = self.clone();
        if layout.kube.installed == Installed::Kubeadm {
            layout.kube.admin_conf = layout.kube.dir.join("admin.conf");
        }
        // kubeadm gives the files of its static pod the same names on all hosts.
        if layout.etcd.is_pod() {
            layout.etcd.config = layout.kube.manifests.join("etcd.yaml");
            return layout;
        }
        let source = &self.name_in_files(source);
        let files = &mut layout.etcd.files;
        for pair in [&mut files.server, &mut files.peer, &mut files.client] {
            if !others.iter().any(|other| other.etcd.files.all().any(|path| *path == pair.cert)) {
                pair.cert = renamed(&pair.cert, source, new);
                pair.key = renamed(&pair.key, source, new);
            }
        }
        layout
    }
}

/// Replaces the host in a file name such as `member-HOST-key.pem`.
pub fn renamed(path: &Path, old: &HostName, new: &HostName) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    match name.rsplit_once(&format!("-{old}")) {
        Some((before, after)) if after.starts_with(['-', '.']) => path.with_file_name(format!("{before}-{new}{after}")),
        _ => path.to_owned(),
    }
}

/// Whether a file has a name such as `member-HOST.pem`.
pub fn is_named_after(path: &Path, host: &HostName) -> bool {
    renamed(path, host, &HostName::new("")) != path
}

/// The layouts of all hosts of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Layouts {
    keys: Keys,
    usual: Layout,
    hosts: BTreeMap<HostName, Layout>,
}

impl Layouts {
    /// Before any host was read.
    pub fn new(keys: Keys) -> Self {
        Self { usual: keys.layout(), keys, hosts: BTreeMap::new() }
    }

    pub fn keys(&self) -> &Keys {
        &self.keys
    }

    pub(in crate::cluster) fn of(&self, host: &HostName) -> &Layout {
        self.hosts.get(host).unwrap_or(&self.usual)
    }

    pub(in crate::cluster) fn usual(&self) -> &Layout {
        &self.usual
    }

    /// Whether this host has a layout of its own.
    pub fn knows(&self, host: &HostName) -> bool {
        self.hosts.contains_key(host)
    }

    pub fn set(&mut self, host: &HostName, layout: Layout) {
        self.hosts.insert(host.clone(), layout);
    }

    /// Sets the layout of all hosts without one of their own.
    pub fn set_usual(&mut self, layout: Layout) {
        self.usual = layout;
    }

    /// The layout that a new master gets from `source`. `existing` are the masters that stay.
    pub fn for_new_master(&self, source: &HostName, new: &HostName, existing: &[&HostName]) -> Layout {
        let others = existing.iter().filter(|host| **host != source);
        let others: Vec<_> = others.filter_map(|host| self.hosts.get(*host)).collect();
        self.of(source).for_new_master(source, new, &others)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{EtcdFiles, EtcdPair, EtcdRuns, KeyPair};

    fn named_after(host: &str) -> Layout {
        let pair =
            |name: String| KeyPair { cert: format!("/e/{name}.pem").into(), key: format!("/e/{name}-key.pem").into() };
        let mut layout = Layout::default();
        layout.etcd.files.peer = pair(format!("member-{host}"));
        layout.etcd.files.client = pair("node-m1".into());
        layout
    }

    #[test]
    fn a_new_master_has_its_name_in_the_files_that_are_not_shared() {
        let [m1, m2, m3] = ["m1", "m2", "m3"].map(HostName::new);
        let mut layouts = Layouts::default();
        layouts.set(&m1, named_after("m1"));
        layouts.set(&m2, named_after("m2"));
        let new = layouts.for_new_master(&m1, &m3, &[&m1, &m2]);
        assert_eq!(new, named_after("m3"));
        assert_eq!(new.etcd.key(EtcdPair::Peer), PathBuf::from("/e/member-m3-key.pem"));
    }

    #[test]
    fn the_configuration_has_each_file_once() {
        let listed =
            |layout: &Layout| layout.configuration().iter().map(|p| p.display().to_string()).collect::<Vec<_>>();
        let mut layout = Layout::default();
        assert_eq!(listed(&layout), ["/etc/etcd", "/etc/systemd/system/etcd.service", "/etc/kubernetes"]);
        layout.etcd.config = "/etc/etcd.env".into();
        assert_eq!(listed(&layout)[3..], ["/etc/etcd.env"]);

        let pki = PathBuf::from("/etc/kubernetes/pki/etcd");
        layout.etcd = EtcdLayout {
            runs: EtcdRuns::StaticPod,
            config: "/etc/kubernetes/manifests/etcd.yaml".into(),
            files: EtcdFiles::usual(&pki),
            dir: pki.clone(),
            pki,
            ..EtcdLayout::default()
        };
        assert_eq!(listed(&layout), ["/etc/kubernetes"]);
    }
}
