//! Checks that a new master is like the others before its kubelet starts.

use super::files::manifest;
use crate::{
    inspect::kubeadm::{CONTROL_PLANE, differences},
    steps::{
        control_plane::shared_keys::{find_pod, read_manifests},
        prelude::*,
    },
};

/// Compares the manifests that kubeadm has created with those of the source master. The preflight check could only predict
/// them.
pub(super) async fn check(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    let host = &node.name;
    let source = &cx.source().name;
    let mut findings = Vec::new();
    let (theirs, mine) = tokio::try_join!(read_manifests(cx, source), read_manifests(cx, host))?;
    for program in CONTROL_PLANE {
        let component = program.name();
        let pods = find_pod(source, &theirs, program)?.zip(find_pod(host, &mine, program)?);
        let found = pods.map(|(theirs, mine)| differences(theirs, mine)).unwrap_or_default();
        if !found.is_empty() {
            findings.push(Finding::block(
                Some(host),
                tr!("{component} differs from that on {source}: {differences}", component, source, differences = join(found)),
                trs!("clients would get another result from each master"),
                tr!(
                    "enter the values of {source} in ConfigMap kubeadm-config and delete {path} on {host}, then run again",
                    source,
                    path = manifest(&cx.layout(node).kube, program).display(),
                    host
                ),
            ));
        }
    }
    Ok(findings)
}
