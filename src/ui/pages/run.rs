//! The page of a run: a question, a running step, or a failed one.

use super::{Sheet, browser, question, running, training};
use crate::{
    engine::{
        confirm::{Choice, Failure},
        event::StepState,
    },
    remote::clean,
    ui::{
        brief::Brief,
        browser::{Work, add_work},
        details,
        draw::{Lines, Tone, span},
        model::{Model, Run},
        panels,
        steps::as_text,
        text,
    },
};

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    if let Some(failure) = run.failure.as_ref()
        && run.choosing
    {
        return fill_failed(model, failure, sheet);
    }
    if model.details {
        return browser::fill(model, sheet);
    }
    add_last_result(run, &mut sheet.head);
    match (&run.asking, model.quiz(), run.steps.get(run.current)) {
        (_, Some(quiz), Some(step)) => training::fill_quiz(model, quiz, step, sheet),
        (Some(request), ..) => question::fill(model, request, sheet),
        (.., Some(step)) => running::fill(model, step, sheet),
        _ => {}
    }
}

fn add_last_result(run: &Run, lines: &mut Lines) {
    let mut done = run.steps.iter().take(run.current + 1).rev().filter(|step| step.is_done());
    let Some(last) = done.clone().find(|step| step.took().is_some()).or_else(|| done.next()) else { return };
    let (result, aside) = match &last.state {
        StepState::Done(took) => (last.results.first(), text::duration(*took)),
        StepState::AlreadyDone(seen) => (Some(seen), tr!("already done")),
        _ => (None, String::new()),
    };
    let words = clean::line(&format!("✓ {}: {}", last.info.title, result.map_or("", String::as_str)));
    lines.spread(&words, Tone::Good, span(aside, Tone::Dim));
}

fn fill_failed<'m>(model: &'m Model, failure: &'m Failure, sheet: &mut Sheet<'m>) {
    let title = model.run.title(&failure.step);
    sheet.tone = Tone::Bad;
    match (model.run.chosen, &failure.undo) {
        (Some(Choice::Undo), Some(undo)) => {
            sheet.entitle(&tr!("Roll back this step: {title}?", title), Tone::Strong);
            sheet.commands.extend(undo.actions.iter().map(|action| as_text(action).into()));
            sheet.answer(model, "y", trs!("roll back and stop; Esc cancels"));
            if model.details {
                add_work(&Work::of_actions(&undo.actions), usize::MAX, &mut sheet.body);
                sheet.body.heading(&tr!("Exact script: {title}", title = tr!("Undo: {title}", title)));
                details::add_actions(&undo.actions, &mut sheet.body);
            } else {
                sheet.body = question::changes(&Brief::of_undo(&undo.actions), sheet.body.width, sheet.room());
            }
            return;
        }
        (Some(_), _) => {
            sheet.entitle(&tr!("Skip this step: {title}?", title), Tone::Strong);
            sheet
                .body
                .prose(trs!("skip: leave this step as it is and continue; later steps do not need it"), Tone::Plain);
            return sheet.answer(model, "y", trs!("skip; Esc cancels"));
        }
        (None, _) => {}
    }
    let word = if failure.refused.is_empty() { trs!("FAILED") } else { trs!("BLOCKED") };
    sheet.entitle(&tr!("✗ {word}: {title}", word, title), Tone::Bad);
    add_failure(model, failure, sheet);
    let undo = failure.undo.as_ref().map(|undo| {
        tr!("roll back this step (one action), then stop"
            | "roll back this step ({n} actions), then stop" % undo.actions.len())
    });
    let skip =
        failure.skippable.then(|| tr!("skip: leave this step as it is and continue; later steps do not need it"));
    let choices = [
        ("r", Ok(tr!("retry: check the cluster again, then continue"))),
        ("u", undo.ok_or(trs!("undo: not possible; see \"now\" for the reason"))),
        ("s", skip.ok_or(trs!("skip: not possible, later steps need this one"))),
        ("q", Ok(tr!("stop here; you can continue later"))),
    ];
    for (key, choice) in choices {
        match choice {
            Ok(does) => sheet.foot.marked(span(key, Tone::Active), 3, &does, Tone::Plain),
            Err(why) => sheet.foot.labelled(key, 3, why, Tone::Dim),
        }
    }
}

/// Adds the cause first: a new problem of a host, or else the first error in the output.
pub(super) fn add_failure<'m>(model: &'m Model, failure: &'m Failure, sheet: &mut Sheet<'m>) {
    let mut found = if model.holds_back() { None } else { model.run.cause.as_ref() };
    for finding in found.take_if(|_| !failure.refused.is_empty()).into_iter().chain(&failure.refused) {
        sheet.add_finding(finding);
    }
    let lines = &mut sheet.body;
    if failure.refused.is_empty() {
        let logged = || failure.output.iter().find(|line| panels::journal::tone(line) == Tone::Bad).cloned();
        let cause = found.map(crate::inspect::Finding::headline).or_else(logged);
        lines.fact(trs!("cause"), cause.as_ref().unwrap_or(&failure.error), Tone::Bad);
        lines.fact(trs!("then"), if cause.is_some() { &failure.error } else { "" }, Tone::Plain);
        lines.fact(trs!("action"), &failure.doing, Tone::Plain);
    }
    let is_undone = model.run.index(&failure.step).is_some_and(|at| model.run.steps[at].state == StepState::Undone);
    let fix = found.map_or("", |finding| &finding.fix);
    lines.fact(trs!("now"), if is_undone { trs!("rolled back") } else { &failure.left }, Tone::Plain);
    lines.fact(trs!("fix"), fix, Tone::Strong);
    if !failure.output.is_empty() {
        lines.heading(trs!("Last lines of output"));
        lines.code("", &clean::text(&failure.output.join("\n")), Tone::Plain);
    }
    sheet.add_quoted(fix);
    sheet.add_quoted(&failure.error);
}
