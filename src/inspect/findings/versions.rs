//! Reports an unfinished upgrade or reboot, and versions that are newer than any that banister was tested with.

use std::collections::{BTreeMap, BTreeSet};

use super::{Code, View};
use crate::{
    inspect::{Ready, Severity, drain::Maintenance, kubeadm::CONTROL_PLANE},
    lang::some_of,
    remote::{
        etcd::Version,
        script::{processes::Program, shell::q},
    },
};

/// The newest minor versions in the lab. Their later patch releases count as tested.
const KUBERNETES: Version = Version(1, 37, u16::MAX);
const ETCD: Version = Version(3, 7, u16::MAX);

/// It compares only versions, so it also finds an upgrade that someone has begun by hand.
fn check_unfinished(view: &View<'_>) {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (node, seen) in view.current() {
        for pod in CONTROL_PLANE.iter().filter_map(|program| seen.kube.as_ref()?.manifests.pod(*program)) {
            groups.entry(Version::parse(&pod.version)).or_default().push(format!("{} ({})", pod.component, node.name));
        }
    }
    groups.remove(&None);
    let is_mixed = groups.len() > 1;
    let mut kubelets = BTreeSet::new();
    for node in view.nodes.iter().flat_map(|seen| &seen.nodes).filter(|node| node.ready == Ready::Yes) {
        kubelets.extend(Version::parse(&node.version));
        groups.entry(Version::parse(&node.version)).or_default().push(format!("kubelet ({})", node.name));
    }
    groups.remove(&None);
    let Some((Some(newest), _)) = groups.pop_last().filter(|_| !groups.is_empty()) else { return };
    let older: Vec<_> = groups.into_values().flatten().collect();
    // Many clusters have always had kubelets of a different patch release than their control plane.
    let is_usual = !is_mixed && kubelets.iter().all(|own| own.minor() == newest.minor());
    view.on(None).add(
        Code::UpgradeUnfinished,
        if is_usual { Severity::Info } else { Severity::Warn },
        tr!(
            "an upgrade to {newest} is unfinished; these components are older: {older}",
            newest,
            older = some_of(&older)
        ),
        trs!("Kubernetes supports only a limited skew between its components, so they can block the next upgrade."),
        tr!("Run `banister upgrade {target} {newest}` to complete it.", target = view.cluster.argument(), newest),
    );
}

fn check_maintenance(view: &View<'_>) {
    let held: Vec<_> = view
        .nodes
        .iter()
        .flat_map(|seen| &seen.nodes)
        .filter_map(|node| Some((node.maintenance?, &node.name)))
        .collect();
    let Some((job, first)) = held.first() else { return };
    let nodes: Vec<_> = held.iter().map(|(_, name)| name).collect();
    view.on(None).warn(
        Code::NodeInMaintenance,
        tr!("`banister {command}` has drained {nodes}, and has not finished", command = job.command(), nodes = some_of(&nodes)),
        trs!("A node may still be cordoned, or its workloads may not be ready."),
        tr!(
            "Unless that command is still running, repeat it. To give up, uncordon each node, and run `kubectl annotate node {node} {annotation}-`.",
            node = q(first),
            annotation = Maintenance::ANNOTATION
        ),
    );
}

pub(super) fn check(view: &View<'_>) {
    check_unfinished(view);
    check_maintenance(view);
    let kubelets = view.nodes.iter().flat_map(|seen| &seen.nodes).map(|node| node.version.as_str());
    let manifests = view.current().filter_map(|(_, seen)| seen.kube.as_ref()?.manifests.pod(Program::Apiserver));
    report(view, "Kubernetes", KUBERNETES, kubelets.chain(manifests.map(|pod| pod.version.as_str())));

    let members = view.etcd.iter().flat_map(|etcd| &etcd.members).filter_map(|member| member.status.as_ref().ok());
    let installed = view.current().filter_map(|(_, seen)| seen.etcd.as_ref()?.version.as_deref());
    report(view, "etcd", ETCD, members.map(|status| status.version.as_str()).chain(installed));
}

/// Adds a note rather than a warning, so that `check --fail-on warning` keeps passing after an upgrade.
fn report<'a>(view: &View<'_>, name: &str, tested: Version, found: impl Iterator<Item = &'a str>) {
    let Some(version) = found.filter_map(Version::parse).max().filter(|newest| *newest > tested) else { return };
    let tested = format!("{}.{}", tested.0, tested.1);
    view.on(None).info(
        Code::VersionUntested,
        tr!(
            "{name} {version} is newer than {tested}, the latest version that banister was tested with",
            name,
            version,
            tested
        ),
        trs!("banister continues, and still verifies each step, but flags or files may have changed in this version."),
        trs!("Take a backup and review the plan before you approve a change, or upgrade banister."),
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::{Finding, findings::fixture::Base};

    fn notes(kubelet: &str, etcd: &str) -> Vec<Finding> {
        let mut base = Base::healthy();
        base.nodes()[0].version = kubelet.into();
        for master in ["master01", "master02", "master03"] {
            base.status(master).version = etcd.into();
            base.on(master).version = Some(etcd.into());
        }
        base.assert_unblocked();
        base.findings().into_iter().filter(|finding| finding.code == Code::VersionUntested).collect()
    }

    #[test]
    fn only_a_newer_minor_version_is_reported_and_it_blocks_nothing() {
        assert!(notes("v1.37.99", "3.7.99").is_empty());
        let found = notes("v1.38.0-rc.1+vendor", "4.0.1");
        let [kubernetes, etcd] = &found[..] else { panic!("{found:#?}") };
        assert!(kubernetes.what.starts_with("Kubernetes 1.38.0 is newer than 1.37,"), "{}", kubernetes.what);
        assert!(etcd.what.starts_with("etcd 4.0.1 is newer than 3.7,"), "{}", etcd.what);
        assert!(found.iter().all(Finding::is_prominent));
    }
}
