//! Lists of the files that are copied, never copied, or rewritten because they mention the source master.

use std::collections::BTreeSet;

use crate::{
    formats::{new_master::mentions, unit},
    inspect::drop_ins,
    remote::{FileError, SecretBytes},
    steps::prelude::*,
};

/// Name of the program, and of the unit in its package.
pub(super) const KUBELET: &str = "kubelet";

/// File with Calico's name for the node. Calico does not accept a newline in it.
pub(super) const NODENAME: &str = "/var/lib/calico/nodename";

/// Directories to copy besides Kubernetes' own one.
const TREES: [&str; 6] = ["/etc/calico", "/etc/cni", "/opt/cni", "/var/lib/calico", "/var/lib/cni", "/var/lib/kubelet"];

/// Files that belong to a single node and are created again when needed: kubelet's pods, rotated certificates, sockets,
/// CPU and device state and checkpoints, and the IP addresses of pods.
const NEVER: [&str; 14] = [
    "/var/lib/kubelet/pods",
    "/var/lib/kubelet/pki",
    "/var/lib/kubelet/plugins",
    "/var/lib/kubelet/plugins_registry",
    "/var/lib/kubelet/device-plugins",
    "/var/lib/kubelet/pod-resources",
    "/var/lib/kubelet/checkpoints",
    "/var/lib/kubelet/cpu_manager_state",
    "/var/lib/kubelet/memory_manager_state",
    "/var/lib/kubelet/dra_manager_state",
    "/var/lib/cni/networks",
    "/var/lib/cni/results",
    "/var/lib/cni/cache",
    NODENAME,
];

/// A file of the source master.
#[derive(Debug)]
pub struct Existing {
    pub path: PathBuf,
    text: SecretBytes,
}

impl Existing {
    /// The text. `read` has checked that it is UTF-8.
    pub fn text(&self) -> &str {
        std::str::from_utf8(self.text.expose()).unwrap_or_default()
    }
}

/// Files of the source master that are not copied unchanged.
#[derive(Debug)]
pub struct Special {
    /// Files that mention the source master. `addresses` writes them for the new master.
    pub named: Vec<Existing>,
    /// kubelet's unit, drop-ins and environment files. `kubelet` writes them for the new master.
    pub kubelet: Vec<Existing>,
    /// Kubeconfigs with the source master's own node certificate. The new master's cannot be made from them.
    pub identities: Vec<PathBuf>,
}

impl Special {
    /// Paths to leave out when a directory is copied.
    pub fn left_out(&self, cx: &Ctx) -> Vec<PathBuf> {
        let made = self.named.iter().chain(&self.kubelet).map(|f| f.path.clone());
        never(cx).into_iter().chain(made).chain(self.identities.iter().cloned()).collect()
    }
}

/// Directories to copy, Kubernetes' own one first.
pub(super) fn roots(cx: &Ctx) -> Vec<PathBuf> {
    let kube = &cx.layout(cx.source()).kube;
    let mut roots = vec![kube.dir.clone()];
    if !kube.manifests.starts_with(&kube.dir) {
        roots.push(kube.manifests.clone());
    }
    roots.extend(TREES.map(PathBuf::from));
    roots
}

/// Paths that are never copied here. [`pki`](super::pki) copies the certificates.
pub(super) fn never(cx: &Ctx) -> Vec<PathBuf> {
    NEVER.iter().map(PathBuf::from).chain([cx.layout(cx.source()).kube.pki.clone()]).collect()
}

/// Finds the files on the source master that must not be copied unchanged.
pub(super) async fn find_special(cx: &Ctx, new_master: &Node) -> Result<Special> {
    let host = &cx.source().name;
    let who = cx.who(new_master);
    let kubelet = kubelet_files(cx, host).await?;
    let identities = find_identities(cx, host).await?;
    let mut paths = find_mentions(cx, host).await?;
    paths.retain(|path| !identities.contains(path) && !kubelet.iter().any(|f| f.path == *path));
    let mut named = read_all(cx, host, paths).await?;
    named.retain(|f| !mentions(f.text(), &who).is_empty());
    Ok(Special { named, kubelet, identities })
}

/// Paths of the text files on a host that contain the address or name of the source master.
pub(super) async fn find_mentions(cx: &Ctx, host: &HostName) -> Result<BTreeSet<PathBuf>> {
    let source = cx.source();
    search(cx, host, roots(cx), vec![source.address.to_string(), source.name.to_string()]).await
}

/// Paths of the text files on a host that contain one of `words`.
async fn search(cx: &Ctx, host: &HostName, roots: Vec<PathBuf>, words: Vec<String>) -> Result<BTreeSet<PathBuf>> {
    Ok(cx.on(host).mentions(roots, never(cx), words).await?.into_iter().collect())
}

pub async fn read_all(cx: &Ctx, host: &HostName, paths: BTreeSet<PathBuf>) -> Result<Vec<Existing>> {
    let mut files = Vec::new();
    for path in paths {
        files.extend(read(cx, host, &path).await?);
    }
    Ok(files)
}

/// Reads a text file into memory only, because it can contain keys. `None` if it does not exist.
pub async fn read(cx: &Ctx, host: &HostName, path: &Path) -> Result<Option<Existing>> {
    let Some(text) = cx.on(host).secret(path).await? else { return Ok(None) };
    if std::str::from_utf8(text.expose()).is_err() {
        return Err(FileError::NotText { host: host.clone(), path: path.to_owned() }.into());
    }
    Ok(Some(Existing { path: path.to_owned(), text }))
}

/// kubelet's unit, its drop-ins, and the environment files that they name.
async fn kubelet_files(cx: &Ctx, host: &HostName) -> Result<Vec<Existing>> {
    let unit = &cx.layout(host).kube.kubelet_unit_file;
    let Some(text) = read(cx, host, unit).await? else {
        return fail(tr!(
            "{host}: {unit} does not exist; set `layout: {{ kubernetes: {{ kubelet_unit_file: … }} }}` to the path that `systemctl show -p FragmentPath kubelet` prints",
            host,
            unit = unit.display()
        ));
    };
    let mut files = vec![text];
    for path in drop_ins(&cx.remote, host, unit).await? {
        files.extend(read(cx, host, &path).await?);
    }
    let environment: Vec<PathBuf> = files.iter().flat_map(|f| unit::environment_files(f.text())).collect();
    for path in environment {
        if !files.iter().any(|f| f.path == path) {
            files.extend(read(cx, host, &path).await?);
        }
    }
    Ok(files)
}

/// Kubeconfigs with a node certificate: one that kubelet rotates, or one for `system:node:`.
async fn find_identities(cx: &Ctx, host: &HostName) -> Result<Vec<PathBuf>> {
    let roots = vec![cx.layout(host).kube.dir.clone(), "/var/lib/kubelet".into()];
    let paths = search(cx, host, roots, vec!["client-certificate".to_owned()]).await?;
    let files = read_all(cx, host, paths).await?;
    Ok(files.into_iter().filter(|f| is_identity(f.text())).map(|f| f.path).collect())
}

fn is_identity(text: &str) -> bool {
    use base64::Engine as _;
    let value = |line: &str, key: &str| {
        let (_, rest) = line.split_once(key)?;
        Some(rest.trim_start_matches(['"', ':', ' ']).trim_end_matches(['"', ',', ' ']).to_owned())
    };
    text.lines().any(|line| {
        if value(line, "client-certificate").is_some_and(|v| v.starts_with("/var/lib/kubelet/pki/")) {
            return true;
        }
        let der = value(line, "client-certificate-data").map(|v| base64::engine::general_purpose::STANDARD.decode(v));
        let Some(Ok(pem)) = der else { return false };
        crate::pki::CertInfo::from_pem(&pem).is_ok_and(|cert| cert.subject.contains("system:node:"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rotated_certificate_is_an_identity_and_a_shared_one_is_not() {
        assert!(is_identity(
            "users:\n- user:\n    client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem\n"
        ));
        assert!(!is_identity("users:\n- user:\n    client-certificate: /etc/kubernetes/pki/admin.pem\n"));
        assert!(!is_identity("users:\n- user:\n    client-certificate-data: bm90aGluZw==\n"));
    }
}
