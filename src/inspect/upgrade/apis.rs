//! Finds the users of APIs that a version no longer serves: the requests that each apiserver has counted, and Helm's releases.

use std::{collections::BTreeSet, io::Read as _};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::Value;

use crate::{
    inspect::{Code, Finding, Severity},
    lang::some_of,
    remote::{
        Reader, clean,
        etcd::Version,
        kube::{ApiAt, KubeError, KubeLook},
    },
};

/// The minor version, and the API versions whose most used kinds it has removed.
const REMOVED: [(u16, &str); 7] = [
    (16, "apps/v1beta1 apps/v1beta2"),
    (
        22,
        "extensions/v1beta1 networking.k8s.io/v1beta1 rbac.authorization.k8s.io/v1beta1 apiextensions.k8s.io/v1beta1 \
          admissionregistration.k8s.io/v1beta1 apiregistration.k8s.io/v1beta1 scheduling.k8s.io/v1beta1",
    ),
    (25, "batch/v1beta1 policy/v1beta1 autoscaling/v2beta1 discovery.k8s.io/v1beta1 node.k8s.io/v1beta1"),
    (26, "autoscaling/v2beta2 flowcontrol.apiserver.k8s.io/v1beta1"),
    (27, "storage.k8s.io/v1beta1"),
    (29, "flowcontrol.apiserver.k8s.io/v1beta2"),
    (32, "flowcontrol.apiserver.k8s.io/v1beta3"),
];

const RELEASES: &str = "/api/v1/secrets?labelSelector=owner%3Dhelm%2Cstatus%3Ddeployed";

/// The resource in a line of an apiserver's metrics, if `version` no longer serves it.
fn requested(line: &str, version: Version) -> Option<String> {
    let labels = line.strip_prefix("apiserver_requested_deprecated_apis{")?.split('}').next()?;
    let label = |name: &str| {
        labels.split(',').find_map(|one| Some(one.strip_prefix(name)?.strip_prefix('=')?.trim_matches('"')))
    };
    let removed = Version::parse(&format!("{}.0", label("removed_release")?))?;
    // The controller-manager itself watches them. Their users are found by the admission plugin.
    (removed <= version && label("resource")? != "podsecuritypolicies").then_some(clean::line(&format!(
        "{}.{}.{}",
        label("resource")?,
        label("version")?,
        label("group")?
    )))
}

/// The name of a Helm release, with the API versions in its manifest.
fn release(secret: &Value) -> Option<(String, BTreeSet<String>)> {
    let packed = STANDARD.decode(STANDARD.decode(secret["data"]["release"].as_str()?).ok()?).ok()?;
    let release: Value = serde_json::from_reader(flate2::read::GzDecoder::new(&packed[..]).take(64 << 20)).ok()?;
    let versions = release["manifest"].as_str()?.lines().filter_map(|line| line.strip_prefix("apiVersion:"));
    let name = clean::line(&format!("{}/{}", release["namespace"].as_str()?, release["name"].as_str()?));
    Some((name, versions.map(|text| clean::line(text.trim().trim_matches(['"', '\'']))).collect()))
}

/// The findings for an upgrade from the version `from` to `to`.
pub async fn removed_apis(
    remote: &Reader,
    apiservers: &[ApiAt],
    [from, to]: [Version; 2],
) -> Result<Vec<Finding>, KubeError> {
    let mut resources = BTreeSet::new();
    let mut releases = Vec::new();
    for (place, at) in apiservers.iter().enumerate() {
        let api = KubeLook::open(remote, at).await?;
        if let Some(metrics) = api.raw("/metrics").await? {
            resources.extend(String::from_utf8_lossy(metrics.expose()).lines().filter_map(|line| requested(line, to)));
        }
        if place == 0 {
            releases = api.list(RELEASES, release).await?;
        }
    }
    let mut findings = Vec::from_iter((!resources.is_empty()).then(|| {
        let what = tr!("clients have requested APIs that {to} no longer serves: {resources}", to, resources = crate::lang::listed(&resources));
        let fix = trs!(
            "Find the clients in the audit log by the annotation k8s.io/removed-release, and update them. An apiserver remembers a request until it restarts, so then add --ignore-removed-apis."
        );
        Finding { code: Code::UpgradeRemovedApi, ..Finding::block(None, what, trs!("Their requests would fail after the upgrade."), fix) }
    }));
    let gone = REMOVED
        .iter()
        .filter(|(minor, _)| (from.1 + 1..=to.1).contains(minor))
        .flat_map(|(_, names)| names.split_whitespace());
    let gone: Vec<_> = gone.collect();
    let uses = |(name, own): &(String, BTreeSet<String>)| {
        Some(format!("{name} ({})", gone.iter().find(|api| own.contains(**api))?))
    };
    let outdated: Vec<_> = releases.iter().filter_map(uses).collect();
    findings.extend((!outdated.is_empty()).then(|| {
        let what =
            tr!("Helm releases use APIs that {to} no longer serves: {releases}", to, releases = some_of(&outdated));
        let why = trs!("They keep running, but Helm could no longer upgrade them.");
        Finding {
            code: Code::UpgradeRemovedApi,
            severity: Severity::Warn,
            ..Finding::block(None, what, why, trs!("Upgrade their charts first."))
        }
    }));
    Ok(findings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_for_an_api_that_ends_by_this_version_counts() {
        let line = |release: &str| {
            format!(
                r#"apiserver_requested_deprecated_apis{{group="batch",removed_release="{release}",resource="cronjobs",subresource="",version="v1beta1"}} 1"#
            )
        };
        assert_eq!(requested(&line("1.25"), Version(1, 25, 3)).unwrap(), "cronjobs.v1beta1.batch");
        assert_eq!(
            [requested(&line("1.25"), Version(1, 24, 9)), requested(&line(""), Version(1, 37, 0))],
            [None, None]
        );
    }
}
