//! `banister upgrade` without a version: the running versions, the possible next ones, and what stands in the way.

use serde_json::{Value, json};

use super::no_tui::asker;
use crate::{
    app::{
        cli::UpgradeArgs,
        output::print_lines,
        session::{Hosts, Session},
    },
    cluster::HostName,
    engine::Outcome,
    inspect::{Code, Finding, Severity, upgrade::Versions},
    lang::{listed, some_of},
    remote::etcd::Version,
    steps::upgrade::Route,
};

/// The newest patch release of the current and of the next minor version, as far as the repository has newer ones.
fn next_versions(route: &Route) -> Vec<Version> {
    let newest = |minor: u16| route.offered.iter().copied().filter(|one| one.1 == minor && *one > route.from).max();
    [route.from.1, route.from.1 + 1].into_iter().filter_map(newest).collect()
}

fn version_lines(versions: &Versions) -> Vec<String> {
    let parts = versions.groups().into_iter();
    let mut lines: Vec<_> = parts
        .map(|((program, version), hosts)| {
            format!("{:<25}{:<10}{}", program.name(), version.to_string(), some_of(&hosts))
        })
        .collect();
    lines.extend(versions.addons.iter().map(|addon| format!("{:<25}{}", addon.object.name, addon.image)));
    lines
}

fn route_lines(route: &Route) -> Vec<String> {
    let mut lines = version_lines(&route.versions);
    let next = next_versions(route);
    lines.push(String::new());
    lines.push(if next.is_empty() {
        tr!(
            "The package repository offers no newer version. The next minor version is 1.{minor}.",
            minor = route.from.1 + 1
        )
    } else {
        tr!("Possible next versions: {versions}.", versions = listed(next))
    });
    lines
}

fn route_json(route: &Route) -> Value {
    let parts = route.versions.groups().into_iter();
    let parts = parts.map(|((program, version), hosts)| {
        json!({ "name": program.name(), "version": version.to_string(), "hosts": hosts.iter().map(|host| host.as_str()).collect::<Vec<_>>() })
    });
    let addons = route.versions.addons.iter().map(|addon| json!({ "name": addon.object.name, "image": addon.image }));
    let next = next_versions(route).into_iter().map(|version| version.to_string());
    json!({ "components": parts.collect::<Value>(), "addons": addons.collect::<Value>(), "next": next.collect::<Value>(), "judged": route.to.to_string() })
}

/// Exits with code 4 if anything blocks the upgrade.
pub async fn report(hosts: &Hosts, args: &UpgradeArgs) -> u8 {
    let (checked, surveyed) = Box::pin(Session::new(hosts, asker(), None).survey(&args.procedure())).await;
    let route = surveyed.as_ref().ok();
    // The list of the next versions already says that the repository has none.
    let is_told = |one: &Finding| one.code == Code::UpgradeMissing && route.is_some_and(|route| !route.has_patch);
    let findings = checked.observed.findings.iter();
    let findings: Vec<_> = findings.filter(|one| one.severity > Severity::Info && !is_told(one)).collect();
    let is_blocked = findings.iter().any(|one| one.severity == Severity::Block);
    let word = |one: &Finding| if one.severity == Severity::Block { "blocker" } else { "warning" };
    if args.reports_json() {
        let finding = |one: &&Finding| json!({ "code": one.code.word(), "severity": word(one), "host": one.host.as_ref().map(HostName::as_str), "what": one.what, "why": one.why, "fix": one.fix });
        let mut all = json!({ "version": 1, "cluster": hosts.cluster().name, "findings": findings.iter().map(finding).collect::<Value>() });
        all["upgrade"] = route.map(route_json).into();
        print_lines([all.to_string()]);
    } else {
        let mut lines = surveyed.as_ref().map_or_else(version_lines, route_lines);
        for one in &findings {
            let label = if one.severity == Severity::Block { trs!("BLOCK") } else { trs!("WARN") };
            lines.extend([
                String::new(),
                format!("{label}  {}", one.headline()),
                tr!("    impact: {why}", why = one.why),
                tr!("    fix: {fix}", fix = one.fix),
            ]);
        }
        lines.push(String::new());
        lines.push(match route.filter(|_| !is_blocked) {
            Some(route) if !route.has_patch => {
                tr!(
                    "An upgrade to 1.{minor} needs its packages or binaries. Nothing else blocks it.",
                    minor = route.to.1
                )
            }
            Some(route) => tr!(
                "Nothing blocks `banister upgrade {target} {version}`.",
                target = hosts.cluster().argument(),
                version = route.to
            ),
            None => tr!("Fix the blockers before the upgrade. Nothing has changed."),
        });
        print_lines(lines);
    }
    if is_blocked { Outcome::Refused } else { Outcome::Done }.code()
}
