//! Safety checks on a new master, right before a step changes Kubernetes files there.

use super::{copied::KUBELET, proxy::ProxyUnit};
use crate::steps::{host::ports::port_in_use, prelude::*};

/// The units that use the files of Kubernetes.
fn units(cx: &Ctx, node: &Node) -> Vec<String> {
    let kube = &cx.layout(node).kube;
    kube.has_kubelet.then(|| kube.kubelet_unit()).into_iter().chain(kube.units.control_plane().cloned()).collect()
}

/// Whether kubelet or a unit of the control plane runs, or is about to start.
pub(super) async fn is_running(cx: &Ctx, node: &Node) -> Result<bool> {
    for unit in units(cx, node) {
        if cx.on(&node.name).unit(&unit).await?.runs() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether kubelet runs or starts at boot although there are no Kubernetes files yet, as some packages set it up. It
/// must be stopped before files are copied: after a reboot it would use an incomplete set of files.
pub(super) async fn is_idle(cx: &Ctx, node: &Node) -> Result<bool> {
    let unit = cx.on(&node.name).unit(KUBELET).await?;
    if unit.enabled != "enabled" && !unit.runs() {
        return Ok(false);
    }
    let files = cx.on(&node.name).tree(&cx.layout(node).kube.dir).await?;
    Ok(files.iter().all(|f| f.kind == FileKind::Dir))
}

/// Blocks while kubelet runs, because it could start manifests that are not complete yet.
pub(super) async fn check_stopped(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    Ok(if is_running(cx, node).await? { vec![must_stop(cx, node)] } else { Vec::new() })
}

/// Finding for a kubelet that runs too early.
pub(super) fn must_stop(cx: &Ctx, node: &Node) -> Finding {
    Finding::block(
        Some(&node.name),
        tr!("{units} is running on {name}", units = units(cx, node).join(" / "), name = node.name),
        trs!("it could start incomplete manifests while files are being replaced"),
        tr!(
            "if {name} is already a complete master, run `mkdir {mark}` on it; if not, run `systemctl stop {units}` on {name}; then run again",
            units = units(cx, node).join(" "),
            name = node.name,
            mark = cx.complete_mark().display()
        ),
    )
}

/// Blocks if kubelet runs, if one of the ports is in use, or if swap is on here but not on the source master. `idle`
/// allows a kubelet without files, which the step will stop.
pub(super) async fn check_ready(cx: &Ctx, node: &Node, idle: bool) -> Result<Vec<Finding>> {
    let mut findings = if idle { Vec::new() } else { check_stopped(cx, node).await? };
    if !findings.is_empty() {
        return Ok(findings);
    }
    // kubelet, controller-manager, scheduler and apiserver.
    let ports = [10250, 10257, 10259, cx.cluster.ports.api];
    let listeners = cx.on(&node.name).facts(&ports, Vec::new()).await?.listeners;
    // An interrupted run has started the proxy that all masters have.
    let proxy = if cx.observed.masters_have_proxy(&cx.cluster) { Some(ProxyUnit::read(cx).await?) } else { None };
    let is_proxy = |program: &String| proxy.as_ref().is_some_and(|proxy| proxy.executable().ends_with(program));
    let others = listeners.into_iter().filter(|(_, by)| !is_proxy(by) && (!idle || by != KUBELET));
    findings.extend(others.map(|(port, by)| port_in_use(cx, node, port, &by)));
    if has_swap(cx, node).await? && !has_swap(cx, cx.source()).await? {
        findings.push(Finding::block(
            Some(&node.name),
            trs!("swap is on"),
            trs!("by default, kubelet does not start while swap is on; the existing masters have no swap"),
            tr!("run `swapoff -a` on {name} and remove swap from /etc/fstab, then run again", name = node.name),
        ));
    }
    Ok(findings)
}

async fn has_swap(cx: &Ctx, node: &Node) -> Result<bool> {
    // The first line is a header.
    let text = cx.on(&node.name).text(Path::new("/proc/swaps")).await?;
    Ok(text.is_some_and(|t| t.lines().count() > 1))
}
