//! The first questions to a host. They go out in one command.

use std::path::PathBuf;

use super::{certificates, components};
use crate::{
    cluster::{Cluster, EtcdPair, Layout, Node, Role},
    formats::hosts_file,
    inspect::balancers::KEEPALIVED_CONF,
    inspect::transition::Record,
    remote::{Look, script::processes::Program},
};

pub(super) const CALICO_NAME: &str = "/var/lib/calico/nodename";
pub(in crate::inspect) const CNI_BINARIES: &str = "/opt/cni/bin";
/// Where kubelet's files are most often. Its flags tell where they really are.
const KUBELET_CONFIG: &str = "/var/lib/kubelet/config.yaml";
const KUBELET_CLIENT: &str = "/var/lib/kubelet/pki/kubelet-client-current.pem";

/// The question for the facts of a host.
pub(in crate::inspect) fn facts_op(cluster: &Cluster, node: &Node) -> Look {
    let etcd = &cluster.layout(node).etcd;
    let mut programs = needed_programs(cluster, node);
    let space = match node.role {
        Role::Worker => return Look::Facts { ports: Vec::new(), space: Vec::new(), programs },
        Role::Existing | Role::Removed | Role::Etcd => {
            vec![cluster.backup_dir.clone(), etcd.data.clone(), "/var/lib/kubelet".into(), "/var/log".into()]
        }
        Role::New => vec![etcd.data.clone(), etcd.bin.clone()],
    };
    // These are optional.
    programs.push("journalctl".into());
    let mut ports = vec![cluster.ports.etcd_client, cluster.ports.etcd_peer];
    if node.role == Role::Existing {
        programs.push(etcd.bin.join("etcdutl").display().to_string());
        ports.push(cluster.api_port(node));
    }
    Look::Facts { ports, space, programs }
}

/// Everything that the check most likely reads besides facts: a wrong guess costs little.
pub(in crate::inspect) fn usual_looks(cluster: &Cluster, node: &Node) -> Vec<Look> {
    let layout = cluster.layout(node);
    let Layout { etcd, kube } = layout;
    let file = |path: PathBuf| Look::ReadFile { path };
    let secret = |path: PathBuf| Look::ReadSecret { path };
    let kubeconfigs = ["kubelet.conf", "bootstrap-kubelet.conf"].map(|name| kube.dir.join(name));
    let mut looks = vec![
        Look::Components { programs: Program::ALL.into() },
        Look::Stat { paths: certificates::ca_keys(layout, &[]) },
        file(KUBELET_CONFIG.into()),
        secret(KUBELET_CLIENT.into()),
        Look::ListDir { dir: CNI_BINARIES.into() },
    ];
    looks.extend(kubeconfigs.map(secret));
    looks.extend(certificates::dir_looks(cluster, node));
    if node.role == Role::Worker {
        looks.push(Look::Stat { paths: vec![kube.nginx_conf.clone()] });
        return looks;
    }
    looks.extend(components::first_looks(layout));
    let given = cluster.layouts.keys().paths();
    if !given.is_empty() {
        looks.push(Look::Stat { paths: given });
    }
    looks.extend([&cluster.backup_dir, &etcd.data].map(|dir| Look::ListDir { dir: dir.clone() }));
    looks.extend([etcd.unit.clone(), kube.kubelet_unit()].map(|unit| Look::UnitState { unit }));
    looks.extend([file(etcd.config.clone()), file(etcd.ca()), file(Record::PATH.into())]);
    looks.extend(EtcdPair::ALL.into_iter().flat_map(|pair| [file(etcd.cert(pair)), secret(etcd.key(pair))]));
    looks.extend([
        Look::EtcdVersion { bin: etcd.bin.clone() },
        Look::StoredMember { data: etcd.data.clone(), wal: etcd.wal.clone() },
        Look::ListTree { dir: etcd.dir.clone() },
        secret(etcd.ca_key()),
        secret(kube.admin_conf.clone()),
        file(CALICO_NAME.into()),
        file(crate::remote::op::RollbackTimer::PENDING.into()),
        file(hosts_file::PATH.into()),
        secret(KEEPALIVED_CONF[0].into()),
    ]);
    looks
}

/// Programs that the steps for backups and etcd need on a host (see [`crate::remote::script::shell`]), by name or absolute path.
pub(in crate::inspect) fn needed_programs(cluster: &Cluster, node: &Node) -> Vec<String> {
    let role = node.role;
    let etcd = &cluster.layout(node).etcd;
    let names = match role {
        Role::Worker => "",
        Role::Existing | Role::Removed | Role::Etcd => "systemctl sha256sum stat find sed tar",
        Role::New => "systemctl sha256sum stat find sed getent groupadd useradd runuser",
    };
    let mut names: Vec<String> = names.split_whitespace().map(str::to_owned).collect();
    // In a static pod, etcd's programs are in its container.
    if role == Role::Existing && !etcd.is_pod() && !cluster.has_external_etcd() {
        names.extend(["etcd", "etcdctl"].map(|p| etcd.bin.join(p).display().to_string()));
    }
    if role == Role::New && cluster.set_hostname {
        names.push("hostnamectl".into());
    }
    names
}
