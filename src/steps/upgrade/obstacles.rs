//! Everything that stands in the way of an upgrade, as far as it can be known before the download.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt as _;
use serde_json::Value;

use super::{Aim, Route, etcd, fetch, images, route::finding, way_back};
use crate::{
    cluster::Role,
    formats::yaml,
    inspect::{
        Code, Severity, apiservers,
        kubeadm::{CONTROL_PLANE, KubeletSettings},
        side_by_side,
        upgrade::{dropped_flags, removed_apis, removed_settings},
    },
    remote::{Program, clean, etcd::Version},
    steps::prelude::*,
};

/// The packages, the binaries of two versions and the new images.
const SPACE: u64 = 2 << 30;

fn block(code: Code, what: String, why: &str, fix: impl Into<String>) -> Finding {
    finding(code, Severity::Block, what, why, fix)
}

pub(super) async fn find(cx: &Ctx, route: &Route) -> Result<Vec<Finding>> {
    let mut findings = of_versions(cx, route);
    findings.extend(way_back::obstacle(cx, route));
    findings.extend(of_settings(cx, route));
    findings.extend(of_hosts(cx, route).await?);
    if route.changes_minor() && !route.leads_back() {
        let mut found = removed_apis(&cx.remote, &apiservers(&cx.cluster), [route.from, route.to]).await?;
        found.iter_mut().filter(|_| route.request.ignores_removed_apis).for_each(|one| one.severity = Severity::Warn);
        findings.extend(found);
    }
    if route.installer.is_none() && route.has_patch {
        findings.extend(fetch::obstacles(cx, route).await?);
        findings.extend(Box::pin(images::obstacles(cx, route)).await?);
    }
    Ok(findings)
}

/// The controller-manager of these releases takes each older revision for a change (Kubernetes issue 134773).
fn restarts_stateful_sets(from: Version, to: Version) -> bool {
    let is_faulty = |version| (Version(1, 34, 0)..Version(1, 34, 2)).contains(&version);
    is_faulty(to) && !is_faulty(from)
}

fn of_versions(cx: &Ctx, route: &Route) -> Vec<Finding> {
    let Route { from, to, .. } = *route;
    let target = cx.cluster.argument();
    let mut findings = Vec::new();
    if route.leads_back() && route.changes_minor() && (to.1 + 1 < from.1 || route.request.snapshot.is_none()) {
        findings.push(block(
            Code::UpgradeVersion,
            tr!("an apiserver of {from} has started, so {to} may be unable to read the data in etcd", from, to),
            trs!("The only way back is the previous minor version together with a backup from before the upgrade. All later writes are lost."),
            way_back::advice(cx, route),
        ));
    }
    if route.request.snapshot.is_some() && !route.leads_back() {
        let what = tr!("--snapshot is only for a return to an older version");
        findings.push(block(
            Code::UpgradeVersion,
            what,
            trs!("No component is newer than this version."),
            tr!("To restore the data, run `banister restore {target} --snapshot FILE`.", target),
        ));
    }
    findings.extend(restarts_stateful_sets(from, to).then(|| {
        block(
            Code::UpgradeVersion,
            tr!("Kubernetes {to} replaces the pods of all StatefulSets that an earlier version has created", to),
            trs!("It ignores their disruption budgets, and the data in their emptyDir volumes is lost."),
            trs!("Choose 1.34.2 or later."),
        )
    }));
    let nodes = || {
        cx.observed
            .nodes
            .iter()
            .flat_map(|seen| &seen.nodes)
            .filter_map(|node| Some((&node.name, Version::parse(&node.version)?)))
    };
    let scheduled: BTreeSet<_> =
        route.schedule.hosts().filter_map(|host| route.schedule.node(host)).map(|node| &node.name).collect();
    let is_too_old = |own: Version| own.1 + if own.1 < 25 { 2 } else { 3 } < to.1;
    let skewed =
        nodes().filter(|(name, own)| is_too_old(*own) || (own.minor() > to.minor() && !scheduled.contains(name)));
    let skewed: Vec<_> = skewed.map(|(name, own)| format!("{name} ({own})")).collect();
    if !skewed.is_empty() {
        let what = tr!("these kubelets would not work with Kubernetes {to}: {nodes}", to, nodes = some_of(&skewed));
        let fix = tr!(
            "Put their hosts into the cluster file, and run `banister upgrade {target} {from}` first. Delete the Nodes of hosts that are gone.",
            target,
            from
        );
        findings.push(block(
            Code::UpgradeVersion,
            what,
            trs!("Kubernetes supports only a limited skew between its components."),
            fix,
        ));
    }
    let left: Vec<_> =
        nodes().filter(|(name, own)| *own != to && !scheduled.contains(name)).map(|(name, _)| name).collect();
    if !left.is_empty() && route.installer.is_none() {
        let what = tr!("these Nodes keep their old kubelet: {nodes}", nodes = some_of(&left));
        let why = trs!("They are not Ready, not reachable, or not in the cluster file.");
        findings.push(finding(
            Code::NodeLeftOut,
            Severity::Warn,
            what,
            why,
            trs!("Repeat this command once that is fixed."),
        ));
    }
    for master in cx.vault_hosts() {
        let programs = CONTROL_PLANE.into_iter().filter(|_| master.role == Role::Existing);
        let lacking = programs
            .chain(cx.cluster.has_etcd(master).then_some(Program::Etcd).filter(|_| route.installer.is_none()))
            .find(|program| route.versions.part(&master.name, *program).is_none());
        findings.extend(lacking.map(|program| {
            let what = tr!(
                "{host}: {name} does not run as a unit or a static pod whose version can be read",
                host = master.name,
                name = program.name()
            );
            block(
                Code::UpgradeHost,
                what,
                trs!("All masters must get the new version."),
                trs!("Run `banister repair` first."),
            )
        }));
    }
    findings
}

fn of_settings(cx: &Ctx, route: &Route) -> Vec<Finding> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (program, aim) in route.aims().into_iter().chain([(Program::Kubelet, Aim::Exactly(route.to))]) {
        let version = etcd::expected(route, aim);
        let dropped = if route.kubeadm.is_some() { dropped_flags(program, version) } else { Vec::new() };
        for host in cx.cluster.hosts().filter(|host| route.versions.part(&host.name, program).is_some()) {
            let component = cx
                .observed
                .host(&host.name)
                .and_then(|seen| seen.components.get(program))
                .filter(|one| one.is_managed());
            for (flag, item) in component.into_iter().flat_map(|one| removed_settings(program, &one.flags, version)) {
                if !dropped.contains(&flag.as_str()) {
                    all.entry((program, version.1, flag, item)).or_default().push(&host.name);
                }
            }
        }
    }
    let finding = |((program, minor, flag, item), hosts): ((Program, u16, String, Option<String>), Vec<&HostName>)| {
        let (target, key) = (cx.cluster.argument(), crate::inspect::settings::Key::new(program, &flag));
        let fix = match &item {
            _ if program == Program::Kubelet => {
                tr!("Remove it from the files that `systemctl cat kubelet` shows, and restart kubelet.")
            }
            Some(item) => {
                tr!("Set the list without {item}, with `banister config set {target} {key}=LIST`.", item, target, key)
            }
            None => tr!("Run `banister config unset {target} {key}`.", target, key),
        };
        let setting = item.map_or_else(|| format!("--{flag}"), |item| format!("{item} (--{flag})"));
        let version = format!("{}.{minor}", if program == Program::Etcd { 3 } else { 1 });
        let what = tr!(
            "{name} {version} no longer has {setting}, which is set on {hosts}",
            name = program.name(),
            version,
            setting,
            hosts = some_of(&hosts)
        );
        block(Code::UpgradeRemovedSetting, what, trs!("The new version would not start."), fix)
    };
    all.into_iter().map(finding).collect()
}

/// What a host lacks for the new kubelet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Lack {
    Space,
    Cri,
    CgroupV2,
    /// A feature gate in kubelet's configuration file.
    Gate(String),
}

async fn lacks<'a>(cx: &Ctx, route: &Route, host: &'a HostName) -> Result<Vec<(Lack, &'a HostName)>> {
    let seen = cx.observed.host(host);
    let path = seen.and_then(|seen| seen.components.get(Program::Kubelet)?.file("config"));
    let text = match path {
        Some(path) => cx.on(host).lossy_text(&path).await?.unwrap_or_default(),
        None => String::new(),
    };
    let flags =
        seen.and_then(|seen| seen.components.get(Program::Kubelet)).map(|one| one.flags.clone()).unwrap_or_default();
    let kubelet = KubeletSettings::of(&flags, &text);
    let config: Value = yaml::parse(&text).unwrap_or_default();
    let gates = [(
        "feature-gates".to_owned(),
        config["featureGates"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, _)| name.as_str())
            .collect::<Vec<_>>()
            .join(","),
    )];
    let mut all: Vec<_> = removed_settings(Program::Kubelet, &gates.into(), route.to)
        .into_iter()
        .filter_map(|(_, item)| item.map(Lack::Gate))
        .collect();
    let facts = cx.on(host).facts(&[], vec!["/var/lib".into()]).await?;
    all.extend(facts.free.values().any(|free| *free < SPACE).then_some(Lack::Space));
    all.extend((route.to.1 >= 24 && kubelet.runtime == crate::remote::op::Runtime::Dockershim).then_some(Lack::Cri));
    if route.to.1 >= 35
        && !kubelet.allows_cgroup_v1
        && cx.on(host).names("/sys/fs/cgroup".as_ref()).await?.iter().any(|name| name == "memory")
    {
        all.push(Lack::CgroupV2);
    }
    Ok(all.into_iter().map(|lack| (lack, host)).collect())
}

/// The name of a Node with the version of its containerd.
fn containerd(node: &Value) -> Option<(String, Version)> {
    let version = node["status"]["nodeInfo"]["containerRuntimeVersion"].as_str()?.strip_prefix("containerd://")?;
    Some((clean::line(node["metadata"]["name"].as_str()?), Version::parse(version)?))
}

async fn of_hosts(cx: &Ctx, route: &Route) -> Result<Vec<Finding>> {
    let (to, target) = (route.to, cx.cluster.argument());
    let due = route.versions.hosts.iter().filter(|(_, own)| own.version(Program::Kubelet).is_some_and(|own| own != to));
    let reads: Vec<_> = due.map(|(host, _)| lacks(cx, route, host)).collect();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (lack, host) in side_by_side(reads).try_concat().await? {
        groups.entry(lack).or_default().push(host);
    }
    let finding = |(lack, hosts): (Lack, Vec<&HostName>)| {
        let hosts = some_of(&hosts);
        let (what, fix) = match lack {
            Lack::Space => {
                (tr!("/var/lib has less than 2 GiB free on {hosts}", hosts), tr!("Free up space, then run again."))
            }
            Lack::Cri => (
                tr!("kubelet {to} cannot use Docker directly, as it does on {hosts}", to, hosts),
                tr!("Move these nodes to containerd or cri-dockerd first."),
            ),
            Lack::CgroupV2 => (
                tr!("kubelet {to} refuses cgroup v1, which these hosts use: {hosts}", to, hosts),
                tr!(
                    "Boot them with cgroup v2, or run `banister config set {target} kubelet.failCgroupV1=false`.",
                    target
                ),
            ),
            Lack::Gate(gate) => (
                tr!(
                    "{name} {version} no longer has {setting}, which is set on {hosts}",
                    name = "kubelet",
                    version = to,
                    setting = gate,
                    hosts
                ),
                tr!(
                    "Run `banister config unset {target} {key}`.",
                    target,
                    key = format!("kubelet.featureGates.{gate}")
                ),
            ),
        };
        block(Code::UpgradeHost, what, trs!("The new kubelet would not work there."), fix)
    };
    let mut findings: Vec<_> = groups.into_iter().map(finding).collect();
    let Some(needed) = [(38, Version(2, 0, 0)), (26, Version(1, 6, 0))]
        .into_iter()
        .find(|(since, _)| to.1 >= *since)
        .map(|(_, needed)| needed)
    else {
        return Ok(findings);
    };
    let runtimes = cx.kube().await?.1.list("/api/v1/nodes", containerd).await?;
    let old: Vec<_> = runtimes.iter().filter(|(_, own)| *own < needed).map(|(name, _)| name).collect();
    findings.extend((!old.is_empty()).then(|| {
        let what = tr!(
            "kubelet {to} needs containerd {needed}, which these Nodes lack: {nodes}",
            to,
            needed,
            nodes = some_of(&old)
        );
        block(
            Code::UpgradeHost,
            what,
            trs!("The new kubelet would not work there."),
            tr!("Update containerd first with `banister reboot {target} --run COMMAND`. The command must name the version of the package.", target),
        )
    }));
    Ok(findings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_two_releases_of_1_34_are_refused() {
        let from = |own| [0, 1, 2].map(|patch| restarts_stateful_sets(own, Version(1, 34, patch)));
        assert_eq!([Version(1, 33, 4), Version(1, 34, 3)].map(from), [[true, true, false]; 2]);
        assert_eq!(from(Version(1, 34, 0)), [false; 3]);
    }
}
