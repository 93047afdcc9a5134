//! An entry of the plan as lines, at each depth of the browser.

use super::{Entry, Work, purpose};
use crate::{
    cluster::Cluster,
    engine::event::StepState,
    lang::ranges,
    ui::{
        brief::{self, distinct, grouped},
        details,
        draw::{Lines, Tone, span},
        steps::Diff,
        text,
    },
};

/// Adds what normally fits on one screen: purpose, commands, diffs, verification and undo.
pub fn add_summary(entry: &Entry<'_>, work: &Work, lines: &mut Lines) {
    lines.prose(&purpose(entry.first()), Tone::Plain);
    if let StepState::AlreadyDone(seen) = &entry.first().state {
        lines.blank();
        return lines.fact(trs!("already done"), seen, Tone::Good);
    }
    lines.prose(entry.remark().unwrap_or_default(), Tone::Dim);
    for warning in brief::warnings(&entry.steps) {
        lines.marked(span("!", Tone::Warn), 2, &warning, Tone::Warn);
    }
    if !work.is_empty() {
        lines.blank();
        add_work(work, usize::MAX, lines);
    }
    lines.blank();
    lines.fact(trs!("unavailable"), &brief::unavailable(&entry.steps).unwrap_or_default(), Tone::Warn);
    lines.fact(trs!("verify"), entry.first().verification(), Tone::Plain);
    for result in distinct(entry.steps.iter().flat_map(|step| &step.results)) {
        lines.fact("", &format!("✓ {result}"), Tone::Good);
    }
    lines.fact(trs!("undo"), &entry.undo(), Tone::Plain);
}

/// Adds the commands and the changed values, but at most `limit` of each.
pub fn add_work(work: &Work, limit: usize, lines: &mut Lines) {
    for command in work.commands.iter().take(limit) {
        let prompt = format!("{}$ ", command.hosts);
        // Five rows of paths would push the command itself off the screen. The clipboard and the runbook have them.
        if command.text.starts_with("export ETCDCTL_API") {
            let start: Vec<_> = command.text.split(' ').take(3).collect();
            lines.line(format!("{prompt}{} …", start.join(" ")), Tone::Dim);
            continue;
        }
        let tone = if command.text.starts_with('#') { Tone::Plain } else { Tone::Strong };
        for row in text::wrap_command(&format!("{prompt}{}", command.text), lines.width) {
            match row.strip_prefix(&prompt) {
                Some(rest) => lines.push(vec![span(&prompt, Tone::Dim), span(rest, tone)]),
                None => lines.line(row, tone),
            }
        }
    }
    for change in work.changes.iter().take(limit) {
        for file in change.files.iter().take(limit) {
            lines.code("", file, Tone::Dim);
        }
        for line in &change.lines {
            details::add_changed(line.sign, &line.text, lines);
        }
    }
}

/// Adds the notes, the reasons, the commands of the undo, and the complete diffs.
pub fn add_background(cluster: &Cluster, entry: &Entry<'_>, with_runbook: bool, lines: &mut Lines) {
    for note in distinct(entry.plans().flat_map(|plan| plan.notes.iter().skip(plan.warnings))) {
        lines.fact(trs!("note"), note, Tone::Plain);
    }
    if !entry.first().info.is_undo {
        let text = entry.text();
        lines.heading(trs!("Background"));
        lines.fact(trs!("what"), &text.what, Tone::Plain);
        lines.fact(trs!("why"), &text.why, Tone::Plain);
        if with_runbook {
            lines.fact(trs!("runbook"), &text.runbook, Tone::Plain);
        }
    }
    if let Some(plan) = entry.plans().find(|plan| !plan.undo.actions.is_empty()) {
        lines.heading(trs!("How to roll back"));
        lines.fact(trs!("undo until"), &plan.undo.until, Tone::Plain);
        lines.fact(trs!("undo impact"), &plan.undo.cost, Tone::Plain);
        add_work(&Work::of_actions(entry.plans().flat_map(|plan| &plan.undo.actions)), usize::MAX, lines);
    }
    if entry.plans().any(|plan| !plan.certs.is_empty() || !plan.diffs.is_empty()) {
        lines.heading(trs!("Complete diffs"));
    }
    for plan in entry.plans() {
        for certs in plan.certs.chunk_by(|a, b| a.host == b.host && a.compared.is_empty() && b.compared.is_empty()) {
            details::add_certificates(cluster, certs, lines);
        }
    }
    let files = entry.plans().flat_map(|plan| &plan.diffs);
    for (_, same) in grouped(files, |file| (&file.path, &file.before, &file.after)) {
        details::add_diff(&Diff::on(&ranges(same.iter().map(|file| file.host.as_str())), same[0]), lines);
    }
}

/// Adds the exact scripts, in the order in which they run.
pub fn add_script(entry: &Entry<'_>, lines: &mut Lines) {
    for plan in entry.plans() {
        details::add_actions(&plan.actions, lines);
    }
    if lines.all.is_empty() {
        add_summary(entry, &Work::default(), lines);
    }
}
