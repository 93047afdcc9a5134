//! A root login on one host.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use crate::{cluster::HostName, practice::world::World};

pub const HOME: &str = "/root";

/// The variables of a master's profile. Each points to the first of these files whose directory exists.
const PROFILE: [(&str, &[&str]); 4] = [
    ("ETCDCTL_CACERT", &["/etc/etcd/ssl/ca.crt", "/etc/kubernetes/pki/etcd/ca.crt"]),
    ("ETCDCTL_CERT", &["/etc/etcd/ssl/client.crt", "/etc/kubernetes/pki/etcd/server.crt"]),
    ("ETCDCTL_KEY", &["/etc/etcd/ssl/client.key", "/etc/kubernetes/pki/etcd/server.key"]),
    ("KUBECONFIG", &["/etc/kubernetes/admin.conf"]),
];

#[derive(Debug, Clone)]
pub struct Login {
    pub host: HostName,
    pub dir: PathBuf,
    pub variables: BTreeMap<String, String>,
}

impl Login {
    pub fn new(world: &World, host: HostName) -> Self {
        let has_dir = |file: &&&str| {
            world.hosts.get(&host).zip(Path::new(file).parent()).is_some_and(|(host, dir)| host.files.is_dir(dir))
        };
        let credentials = PROFILE.iter().filter_map(|(name, files)| Some((*name, *files.iter().find(has_dir)?)));
        let variables = credentials.chain([("HOME", HOME), ("ETCDCTL_API", "3")]);
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Self { host, dir: HOME.into(), variables }
    }

    pub fn prompt(&self) -> String {
        let dir = if self.dir == Path::new(HOME) { Path::new("~") } else { &self.dir };
        format!("root@{}:{}# ", self.host, dir.display())
    }
}
