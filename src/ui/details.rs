//! The plan of a step as lines: impact and undo first, then changes, commands and reasons.

use std::collections::BTreeSet;

use ratatui::text::Line;

use super::{
    draw::{Lines, Tone, span},
    steps::{Diff, StepRow},
};
use crate::{
    actions::Shown,
    cluster::{Cluster, Voters, quorum},
    engine::{PlanView, Risk, plan::CertChange, texts},
    inspect::show,
    pki::San,
    remote::clean,
};

/// Which texts explain a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reasons {
    /// The reasons for a step do not apply to its undo.
    None,
    Own,
    /// For a trainee on the cluster that the written runbook describes.
    WithRunbook,
}

/// The summary, and the long part that follows the summaries of all steps.
pub fn of_step(
    cluster: &Cluster,
    number: usize,
    row: &StepRow,
    reasons: Reasons,
    width: usize,
) -> [Vec<Line<'static>>; 2] {
    let lines = &mut Lines::new(width);
    let text = texts::text(row.info.id.kind);
    let (risk, tone) = describe_risk(row.info.risk, !row.is_lasting());
    lines.blank();
    lines.spread(&format!("{number} {}", row.info.title), Tone::Strong, span(risk, tone));
    let Some(prepared) = &row.plan else {
        lines.fact(trs!("what"), &text.what, Tone::Plain);
        lines.fact(trs!("commands"), trs!("planned just before this step runs"), Tone::Dim);
        return [std::mem::take(&mut lines.all), Vec::new()];
    };
    let plan = &prepared.view;
    add_quorum_change(plan, lines);
    let tone = if plan.unavailable.is_some() { Tone::Warn } else { Tone::Plain };
    lines.fact(trs!("unavailable"), plan.unavailable.as_deref().unwrap_or(trs!("nothing")), tone);
    lines.fact(
        if plan.undo.actions.is_empty() { trs!("undo") } else { trs!("undo until") },
        &plan.undo.until,
        Tone::Plain,
    );
    lines.fact(trs!("undo impact"), &plan.undo.cost, Tone::Plain);
    for (at, note) in plan.notes.iter().enumerate() {
        let (label, tone) =
            if at < plan.warnings { (trs!("warning"), Tone::Warn) } else { (trs!("note"), Tone::Plain) };
        lines.fact(label, note, tone);
    }
    for certs in plan.certs.chunk_by(|a, b| a.host == b.host && a.compared.is_empty() && b.compared.is_empty()) {
        add_certificates(cluster, certs, lines);
    }
    for diff in &prepared.diffs {
        add_diff(diff, lines);
    }
    lines.blank();
    for action in &plan.actions {
        lines.labelled("  ·", 4, &action.line(), Tone::Plain);
    }
    let summary = std::mem::take(&mut lines.all);
    lines.blank();
    lines.line(tr!("Reasons and commands of step {number}", number), Tone::Heading);
    if reasons != Reasons::None {
        lines.fact(trs!("what"), &text.what, Tone::Plain);
        lines.fact(trs!("why"), &text.why, Tone::Plain);
    }
    if reasons == Reasons::WithRunbook {
        lines.fact(trs!("runbook"), &text.runbook, Tone::Plain);
    }
    for (at, action) in plan.undo.actions.iter().enumerate() {
        lines.fact(if at == 0 { trs!("undo") } else { "" }, &action.line(), Tone::Plain);
    }
    add_actions(&plan.actions, lines);
    [summary, std::mem::take(&mut lines.all)]
}

pub fn describe_risk(risk: Risk, can_undo: bool) -> (&'static str, Tone) {
    match risk {
        Risk::ReadOnly => (trs!("read-only"), Tone::Dim),
        Risk::Reversible if can_undo => (trs!("reversible"), Tone::Dim),
        Risk::Reversible => (trs!("no interruption"), Tone::Dim),
        Risk::Disruptive => (trs!("! DISRUPTIVE"), Tone::Warn),
        Risk::Quorum => (trs!("◆ CHANGES QUORUM"), Tone::Bad),
    }
}

/// Adds nothing for a plan that does not change quorum.
pub fn add_quorum_change(plan: &PlanView, lines: &mut Lines) {
    let (Some(change), Risk::Quorum) = (plan.quorum, plan.risk) else { return };
    let mut states = vec![(tr!("now"), change.before)];
    if change.during != change.after && change.during != change.before {
        states.push((tr!("during"), change.during));
    }
    states.push((tr!("afterwards"), change.after));
    add_voters(states, lines);
}

/// Adds a row for each state: `●` is a healthy voter, `✗` any other voter, `○` a learner.
pub fn add_voters(states: Vec<(String, Voters)>, lines: &mut Lines) {
    let row = |(when, voters): (String, Voters)| {
        let Voters { total, healthy, learners } = voters;
        let signs = ["● ".repeat(healthy), "✗ ".repeat(total.saturating_sub(healthy)), "○ ".repeat(learners)].concat();
        let spare = if voters.margin() < 0 { tr!("QUORUM LOST") } else { voters.margin().to_string() };
        let tone = if voters.margin() > 0 { Tone::Plain } else { Tone::Warn };
        ([when, format!("{healthy}/{total} {signs}"), quorum(total).to_string(), spare], tone)
    };
    let head = ["etcd       ", trs!("healthy voters"), "quorum", trs!("can lose")];
    lines.table(head, &states.into_iter().map(row).collect::<Vec<_>>());
}

pub fn add_actions(actions: &[Shown], lines: &mut Lines) {
    lines.blank();
    for action in actions {
        lines.labelled("  #", 4, &action.line(), Tone::Strong);
        lines.code("    ", &action.commands, Tone::Plain);
    }
}

/// Adds certificates of one host, with a row for each SAN.
fn add_certificates(cluster: &Cluster, certs: &[CertChange], lines: &mut Lines) {
    lines.blank();
    for cert in certs {
        lines.labelled("", 2, &clean::line(&format!("{}:{}", cert.host, cert.path.display())), Tone::Strong);
        for row in show::old_and_new(&cert.compared, lines.width) {
            lines.line(row, Tone::Plain);
        }
    }
    let mut rows = Vec::new();
    let kinds = [('+', trs!("added"), Tone::Good), ('-', trs!("removed"), Tone::Bad), (' ', trs!("kept"), Tone::Plain)];
    for (kind, (sign, word, tone)) in kinds.into_iter().enumerate() {
        let sans = |cert: &CertChange| [&cert.sans.added, &cert.sans.dropped, &cert.sans.kept][kind].clone();
        for san in certs.iter().flat_map(sans).collect::<BTreeSet<_>>() {
            let files = certs
                .iter()
                .filter(|cert| sans(cert).contains(&san))
                .filter_map(|cert| cert.path.file_name()?.to_str());
            let host = cluster.hosts().find(|node| San::Ip(node.address) == san).map(|node| node.name.to_string());
            let row =
                [format!("  {sign} {san}"), word.into(), host.unwrap_or_default(), files.collect::<Vec<_>>().join(" ")];
            rows.push((row.map(|cell| clean::line(&cell)), tone));
        }
    }
    if certs.iter().any(|cert| cert.compared.is_empty() || !cert.sans.is_same()) {
        lines.table(["  SAN", "", trs!("host"), trs!("files")], &rows);
    }
    for note in certs.iter().flat_map(|cert| &cert.notes).collect::<BTreeSet<_>>() {
        lines.labelled("", 2, note, Tone::Dim);
    }
}

fn add_diff(diff: &Diff, lines: &mut Lines) {
    lines.blank();
    lines.labelled("", 2, &format!("{}{}", diff.file, if diff.new { trs!(" (new file)") } else { "" }), Tone::Strong);
    let mut parts = diff.folded().into_iter().peekable();
    while let Some(part) = parts.next() {
        let Ok(line) = part else {
            lines.line("    …", Tone::Dim);
            continue;
        };
        let next = parts.peek().and_then(|next| next.ok()).filter(|next| (line.sign, next.sign) == ('-', '+'));
        let values = next.and_then(|next| by_value(&line.text, &next.text));
        parts.next_if(|_| values.is_some());
        for (sign, text) in values.unwrap_or_else(|| vec![(line.sign, line.text.clone())]) {
            add_changed(sign, &text, lines);
        }
    }
}

pub fn add_changed(sign: char, text: &str, lines: &mut Lines) {
    let tone = match sign {
        '+' => Tone::Good,
        '-' => Tone::Bad,
        _ => Tone::Dim,
    };
    // With its newline, an empty line has a row, too.
    lines.code(&format!("  {sign} "), &format!("{text}\n"), tone);
}

/// Compares the lists of a flag value by value. `None` if the lines are something else.
fn by_value(old: &str, new: &str) -> Option<Vec<(char, String)>> {
    fn split(line: &str) -> Option<(&str, Vec<&str>)> {
        let (flag, list) =
            line.trim_matches([' ', '\t', '"', '\'', '\\', ',']).trim_start_matches("- ").split_once(['=', ' '])?;
        (!list.contains(' ')).then(|| (flag, list.trim_start_matches('"').split(',').collect()))
    }
    let (flag, old) = split(old)?;
    let (same, new) = split(new)?;
    let kept = old.iter().filter(|value| new.contains(value)).count();
    let mut lines = vec![(' ', tr!("{flag}: {kept} of {all} values unchanged", flag, kept, all = old.len()))];
    for (sign, own, other) in [('-', &old, &new), ('+', &new, &old)] {
        lines.extend(own.iter().filter(|value| !other.contains(value)).map(|value| (sign, (*value).to_owned())));
    }
    (flag == same && kept > 0 && lines.len() > 1).then_some(lines)
}
