//! Finds the files with private keys on a host that leaves the cluster.

use crate::{
    cluster::{Layout, is_shared_dir},
    formats::pem::{self, Block},
    inspect::{HostSeen, transition::ClusterCa},
    pki::CertInfo,
    remote::clean,
    steps::prelude::*,
};

/// The directories in which Calico keeps its client certificate for etcd.
const OF_CALICO: [&str; 2] = ["/etc/calico", "/etc/cni/net.d/calico-tls"];

pub(super) struct KeyFile {
    pub path: PathBuf,
    blocks: Vec<Block>,
}

impl KeyFile {
    /// The files with a private key below these directories.
    pub async fn find(cx: &Ctx, host: &HostName, mut roots: Vec<PathBuf>) -> Result<Vec<Self>> {
        roots.retain(|dir| !is_shared_dir(dir));
        if roots.is_empty() {
            return Ok(Vec::new());
        }
        let remote = cx.remote.cached();
        let data = cx.layout(host).etcd.data.join("member");
        let mut paths =
            remote.on(host).mentions(roots.clone(), vec![data], pem::KEY_MARKS.map(Into::into).into()).await?;
        // The host must not choose a file elsewhere.
        paths.retain(|path| {
            path.iter().all(|part| part != "..")
                && path.to_str().is_some_and(|text| clean::line(text) == text)
                && roots.iter().any(|root| path.starts_with(root))
        });
        paths.sort();
        paths.dedup();
        remote.on(host).prepare_secrets(paths.clone()).await;
        let mut files = Vec::new();
        for path in paths {
            if let Some(content) = remote.on(host).secret(&path).await? {
                files.push(Self { path, blocks: pem::blocks(&String::from_utf8_lossy(content.expose())) });
            }
        }
        Ok(files)
    }

    pub fn has_key_of(&self, cert: &CertInfo) -> bool {
        self.blocks.iter().filter_map(Block::key).any(|key| key.matches(cert))
    }
}

/// The directories in which the components of a host can have keys.
pub(super) fn component_dirs(cx: &Ctx, node: &Node) -> Vec<PathBuf> {
    let Layout { etcd, kube } = cx.layout(node);
    let own = [&etcd.dir, &etcd.pki, &kube.dir, &kube.pki, &kube.issue_dir];
    own.into_iter().cloned().chain(OF_CALICO.map(PathBuf::from)).collect()
}

/// The files below these directories that have the key of a certificate from one of the cluster's CAs.
pub(super) async fn of_cluster(cx: &Ctx, host: &HostName, roots: Vec<PathBuf>) -> Result<Vec<PathBuf>> {
    let cas = ClusterCa::all(&cx.cluster, &cx.observed);
    let hosts = cx.cluster.masters.all().chain(cx.cluster.etcd_hosts.all()).filter_map(|n| cx.observed.host(&n.name));
    let known: Vec<_> = hosts.flat_map(HostSeen::readable_certificates).map(|(_, cert)| cert).collect();
    let is_ours = |file: &KeyFile| {
        let keys: Vec<_> = file.blocks.iter().filter_map(Block::key).map(|key| key.public_key_fingerprint()).collect();
        let mut certs = known.iter().copied().chain(file.blocks.iter().filter_map(Block::cert));
        certs.any(|cert| keys.contains(&cert.key_fingerprint) && cas.iter().any(|ca| cert.is_from(&ca.cert)))
    };
    Ok(KeyFile::find(cx, host, roots).await?.into_iter().filter(is_ours).map(|file| file.path).collect())
}
