//! The certificates that the components of a host use: their flags and kubeconfigs name them.

use std::{
    collections::BTreeSet,
    net::IpAddr,
    path::{Path, PathBuf},
};

use futures::future::try_join_all;

use super::{CertOnDisk, Component, answer::or_default, kubelet::host_in};
use crate::{
    cluster::{Cluster, HostName, Layout, Node},
    formats::kubeconfig::{Kubeconfig, Pem, beside, decode},
    remote::{Look, Reader, RemoteError, SecretBytes},
};

/// Last part of the flags that name a certificate.
const CERTIFICATES: [&str; 5] = ["cert-file", "certfile", "client-certificate", "ca-file", "cafile"];

/// Maximum number of users of a kubeconfig that are read.
const MOST_USERS: usize = 200;

const ROTATED_CLIENT: &str = "kubelet-client-current.pem";
pub(super) const ROTATED_SERVER: &str = "kubelet-server-current.pem";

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
    let clients = try_join_all(configs.iter().map(|path| read_kubeconfig(remote, host, path, components))).await?;
    Ok(found.into_iter().chain(clients.into_iter().flatten().filter(|client| !client.is_spare)).collect())
}

/// kubelet's client certificate, also if no kubelet runs.
pub(super) struct OfKubelet {
    pub file: CertOnDisk,
    /// Whether it is the file with certificate and key that kubelet renews itself, and cannot be read.
    pub is_lost: bool,
}

pub(super) async fn of_kubelet(
    remote: &Reader,
    host: &HostName,
    config: &Path,
) -> Result<Option<OfKubelet>, RemoteError> {
    let clients = read_kubeconfig(remote, host, config, &[]).await?;
    let Some(file) = clients.into_iter().find(|client| !client.is_spare) else { return Ok(None) };
    if file.cert.is_ok() || !file.path.ends_with(ROTATED_CLIENT) {
        return Ok(Some(OfKubelet { file, is_lost: false }));
    }
    let config = remote.on(host).secret(config).await?.and_then(|text| Kubeconfig::parse(text.expose()).ok());
    let is_lost = config.as_ref().and_then(Kubeconfig::current_user).is_some_and(|user| user.key() == user.cert());
    Ok(Some(OfKubelet { file, is_lost }))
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
fn dirs(cluster: &Cluster, node: &Node) -> BTreeSet<PathBuf> {
    let Layout { etcd, kube } = cluster.layout(node);
    let others =
        ["/var/lib/kubelet/pki", "/root/.kube", "/etc/cni/net.d/calico-tls", "/etc/calico/ssl", "/etc/calico/certs"]
            .map(PathBuf::from);
    [kube.dir.clone(), kube.pki.clone(), etcd.pki.clone()].into_iter().chain(others).collect()
}

/// First questions of [`candidates`], with a guess at the home of the user who logs in.
pub(super) fn dir_looks(cluster: &Cluster, node: &Node) -> Vec<Look> {
    let user = cluster.ssh_for(node).user.filter(|user| user != "root");
    let home = user.map(|user| PathBuf::from(format!("/home/{user}/.kube")));
    dirs(cluster, node).into_iter().chain(home).map(|dir| Look::ListDir { dir }).chain([Look::Homes]).collect()
}

/// Whether kubelet renews this file by itself.
pub fn is_rotated(path: &Path) -> bool {
    path.ends_with(ROTATED_CLIENT) || path.ends_with(ROTATED_SERVER)
}

/// Files that can have a certificate or a key, judged by their names.
#[derive(Default)]
pub(super) struct Candidates {
    /// With the kubeconfigs.
    pub certificates: Vec<PathBuf>,
    pub ca_keys: Vec<PathBuf>,
    /// With the files that can have a key inside.
    pub keys: BTreeSet<PathBuf>,
}

/// Searches [`dirs`]. Of the home directories,
/// only those of root and of the user who logs in count: other users could swap their files, and get a new certificate for
/// an old key.
pub(super) async fn candidates(remote: &Reader, node: &Node, cluster: &Cluster) -> Result<Candidates, RemoteError> {
    let mut found = Candidates::default();
    let mut dirs = dirs(cluster, node);
    dirs.extend(or_default(remote.on(&node.name).homes().await)?.iter().map(|home| home.join(".kube")));
    for dir in dirs {
        // root may have no access to a home on NFS.
        let names = remote.on(&node.name).names(&dir).await;
        let names = if dir.ends_with(".kube") { or_default(names)? } else { names? };
        let of = |is_one: fn(&str) -> bool| names.iter().filter(move |name| is_one(name)).map(|name| dir.join(name));
        found.certificates.extend(of(can_be_certificate));
        found.keys.extend(of(|name| is_key_name(name.as_ref()) || is_kubeconfig(name) || is_rotated(name.as_ref())));
        found.ca_keys.extend(of(|name| name.ends_with("ca.key") || name.ends_with("ca-key.pem")));
    }
    Ok(found)
}

/// The name of a host can have these letters, too, as in `member-kubekey1.pem`.
pub(super) fn is_key_name(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.trim_end_matches(".pem").rsplit(['.', '-', '_']).next() == Some("key")
}

/// Files of the components that can have a private key.
pub(super) fn named_keys(components: &[&Component]) -> BTreeSet<PathBuf> {
    let mut keys = files(components, &["key-file", "keyfile", "client-key", "kubeconfig"]);
    keys.retain(|path| path.extension().is_none_or(|extension| extension != "pub"));
    keys
}

fn can_be_certificate(name: &str) -> bool {
    // kubelet keeps its earlier ones, with the date in their names.
    let is_old = ["kubelet-client-", "kubelet-server-"].iter().any(|start| name.starts_with(start));
    let is_certificate = name == "etcd-cert" || (has_extension(name, ["crt", "pem"]) && !is_key_name(name.as_ref()));
    (!is_old || is_rotated(name.as_ref())) && (is_certificate || is_kubeconfig(name))
}

fn is_kubeconfig(name: &str) -> bool {
    name.ends_with("config") || has_extension(name, ["conf", "kubeconfig"])
}

fn has_extension(name: &str, known: [&str; 2]) -> bool {
    Path::new(name).extension().is_some_and(|own| known.iter().any(|known| own == *known))
}

/// Files that are kubeconfigs, whatever their names.
pub(super) fn kubeconfigs(components: &[&Component]) -> BTreeSet<PathBuf> {
    files(components, &["kubeconfig"])
}

/// Reads the certificates in these files that are not known yet. The names of the files are a guess, so one that cannot be
/// parsed counts only if it looks like a certificate or a kubeconfig.
pub(super) async fn read_others(
    remote: &Reader,
    host: &HostName,
    files: &BTreeSet<PathBuf>,
    known: &[CertOnDisk],
    components: &[&Component],
) -> Result<Vec<CertOnDisk>, RemoteError> {
    let mut found: Vec<CertOnDisk> = Vec::new();
    for path in files {
        let Some(content) = or_default(remote.on(host).secret(path).await)? else { continue };
        let has = |word: &str| memchr::memmem::find(content.expose(), word.as_bytes()).is_some();
        let is_config = path.file_name().is_some_and(|name| is_kubeconfig(&name.to_string_lossy()));
        // A full disk leaves empty files.
        let is_emptied = content.expose().is_empty() && (has_extension_crt(path) || path.ends_with("admin.conf"));
        let read = if has("client-certificate") && has("users") {
            read_kubeconfig(remote, host, path, components).await?
        } else if is_emptied || (!is_config && has("-BEGIN CERTIFICATE-")) {
            vec![CertOnDisk::parse(path.clone(), Ok(content.expose()))]
        } else {
            continue;
        };
        for new in read {
            if !known.iter().chain(&found).any(|other| other.path == new.path && other.cert == new.cert) {
                found.push(new);
            }
        }
    }
    Ok(found)
}

fn has_extension_crt(path: &Path) -> bool {
    path.extension().is_some_and(|own| own == "crt")
}

/// Content of a file, or the reason why it cannot be read. `None` if it does not exist.
async fn content(
    remote: &Reader,
    host: &HostName,
    path: &Path,
) -> Result<Option<Result<SecretBytes, String>>, RemoteError> {
    match remote.on(host).secret(path).await {
        Err(RemoteError::Failed { status, stderr, .. }) => {
            Ok(Some(Err(tr!("exit code {status}: {stderr}", status, stderr))))
        }
        read => Ok(read?.map(Ok)),
    }
}

async fn read_file(remote: &Reader, host: &HostName, path: &Path) -> Result<CertOnDisk, RemoteError> {
    let pem = content(remote, host, path).await?.unwrap_or_else(|| Err(trs!("the file does not exist").into()));
    Ok(CertOnDisk::parse(path.to_owned(), pem.as_ref().map(SecretBytes::expose).map_err(Clone::clone)))
}

/// Client certificates of all users of a kubeconfig, that of the current context first: inside it, or in a file that it
/// names, such as the one that kubelet renews.
async fn read_kubeconfig(
    remote: &Reader,
    host: &HostName,
    path: &Path,
    components: &[&Component],
) -> Result<Vec<CertOnDisk>, RemoteError> {
    let Some(text) = content(remote, host, path).await? else { return Ok(Vec::new()) };
    let config = match text.and_then(|text| Kubeconfig::parse(text.expose())) {
        Ok(config) => config,
        Err(why) => return Ok(vec![CertOnDisk::parse(path.to_owned(), Err(why))]),
    };
    let mut found = Vec::new();
    for pem in config.client_certs().into_iter().take(MOST_USERS) {
        let file = match pem {
            Pem::Inside(data) => {
                let pem = decode(data).map(SecretBytes::new);
                let not_base64 = || trs!("an embedded certificate or key is not base64; fix the file").to_owned();
                CertOnDisk::parse(path.to_owned(), pem.as_ref().map(SecretBytes::expose).ok_or_else(not_base64))
            }
            Pem::File(file) => {
                // A static pod resolves this path inside its container.
                let mounted =
                    components.iter().filter(|user| user.names(path)).find_map(|user| user.on_host(file.to_str()?));
                read_file(remote, host, &mounted.unwrap_or_else(|| beside(path, file))).await?
            }
        };
        found.push(CertOnDisk { is_spare: config.client_cert() != Some(pem), ..file });
    }
    found.sort_by_key(|client| client.is_spare);
    Ok(found)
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
