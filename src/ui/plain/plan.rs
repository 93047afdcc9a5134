//! The plan of a step as lines.

use super::lines::{prefixed, quorum_lines};
use crate::{
    actions::Shown,
    engine::{
        StepId,
        plan::{CertChange, FileDiff, PlanView},
    },
    inspect::show,
    remote::clean,
    ui::{
        steps::{Diff, Prepared},
        text, usage,
    },
};

/// Formats one step of `banister plan`: commands, diffs, certificate changes, quorum and undo.
pub fn plan(id: &StepId, title: &str, plan: &PlanView) -> Vec<String> {
    let ready = Prepared::new(plan);
    let view = &ready.view;
    let mut lines = vec![format!("=== {id}: {} ({})", clean::line(title), view.risk)];
    lines.push(tr!("takes about {expected}", expected = text::duration(view.expected)));
    if let Some(down) = &view.unavailable {
        lines.extend(prefixed(trs!("unavailable during this step:"), down));
    }
    lines.extend(view.quorum.iter().flat_map(quorum_lines));
    lines.extend(view.notes.iter().map(|n| tr!("note: {note}", note = n)));
    lines.extend(view.usage.iter().flat_map(usage::lines));
    if view.actions.is_empty() {
        lines.push(trs!("--- no actions").to_owned());
    }
    lines.extend(action_lines("---", &view.actions));
    lines.extend(view.certs.iter().flat_map(certificate));
    lines.extend(view.diffs.iter().flat_map(file_diff));
    lines.push(trs!("--- undo").to_owned());
    lines.extend(prefixed(trs!("until:"), &view.undo.until));
    lines.extend(prefixed(trs!("impact:"), &view.undo.cost));
    lines.extend(action_lines(trs!("undo"), &view.undo.actions));
    lines
}

/// Formats a step that would not run, because it is done or blocked.
pub fn not_planned(id: &StepId, title: &str, why: &str) -> Vec<String> {
    prefixed(&format!("=== {id}: {}:", clean::line(title)), why)
}

/// Formats actions with their commands. Each one starts as `--- 1/3`.
fn action_lines(prefix: &str, actions: &[Shown]) -> Vec<String> {
    let mut lines = Vec::new();
    for (i, action) in actions.iter().enumerate() {
        lines.push(format!("{prefix} {}/{} {}", i + 1, actions.len(), action.line()));
        lines.extend(action.commands.trim_end().lines().map(|l| format!("    {l}")));
    }
    lines
}

pub fn file_diff(file: &FileDiff) -> Vec<String> {
    let diff = Diff::new(file);
    let new = if diff.new { trs!(" (new file)") } else { "" };
    let mut lines = vec![tr!(
        "--- file {file}{new}: +{added} -{removed}",
        // A file on this machine has no host.
        file = diff.file.trim_start_matches(':'),
        new,
        added = diff.counts.0,
        removed = diff.counts.1
    )];
    lines.extend(diff.folded().into_iter().map(|part| match part {
        Err(hidden) => format!("    @@ {} @@", tr!("{n} unchanged line" | "{n} unchanged lines" % hidden)),
        Ok(l) => format!("    {}{}", l.sign, l.text).trim_end().to_owned(),
    }));
    lines
}

fn certificate(cert: &CertChange) -> Vec<String> {
    let name = tr!("--- certificate {host}:{path}", host = cert.host, path = cert.path.display());
    let mut lines = vec![clean::line(&name)];
    lines.extend(show::old_and_new(&cert.compared, show::DEFAULT_WIDTH));
    let sans = &cert.sans;
    let groups = [
        (trs!("added"), &sans.added),
        (trs!("removed"), &sans.dropped),
        (trs!("kept"), &sans.kept),
        (trs!("duplicates removed"), &sans.deduplicated),
    ];
    for (word, names) in groups.into_iter().filter(|(_, names)| !names.is_empty()) {
        let names: Vec<String> = names.iter().map(|s| clean::line(&s.to_string())).collect();
        lines.push(format!("    {word}: {}", names.join(" ")));
    }
    lines.extend(cert.notes.iter().map(|n| format!("    {}", clean::line(n))));
    lines
}
