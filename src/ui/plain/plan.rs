//! A plan as lines: in the short form that the plan browser and the runbook show, or with all scripts.

use super::lines::{prefixed, quorum_lines};
use crate::{
    actions::Shown,
    engine::{
        Risk, StepId,
        event::StepState,
        plan::{CertChange, FileDiff, PlanView},
        questions::{Ahead, Foreseen},
    },
    inspect::show::{self, Detail},
    remote::clean,
    ui::{
        brief,
        browser::{Audience, Entry, Work, entries},
        steps::{Diff, Prepared, StepRow},
        text, usage,
    },
};

/// The short form has at most this number of notes for a step, because there can be one for each worker.
const NOTES: usize = 30;

/// Formats the steps of a dry run. In brief, the same work on several hosts appears once.
pub fn steps(all: &[Foreseen], detail: Detail) -> Vec<String> {
    if detail == Detail::Full {
        return all.iter().flat_map(in_full).collect();
    }
    let rows: Vec<_> = all.iter().cloned().map(StepRow::new).collect();
    let mut lines = Vec::new();
    for entry in entries(&rows, 0..rows.len()) {
        lines.extend(in_brief(&entry));
        lines.extend(brief::distinct(entry.indexes.iter().flat_map(|at| obstacles(&all[*at].ahead))));
    }
    lines
}

fn heading(id: &str, title: &str, risk: Risk) -> String {
    format!("=== {id}: {} ({risk})", clean::line(title))
}

fn nothing_to_do(id: &str, seen: &str) -> String {
    clean::line(&tr!("[plan] {id}: nothing to do: {seen}", id, seen))
}

fn obstacles(ahead: &Ahead) -> Vec<String> {
    let Ahead::Blocked(findings) = ahead else { return Vec::new() };
    findings.iter().flat_map(|finding| prefixed(trs!("blocked at present:"), &finding.headline())).collect()
}

fn in_brief(entry: &Entry<'_>) -> Vec<String> {
    let first = entry.first();
    let kind = first.info.id.kind;
    let hosts = entry.hosts();
    let id = if hosts.is_empty() { kind.to_owned() } else { format!("{kind}@{hosts}") };
    if let StepState::AlreadyDone(seen) = &first.state {
        return vec![nothing_to_do(&id, seen)];
    }
    let mut lines = vec![heading(&id, &entry.title(), first.info.risk)];
    lines.extend(entry.remark().map(str::to_owned));
    if first.plan.is_none() {
        return lines;
    }
    lines.push(tr!("takes about {expected}", expected = text::duration(entry.plans().map(|plan| plan.expected).sum())));
    lines.extend(
        brief::unavailable(&entry.steps).iter().flat_map(|down| prefixed(trs!("unavailable during this step:"), down)),
    );
    lines.extend(brief::distinct(entry.plans().filter_map(|plan| plan.quorum)).iter().flat_map(quorum_lines));
    lines.extend(brief::warnings(&entry.steps).iter().flat_map(|warning| prefixed(trs!("warning:"), warning)));
    let notes = brief::distinct(entry.plans().flat_map(|plan| plan.notes.iter().skip(plan.warnings)));
    lines.extend(notes.iter().take(NOTES).map(|note| tr!("note: {note}", note)));
    if notes.len() > NOTES {
        lines.push(tr!("{count} more notes are shown with -v", count = notes.len() - NOTES));
    }
    lines.extend(entry.plans().filter_map(|plan| plan.usage.as_ref()).flat_map(usage::lines));
    let work = Work::of(&entry.steps, Audience::Operator);
    lines.extend(work.console().lines().chain(work.diff().lines()).map(|line| format!("    {line}")));
    lines.extend(prefixed(trs!("rollback:"), &entry.undo()));
    lines
}

fn in_full(Foreseen { info, ahead, .. }: &Foreseen) -> Vec<String> {
    let id = info.id.to_string();
    let why = match ahead {
        Ahead::Done(seen) => return vec![nothing_to_do(&id, seen)],
        Ahead::Planned(view) => return plan(&info.id, &info.title, view),
        Ahead::Blocked(_) => obstacles(ahead),
        Ahead::Unreadable(why) => prefixed(trs!("cannot be planned before the earlier steps have run:"), why),
        Ahead::Unknown => vec![trs!("depends on what the earlier steps change").to_owned()],
    };
    [vec![heading(&id, &info.title, info.risk)], why].concat()
}

/// Formats one step with all details: scripts, diffs, certificate changes, quorum and undo.
pub fn plan(id: &StepId, title: &str, plan: &PlanView) -> Vec<String> {
    let ready = Prepared::new(plan);
    let view = &ready.view;
    let mut lines = vec![heading(&id.to_string(), title, view.risk)];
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
