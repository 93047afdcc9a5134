//! Kubernetes on a master: the static pod manifests, and the files that must be the same on all masters.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use rustls::pki_types::{SubjectPublicKeyInfoDer, pem::PemObject as _};
use serde_json::Value;

use super::{
    CertOnDisk,
    collect::{Answer, HostReader, ask, on_disk},
};
use crate::{
    cluster::{Cluster, HostName, Node},
    formats::{flags::flags, yaml},
    pki::{CertInfo, PrivateKey},
    remote::{Look, Reader, RemoteError, SecretBytes, clean, op::sha256_hex},
};

/// Maximum number of files that are read from the manifests directory.
const MOST: usize = 32;

/// Files that must be the same on all masters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Shared {
    /// CA that verifies client certificates.
    ClusterCa,
    /// Key that verifies service-account tokens.
    AccountCheck,
    /// Key that signs service-account tokens.
    AccountSign,
    /// CA of the front proxy (API aggregation).
    FrontProxyCa,
    /// CA key that signs new certificates.
    SigningKey,
    /// Configuration of encryption at rest.
    Encryption,
}

/// Component, flag, and the kind of file that the flag names.
const FLAGS: [(&str, &str, Shared); 8] = [
    ("kube-apiserver", "client-ca-file", Shared::ClusterCa),
    ("kube-apiserver", "service-account-key-file", Shared::AccountCheck),
    ("kube-controller-manager", "service-account-private-key-file", Shared::AccountSign),
    ("kube-apiserver", "service-account-signing-key-file", Shared::AccountSign),
    ("kube-apiserver", "requestheader-client-ca-file", Shared::FrontProxyCa),
    ("kube-controller-manager", "cluster-signing-key-file", Shared::SigningKey),
    ("kube-apiserver", "encryption-provider-config", Shared::Encryption),
    // Name of this flag before Kubernetes 1.13.
    ("kube-apiserver", "experimental-encryption-provider-config", Shared::Encryption),
];

/// Components of the control plane, by program name.
const COMPONENTS: [&str; 4] = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd"];

/// A static pod, read from its manifest and without control characters.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StaticPod {
    /// `kube-apiserver`, …; for other pods the name of the container.
    pub component: String,
    /// With its registry and tag.
    pub image: String,
    /// Tag of the image, or the whole image name if it has no tag.
    pub version: String,
    /// Flags by name without dashes, as [`flags`] reads them.
    pub flags: BTreeMap<String, String>,
    /// Paths on the host, by their paths in the container.
    pub mounts: BTreeMap<PathBuf, PathBuf>,
}

/// Static pods by file name, or the reason why a file is not a pod.
pub type Manifests = BTreeMap<String, Result<StaticPod, String>>;

#[derive(Debug, Clone, PartialEq, Default)]
pub struct KubeOnHost {
    pub manifests: Manifests,
    /// Fingerprints of the files that must be the same on all masters, or the reason why a file has none.
    pub shared: BTreeMap<Shared, Result<String, String>>,
    /// Serving certificate of the apiserver.
    pub apiserver: Option<CertOnDisk>,
}

impl KubeOnHost {
    /// Manifests that define a component's pod.
    pub fn files_of<'a>(&'a self, component: &'a str) -> impl Iterator<Item = (&'a String, &'a StaticPod)> {
        let pods = self.manifests.iter().filter_map(|(name, pod)| Some((name, pod.as_ref().ok()?)));
        pods.filter(move |(_, pod)| pod.component == component)
    }

    /// Pod of a component, from the first manifest that defines one.
    pub fn pod<'a>(&'a self, component: &'a str) -> Option<&'a StaticPod> {
        self.files_of(component).next().map(|(_, pod)| pod)
    }
}

/// Reads Kubernetes on a master; `None` if there is none yet.
///
/// # Errors
/// Only if the connection to the host is lost. Unreadable files are part of the result.
pub async fn inspect_kube(cluster: &Cluster, node: &Node, remote: &Reader) -> Result<Option<KubeOnHost>, RemoteError> {
    let look = HostReader { cluster, node, remote };
    let manifests = read_manifests(remote, &node.name, &cluster.kube.manifests).await?;
    if manifests.is_empty() {
        return Ok(None);
    }
    let mut kube = KubeOnHost { manifests, ..KubeOnHost::default() };
    let secrets = FLAGS.iter().filter_map(|(component, flag, _)| kube.pod(component)?.file(flag));
    remote.prepare(&node.name, secrets.map(|path| Look::ReadSecret { path }).collect()).await;
    for (component, flag, what) in FLAGS {
        let path = kube.pod(component).and_then(|pod| pod.file(flag));
        if let (Some(path), false) = (path, kube.shared.contains_key(&what)) {
            let print = shared_file(&look, &path, what).await?;
            kube.shared.insert(what, print);
        }
    }
    kube.apiserver = serving_pair(&look, kube.pod("kube-apiserver")).await?;
    Ok(Some(kube))
}

/// Reads the manifests in a directory; none if it does not exist.
pub(super) async fn read_manifests(remote: &Reader, host: &HostName, dir: &Path) -> Result<Manifests, RemoteError> {
    let mut manifests = Manifests::new();
    let list = Look::ListDir { dir: dir.to_owned() };
    let Answer::There(names) = ask(remote, host, &list).await? else { return Ok(manifests) };
    let names = String::from_utf8_lossy(&names).into_owned();
    // kubelet ignores only files whose names begin with a dot.
    let names: Vec<_> = names.lines().filter(|n| !n.is_empty() && !n.starts_with('.')).take(MOST).collect();
    let read = |name: &str| Look::ReadFile { path: dir.join(name) };
    remote.prepare(host, names.iter().map(|name| read(name)).collect()).await;
    for name in names {
        let pod = match ask(remote, host, &read(name)).await? {
            Answer::There(text) => StaticPod::parse(&String::from_utf8_lossy(&text)),
            Answer::Absent => continue,
            Answer::Refused(why) => Err(clean::line(&why)),
        };
        manifests.insert(clean::line(name), pod);
    }
    Ok(manifests)
}

/// The apiserver's certificate, compared with its key and the cluster CA.
async fn serving_pair(look: &HostReader<'_>, pod: Option<&StaticPod>) -> Result<Option<CertOnDisk>, RemoteError> {
    let file = |flag: &str| pod.and_then(|p| p.file(flag));
    let (Some(cert), Some(key)) = (file("tls-cert-file"), file("tls-private-key-file")) else { return Ok(None) };
    let ca = file("client-ca-file").unwrap_or_else(|| look.cluster.kube.ca());
    let (pem, key, ca) = tokio::try_join!(look.ask_file(cert.clone()), look.key_of(key), look.ask_file(ca))?;
    Ok(on_disk(cert, &pem, &key, ca.bytes()))
}

/// The [`fingerprint`] of a file on a host. Follows links.
async fn shared_file(look: &HostReader<'_>, path: &Path, what: Shared) -> Result<Result<String, String>, RemoteError> {
    let print = match look.ask(&Look::ReadSecret { path: path.to_owned() }).await? {
        Answer::There(bytes) => fingerprint(SecretBytes::from(bytes).expose(), what == Shared::Encryption),
        Answer::Absent => return Ok(Err(trs!("missing").into())),
        Answer::Refused(_) => None,
    };
    Ok(print.ok_or_else(|| trs!("unreadable").into()))
}

/// sha256 of the whole file, or of the public key in a certificate, private key or public key file.
pub fn fingerprint(pem: &[u8], whole: bool) -> Option<String> {
    if whole {
        return Some(sha256_hex(pem));
    }
    if let Ok(cert) = CertInfo::from_pem(pem) {
        return Some(cert.key_fingerprint);
    }
    if let Ok(key) = PrivateKey::from_pem(pem) {
        return Some(key.public_key_fingerprint());
    }
    SubjectPublicKeyInfoDer::from_pem_slice(pem).ok().map(|der| sha256_hex(&der))
}

/// Component that a command starts. hyperkube's subcommands have no `kube-` prefix.
fn component(words: &[String]) -> Option<String> {
    let is = |word: &str, name: &str| {
        let program = word.rsplit('/').next().unwrap_or(word);
        program == name || name.strip_prefix("kube-") == Some(program)
    };
    let named = |name: &&&str| words.iter().take_while(|w| !w.starts_with("--")).any(|w| is(w, name));
    COMPONENTS.iter().find(named).map(|name| (*name).to_owned())
}

fn list(value: &Value) -> Vec<&Value> {
    value.as_array().into_iter().flatten().collect()
}

/// Command and arguments. A command line for a shell is split into words.
fn words(container: &Value) -> Vec<String> {
    let items = ["command", "args"].into_iter().flat_map(|key| list(&container[key])).filter_map(Value::as_str);
    let words = |item: String| match shell_words::split(&item) {
        Ok(words) if item.contains(" --") => words,
        _ => vec![item],
    };
    items.map(clean::text).flat_map(words).collect()
}

fn mounts(manifest: &Value, container: &Value) -> BTreeMap<PathBuf, PathBuf> {
    let volumes = list(&manifest["spec"]["volumes"]);
    let host = |name: &Value| {
        let volume = volumes.iter().find(|v| &v["name"] == name)?;
        volume["hostPath"]["path"].as_str().map(PathBuf::from)
    };
    let mounts = list(&container["volumeMounts"]);
    mounts.into_iter().filter_map(|m| Some((m["mountPath"].as_str()?.into(), host(&m["name"])?))).collect()
}

impl StaticPod {
    /// Parses a manifest. Uses its first container with flags, or else the first one. The error says why it is not a
    /// pod.
    pub fn parse(text: &str) -> Result<Self, String> {
        let manifest: Value = yaml::parse(text).map_err(|e| e.to_string())?;
        let containers = list(&manifest["spec"]["containers"]);
        let has_flags = |c: &&&Value| words(c).iter().any(|w| w.starts_with("--"));
        let container = containers.iter().find(has_flags).or(containers.first());
        let container = container.ok_or_else(|| trs!("no container in it").to_owned())?;
        let words = words(container);
        let image = clean::line(container["image"].as_str().unwrap_or_default());
        // A colon before the last slash belongs to the registry's port.
        let tag = image.rsplit('/').next().and_then(|name| name.split_once(':')).map(|(_, tag)| tag.to_owned());
        Ok(Self {
            component: component(&words).unwrap_or_else(|| clean::line(container["name"].as_str().unwrap_or_default())),
            version: tag.unwrap_or_else(|| image.clone()),
            image,
            flags: flags(&words),
            mounts: mounts(&manifest, container),
        })
    }

    /// Path on the host of the file that a flag names, according to the pod's mounts.
    pub fn file(&self, flag: &str) -> Option<PathBuf> {
        on_host(self.flags.get(flag)?, &self.mounts)
    }
}

/// Path on the host of a file that a flag names, according to the mounts of the container. `None` if the value is not
/// an absolute path. Of a list of files, the last one counts.
pub(super) fn on_host(value: &str, mounts: &BTreeMap<PathBuf, PathBuf>) -> Option<PathBuf> {
    let path = Path::new(value.rsplit(',').next()?);
    if !path.is_absolute() {
        return None;
    }
    // The longest mount path wins. They are sorted, so a directory comes before its subdirectories.
    let inside = mounts.iter().rev().find_map(|(seen, host)| Some((host, path.strip_prefix(seen).ok()?)));
    Some(match inside {
        Some((host, below)) if below.as_os_str().is_empty() => host.clone(),
        Some((host, below)) => host.join(below),
        None => path.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pki::testing::fixture;

    const YAML: &str = "apiVersion: v1\nkind: Pod\nmetadata: {name: kube-apiserver}\nspec:\n  containers:\n  - name: apiserver\n    image: registry:5000/kube-apiserver:v1.20.2\n    command:\n    - kube-apiserver\n    - --client-ca-file=/srv/pki/ca.pem\n    - --secure-port\n    - \"6443\"\n    - --profiling\n    volumeMounts:\n    - {name: k, mountPath: /srv}\n    - {name: p, mountPath: /srv/pki}\n  volumes:\n  - {name: k, hostPath: {path: /etc/kubernetes}}\n  - {name: p, hostPath: {path: /opt/pki}}\n";

    #[test]
    fn a_manifest_is_read_as_kubelet_would_and_its_files_are_found_on_the_host() {
        let pod = StaticPod::parse(YAML).unwrap();
        assert_eq!((pod.component.as_str(), pod.version.as_str()), ("kube-apiserver", "v1.20.2"));
        assert_eq!(pod.flags["secure-port"], "6443");
        assert_eq!(pod.flags["profiling"], "true");
        assert_eq!(pod.file("client-ca-file"), Some("/opt/pki/ca.pem".into()));
        assert_eq!(pod.file("profiling"), None);
        let json = serde_json::to_string(&serde_yaml::from_str::<Value>(YAML).unwrap()).unwrap();
        assert_eq!(StaticPod::parse(&json).unwrap(), pod);
    }

    #[test]
    fn a_command_line_for_a_shell_and_hyperkubes_words_are_understood() {
        let pod = |command: &str| {
            StaticPod::parse(&format!("spec: {{containers: [{{name: x, image: hyperkube, command: {command}}}]}}"))
                .unwrap()
        };
        let shell = pod(r#"["/bin/sh", "-c", "/usr/local/bin/kube-scheduler --leader-elect=true --v 2"]"#);
        assert_eq!(shell.component, "kube-scheduler");
        assert_eq!(shell.flags["v"], "2");
        assert_eq!(pod(r#"["/hyperkube", "controller-manager", "--v=2"]"#).component, "kube-controller-manager");
        assert_eq!(pod(r#"["nginx"]"#).component, "x");
        assert_eq!(pod(r#"["nginx"]"#).version, "hyperkube");
    }

    #[test]
    fn a_key_and_its_certificate_have_one_fingerprint() {
        let cert = fingerprint(&fixture("server.crt"), false).unwrap();
        assert_eq!(fingerprint(&fixture("server.key"), false).unwrap(), cert);
        assert_ne!(fingerprint(&fixture("ca.crt"), false).unwrap(), cert);
        assert_eq!(fingerprint(b"nothing", false), None);
    }

    #[test]
    fn a_bare_public_key_has_the_fingerprint_of_its_private_half() {
        let private = PrivateKey::from_pem(&fixture("apiserver.key")).unwrap();
        let der = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, private.public_key_der());
        let pem = format!("-----BEGIN PUBLIC KEY-----\n{der}\n-----END PUBLIC KEY-----\n");
        assert_eq!(fingerprint(pem.as_bytes(), false), Some(private.public_key_fingerprint()));
    }

    #[test]
    fn what_is_no_manifest_is_said_so() {
        assert!(StaticPod::parse("{").is_err());
        assert!(StaticPod::parse("kind: Pod").is_err());
        assert_eq!(StaticPod::parse("\u{1b}[2J: x").unwrap_err(), "line 1 cannot be parsed");
    }
}
