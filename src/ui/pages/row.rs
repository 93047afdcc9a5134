//! The details of a selected row, with the latest lines of its logs below them.

use super::{Sheet, certificate};
use crate::{
    cluster::{HostName, Node},
    inspect::{Finding, NodeSeen, Severity, Subject},
    remote::{clean, etcd::Member, kube::Pod, script::processes::Program},
    ui::{
        draw::{Lines, Tone, span},
        journal::{Entry, Filter, component},
        model::{Model, SLOW_STALE, Target},
        panels::{self, etcd, journal, nodes},
        text,
    },
};

/// The logs get at least this many rows, even if the details then need scrolling.
const LOG_ROWS: usize = 4;

pub fn fill(model: &Model, target: &Target, sheet: &mut Sheet<'_>) {
    let found = match target {
        Target::Certificates(ids) => return certificate::fill(model, ids, sheet),
        Target::Log(entry) => return fill_entry(model, entry, sheet),
        Target::Finding(id) => model.finding(id).map(|finding| fill_finding(finding, sheet)),
        Target::Host(name) | Target::Workers(name) => {
            model.cluster.node(name).map(|host| fill_host(model, host, sheet))
        }
        Target::Member(id) => member(model, *id).map(|member| fill_member(model, member, sheet)),
        Target::Node(name) => node(model, name).map(|node| fill_node(model, node, sheet)),
    };
    if found.is_none() {
        sheet.body.prose(trs!("The latest check no longer reports this. Press Esc to go back."), Tone::Plain);
    }
    sheet.label = span(format!("{} · {}", trs!("Logs"), model.journal.filter().describe()), Tone::Strong);
    let room = sheet.room();
    sheet.foot.height = room.saturating_sub(sheet.count() + 1).max(LOG_ROWS.min(room / 3));
    journal::lines(model, &mut sheet.foot);
    let rows = sheet.foot.height;
    sheet.foot.all.resize(rows, ratatui::text::Line::default());
}

/// The filter for the logs that belong to a row. `None` if its details have no logs.
pub fn log_filter(model: &Model, target: &Target) -> Option<Filter> {
    // Without a host in the cluster file, there are no logs under this name, and those of other hosts would mislead.
    let name_of =
        |host: Option<&Node>, own: &str| Some(host.map_or_else(|| HostName::new(own), |host| host.name.clone()));
    let (host, unit) = match target {
        Target::Certificates(_) | Target::Log(_) | Target::Workers(_) => return None,
        Target::Host(name) => (Some(name.clone()), None),
        Target::Member(id) => {
            let member = member(model, *id)?;
            (name_of(model.host_of(member), &etcd::name(member)), Some("etcd"))
        }
        Target::Node(name) => (name_of(nodes::host_of(model, node(model, name)?), name), Some("kubelet")),
        Target::Finding(id) => (id.host.clone(), component_of(model.finding(id)?)),
    };
    let followed = unit.map(|unit| component(unit).to_owned()).filter(|name| model.journal.components().contains(name));
    Some(Filter { host, component: followed, ..Filter::default() })
}

fn component_of(finding: &Finding) -> Option<&str> {
    match &finding.subject {
        Some(Subject::Components(names)) if names.len() == 1 => Some(&names[0]),
        _ => finding.code.word().starts_with("etcd.").then_some("etcd"),
    }
}

fn member(model: &Model, id: u64) -> Option<&Member> {
    model.members().find(|member| member.id == id)
}

fn node<'m>(model: &'m Model, name: &str) -> Option<&'m NodeSeen> {
    model.nodes.last.as_ref()?.0.nodes.iter().find(|node| node.name == name)
}

fn fill_finding(finding: &Finding, sheet: &mut Sheet<'_>) {
    sheet.entitle(&tr!("Finding {code}", code = finding.code.word()), Tone::Strong);
    sheet.add_finding(finding);
}

fn fill_host(model: &Model, host: &Node, sheet: &mut Sheet<'_>) {
    sheet.entitle(&tr!("Host {name}", name = host.name), Tone::Strong);
    let stale = model.masters.host(&host.name).and_then(|(_, at)| panels::old(model, *at, SLOW_STALE));
    sheet.summary = stale.unwrap_or_else(|| span(host.address.to_string(), Tone::Plain));
    let lines = &mut sheet.body;
    lines.prose(&clean::line(host.comment.as_deref().unwrap_or_default()), Tone::Dim);
    if let Some(member) = model.member_on(host) {
        add_health(model, "etcd", member, lines);
    }
    if let Some(node) = nodes::of(model, host) {
        add_readiness(trs!("node"), node, lines);
    }
    match model.reading(&host.name).map(|reading| &reading.seen) {
        Some(Ok(seen)) => {
            let installed = Program::ALL.into_iter().filter(|program| seen.components.get(*program).is_some());
            let (running, stopped): (Vec<_>, Vec<_>) = installed.partition(|program| seen.components.runs(*program));
            for (label, programs, tone) in
                [(trs!("not running"), stopped, Tone::Warn), (trs!("processes"), running, Tone::Plain)]
            {
                lines.fact(label, &programs.into_iter().map(Program::name).collect::<Vec<_>>().join(", "), tone);
            }
            let facts = &seen.facts;
            lines.fact(trs!("system"), &format!("{} {}", facts.os, facts.arch), Tone::Plain);
            lines.fact(trs!("clock offset"), &text::clock_offset(facts.clock_offset_ms), Tone::Plain);
            let free = facts.free.iter().map(|(dir, bytes)| format!("{} {}", dir.display(), text::bytes(*bytes)));
            lines.fact(trs!("free space"), &free.collect::<Vec<_>>().join(" · "), Tone::Plain);
            lines.fact(
                trs!("first expiry"),
                &model.days_left(&host.name).map(text::days).unwrap_or_default(),
                Tone::Plain,
            );
        }
        Some(Err(why)) => lines.fact("SSH", &why.to_string(), Tone::Bad),
        None => {}
    }
    for finding in model.findings_by_host().filter(|finding| finding.severity > Severity::Info) {
        if finding.with_causes().any(|part| part.host.as_ref() == Some(&host.name)) {
            sheet.body.separate();
            sheet.add_finding(finding);
        }
    }
}

fn add_health(model: &Model, label: &str, member: &Member, lines: &mut Lines) {
    let Some((membership, _)) = &model.etcd.last else { return };
    let (sign, health, tone) = etcd::health(member);
    lines.fact(label, &format!("{sign} {health} · {}", etcd::role(membership, member).0), tone);
    lines.fact("", &etcd::problem(member).unwrap_or_default(), Tone::Warn);
}

fn add_readiness(label: &str, node: &NodeSeen, lines: &mut Lines) {
    let (sign, _, tone) = nodes::describe(node);
    lines.fact(label, &format!("{sign} {} · kubelet {}", nodes::readiness(node), node.version), tone);
    lines.fact("", &nodes::remarks(node), if tone == Tone::Good { Tone::Dim } else { Tone::Warn });
}

fn fill_member(model: &Model, member: &Member, sheet: &mut Sheet<'_>) {
    sheet.entitle(&tr!("etcd member {name}", name = etcd::name(member)), Tone::Strong);
    sheet.summary = etcd::status(model);
    let lines = &mut sheet.body;
    add_health(model, trs!("health"), member, lines);
    lines.fact("ID", &format!("{:x}", member.id), Tone::Plain);
    lines.fact("peer URL", &member.peer_urls.join("  "), Tone::Plain);
    lines.fact("client URL", &member.client_urls.join("  "), Tone::Plain);
    let Ok(status) = &member.status else { return };
    lines.fact(trs!("version"), &status.version, Tone::Plain);
    lines.fact(trs!("revision"), &format!("{} · raft index {}", status.revision, status.raft_index), Tone::Plain);
    if let Some(database) = model.observed.as_ref().and_then(|(observed, _)| observed.database(member)) {
        let mut parts = vec![text::bytes(database.size)];
        parts.extend(database.in_use.map(|bytes| tr!("{size} in use", size = text::bytes(bytes))));
        parts.extend(database.percent().map(|percent| tr!("{percent} % of the quota", percent)));
        lines.fact(trs!("db size"), &parts.join(" · "), Tone::Plain);
    }
    lines.fact(trs!("latency"), &text::latency(status.latency), Tone::Plain);
}

fn fill_node(model: &Model, node: &NodeSeen, sheet: &mut Sheet<'_>) {
    sheet.entitle(&tr!("Node {name}", name = node.name), Tone::Strong);
    sheet.summary = nodes::status(model);
    let lines = &mut sheet.body;
    add_readiness(trs!("status"), node, lines);
    let addresses: Vec<_> = node.addresses.iter().map(ToString::to_string).collect();
    lines.fact(trs!("address"), &addresses.join("  "), Tone::Plain);
    lines.fact(trs!("roles"), &node.roles.join(", "), Tone::Plain);
    lines.fact(trs!("taints"), &node.taints.join("\n"), Tone::Plain);
    let age = node.created.map(|at| text::age(model.now.epoch.abs_diff(at)));
    lines.fact(trs!("age"), &age.unwrap_or_default(), Tone::Plain);
    let row = |pod: &Pod| {
        let state = if pod.ready || pod.state != "Running" { &pod.state } else { trs!("not Ready") };
        let cells = [text::fit(&clean::line(&pod.name), 44), state.to_owned(), pod.restarts.to_string()];
        (cells, if pod.ready { Tone::Plain } else { Tone::Warn })
    };
    let rows: Vec<_> = nodes::pods_of(model, node).into_iter().flatten().map(row).collect();
    if !rows.is_empty() {
        lines.table([trs!("system pods"), trs!("state"), trs!("restarts")], &rows);
    }
}

fn fill_entry(model: &Model, entry: &Entry, sheet: &mut Sheet<'_>) {
    sheet.entitle(format!("{} {}", entry.source.host, entry.source.unit).trim_start(), Tone::Strong);
    let last = journal::time(model, entry.at);
    let when = match entry.count {
        1 => last,
        count => tr!("{count} times from {first} to {last}", count, first = journal::time(model, entry.first_at), last),
    };
    sheet.summary = span(when, Tone::Plain);
    sheet.body.prose(entry.message(), journal::describe(entry.level).1);
    let original = entry.original();
    if original != entry.message() {
        sheet.body.heading(trs!("Original line"));
        sheet.body.code("", &original, Tone::Dim);
    }
    sheet.commands.push(original.into());
}
