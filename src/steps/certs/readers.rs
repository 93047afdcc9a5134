//! Finds the processes that still use old certificates: they read them only at their start, and are older than the files.
//! It does not matter which program has renewed the files.

use super::{
    hosts::{is_outage, stat_renewed},
    self_signed::is_made_by_kubelet,
};
use crate::{
    inspect::{Component, Holds, HostSeen, certificates_of, is_rotated, transition::ProcessId},
    remote::{Reader, script::processes::Program},
    steps::{prelude::*, rollout::earlier::FirstListings},
};

/// The minor version of Kubernetes on a host. An apiserver cannot be asked while it is down, but it is never older than the
/// kubelet beside it.
async fn minor_version(remote: &Reader, host: &HostName) -> Result<Option<u32>> {
    let found = remote.on(host).programs(&["kubelet"]).await?;
    Ok(found.get("kubelet").and_then(|kubelet| kubelet.version.split('.').nth(1)?.parse().ok()))
}

/// Files with certificates that a component reads only at its start.
pub(super) async fn startup_files(
    cx: &Ctx,
    remote: &Reader,
    node: &Node,
    seen: &HostSeen,
    component: &Component,
) -> Result<Vec<PathBuf>> {
    let host = &node.name;
    let program = component.program;
    if !component.loads(Path::new(""), Holds::Certificate, None).needs_restart() {
        return Ok(Vec::new());
    }
    let minor = if program == Program::Apiserver { minor_version(remote, host).await? } else { None };
    let needs = cx.observed.host(host).and_then(|seen| seen.needs.as_ref());
    let holds = |path: &Path| needs.and_then(|needs| needs.holds(path)).unwrap_or(Holds::Certificate);
    let named = certificates_of(remote, host, component).await?;
    // Configuration files can name more. Installers call them after the program.
    let has_its_name = |path: &Path| path.file_name().is_some_and(|n| n.to_string_lossy().starts_with(program.name()));
    let leaves = seen.readable_certificates().filter(|(path, cert)| !cert.is_ca && !is_made_by_kubelet(path, cert));
    let used = leaves.map(|(path, _)| path).filter(|path| named.contains(path) || has_its_name(path));
    Ok(used.filter(|path| component.loads(path, holds(path), minor).needs_restart()).cloned().collect())
}

pub(super) async fn is_stale(
    cx: &Ctx,
    remote: &Reader,
    node: &Node,
    seen: &HostSeen,
    component: &Component,
    outdated: &FirstListings,
) -> Result<bool> {
    let Some(process) = ProcessId::of(component) else { return Ok(false) };
    let earlier = outdated.components(node, seen);
    let files = stat_renewed(cx, &node.name, startup_files(cx, remote, node, seen, component).await?).await?;
    // kubelet knows the certificates that it has written itself.
    let mut foreign = files.iter().filter(|(file, is_renewed)| *is_renewed || !is_rotated(&file.path));
    Ok(foreign.any(|(file, is_renewed)| earlier.predates(process, file, *is_renewed)))
}

/// Whether this is still the apiserver that has connected to the kubelets with an expired certificate. It reloads the file,
/// but keeps those connections. After an outage, the restarts of the kubelets close them.
pub(super) fn keeps_expired_connections(cx: &Ctx, node: &Node, component: &Component) -> bool {
    let Some((before, file)) = cx.observed.host(&node.name).zip(component.file("kubelet-client-certificate")) else {
        return false;
    };
    !is_outage(cx)
        && before.components.running().any(|old| ProcessId::of(old) == ProcessId::of(component))
        && before.readable_certificates().any(|(path, cert)| *path == file && cert.not_after < before.now())
}
