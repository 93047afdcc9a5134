//! The prompt before one or several steps. Its warnings, its impact and its undo are never cut, so it can scroll on a small
//! terminal. `d` opens its steps in the plan browser.

use ratatui::text::Span;

use super::{Sheet, plan};
use crate::{
    engine::{Risk, confirm::ConfirmRequest, texts},
    ui::{
        brief::{Brief, Change},
        browser::{self, Work},
        details,
        draw::{Lines, Tone, span},
        model::Model,
        steps::StepRow,
        text,
    },
};

/// Notes that a question shows, at most.
const NOTES: usize = 3;
/// Commands, files and changes that the prompt for a single step shows, at most.
const WORK: usize = 40;

pub fn fill<'m>(model: &'m Model, request: &ConfirmRequest, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    let steps: Vec<_> = run.asked().into_iter().map(|at| &run.steps[at]).collect();
    let Some(&first) = steps.first() else { return };
    let title = match first.view().and_then(|plan| plan.condition.clone()) {
        Some(condition) => condition,
        None if steps.len() == 1 => tr!("{title}?", title = request.title),
        None => tr!("Run these {count} steps?", count = steps.len()),
    };
    let (risk, tone) = details::describe_risk(run.brief.risk, run.brief.can_undo);
    sheet.entitle(&title, Tone::Strong);
    sheet.summary = span(risk, tone);
    let time = tr!("takes about {expected}", expected = plan::time(run, steps));
    sheet.label = span(format!("{} · {time}", run.pace.name()), Tone::Dim);
    sheet.tone = if run.brief.risk > Risk::Reversible { tone } else { Tone::Active };
    add_answer(model, request, sheet);
    sheet.commands.push(run.brief.commands.as_str().into());
    add_brief(&run.brief, first, sheet.room(), &mut sheet.body);
}

/// Adds what `y` does.
pub(super) fn add_answer(model: &Model, request: &ConfirmRequest, sheet: &mut Sheet<'_>) {
    if request.changed {
        sheet.head.prose(trs!("! This step has changed since you approved it. Review it again."), Tone::Warn);
    }
    let answer = match &request.type_this {
        Some(word) => tr!("approve: then type {word}", word),
        None => tr!("run this step" | "run all {n} steps" % request.with.len() + 1),
    };
    sheet.answer(model, "y", &answer);
}

/// Gives the rows to the parts in the order of their importance.
fn add_brief(brief: &Brief, first: &StepRow, rows: usize, lines: &mut Lines) {
    let width = lines.width;
    let lead = lead(brief, first, width);
    let mut voters = Lines::new(width);
    if let Some(plan) = first.view() {
        details::add_quorum_change(plan, &mut voters);
    }
    let mut facts = facts(brief, first, width);
    let room = rows.saturating_sub(lead.all.len() + voters.all.len() + facts.all.len());
    let mut changes =
        if has_commands(brief) { commands(&brief.first_work, width) } else { changes(brief, width, room) };
    // For a change of settings, the diff is what the operator approves.
    if brief.is_group && first.info.id.kind.starts_with("config.") {
        changes.all.extend(commands(&Work { commands: Vec::new(), ..brief.first_work.clone() }, width).all);
    }
    // A note is about its own step, so it would mislead beside others.
    let most = if brief.is_group { 0 } else { NOTES };

    let Some(mut free) = room.checked_sub(changes.all.len()) else {
        // It scrolls, so what decides the answer comes first.
        let notes = notes(&brief.notes, most, width, usize::MAX);
        return lines.all.extend([lead, voters, facts, changes, notes].into_iter().flat_map(|part| part.all));
    };
    let mut take = |wanted: usize| {
        let given = wanted.min(free);
        free -= given;
        given
    };
    let for_notes = take(usize::from(!brief.notes.is_empty()));
    let gaps = take([&lead, &voters, &changes].iter().filter(|part| !part.all.is_empty()).count());
    if brief.is_group && !brief.sans.is_empty() && take(1) > 0 {
        add_fact("SANs", &brief.sans, Tone::Plain, 1, &mut facts);
    }
    if take(1) > 0 {
        lines.blank();
    }
    if for_notes > 0 {
        facts.all.extend(notes(&brief.notes, most, width, for_notes + free).all);
    }

    for (at, part) in [lead, voters, changes, facts].into_iter().filter(|part| !part.all.is_empty()).enumerate() {
        lines.all.extend(part.all);
        if at < gaps {
            lines.blank();
        }
    }
    if !brief.is_group && !first.info.is_undo {
        lines.explain(&texts::text(first.info.id.kind).why, rows);
    }
}

/// The purpose of a single step, and all warnings.
fn lead(brief: &Brief, first: &StepRow, width: usize) -> Lines {
    let mut lines = Lines::new(width);
    if first.view().is_some_and(|plan| plan.condition.is_some()) {
        lines.line(&first.info.title, Tone::Strong);
    } else if !brief.is_group {
        lines.prose(&browser::purpose(first), Tone::Plain);
    }
    for warning in &brief.warnings {
        lines.marked(span("!", Tone::Warn), 2, warning, Tone::Warn);
    }
    lines
}

fn has_commands(brief: &Brief) -> bool {
    !brief.is_group && !brief.first_work.is_empty()
}

fn commands(work: &Work, width: usize) -> Lines {
    let mut lines = Lines::new(width);
    browser::add_work(work, WORK, &mut lines);
    if lines.all.len() >= WORK {
        lines.all.truncate(WORK - 1);
        lines.line(trs!("… press d for the rest"), Tone::Dim);
    }
    lines
}

fn facts(brief: &Brief, first: &StepRow, width: usize) -> Lines {
    let mut lines = Lines::new(width);
    if !brief.names_hosts && !has_commands(brief) {
        add_fact(trs!("hosts"), &brief.hosts, Tone::Plain, 2, &mut lines);
    }
    match &brief.unavailable {
        Some(what) => lines.fact(trs!("unavailable"), what, Tone::Warn),
        None => lines.fact(trs!("unavailable"), trs!("nothing"), Tone::Plain),
    }
    lines.fact(trs!("undo"), &brief.undo, Tone::Plain);
    if !brief.is_group {
        lines.fact(trs!("verify"), first.verification(), Tone::Plain);
    }
    lines
}

/// In at most this number of `rows`.
fn add_fact(label: &str, content: &str, tone: Tone, rows: usize, lines: &mut Lines) {
    let before = lines.all.len();
    lines.fact(label, content, tone);
    lines.shorten(before + rows);
}

/// The longest form that fits: whole sentences, one line for each, or two columns. No change is left out.
pub(super) fn changes(brief: &Brief, width: usize, rows: usize) -> Lines {
    let all = &brief.changes;
    let fits_in_columns = brief.is_group && all.len().div_ceil(2) < rows;
    if all.len() <= rows || !fits_in_columns {
        let whole = listed(all, width, 3);
        return if whole.all.len() + 2 < rows { whole } else { listed(all, width, 1) };
    }
    let mut lines = in_two_columns(all, width);
    add_fact(trs!("hosts"), &brief.hosts, Tone::Plain, 1, &mut lines);
    lines
}

fn in_two_columns(changes: &[Change], width: usize) -> Lines {
    let mut lines = Lines::new(width);
    let cell = |change: &Change| [sign(change), span(text::pad(&change.what, width / 2 - 3) + " ", Tone::Plain)];
    let (left, right) = changes.split_at(changes.len().div_ceil(2));
    for (at, change) in left.iter().enumerate() {
        lines.push([change].into_iter().chain(right.get(at)).flat_map(cell).collect::<Vec<_>>());
    }
    lines
}

fn sign(change: &Change) -> Span<'static> {
    if change.interrupts { span("! ", Tone::Warn) } else { span("• ", Tone::Dim) }
}

/// Each change in at most this number of `rows`, with its hosts at the right.
fn listed(changes: &[Change], width: usize, rows: usize) -> Lines {
    let mut lines = Lines::new(width);
    for change in changes {
        let hosts = text::fit(&change.hosts, width / 2);
        let mut own = Lines::new(width - if hosts.is_empty() { 0 } else { text::width(&hosts) + 2 });
        let what = if rows == 1 { &text::fit(&change.what, own.width - 2) } else { &change.what };
        own.marked(sign(change), 2, what, Tone::Plain);
        own.shorten(rows);
        if let Some(first) = own.all.first_mut() {
            first.push_span(span(text::pad_left(&hosts, width.saturating_sub(first.width())), Tone::Dim));
        }
        lines.all.extend(own.all);
    }
    lines
}

/// As many whole notes as fit, and the number of the others.
fn notes(notes: &[String], most: usize, width: usize, rows: usize) -> Lines {
    let first = |count: usize| {
        let mut lines = Lines::new(width);
        for note in &notes[..count] {
            lines.fact(trs!("note"), note, Tone::Plain);
        }
        match notes.len() - count {
            0 => {}
            all if count == 0 => {
                lines.fact(trs!("note"), &tr!("one note: press d" | "{n} notes: press d" % all), Tone::Dim);
            }
            others => lines.fact("", &tr!("… and {count} more: press d", count = others), Tone::Dim),
        }
        lines
    };
    (1..=notes.len().min(most)).rev().map(first).find(|lines| lines.all.len() <= rows).unwrap_or_else(|| first(0))
}
