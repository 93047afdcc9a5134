//! A step that runs: what it does now, what it waits for, and what comes next.

use std::{cmp::Ordering, time::Duration};

use ratatui::text::Line;

use super::{Sheet, plan};
use crate::{
    actions::ActionProgress,
    engine::{Risk, event::StepState, texts},
    remote::clean,
    ui::{
        details,
        draw::{Lines, Tone, span},
        model::Model,
        steps::{Doing, StepRow},
        text,
    },
};

/// Rows for what happens now. Always the same, so that the rest does not jump.
const DOING: usize = 3;

pub fn fill<'m>(model: &'m Model, step: &'m StepRow, sheet: &mut Sheet<'m>) {
    let seconds = model.age(step.since).as_secs();
    let state = match step.state {
        StepState::Running => tr!("{seconds} s of about {time}", seconds, time = plan::time(&model.run, [step])),
        StepState::Verifying => format!("{} {seconds} s", trs!("verifying")),
        _ => format!("{} {seconds} s", trs!("checking")),
    };
    sheet.entitle(&format!("▶ {}", step.info.title), Tone::Active);
    sheet.summary = span(state, Tone::Plain);
    sheet.commands.push(model.run.brief.commands.as_str().into());
    sheet.label = span(step.approved.as_ref().map(|by| tr!("approved by {by}", by)).unwrap_or_default(), Tone::Dim);

    let rows = sheet.room();
    let lines = &mut sheet.body;
    let is_high = rows > 2 * DOING + 2;
    if is_high {
        lines.blank();
    }
    add_doing(model, step, lines);
    add_next(model, lines);
    if is_high {
        add_actions(step, rows - lines.all.len(), lines);
    }
    if !model.run.intent.goal.is_undo() {
        lines.explain(&texts::text(step.info.id.kind).why, rows);
    }
    lines.all.truncate(rows);
}

fn add_doing(model: &Model, step: &StepRow, lines: &mut Lines) {
    let end = lines.all.len() + DOING;
    let doing = step.doing.as_ref();
    let words = match (doing.and_then(|doing| doing.progress.as_ref()), &step.state) {
        (Some(ActionProgress::Waiting { what, .. }), _) => tr!("waiting: {what}", what = clean::line(what)),
        (_, StepState::Running) => {
            doing.and_then(|doing| Some(step.view()?.actions.get(doing.action?)?.line())).unwrap_or_default()
        }
        _ if model.run.asks_again => tr!("Preparing the prompt for the {pace}.", pace = model.run.pace.name()),
        (_, StepState::Verifying) => tr!("Verifying that the step took effect."),
        _ => tr!("Reading the cluster; this changes nothing."),
    };
    lines.prose(&words, Tone::Strong);
    lines.shorten(end);
    lines.all.resize(end, Line::default());
    add_progress(model, doing.unwrap_or(&Doing::new(None, step.since)), lines);
}

fn add_progress(model: &Model, doing: &Doing, lines: &mut Lines) {
    let elapsed = model.age(doing.since);
    let since = model.now.clock_at(doing.since);
    match doing.progress {
        Some(ActionProgress::Bytes { done, total }) => {
            let words = format!("{} / {}{}", text::bytes(done), text::bytes(total), text::rate(done, elapsed));
            lines.gauge(done, total, &words);
        }
        Some(ActionProgress::Waiting { deadline, .. }) => {
            let until = model.now.clock_at(doing.since + Duration::from_secs(deadline));
            lines.gauge(elapsed.as_secs(), deadline, &tr!("since {since}, times out at {until}", since, until));
        }
        _ => lines.line(tr!("since {since}", since), Tone::Dim),
    }
}

fn add_next(model: &Model, lines: &mut Lines) {
    let run = &model.run;
    let Some(next) = run.steps[run.current + 1..].iter().find(|next| !next.is_done()) else { return };
    let (risk, tone) = details::describe_risk(next.risk(), !next.is_lasting());
    let risk = if next.risk() > Risk::Reversible { risk } else { "" };
    lines.spread(&tr!("next: {title}", title = next.info.title), Tone::Dim, span(risk, tone));
}

/// Adds the actions around the current one.
fn add_actions(step: &StepRow, rows: usize, lines: &mut Lines) {
    let Some(plan) = step.view() else { return };
    let current = match step.state {
        StepState::Running => step.doing.as_ref().and_then(|doing| doing.action).unwrap_or(0),
        StepState::Verifying | StepState::Done(_) => plan.actions.len(),
        _ => return,
    };
    let mut list = Lines::new(lines.width);
    for (at, action) in plan.actions.iter().enumerate() {
        let (sign, sign_tone, tone) = match at.cmp(&current) {
            Ordering::Less => ("✓ ", Tone::Good, Tone::Dim),
            Ordering::Equal => ("▶ ", Tone::Active, Tone::Plain),
            Ordering::Greater => ("· ", Tone::Dim, Tone::Dim),
        };
        list.push(vec![span(sign, sign_tone), span(action.line(), tone)]);
    }
    list.keep_around(current, rows.saturating_sub(1));
    lines.blank();
    lines.all.extend(list.all);
}
