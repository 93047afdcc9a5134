//! The cluster view: the root cause first, then the masters, all findings, and the actions.

use super::{Sheet, sheet::add_headline};
use crate::{
    cluster::{Node, Role},
    inspect::{Observed, Ready, Severity},
    remote::clean,
    ui::{
        draw::{Lines, Tone},
        menu::{self, List},
        message::ConnectState,
        model::Model,
        panels, text,
    },
};

/// Number of findings above the table of masters.
const FIRST: usize = 3;

pub fn fill_connecting(model: &Model, lines: &mut Lines) {
    if model.problem.is_some() {
        return;
    }
    let connected = model.hosts.values().filter(|state| **state == ConnectState::Connected).count();
    lines.blank();
    lines.line(tr!("Reading the cluster; this changes nothing. Hosts connected: {connected}", connected), Tone::Strong);
    lines.blank();
    let row = |node: &Node| {
        let (sign, state, tone) = match model.hosts.get(&node.name) {
            None | Some(ConnectState::Connecting) => ('○', trs!("connecting"), Tone::Plain),
            Some(ConnectState::Asking) => ('?', trs!("needs input"), Tone::Warn),
            Some(ConnectState::Connected) => ('✓', trs!("connected"), Tone::Good),
            Some(ConnectState::Failed(why)) => ('✗', why.as_str(), Tone::Bad),
        };
        ([format!("{sign} {}", node.name), node.address.to_string(), clean::line(state)], tone)
    };
    lines.table(["", trs!("address"), "SSH"], &model.cluster.hosts().map(row).collect::<Vec<_>>());
}

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let Some((observed, _)) = &model.observed else { return };
    let findings = if model.holds_back() { &[][..] } else { &observed.findings };
    let mut problems = findings.iter().filter(|finding| finding.severity > Severity::Info);
    sheet.body.blank();
    match problems.next() {
        _ if model.holds_back() => {
            sheet.body.prose(trs!("Drill: the findings are hidden. Find the fault on the other pages."), Tone::Strong);
        }
        None => sheet.body.line(trs!("✓ No blockers, no warnings."), Tone::Good),
        Some(first) => sheet.add_finding(first, false),
    }
    let lines = &mut sheet.body;
    for finding in problems.take(FIRST - 1) {
        add_headline(finding, lines);
    }
    lines.blank();
    let hosts = model.cluster.masters.all().chain(&model.cluster.etcd_hosts);
    let rows: Vec<_> = hosts.filter_map(|node| master(model, observed, node)).collect();
    lines.table(["", trs!("address"), "etcd", "API", trs!("node"), trs!("first expiry")], &rows);
    lines.push(panels::nodes::summary(model));
    lines.blank();
    for note in model.notes.iter().chain(model.cluster.notices.iter().map(|notice| &notice.text)) {
        lines.labelled("·", 2, &clean::line(note), Tone::Plain);
    }
    for node in model.cluster.hosts() {
        lines.fact(node.name.as_str(), node.comment.as_deref().unwrap_or_default(), Tone::Plain);
    }
    if !findings.is_empty() {
        lines.line(trs!("All findings"), Tone::Heading);
    }
    for finding in findings {
        sheet.add_finding(finding, true);
    }
    if let Some(List::Ways { .. }) = model.list {
        sheet.foot.line(trs!("The API's endpoint leads only to this master. Which way out?"), Tone::Strong);
    } else if model.list.is_some() {
        sheet.foot.line(trs!("Which master? Its plan comes next."), Tone::Strong);
    }
    menu::add(model, &mut sheet.foot);
}

/// `None` for a master that was removed.
fn master(model: &Model, observed: &Observed, node: &Node) -> Option<([String; 6], Tone)> {
    let etcd = model.etcd.last.as_ref().map(|(seen, _)| seen);
    let seen = observed.host(&node.name);
    let member = etcd.and_then(|etcd| etcd.on(&node.name));
    let name = |sign: char| format!("{sign} {}", text::fit(node.name.as_str(), 20));
    let none = ("-", true);
    let unknown = (trs!("unknown"), false);
    let role = match member {
        None if node.role == Role::Removed => return None,
        None if node.role == Role::New => {
            return Some((
                [name('·'), node.address.to_string(), tr!("new"), "-".into(), "-".into(), "-".into()],
                Tone::Dim,
            ));
        }
        None if etcd.is_some() => none,
        None => unknown,
        Some(member) if member.status.is_err() => (trs!("NO ANSWER"), false),
        Some(member) if !member.healthy() => (trs!("UNHEALTHY"), false),
        Some(member) if member.learner => (trs!("learner"), true),
        Some(member) if etcd?.leader() == Some(member.id) => (trs!("leader"), true),
        Some(_) => (trs!("voter"), true),
    };
    let api = match seen {
        _ if node.role == Role::Etcd => none,
        None => unknown,
        Some(seen) if seen.facts.listeners.iter().all(|(port, _)| *port != model.cluster.api_port(node)) => {
            if node.role == Role::New { none } else { (trs!("DOWN"), false) }
        }
        Some(_) if observed.nodes.is_err() => (trs!("FAILS"), false),
        Some(_) => (trs!("ok"), true),
    };
    let ready = match panels::nodes::of(model, node) {
        Some(found) if found.ready == Ready::Yes => ("Ready", true),
        Some(_) => ("NotReady", false),
        None => none,
    };
    let days =
        seen.and_then(|seen| seen.readable_certificates().map(|(_, cert)| cert.days_left(model.now.epoch)).min());
    let expiry = days.map_or("-".into(), |days| if days < 0 { tr!("EXPIRED") } else { tr!("{days} days", days) });
    let is_well = role.1 && api.1 && ready.1 && days.is_none_or(|days| days >= 0);
    let (sign, tone) = if is_well { ('✓', Tone::Plain) } else { ('✗', Tone::Bad) };
    Some(([name(sign), node.address.to_string(), role.0.into(), api.0.into(), ready.0.into(), expiry], tone))
}
