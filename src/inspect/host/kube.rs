//! Kubernetes on a master: its static pods, the files that all masters share, and the apiserver's certificate.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{
    CertOnDisk, ControlPlane, Manifests, Shared, SharedFlag,
    answer::{ask, key_of, on_disk},
};
use crate::{
    cluster::{Cluster, HostName, KubeLayout, Node},
    remote::{Reader, RemoteError, script::processes::Program},
};

#[derive(Debug, Clone, PartialEq, Default)]
pub struct KubeOnHost {
    pub manifests: Manifests,
    /// Fingerprints of the files that must be the same on all masters, or the reason why a file has none.
    pub shared: BTreeMap<Shared, Result<String, String>>,
    /// Serving certificate of the apiserver.
    pub apiserver: Option<CertOnDisk>,
}

/// Reads Kubernetes on a master; `None` if there is none yet.
///
/// # Errors
/// Only if the connection to the host is lost. Unreadable files are part of the result.
pub async fn inspect_kube(cluster: &Cluster, node: &Node, remote: &Reader) -> Result<Option<KubeOnHost>, RemoteError> {
    let host = &node.name;
    let layout = &cluster.layout(host).kube;
    let plane = ControlPlane::read(remote, host, layout).await?;
    if plane.is_empty() {
        return Ok(None);
    }
    // Of two flags for the same purpose, the later one counts.
    let named = SharedFlag::ALL.iter().filter_map(|flag| Some((flag.kind, plane.get(flag.program)?.file(flag.flag)?)));
    let paths: BTreeMap<_, _> = named.collect();
    let on = remote.on(host);
    let ((), apiserver) =
        tokio::join!(on.prepare_secrets(paths.values().cloned().collect()), serving_pair(remote, host, layout, &plane));
    let mut shared = BTreeMap::new();
    // A file that its pod does not mount is missing for the component, even if the host has it.
    for flag in SharedFlag::ALL.iter().filter(|flag| !paths.contains_key(&flag.kind)) {
        let Some(component) = plane.get(flag.program) else { continue };
        if component.flag(flag.flag).is_some_and(|path| path.starts_with('/')) {
            shared.insert(flag.kind, Err(trs!("missing").into()));
        }
    }
    for (kind, path) in paths {
        shared.insert(kind, read_fingerprint(remote, host, &path, kind).await?);
    }

    Ok(Some(KubeOnHost { manifests: plane.manifests, shared, apiserver: apiserver? }))
}

/// The apiserver's certificate, compared with its key and the cluster CA.
async fn serving_pair(
    remote: &Reader,
    host: &HostName,
    layout: &KubeLayout,
    plane: &ControlPlane,
) -> Result<Option<CertOnDisk>, RemoteError> {
    let file = |flag: &str| plane.get(Program::Apiserver)?.file(flag);
    let (Some(cert), Some(key)) = (file("tls-cert-file"), file("tls-private-key-file")) else { return Ok(None) };
    let ca = file("client-ca-file").unwrap_or_else(|| layout.ca());
    let read = async |path: PathBuf| ask(remote, host, &path).await;
    let (pem, key, ca) = tokio::try_join!(read(cert.clone()), key_of(remote, host, key), read(ca))?;
    Ok(on_disk(cert, &pem, &key, ca.bytes()))
}

/// Follows links.
async fn read_fingerprint(
    remote: &Reader,
    host: &HostName,
    path: &Path,
    kind: Shared,
) -> Result<Result<String, String>, RemoteError> {
    let print = match remote.on(host).secret(path).await {
        Ok(Some(content)) => kind.fingerprint(content.expose()),
        Ok(None) => return Ok(Err(trs!("missing").into())),
        Err(RemoteError::Failed { .. }) => None,
        Err(error) => return Err(error),
    };
    Ok(print.ok_or_else(|| trs!("unreadable").into()))
}
