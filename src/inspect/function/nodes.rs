//! Tests the conditions of the Nodes, and whether their kubelets still report.

use std::path::PathBuf;

use futures::future::join_all;

use super::{
    Gap, Test,
    proof::Tested,
    scene::{Scene, quote, time},
};
use crate::{
    inspect::{
        Code, Finding, NodeSeen, Ready, Severity, Subject,
        leases::{self, OF_NODES},
    },
    lang::{bytes, listed, some_of},
    remote::{Program, script::disk_usage::DiskUsage},
};

/// The usual directories of kubelet and of the container runtimes.
const WATCHED: [&str; 5] =
    ["/var/lib/kubelet", "/var/log/pods", "/var/lib/containerd", "/var/lib/docker", "/var/lib/containers"];

/// The conditions that keep new pods off a node. Add-ons define further ones, for which `True` can be good.
const CONDITIONS: [&str; 4] = ["NetworkUnavailable", "DiskPressure", "MemoryPressure", "PIDPressure"];

/// The least number of seconds after which a heartbeat is late.
const LATE: i64 = 20;

pub(super) async fn check(scene: &Scene<'_>) -> Tested {
    let (ready, others): (Vec<_>, Vec<_>) = scene.nodes().partition(|node| node.ready == Ready::Yes);
    if ready.is_empty() {
        if others.is_empty() && !scene.masters().any(|seen| seen.components.runs(Program::Kubelet)) {
            return Tested::skipped(Test::Nodes, Gap::NotFound);
        }
        let finding = Finding::block(
            None,
            trs!("no Node is Ready"),
            trs!("No pod can be started, replaced or stopped anywhere in the cluster."),
            trs!("On any node, find out why kubelet cannot report to the API with `journalctl -u kubelet -n 50`."),
        );
        return Tested::of(Test::Nodes, [Finding { code: Code::NoNodeReady, ..finding }]);
    }
    let conditions = join_all(CONDITIONS.map(|kind| with_condition(scene, &ready, kind)));
    let (conditions, is_late) = tokio::join!(conditions, has_late_heartbeat(scene));
    let findings = with_shared_address(scene, &ready).into_iter().chain(conditions.into_iter().flatten());
    let mut tested = Tested::of(Test::Nodes, findings).with_gap(Test::Nodes, is_late.then_some(Gap::Starting));
    // Each of those has its own finding.
    tested.proof.failed.extend((!others.is_empty()).then_some(Test::Nodes));
    tested
}

/// Whether a kubelet has missed a renewal of its Lease. Its Node stays Ready for up to a minute, which proves nothing then.
async fn has_late_heartbeat(scene: &Scene<'_>) -> bool {
    let Ok(leases) = scene.sample(&format!("{}?", leases::path(OF_NODES))).await else { return false };
    leases.items.iter().any(|lease| {
        let (node, spec) = (lease["metadata"]["name"].as_str().unwrap_or_default(), &lease["spec"]);
        // kubelet renews it after a quarter of its duration.
        let limit = (spec["leaseDurationSeconds"].as_i64().unwrap_or(0) / 2).max(LATE);
        // The time is from the clock of its host, so that must have been read.
        time(&spec["renewTime"]).is_some_and(|renewed| {
            scene.seen(node).is_some() && scene.age_on(node, renewed) > limit && scene.is_up(node)
        })
    })
}

async fn with_condition(scene: &Scene<'_>, ready: &[&NodeSeen], kind: &str) -> Option<Finding> {
    let reason = |node: &NodeSeen| node.problems.iter().find(|(own, _)| own == kind).map(|(_, why)| quote(why));
    let (names, reasons): (Vec<_>, Vec<_>) = ready.iter().filter_map(|node| Some((&node.name, reason(node)?))).unzip();
    let disk = if kind == "DiskPressure" { full_disk(scene, names.first()?).await } else { None };
    let why = disk.as_ref().or(reasons.first())?;
    let finding = Finding::block(
        if let [only] = names.as_slice() { scene.host_name(only) } else { None },
        tr!("the condition {kind} is set on {nodes}: {why}", kind, nodes = some_of(&names), why),
        trs!("No new pods are scheduled there, and kubelet evicts pods while a resource is short."),
        trs!(
            "Free up that resource, or repair the network plugin. kubelet clears a pressure condition five minutes later."
        ),
    );
    let severity = if names.len() == ready.len() { Severity::Block } else { Severity::Warn };
    Some(Finding { code: Code::NodeCondition, severity, ..finding })
}

/// Describes the fullest of the file systems that kubelet watches on a Node.
async fn full_disk(scene: &Scene<'_>, node: &str) -> Option<String> {
    let kubelet = scene.seen(node)?.components.get(Program::Kubelet)?;
    let dirs = kubelet.file("root-dir").into_iter().chain(WATCHED.map(PathBuf::from)).collect();
    let DiskUsage { mount, space, inodes, largest } =
        scene.remote.on(scene.host_name(node)?).disk_usage(dirs).await.ok()??;
    let files: Vec<_> = largest.iter().map(|(path, size)| format!("{path} ({})", bytes(*size))).collect();
    Some(if space.max(inodes) <= 80 {
        tr!("its file systems are at most {space}% full, so the eviction thresholds of kubelet may be too high", space)
    } else if inodes > space {
        tr!("the file system {mount} on {node} has used {inodes}% of its inodes", mount, node, inodes)
    } else if files.is_empty() {
        tr!("the file system {mount} on {node} is {space}% full", mount, node, space)
    } else {
        tr!(
            "the file system {mount} on {node} is {space}% full, and its largest files are {files}",
            mount,
            node,
            space,
            files = listed(files)
        )
    })
}

/// Virtual machines often have a NAT interface with the same address, and kubelet chooses it by its default route.
fn with_shared_address(scene: &Scene<'_>, ready: &[&NodeSeen]) -> Option<Finding> {
    let is_on_master = |address| scene.masters().any(|seen| seen.facts.addresses.contains(address));
    ready.iter().find_map(|node| {
        let address = node.address.as_ref()?;
        let host = scene
            .cluster
            .workers
            .iter()
            .filter(|_| is_on_master(address))
            .find(|host| scene.cluster.node_name(host) == node.name)?;
        let finding = Finding::block(
            Some(&host.name),
            tr!("its Node has the InternalIP {address}, which a master has too", address),
            trs!(
                "The apiserver reaches the wrong kubelet, so `kubectl logs` and `kubectl exec` fail for the pods there."
            ),
            tr!("Set --node-ip={own} for kubelet on this host, and restart it.", own = host.address),
        );
        let subject = Some(Subject::NodeAddress);
        (host.address != *address).then_some(Finding {
            subject,
            code: Code::NodeCondition,
            severity: Severity::Warn,
            ..finding
        })
    })
}
