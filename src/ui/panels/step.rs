//! Pages of a step: description, commands, changes and undo. The confirm dialog shows the same pages.

use ratatui::{buffer::Buffer, layout::Rect, text::Span};

use super::{add_sans, bars, below_title, steps};
use crate::{
    actions::{ActionProgress, Shown},
    cluster::HostName,
    engine::{
        event::StepState,
        plan::{CertChange, PlanView, QuorumChange},
    },
    inspect::show,
    remote::clean,
    ui::{
        draw::{Lines, Tone, paint, span, titled},
        model::{Model, Section},
        steps::{ActionState, Diff, StepRow},
        text,
    },
};

/// Width of the label column.
const LABEL: usize = 12;

pub fn title(model: &Model) -> &str {
    model.shown().map_or(trs!("Step"), |row| row.info.title.as_str())
}

/// Tab row: `[1 about] 2 commands  3 changes  4 undo`.
pub fn tabs(shown: Section) -> Vec<Span<'static>> {
    let tab = |(i, section): (usize, &Section)| {
        let word = format!("{} {}", i + 1, section.word());
        if *section == shown { span(format!("[{word}]"), Tone::Strong) } else { span(format!(" {word} "), Tone::Dim) }
    };
    Section::ALL.iter().enumerate().map(tab).collect()
}

pub fn lines(model: &Model, lines: &mut Lines) {
    match model.shown() {
        Some(row) => with_margins(lines, |lines| add_page(model, row, model.section, model.unfolded, lines)),
        None => lines.line(trs!(" no steps yet"), Tone::Dim),
    }
}

/// Draws only the commands, scrolled to the running action.
pub fn draw_commands(model: &Model, area: Rect, buf: &mut Buffer) {
    titled(trs!("Commands"), vec![span(trs!("2: open, c: copy"), Tone::Dim)], false, area, buf);
    let Some(row) = model.shown() else { return };
    let mut lines = Lines::new(usize::from(area.width));
    with_margins(&mut lines, |lines| add_commands(model, row, lines));
    let running = lines.all.iter().position(|l| l.spans.get(1).is_some_and(|s| s.content.starts_with('▶')));
    paint(&lines.all, running.unwrap_or(0).saturating_sub(3), below_title(area), buf);
}

/// Leaves a column free on both sides.
fn with_margins(lines: &mut Lines, add: impl Fn(&mut Lines)) {
    lines.width = lines.width.saturating_sub(2);
    add(lines);
    for line in &mut lines.all {
        line.spans.insert(0, span(" ", Tone::Plain));
    }
}

/// Adds a page of a step. With `unfolded`, diffs include the unchanged lines.
pub fn add_page(model: &Model, row: &StepRow, section: Section, unfolded: bool, lines: &mut Lines) {
    match (section, row.plan.as_deref()) {
        (Section::About, plan) => {
            add_state(model, row, lines);
            if let Some(quorum) = plan.and_then(|p| p.view.quorum) {
                lines.heading(trs!("If one member fails"));
                add_quorum(quorum, lines);
            }
            add_texts(model, row, true, lines);
        }
        (Section::Undo, plan) => {
            add_undo_limits(model, row, lines);
            lines.separate();
            match plan.map(|p| &p.view.undo.actions) {
                None => add_not_planned(lines),
                Some(actions) if actions.is_empty() => {
                    lines.line(trs!("nothing to undo, or undo is not possible"), Tone::Dim);
                }
                Some(actions) => {
                    lines.line(trs!("Undo actions"), Tone::Heading);
                    for (i, action) in actions.iter().enumerate() {
                        add_action(model, i + 1, action, &ActionState::Waiting, lines);
                    }
                }
            }
        }
        (Section::Commands, _) => add_commands(model, row, lines),
        (Section::Changes, None) => add_not_planned(lines),
        (Section::Changes, Some(plan)) => {
            for cert in &plan.view.certs {
                lines.separate();
                add_certificate(cert, lines);
            }
            for diff in &plan.diffs {
                lines.separate();
                add_diff(diff, unfolded, lines);
            }
            if lines.all.is_empty() {
                lines.line(trs!("no changes to text files or certificates"), Tone::Dim);
            }
        }
    }
}

fn add_not_planned(lines: &mut Lines) {
    lines.line(trs!("planned just before this step runs"), Tone::Dim);
}

/// Adds host, risk and progress in a few lines.
fn add_state(model: &Model, row: &StepRow, lines: &mut Lines) {
    add_host(model, row.info.id.host.as_ref(), LABEL, lines);
    let view = row.plan.as_ref().map(|p| &p.view);
    let (_, risk_tone, risk) = steps::describe_risk(steps::risk(row));
    let takes = view.map(|v| format!("{}{}", trs!(", takes about "), text::duration(v.expected))).unwrap_or_default();
    lines.labelled(trs!("risk"), LABEL, &format!("{risk}{takes}"), risk_tone);
    let (_, tone, words) = steps::describe_state(model, row);
    let state = match (&row.state, view) {
        (StepState::AlreadyDone(seen), _) => tr!("already done: {seen}", seen),
        (StepState::Failed(why), _) => tr!("failed: {why}", why),
        (StepState::Waiting, _) => trs!("not checked yet").to_owned(),
        (StepState::Done(took), _) => tr!("done in {took}", took = text::duration(*took)),
        (StepState::Running, Some(view)) => {
            words + &tr!(" of about {expected}", expected = text::duration(view.expected))
        }
        _ => words,
    };
    lines.labelled(trs!("state"), LABEL, &state, tone);
    for result in &row.results {
        lines.labelled(trs!("verified"), LABEL, &format!("✓ {result}"), Tone::Good);
    }
    for note in view.iter().flat_map(|v| &v.notes) {
        lines.labelled(trs!("note"), LABEL, note, Tone::Warn);
    }
}

/// Adds a host as `master04, 10.10.33.40 (comment from the cluster file)`.
pub fn add_host(model: &Model, host: Option<&HostName>, column: usize, lines: &mut Lines) {
    let Some(host) = host else { return };
    let node = model.cluster.node(host);
    let address = node.map(|n| format!(", {}", n.address)).unwrap_or_default();
    let comment = node.and_then(|n| n.comment.as_deref()).map(|c| format!(" ({})", clean::line(c))).unwrap_or_default();
    lines.labelled(trs!("host"), column, &format!("{host}{address}{comment}"), Tone::Plain);
}

/// Adds the reason and the runbook text of a step, and its description if `what` is set.
fn add_texts(model: &Model, row: &StepRow, what: bool, lines: &mut Lines) {
    let Some(texts) = model.texts.get(row.info.id.kind) else { return };
    let all =
        [(trs!("What it does"), &texts.what), (trs!("Why"), &texts.why), (trs!("In the runbook"), &texts.runbook)];
    for (title, body) in all.into_iter().skip(usize::from(!what)).filter(|(_, body)| !body.trim().is_empty()) {
        lines.heading(title);
        lines.prose(body, Tone::Plain);
    }
}

/// Adds a table of the quorum before, during and after a step.
fn add_quorum(change: QuorumChange, lines: &mut Lines) {
    for (when, voters) in
        [(trs!("before"), change.before), (trs!("during"), change.during), (trs!("after"), change.after)]
    {
        let (sign, tone) = bars::describe_quorum(voters);
        lines.push(vec![
            span(text::pad(when, LABEL), Tone::Dim),
            span(format!("{sign} {}", text::pad(voters.if_one_dies(), 13)), tone),
            span(format!(" {}", voters.sentence()), Tone::Plain),
        ]);
    }
}

/// Adds the actions with their progress and exact commands.
fn add_commands(model: &Model, row: &StepRow, lines: &mut Lines) {
    let Some(plan) = row.plan.as_deref() else { return add_not_planned(lines) };
    if plan.view.actions.is_empty() {
        lines.line(trs!("no actions: this step only checks"), Tone::Dim);
    }
    for (i, action) in plan.view.actions.iter().enumerate() {
        add_action(model, i + 1, action, row.actions.get(i).unwrap_or(&ActionState::Waiting), lines);
    }
}

fn add_action(model: &Model, number: usize, action: &Shown, state: &ActionState, lines: &mut Lines) {
    let (mut sign, tone, took) = match state {
        ActionState::Waiting => ('·', Tone::Strong, String::new()),
        ActionState::Running { .. } => ('▶', Tone::Active, String::new()),
        ActionState::Done(took) => ('✓', Tone::Good, format!("  ({})", text::duration(*took))),
    };
    let words = format!("{number}. {}{took}", action.line());
    for part in text::wrap(&words, lines.width.saturating_sub(2)) {
        lines.line(format!("{sign} {part}"), tone);
        sign = ' ';
    }
    if let ActionState::Running { since, progress } = state {
        let running = model.now.at.saturating_sub(*since);
        lines.push(vec![span("  ", Tone::Plain), bars::meter(progress.as_ref(), running, lines.width)]);
        if let Some(ActionProgress::Waiting { what, .. }) = progress {
            lines.indented(what, 4, Tone::Active);
        }
    }
    lines.code("    ", &action.commands, Tone::Plain);
}

fn add_diff(diff: &Diff, unfolded: bool, lines: &mut Lines) {
    let (added, removed) = diff.counts;
    let counts = if diff.new { trs!("  new file").to_owned() } else { format!("  +{added} -{removed}") };
    let name = text::fit(&diff.file, lines.width.saturating_sub(counts.len()));
    lines.push(vec![span(name, Tone::Strong), span(counts, Tone::Dim)]);
    if diff.counts == (0, 0) {
        lines.line(trs!("  content unchanged"), Tone::Dim);
    }
    for part in diff.folded(unfolded) {
        match part {
            Err(hidden) => {
                let hidden = tr!("{n} unchanged line" | "{n} unchanged lines" % hidden);
                lines.line(tr!("  … {hidden}, x: show", hidden), Tone::Dim);
            }
            Ok(l) => {
                let tone = match l.sign {
                    '+' => Tone::Good,
                    '-' => Tone::Bad,
                    _ => Tone::Dim,
                };
                // With its newline, an empty line has a row, too.
                lines.code(&format!("{} ", l.sign), &format!("{}\n", l.text), tone);
            }
        }
    }
}

/// Adds the changed SANs of a certificate, and notes.
fn add_certificate(cert: &CertChange, lines: &mut Lines) {
    let name = clean::line(&format!("{}:{}", cert.host, cert.path.display()));
    lines.line(text::fit(&name, lines.width), Tone::Strong);
    for row in show::old_and_new(&cert.compared, lines.width) {
        lines.line(row, Tone::Plain);
    }
    let sans = &cert.sans;
    let groups = [
        (trs!("+ added"), &sans.added, Tone::Good),
        (trs!("- removed"), &sans.dropped, Tone::Bad),
        (trs!("  kept"), &sans.kept, Tone::Plain),
        (trs!("- duplicate"), &sans.deduplicated, Tone::Warn),
    ];
    add_sans(lines, LABEL, groups);
    if sans.is_same() {
        lines.line(trs!("  SANs unchanged"), Tone::Dim);
    }
    for note in &cert.notes {
        lines.labelled("", 2, note, Tone::Dim);
    }
}

/// Adds until when a step can be undone, and the impact. Before the step is planned, these are the general texts for
/// this kind of step.
fn add_undo_limits(model: &Model, row: &StepRow, lines: &mut Lines) {
    let general = model.texts.get(row.info.id.kind).map(|texts| &texts.undo);
    if let Some(undo) = row.plan.as_ref().map(|p| &p.view.undo).or(general) {
        lines.labelled(trs!("until"), LABEL, &undo.until, Tone::Plain);
        lines.labelled(trs!("impact"), LABEL, &undo.cost, Tone::Plain);
    }
}

/// Adds a summary for the approval of a step: unavailability, quorum, undo and actions. It is compact, so that
/// everything needed for the decision fits on 80×24.
pub fn add_summary(model: &Model, row: &StepRow, lines: &mut Lines) {
    let Some(plan) = row.plan.as_ref().map(|p| &p.view) else { return };
    if let Some(down) = &plan.unavailable {
        lines.line(trs!("Unavailable during this step"), Tone::Heading);
        lines.prose(&format!("! {down}"), Tone::Warn);
    }
    if let Some(quorum) = plan.quorum {
        lines.line(trs!("If one member fails"), Tone::Heading);
        add_quorum(quorum, lines);
    }
    let what = model.texts.get(row.info.id.kind).map(|t| t.what.trim()).unwrap_or_default();
    let first = first_sentence(what);
    lines.prose(&first, Tone::Strong);
    lines.line(trs!("Undo"), Tone::Heading);
    add_undo_limits(model, row, lines);
    let how = match plan.undo.actions.as_slice() {
        [] => trs!("no undo actions").to_owned(),
        [action] => action.line(),
        actions => tr!("{acts}: see page 4", acts = tr!("{n} action" | "{n} actions" % actions.len())),
    };
    lines.labelled(trs!("how"), LABEL, &how, Tone::Plain);
    for note in &plan.notes {
        lines.labelled(trs!("note"), LABEL, note, Tone::Warn);
    }
    lines.line(tr!("Actions, about {expected}", expected = text::duration(plan.expected)), Tone::Heading);
    for (i, action) in plan.actions.iter().enumerate() {
        lines.labelled(&format!("{:>2}.", i + 1), 4, &action.line(), Tone::Plain);
    }
    lines.labelled("", 4, &change_counts(plan), Tone::Dim);
    add_host(model, row.info.id.host.as_ref(), LABEL, lines);
    add_texts(model, row, first.len() < what.len(), lines);
}

/// First sentence of an English or Chinese text. The rest is shown further down.
fn first_sentence(text: &str) -> String {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let end = [text.find(". ").map(|at| at + 1), text.find('。').map(|at| at + '。'.len_utf8())];
    let end = end.into_iter().flatten().min().unwrap_or(text.len());
    text[..end].to_owned()
}

fn change_counts(plan: &PlanView) -> String {
    let mut parts = Vec::new();
    if !plan.diffs.is_empty() {
        parts.push(tr!("{diffs} changed", diffs = tr!("{n} file" | "{n} files" % plan.diffs.len())));
    }
    if !plan.certs.is_empty() {
        parts.push(tr!("{certs} re-issued", certs = tr!("{n} certificate" | "{n} certificates" % plan.certs.len())));
    }
    if parts.is_empty() { String::new() } else { tr!("{parts}: see page 3", parts = parts.join(", ")) }
}
