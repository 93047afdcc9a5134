//! The cluster view: the verdict and the root cause first, then the hosts and the actions. `d` has all findings.

use super::{
    Sheet,
    sheet::{add_headline, add_part, sign},
};
use crate::{
    cluster::Node,
    inspect::{Finding, Severity},
    remote::clean,
    ui::{
        draw::{Lines, Tone, span},
        menu::{self, List},
        message::ConnectState,
        model::Model,
        offers, panels,
    },
};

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
    let findings = &model.findings().collect::<Vec<_>>();
    add_verdict(model, findings, sheet);
    if model.details {
        return fill_details(model, findings, sheet);
    }
    let question = match model.list {
        Some(List::Ways { offer, .. }) if offer >= menu::DIGITS => trs!("Choose what to do:"),
        Some(List::Ways { .. }) => trs!("The API endpoint points only to this master. Choose a solution:"),
        Some(_) => trs!("Choose a master to see the plan."),
        None => trs!("Actions (press : to search all of them)"),
    };
    sheet.label = span(question, Tone::Strong);
    let items = menu::items(model);
    sheet.is_in_menu = menu::selected(model, &items).is_some();
    if model.list.is_none() {
        sheet.caption = menu::add_groups(model, &items, &mut sheet.foot);
        if items.is_empty() {
            sheet.foot.prose(trs!("No action is possible now. Press : to see why, or r to check again."), Tone::Plain);
        }
    } else {
        menu::add(model, &mut sheet.foot);
    }
    for finding in findings {
        sheet.add_quoted(&finding.fix);
    }

    let mut hosts = Lines::new(sheet.body.width);
    super::hosts::add(model, observed, &mut hosts);
    if let Some(newest) = &observed.backup {
        let age = crate::inspect::backup::age(newest, model.now.epoch);
        let text = match &newest.taken_by {
            Some(operator) => tr!("the newest backup is {age}, and {operator} has it", age, operator),
            None => tr!("the newest backup is {age}", age),
        };
        hosts.labelled("·", 2, &clean::line(&text), Tone::Dim);
    }
    let rows = sheet.room().saturating_sub(hosts.all.len());
    let lines = &mut sheet.body;
    if model.holds_back() {
        lines.prose(trs!("Drill: the findings are hidden. Find the fault on the other pages."), Tone::Strong);
    }
    let problems: Vec<_> = findings.iter().copied().filter(|finding| finding.is_prominent()).collect();
    add_problems(model, &problems, rows, lines);
    if lines.all.len() < rows {
        lines.separate();
    }
    lines.append(hosts);
    for note in model.notes.iter().chain(model.cluster.notices.iter().map(|notice| &notice.text)) {
        lines.labelled("·", 2, &clean::line(note), Tone::Dim);
    }
}

fn add_verdict(model: &Model, findings: &[&Finding], sheet: &mut Sheet<'_>) {
    sheet.summary = panels::nodes::summary(model);
    let count = |severity| findings.iter().filter(|finding| finding.severity == severity).count();
    let blockers = tr!("{n} blocker" | "{n} blockers" % count(Severity::Block));
    let warnings = tr!("{n} warning" | "{n} warnings" % count(Severity::Warn));
    let (worst, words) = match (count(Severity::Block), count(Severity::Warn)) {
        _ if model.holds_back() => return,
        (0, 0) => return sheet.entitle(trs!("✓ No blockers, no warnings"), Tone::Good),
        (0, _) => (Severity::Warn, warnings),
        (_, 0) => (Severity::Block, blockers),
        _ => (Severity::Block, format!("{blockers} · {warnings}")),
    };
    let (sign, tone) = sign(worst);
    sheet.entitle(&format!("{sign} {words}"), tone);
}

/// The first problem always has its fix. The others have theirs if all fit into `rows`, else one line each.
fn add_problems(model: &Model, problems: &[&Finding], rows: usize, lines: &mut Lines) {
    let Some((first, others)) = problems.split_first() else { return };
    let width = lines.width;
    let described = |finding: &Finding, with_causes: bool| {
        let mut lines = Lines::new(width);
        add_headline(finding, &mut lines);
        if with_causes {
            add_part(trs!("effects"), &finding.consequences(), &mut lines);
        }
        add_part(trs!("fix"), &offers::fix(model, finding), &mut lines);
        lines.selectable(0, finding.into());
        lines
    };
    let whole: Vec<_> = problems.iter().take(rows / 2 + 1).map(|finding| described(finding, true)).collect();
    if whole.len() == problems.len() && whole.iter().map(|one| one.all.len()).sum::<usize>() <= rows {
        return whole.into_iter().for_each(|one| lines.append(one));
    }
    let has_room = described(first, true).all.len() + others.len() < rows;
    lines.append(described(first, has_room));
    let room = rows.saturating_sub(lines.all.len());
    let shown = if others.len() <= room { others.len() } else { room.saturating_sub(1) };
    for finding in &others[..shown] {
        let before = lines.all.len();
        add_headline(finding, lines);
        lines.shorten(before + 1);
        lines.selectable(before, (*finding).into());
    }
    // The title counts them, too.
    if shown < others.len() && room > 0 {
        lines.line(tr!("… and {count} more: press d", count = others.len() - shown), Tone::Dim);
    }
}

fn fill_details(model: &Model, findings: &[&Finding], sheet: &mut Sheet<'_>) {
    for finding in findings {
        let start = sheet.count();
        sheet.add_finding(finding);
        sheet.body.selectable(start, (*finding).into());
        sheet.body.blank();
    }
    for node in model.cluster.hosts() {
        sheet.body.fact(node.name.as_str(), node.comment.as_deref().unwrap_or_default(), Tone::Plain);
    }
}
