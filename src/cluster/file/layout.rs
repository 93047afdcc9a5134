//! Reads paths and names on the hosts, and the source of the binaries.

use super::{
    check,
    fields::{Fields, Spot},
    tree::Kind,
};
use crate::cluster::{BinarySource, EtcdKeys, KubeKeys};

pub(super) const ETCD: &str = "unit, unit_file, dir, config, pki, data, bin, user, client_port, peer_port";
pub(super) const KUBERNETES: &str = "dir, manifests, pki, issue_dir, admin_conf, kubelet_unit_file, api_port, \
    nginx_conf, nginx_container, calico";
pub(super) const CALICO: &str = "namespace, secret, configmap, daemonset, manifest";
pub(super) const BINARIES: &str = "tarball, sha256";

/// `dir` implies `config` and `pki`, and `unit` implies `unit_file`.
pub(super) fn etcd(mut fields: Fields<'_>) -> EtcdKeys {
    let dir = fields.checked("dir", check::own_dir);
    let unit = fields.checked("unit", check::unit);
    let in_dir = |name: &str| dir.as_ref().map(|dir| dir.join(name));
    let unit_file = unit.as_ref().map(|unit| format!("/etc/systemd/system/{unit}.service").into());
    EtcdKeys {
        unit_file: fields.checked("unit_file", check::host_path).or(unit_file),
        config: fields.checked("config", check::host_path).or(in_dir("etcd.conf")),
        pki: fields.checked("pki", check::own_dir).or(in_dir("ssl")),
        data: fields.checked("data", check::own_dir),
        bin: fields.checked("bin", check::host_path),
        user: fields.checked("user", check::system_user),
        client_port: fields.checked("client_port", check::port),
        peer_port: fields.checked("peer_port", check::port),
        dir,
        unit,
    }
}

/// `dir` implies the paths in it.
pub(super) fn kubernetes(mut fields: Fields<'_>) -> KubeKeys {
    let dir = fields.checked("dir", check::own_dir);
    let in_dir = |name: &str| dir.as_ref().map(|dir| dir.join(name));
    let mut calico = fields.mapping("calico", CALICO);
    KubeKeys {
        manifests: fields.checked("manifests", check::own_dir).or(in_dir("manifests")),
        pki: fields.checked("pki", check::own_dir).or(in_dir("pki")),
        issue_dir: fields.checked("issue_dir", check::own_dir),
        admin_conf: fields.checked("admin_conf", check::host_path).or(in_dir("admin.conf")),
        kubelet_unit_file: fields.checked("kubelet_unit_file", check::host_path),
        api_port: fields.checked("api_port", check::port),
        nginx_conf: fields.checked("nginx_conf", check::host_path),
        nginx_container: fields.checked("nginx_container", check::container),
        calico_namespace: calico.checked("namespace", check::object_name),
        calico_secret: calico.checked("secret", check::object_name),
        calico_configmap: calico.checked("configmap", check::object_name),
        calico_daemonset: calico.checked("daemonset", check::object_name),
        calico_manifest: calico.checked("manifest", check::host_path).or(in_dir("addon/calico.yaml")),
        dir,
    }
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
        Kind::Text(text) if text.eq_ignore_ascii_case("copy") => {}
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
