//! The certificates that the components of a host use: their flags and kubeconfigs name them.

use std::{
    collections::BTreeSet,
    net::IpAddr,
    path::{Path, PathBuf},
};

use futures::future::try_join_all;

use super::{CertOnDisk, Component, kubelet::host_in};
use crate::{
    cluster::{Cluster, HostName, Layout, Node},
    formats::kubeconfig::{Kubeconfig, Pem, beside, decode},
    pki::CertInfo,
    remote::{Look, Reader, RemoteError, SecretBytes},
};

/// Last part of the flags that name a certificate.
const CERTIFICATES: [&str; 5] = ["cert-file", "certfile", "client-certificate", "ca-file", "cafile"];

/// First questions of [`read_certificates`], for [`Reader::prepare`].
pub(super) fn certificate_looks(components: &[&Component]) -> Vec<Look> {
    let all = files(components, &CERTIFICATES).into_iter().chain(files(components, &["kubeconfig"]));
    all.map(|path| Look::ReadSecret { path }).collect()
}

/// Where the keys of the CAs can be that the components trust: beside the certificates, or where certificates are issued.
pub(super) fn ca_keys(layout: &Layout, components: &[&Component]) -> Vec<PathBuf> {
    let beside = files(components, &["ca-file", "cafile"]).into_iter().flat_map(|ca| {
        let name = ca.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        ["-key.pem", ".key"].map(|end| ca.with_file_name(format!("{name}{end}")))
    });
    let known = layout.kube.ca_keys().into_iter().chain([layout.etcd.ca_key()]);
    beside.chain(known).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Reads them, each file once. Kubeconfigs and some certificate files also contain a key, which is not kept.
pub(super) async fn read_certificates(
    remote: &Reader,
    host: &HostName,
    components: &[&Component],
) -> Result<Vec<CertOnDisk>, RemoteError> {
    let certificates = files(components, &CERTIFICATES);
    let configs = files(components, &["kubeconfig"]);
    let mut named = Vec::new();
    for path in &configs {
        let text = remote.on(host).secret(path).await?;
        named.extend(text.iter().flat_map(|text| named_in(path, text.expose())));
    }
    remote.prepare(host, named).await;
    let found = try_join_all(certificates.iter().map(|path| read_file(remote, host, path))).await?;
    let clients = try_join_all(configs.iter().map(|path| read_kubeconfig(remote, host, path))).await?;
    Ok(found.into_iter().chain(clients.into_iter().flatten()).collect())
}

/// Questions that a kubeconfig raises: the file of a client certificate, and the addresses of the API's name.
fn named_in(path: &Path, config: &[u8]) -> Vec<Look> {
    let config = Kubeconfig::parse(config).unwrap_or_default();
    let file = match config.client_cert() {
        Some(Pem::File(file)) => Some(Look::ReadSecret { path: beside(path, file) }),
        Some(Pem::Inside(_)) | None => None,
    };
    let name = config.server().map(host_in).filter(|host| host.parse::<IpAddr>().is_err());
    file.into_iter().chain(name.map(|name| Look::Resolve { name })).collect()
}

/// Files with the certificates that a component uses.
pub async fn certificates_of(
    remote: &Reader,
    host: &HostName,
    component: &Component,
) -> Result<Vec<PathBuf>, RemoteError> {
    let found = read_certificates(remote, host, &[component]).await?;
    Ok(found.into_iter().map(|on_disk| on_disk.path).collect())
}

/// Directories with certificates that no component names: those of administrators and Calico, and the one that kubelet serves.
/// Of the home directories, only those of root and of the user who logs in count: other users could swap their files, and
/// get a new certificate for an old key.
pub(super) fn dirs(cluster: &Cluster, node: &Node) -> BTreeSet<PathBuf> {
    let Layout { etcd, kube } = cluster.layout(node);
    let others =
        ["/var/lib/kubelet/pki", "/root/.kube", "/etc/cni/net.d/calico-tls", "/etc/calico/ssl"].map(PathBuf::from);
    let user = cluster.ssh_for(node).user.filter(|user| user != "root");
    let home = user.map(|user| PathBuf::from(format!("/home/{user}/.kube")));
    [kube.dir.clone(), kube.pki.clone(), etcd.pki.clone()].into_iter().chain(others).chain(home).collect()
}

/// Whether kubelet renews this file by itself.
pub fn is_rotated(path: &Path) -> bool {
    path.ends_with("kubelet-client-current.pem") || path.ends_with("kubelet-server-current.pem")
}

/// Files in [`dirs`] that can be certificates or kubeconfigs, and those that can be keys of CAs.
pub(super) async fn candidates(
    remote: &Reader,
    node: &Node,
    cluster: &Cluster,
) -> Result<(Vec<PathBuf>, Vec<PathBuf>), RemoteError> {
    let mut found = Vec::new();
    let mut ca_keys = Vec::new();
    for dir in dirs(cluster, node) {
        let names = remote.on(&node.name).names(&dir).await?;
        let of = |is_one: fn(&str) -> bool| names.iter().filter(move |name| is_one(name)).map(|name| dir.join(name));
        found.extend(of(can_be_certificate));
        ca_keys.extend(of(|name| name.ends_with("ca.key") || name.ends_with("ca-key.pem")));
    }
    Ok((found, ca_keys))
}

fn can_be_certificate(name: &str) -> bool {
    // kubelet keeps its earlier ones, with the date in their names.
    let is_old = ["kubelet-client-", "kubelet-server-"].iter().any(|start| name.starts_with(start));
    let is_certificate = name == "etcd-cert" || (has_extension(name, ["crt", "pem"]) && !name.contains("key"));
    (!is_old || is_rotated(name.as_ref())) && (is_certificate || is_kubeconfig(name))
}

fn is_kubeconfig(name: &str) -> bool {
    name.ends_with("config") || has_extension(name, ["conf", "kubeconfig"])
}

fn has_extension(name: &str, known: [&str; 2]) -> bool {
    Path::new(name).extension().is_some_and(|own| known.iter().any(|known| own == *known))
}

/// Reads those of the files that are not known yet and have a certificate.
pub(super) async fn read_others(
    remote: &Reader,
    host: &HostName,
    files: &[PathBuf],
    known: &[CertOnDisk],
) -> Result<Vec<CertOnDisk>, RemoteError> {
    let mut found = Vec::new();
    for path in files {
        let is_config = path.file_name().is_some_and(|name| is_kubeconfig(&name.to_string_lossy()));
        let read = if is_config {
            read_kubeconfig(remote, host, path).await?
        } else {
            Some(read_file(remote, host, path).await?)
        };
        let is_new = |on_disk: &CertOnDisk| known.iter().chain(&found).all(|other| other.path != on_disk.path);
        let new = read.filter(|on_disk| on_disk.cert.is_ok() && is_new(on_disk));
        found.extend(new);
    }
    Ok(found)
}

async fn read_file(remote: &Reader, host: &HostName, path: &Path) -> Result<CertOnDisk, RemoteError> {
    let text = remote.on(host).secret(path).await?;
    let cert = text.ok_or_else(|| trs!("the file does not exist").to_owned());
    let cert = cert.and_then(|text| CertInfo::from_pem(text.expose()).map_err(|e| e.to_string()));
    Ok(CertOnDisk { path: path.to_owned(), cert, key_matches: None, issued_by_ca: None })
}

/// Client certificate of a kubeconfig: inside it, or in a file that it names, such as the one that kubelet renews.
async fn read_kubeconfig(remote: &Reader, host: &HostName, path: &Path) -> Result<Option<CertOnDisk>, RemoteError> {
    let Some(config) = remote.on(host).secret(path).await? else { return Ok(None) };
    let config = Kubeconfig::parse(config.expose());
    let cert = match config.as_ref().map(Kubeconfig::client_cert) {
        Ok(Some(Pem::Inside(data))) => {
            let Some(pem) = decode(data).map(SecretBytes::new) else { return Ok(None) };
            CertInfo::from_pem(pem.expose()).map_err(|e| e.to_string())
        }
        Ok(Some(Pem::File(file))) => return read_file(remote, host, &beside(path, file)).await.map(Some),
        Ok(None) => return Ok(None),
        Err(why) => Err(why.clone()),
    };
    Ok(Some(CertOnDisk { path: path.to_owned(), cert, key_matches: None, issued_by_ca: None }))
}

/// Files on the host that flags with these endings name.
fn files(components: &[&Component], ends: &[&str]) -> BTreeSet<PathBuf> {
    let is_one = |flag: &&String| ends.iter().any(|end| flag.ends_with(end));
    let of = |component: &Component| -> Vec<PathBuf> {
        component.flags.keys().filter(is_one).filter_map(|flag| component.file(flag)).collect()
    };
    components.iter().copied().flat_map(of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_are_told_from_keys_and_from_old_ones() {
        let names = "apiserver.crt ca.pem admin.conf config kubelet.kubeconfig kubelet.crt \
            apiserver.key ca-key.pem sa.pub kubelet-client-2026-01-02-03-04-05.pem kubelet-client-current.pem openssl.cnf";
        let found: Vec<_> = names.split_whitespace().filter(|name| can_be_certificate(name)).collect();
        assert_eq!(
            found.join(" "),
            "apiserver.crt ca.pem admin.conf config kubelet.kubeconfig kubelet.crt kubelet-client-current.pem"
        );
    }
}
