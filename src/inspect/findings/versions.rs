//! Reports versions that are newer than any that banister was tested with.

use super::{Code, View};
use crate::remote::{etcd::Version, script::processes::Program};

/// The newest minor versions in the lab. Their later patch releases count as tested.
const KUBERNETES: Version = Version(1, 37, u16::MAX);
const ETCD: Version = Version(3, 7, u16::MAX);

pub(super) fn check(view: &View<'_>) {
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
