//! Tells the certificates of the cluster itself from those of its users. Kubernetes cannot revoke a certificate, so an expiry
//! can be how someone's access was meant to end.

use std::path::Path;

use super::{HostSeen, Observed};
use crate::{
    cluster::{Cluster, EtcdPair, Node, Role},
    pki::{CertInfo, San},
};

/// Names without extension of the files that a control plane has for itself. After a reboot, no process may name them.
const CONTROL_PLANE: [&str; 16] = [
    "admin",
    "aggregator-proxy",
    "apiserver",
    "apiserver-etcd-client",
    "apiserver-kubelet-client",
    "controller-manager",
    "front-proxy-client",
    "healthcheck-client",
    "kube-controller-manager",
    "kube-proxy",
    "kube-scheduler",
    "kubelet",
    "kubelet-client-current",
    "kubernetes",
    "scheduler",
    "super-admin",
];

/// The starts of the names that kubespray and KubeKey give to the etcd certificates of each host.
const OF_ETCD_HOSTS: [&str; 3] = ["admin-", "member-", "node-"];

/// The directories of network plugins.
const OF_NETWORK: [&str; 2] = ["/etc/calico", "/etc/cni"];

/// Whether a component or the administrator uses a certificate on a master or an etcd host.
pub fn is_of_control_plane(cluster: &Cluster, node: &Node, seen: &HostSeen, path: &Path, cert: &CertInfo) -> bool {
    let layout = cluster.layout(node);
    let is_known = seen.uses(path)
        || EtcdPair::ALL.iter().any(|pair| layout.etcd.cert(*pair) == path)
        || path == layout.kube.admin_conf
        || path.file_stem().is_some_and(|stem| CONTROL_PLANE.iter().any(|known| stem == *known));
    is_known && !seen.is_spare(path, cert)
}

/// The certificates of the components and of the administrator.
pub struct OwnCertificates<'a> {
    cluster: &'a Cluster,
    all: Vec<&'a CertInfo>,
    /// Those in the administrator's kubeconfigs.
    of_admin: Vec<&'a CertInfo>,
}

impl<'a> OwnCertificates<'a> {
    /// A stopped component names its files only in the needs that the preflight check has `observed`.
    pub fn of(
        cluster: &'a Cluster,
        observed: &Observed,
        hosts: impl Iterator<Item = (&'a Node, &'a HostSeen)>,
    ) -> Self {
        let mut own = Self { cluster, all: Vec::new(), of_admin: Vec::new() };
        for (node, seen) in hosts.filter(|(node, _)| node.role != Role::Worker) {
            let is_needed = |path: &Path| observed.host(&node.name).is_some_and(|seen| seen.verifies(path));
            for (path, cert) in seen.readable_certificates().filter(|(path, cert)| !seen.is_spare(path, cert)) {
                if is_needed(path) || is_of_control_plane(cluster, node, seen, path, cert) {
                    own.all.push(cert);
                }
                if *path == cluster.layout(node).kube.admin_conf {
                    own.of_admin.push(cert);
                }
            }
        }
        own
    }

    /// Whether a certificate gives access to someone other than a component, a host or the administrator.
    pub fn is_of_user(&self, node: &Node, seen: &HostSeen, path: &Path, cert: &CertInfo) -> bool {
        let is_client = cert.usages.is_empty() || cert.usages.iter().any(|usage| usage != "serverAuth");
        // kubeadm gives the administrator a new key with each renewal, and leaves these copies as they were.
        let is_usual_copy = path.ends_with(".kube/config") || path.ends_with("bootstrap-kubelet.conf");
        let is_admin = |admin: &&CertInfo| admin.subject_values("CN") == cert.subject_values("CN");
        let is_own = is_of_control_plane(self.cluster, node, seen, path, cert)
            || self.all.iter().any(|own| own.has_identity_of(cert))
            || (is_usual_copy && self.of_admin.iter().any(is_admin))
            || self.is_in_component_dir(node, path)
            || self.names_host_or_component(cert);
        is_client && !cert.is_ca && !is_own
    }

    fn is_in_component_dir(&self, node: &Node, path: &Path) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_per_host = OF_ETCD_HOSTS.iter().any(|start| name.starts_with(start))
            && path.starts_with(&self.cluster.layout(node).etcd.pki)
            && path.extension().is_some_and(|extension| extension == "pem");
        is_per_host || OF_NETWORK.iter().any(|dir| path.starts_with(dir))
    }

    /// Kubernetes reserves the prefix `system:` for its components. A node counts only while the cluster has it.
    fn names_host_or_component(&self, cert: &CertInfo) -> bool {
        let cluster = self.cluster;
        let is_host = |name: &str| {
            let short = name.split('.').next();
            cluster.hosts().any(|host| short == Some(host.name.as_str()) || name.parse() == Ok(host.address))
        };
        let is_system = |user: &&str| user.strip_prefix("system:node:").map_or(user.starts_with("system:"), is_host);
        let is_served = |san: &San| match san {
            San::Ip(address) => cluster.hosts().any(|host| host.address == *address),
            San::Dns(name) => is_host(name),
            San::Other(_) => false,
        };
        cert.subject_values("CN").iter().any(is_system) || cert.sans.iter().any(is_served)
    }
}

/// Moves the certificates of users to a list of their own, so that nothing recommends a renewal for them.
pub(super) fn set_apart(cluster: &Cluster, observed: &mut Observed) {
    let hosts = || cluster.hosts().filter_map(|node| Some((node, observed.host(&node.name)?)));
    let own = OwnCertificates::of(cluster, observed, hosts());
    let mut found = Vec::new();
    for (node, seen) in hosts() {
        let mut files = seen.other_certificates.clone();
        files.retain(|file| file.cert.as_ref().is_ok_and(|cert| own.is_of_user(node, seen, &file.path, cert)));
        found.extend((!files.is_empty()).then(|| (node.name.clone(), files)));
    }
    for (name, files) in found {
        let host = observed.hosts.iter_mut().find(|host| host.name == name);
        if let Some(Ok(seen)) = host.map(|host| &mut host.seen) {
            seen.other_certificates.retain(|file| !files.contains(file));
            seen.user_certificates = files;
        }
    }
}
