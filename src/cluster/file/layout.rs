//! Reads paths and names on the hosts, and the source of the binaries.

use super::{
    check,
    fields::{Fields, Spot},
    tree::Kind,
};
use crate::{
    cluster::{BinarySource, EtcdLayout, KubeLayout},
    old_names,
};

pub(super) const ETCD: &str = "unit, unit_file, dir, config, pki, data, bin, user, client_port, peer_port";
pub(super) const KUBERNETES: &str = "dir, manifests, pki, issue_dir, admin_conf, kubelet_unit_file, api_port, \
    nginx_conf, nginx_container, calico";
pub(super) const CALICO: &str = "namespace, secret, configmap, daemonset, manifest";
pub(super) const BINARIES: &str = "tarball, sha256";

/// `dir` also sets the defaults of `config` and `pki`, and `unit` sets the default of `unit_file`.
pub(super) fn etcd(mut fields: Fields<'_>) -> EtcdLayout {
    let mut etcd = EtcdLayout::default();
    if let Some(dir) = fields.checked("dir", check::own_dir) {
        etcd.config = dir.join("etcd.conf");
        etcd.pki = dir.join("ssl");
        etcd.dir = dir;
    }
    if let Some(unit) = fields.checked("unit", check::unit) {
        etcd.unit_file = format!("/etc/systemd/system/{unit}.service").into();
        etcd.unit = unit;
    }
    fields.set(&mut etcd.unit_file, "unit_file", check::host_path);
    fields.set(&mut etcd.config, "config", check::host_path);
    fields.set(&mut etcd.pki, "pki", check::own_dir);
    fields.set(&mut etcd.data, "data", check::own_dir);
    fields.set(&mut etcd.bin, "bin", check::host_path);
    fields.set(&mut etcd.user, "user", check::system_user);
    fields.set(&mut etcd.client_port, "client_port", check::port);
    fields.set(&mut etcd.peer_port, "peer_port", check::port);
    etcd
}

/// `dir` also sets the defaults of the paths in it.
pub(super) fn kubernetes(mut fields: Fields<'_>) -> KubeLayout {
    let mut kube = KubeLayout::default();
    if let Some(dir) = fields.checked("dir", check::own_dir) {
        kube.manifests = dir.join("manifests");
        kube.pki = dir.join("pki");
        kube.admin_conf = dir.join("admin.conf");
        kube.calico.manifest = dir.join("addon/calico.yaml");
        kube.dir = dir;
    }
    fields.set(&mut kube.manifests, "manifests", check::own_dir);
    fields.set(&mut kube.pki, "pki", check::own_dir);
    fields.set(&mut kube.issue_dir, "issue_dir", check::own_dir);
    fields.set(&mut kube.admin_conf, "admin_conf", check::host_path);
    fields.set(&mut kube.kubelet_unit_file, "kubelet_unit_file", check::host_path);
    fields.set(&mut kube.api_port, "api_port", check::port);
    fields.set(&mut kube.nginx_conf, "nginx_conf", check::host_path);
    fields.set(&mut kube.nginx_container, "nginx_container", check::container);
    let mut fields = fields.mapping("calico", CALICO);
    fields.set(&mut kube.calico.namespace, "namespace", check::object_name);
    fields.set(&mut kube.calico.secret, "secret", check::object_name);
    fields.set(&mut kube.calico.configmap, "configmap", check::object_name);
    fields.set(&mut kube.calico.daemonset, "daemonset", check::object_name);
    fields.set(&mut kube.calico.manifest, "manifest", check::host_path);
    kube
}

/// Reads `etcd_binaries`: `copy`, or a tarball with its checksum.
pub(super) fn binaries(root: &mut Fields<'_>) -> BinarySource {
    let Some(Spot { line, value }) = root.take("etcd_binaries") else { return BinarySource::Existing };
    match value.kind {
        Kind::Map(_) => {
            let fields = Fields::open(root.reader, value, "etcd_binaries", BINARIES);
            return fields.and_then(tarball).unwrap_or_default();
        }
        Kind::Reported => {}
        Kind::Text(text) if old_names::ETCD_BINARIES.today(&text.to_ascii_lowercase()) == "copy" => {}
        _ => root.reader.report(
            line,
            trs!("`etcd_binaries` is neither `copy` nor a tarball"),
            trs!("write `copy` (from an existing master) or `{ tarball: PATH, sha256: HEX }`"),
        ),
    }
    BinarySource::Existing
}

fn tarball(mut fields: Fields<'_>) -> Option<BinarySource> {
    let home = fields.reader.home;
    let add_path = trs!("add the path of the release tarball on this machine, or write `etcd_binaries: copy`");
    let path = fields.required("tarball", add_path, |text| check::local_path(text, home));
    let add_sum = trs!("add the checksum that `sha256sum` prints for the tarball");
    let sha256 = fields.required("sha256", add_sum, check::sha256);
    Some(BinarySource::Tarball { path: path?.value, sha256: sha256?.value })
}
