//! The question before one or several steps. It never scrolls: `d` has the commands, the diffs and all that does not fit.

use ratatui::text::Span;

use super::{Sheet, plan};
use crate::{
    engine::{Risk, confirm::ConfirmRequest, texts},
    ui::{
        brief::{Brief, Change},
        details,
        draw::{Lines, Tone, span},
        model::Model,
        text,
    },
};

/// Notes that a question shows, at most.
const NOTES: usize = 3;

pub fn fill<'m>(model: &'m Model, request: &ConfirmRequest, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    let (with, further) = run.asked();
    let (Some(&first), Some(&last)) = (with.first(), with.last()) else { return };
    let condition = run.steps[first].view().and_then(|plan| plan.condition.clone());
    let title = match condition {
        Some(condition) => condition,
        None if first == last => tr!("{title}?", title = request.title),
        None => tr!("Run these {count} steps?", count = with.len()),
    };
    let (risk, tone) = details::describe_risk(run.brief.risk, run.brief.can_undo);
    sheet.entitle(&title, Tone::Strong);
    sheet.summary = span(risk, tone);
    sheet.label =
        span(tr!("takes about {expected}", expected = plan::time(with.iter().map(|at| &run.steps[*at]))), Tone::Dim);
    sheet.tone = if run.brief.risk > Risk::Reversible { tone } else { Tone::Active };
    if request.changed {
        sheet.head.prose(trs!("! This step has changed since you approved it. Read it again."), Tone::Warn);
    }
    add_answers(model, request, first + 1, last + 1, further.last().map(|at| at + 1), sheet);

    for step in with.iter().chain(&further).map(|at| &run.steps[*at]) {
        if model.details {
            sheet.add_step(step);
        } else {
            sheet.add_commands(step);
        }
    }
    if !model.details {
        add_brief(model, request, sheet.room(), &mut sheet.body);
    }
}

/// The numbers are those of the first step, and of the last ones that `y` and `Y` approve.
fn add_answers(
    model: &Model,
    request: &ConfirmRequest,
    first: usize,
    last: usize,
    end: Option<usize>,
    sheet: &mut Sheet<'_>,
) {
    let answer = match &request.type_this {
        Some(word) => tr!("approve: then type {word}", word),
        None if first == last => tr!("run step {first}", first),
        None => tr!("run steps {first}-{last}", first, last),
    };
    sheet.answer(model, "y", &answer);
    let Some(end) = end else { return };
    let answer = match model.run.steps[end..].iter().find(|step| step.question.is_some()) {
        Some(next) => tr!("run steps {first}-{end}; asks again before: {title}", first, end, title = next.info.title),
        None => tr!("run steps {first}-{last}", first, last = end),
    };
    sheet.answer(model, "Y", &answer);
}

/// Gives the rows to the parts in the order of their importance.
fn add_brief(model: &Model, request: &ConfirmRequest, rows: usize, lines: &mut Lines) {
    let brief = &model.run.brief;
    let width = lines.width;
    let notes = &brief.notes;
    let mut lead = warnings(&brief.warnings, width, rows / 3);
    if request.plan.condition.is_some() {
        lead.all.insert(0, span(&request.title, Tone::Strong).into());
    }
    let mut voters = Lines::new(width);
    details::add_quorum_change(&request.plan, &mut voters);
    let mut facts = facts(brief, width);

    let taken = lead.all.len() + voters.all.len() + facts.all.len();
    let changes = changes(brief, width, rows.saturating_sub(taken));
    let mut free = rows.saturating_sub(taken + changes.all.len());
    let mut take = |wanted: usize| {
        let given = wanted.min(free);
        free -= given;
        given
    };
    let for_notes = take(usize::from(!notes.is_empty()));
    let gaps = take([&lead, &voters, &changes].iter().filter(|part| !part.all.is_empty()).count());
    if !brief.sans.is_empty() && take(1) > 0 {
        add_fact("SANs", &brief.sans, Tone::Plain, 1, &mut facts);
    }
    if take(1) > 0 {
        lines.blank();
    }
    if for_notes > 0 {
        // A note is about its own step, so it would mislead beside others.
        let most = if brief.is_group { 0 } else { NOTES };
        facts.all.extend(self::notes(notes, most, width, for_notes + free).all);
    }

    for (at, part) in [lead, voters, changes, facts].into_iter().filter(|part| !part.all.is_empty()).enumerate() {
        lines.all.extend(part.all);
        if at < gaps {
            lines.blank();
        }
    }
    if !brief.is_group && !model.run.intent.goal.is_undo() {
        lines.explain(&texts::text(request.step.kind).why, rows);
    }
}

/// If they need more than `rows`, a further line says so.
fn warnings(warnings: &[String], width: usize, rows: usize) -> Lines {
    let mut lines = Lines::new(width);
    for warning in warnings {
        lines.marked(span("!", Tone::Warn), 2, warning, Tone::Warn);
    }
    if lines.all.len() > rows + 1 {
        lines.shorten(rows);
        lines.line(trs!("! Press d, and read all warnings before you approve."), Tone::Bad);
    }
    lines
}

fn facts(brief: &Brief, width: usize) -> Lines {
    let mut lines = Lines::new(width);
    if !brief.names_hosts {
        add_fact(trs!("hosts"), &brief.hosts, Tone::Plain, 2, &mut lines);
    }
    match &brief.unavailable {
        Some(what) => add_fact(trs!("unavailable"), what, Tone::Warn, 4, &mut lines),
        None => lines.fact(trs!("unavailable"), trs!("nothing"), Tone::Plain),
    }
    add_fact(trs!("undo"), &brief.undo, Tone::Plain, 3, &mut lines);
    lines
}

/// In at most this number of `rows`.
fn add_fact(label: &str, content: &str, tone: Tone, rows: usize, lines: &mut Lines) {
    let before = lines.all.len();
    lines.fact(label, content, tone);
    lines.shorten(before + rows);
}

/// The longest form that fits: whole sentences, one line for each, or two columns.
pub(super) fn changes(brief: &Brief, width: usize, rows: usize) -> Lines {
    let all = &brief.changes;
    if all.len() <= rows {
        let whole = listed(all, width, 3);
        return if whole.all.len() + 2 < rows { whole } else { listed(all, width, 1) };
    }
    let rows = rows.saturating_sub(usize::from(brief.names_hosts)).max(1);
    let columns = if brief.is_group { 2 } else { 1 };
    let count = if all.len() <= columns * rows { all.len() } else { columns * (rows - 1) };
    let shown = brief.main_changes(count);
    let mut lines = if brief.is_group { in_two_columns(&shown, width) } else { listed(&shown, width, 1) };
    if count < all.len() {
        lines.line(tr!("… and {count} more: press d", count = all.len() - count), Tone::Dim);
    }
    if brief.names_hosts {
        add_fact(trs!("hosts"), &brief.hosts, Tone::Plain, 1, &mut lines);
    }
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
