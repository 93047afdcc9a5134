//! The page of a run: a question, a running step, or a failed one.

use super::{Sheet, plan, training};
use crate::{
    actions::ActionProgress,
    engine::{
        Risk,
        confirm::{Choice, ConfirmRequest, Failure},
        event::StepState,
    },
    remote::clean,
    ui::{
        details,
        draw::{Lines, Tone, span},
        model::{Model, Run},
        panels,
        steps::{StepRow, as_text},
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
    add_last_result(run, &mut sheet.head);
    match (&run.asking, model.quiz(), run.steps.get(run.current)) {
        (_, Some(quiz), Some(step)) => training::fill_quiz(model, quiz, step, sheet),
        (Some(request), ..) => fill_question(model, request, sheet),
        (.., Some(step)) => fill_running(model, step, sheet),
        _ => {}
    }
}

fn add_last_result(run: &Run, lines: &mut Lines) {
    let Some(last) = run.steps.iter().take(run.current + 1).rfind(|step| step.is_done()) else { return lines.blank() };
    let (result, aside) = match &last.state {
        StepState::Done(took) => (last.results.first(), text::duration(*took)),
        StepState::AlreadyDone(seen) => (Some(seen), tr!("already done")),
        _ => (None, String::new()),
    };
    let words = clean::line(&format!("✓ {}: {}", last.info.title, result.map_or("", String::as_str)));
    lines.spread(&words, Tone::Good, span(aside, Tone::Dim));
}

fn fill_question<'m>(model: &'m Model, request: &ConfirmRequest, sheet: &mut Sheet<'m>) {
    let steps = &model.run.steps;
    let (with, further) = model.run.asked();
    let (Some(first), Some(last)) = (with.first().map(|at| at + 1), with.last().map(|at| at + 1)) else { return };
    let (question, answer) = if first == last {
        (tr!("? Step {first}: {title}?", first, title = request.title), tr!("run step {first}", first))
    } else {
        (tr!("? Run steps {first}-{last}?", first, last), tr!("run steps {first}-{last}", first, last))
    };
    let (risk, tone) = details::describe_risk(request.risk);
    let aside = format!("{risk}, {}", plan::time(with.iter().map(|at| &steps[*at])));
    sheet.head.prose(
        if request.changed { trs!("! This step has changed since you approved it. Read it again.") } else { "" },
        Tone::Warn,
    );
    if !request.changed {
        sheet.head.blank();
    }
    sheet.head.spread(&question, Tone::Strong, span(aside, tone));
    if first < last {
        let titles: Vec<_> = with.iter().map(|at| format!("{} {}", at + 1, steps[*at].info.title)).collect();
        sheet.body.labelled("", 2, &titles.join("\n"), Tone::Plain);
    }
    for at in with.iter().chain(&further) {
        sheet.add_step(&steps[*at], if at + 1 == last && first == last { details::TITLE } else { 0 });
    }
    match &request.type_this {
        Some(_) if model.field.is_some() => {}
        Some(word) => sheet.answer(model, "y", &tr!("approve: then type {word}", word)),
        None => sheet.answer(model, "y", &answer),
    }
    if let Some(end) = further.last().map(|at| at + 1) {
        let words = match steps[end..].iter().find(|step| step.question.is_some()) {
            Some(next) => {
                tr!("run steps {first}-{end}; asks again before: {title}", first, end, title = next.info.title)
            }
            None => tr!("run steps {first}-{last}", first, last = end),
        };
        sheet.answer(model, "Y", &words);
    }
}

fn fill_running<'m>(model: &'m Model, step: &'m StepRow, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    let lines = &mut sheet.head;
    let seconds = model.age(step.since).as_secs();
    let state = match step.state {
        StepState::Running => tr!("{seconds} s of about {time}", seconds, time = plan::time([step])),
        StepState::Verifying => format!("{} {seconds} s", trs!("verifying")),
        _ => format!("{} {seconds} s", trs!("checking")),
    };
    lines.spread(&format!("▶ {}", step.info.title), Tone::Active, span(state, Tone::Plain));
    let action = if step.state == StepState::Running { step.action.as_ref() } else { None };
    let title = action.and_then(|(at, _)| Some(step.view()?.actions.get(*at)?.line())).unwrap_or_default();
    let (doing, progress) = match action.and_then(|(_, progress)| progress.as_ref()) {
        Some(ActionProgress::Bytes { done, total }) => {
            (title, format!("{} {:3} %", text::bar(*done, *total, 10), text::percent(*done, *total)))
        }
        Some(ActionProgress::Waiting { what, seconds, deadline }) => {
            (tr!("waiting: {what}", what), format!("{seconds:3}/{deadline} s"))
        }
        _ => (title, String::new()),
    };
    // Always two rows, so that the rest does not jump.
    let doing = text::wrap(&clean::line(&doing), lines.width - text::width(&progress) - 3);
    lines.spread(&format!("  {}", doing.first().map_or("", String::as_str)), Tone::Plain, span(progress, Tone::Plain));
    lines.line(text::fit(&format!("  {}", doing.get(1..).unwrap_or_default().join(" ")), lines.width), Tone::Plain);
    match run.steps[run.current + 1..].iter().find(|next| !next.is_done()) {
        Some(next) => {
            let (risk, tone) = details::describe_risk(next.info.risk);
            let risk = if next.info.risk > Risk::Reversible { risk } else { "" };
            lines.spread(&tr!("· next: {title}", title = next.info.title), Tone::Dim, span(risk, tone));
        }
        None => lines.blank(),
    }
    let approved = step.approved.as_ref().map(|by| tr!("approved by {by}", by)).unwrap_or_default();
    lines.spread(
        &format!("  {approved}"),
        Tone::Dim,
        span(tr!("about {time} left", time = plan::time(&run.steps)), Tone::Dim),
    );
    sheet.commands.extend(step.plan.iter().map(|plan| plan.commands.as_str().into()));
    if model.size.0 >= 120 {
        sheet.head.blank();
        plan::add_steps(run, sheet);
    }
}

fn fill_failed<'m>(model: &'m Model, failure: &'m Failure, sheet: &mut Sheet<'m>) {
    let title = model.run.title(&failure.step);
    sheet.head.blank();
    match (model.run.chosen, &failure.undo) {
        (Some(Choice::Undo), Some(undo)) => {
            sheet.head.prose(&tr!("? Undo this step: {title}?", title), Tone::Strong);
            details::add_actions(&undo.actions, &mut sheet.body);
            sheet.commands.extend(undo.actions.iter().map(|action| as_text(action).into()));
            return sheet.answer(model, "y", trs!("undo, then stop; Esc goes back"));
        }
        (Some(_), _) => {
            sheet.head.prose(&tr!("? Skip this step: {title}?", title), Tone::Strong);
            sheet
                .body
                .prose(trs!("skip: leave this step as it is and continue; later steps do not need it"), Tone::Plain);
            return sheet.answer(model, "y", trs!("skip; Esc goes back"));
        }
        (None, _) => {}
    }
    let word = if failure.refused.is_empty() { trs!("FAILED") } else { trs!("BLOCKED") };
    sheet.head.prose(&tr!("✗ {word}: {title}", word, title), Tone::Bad);
    add_failure(model, failure, sheet);
    let undo = failure.undo.as_ref().map(|undo| {
        tr!("undo this step (one action), then stop" | "undo this step ({n} actions), then stop" % undo.actions.len())
    });
    let skip =
        failure.skippable.then(|| tr!("skip: leave this step as it is and continue; later steps do not need it"));
    let choices = [
        ("r", Ok(tr!("retry: check the cluster again, then continue"))),
        ("u", undo.ok_or(trs!("undo: not possible; the line \"now\" says why"))),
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
        sheet.add_finding(finding, true);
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
    lines.fact(trs!("now"), if is_undone { trs!("undone") } else { &failure.left }, Tone::Plain);
    lines.fact(trs!("fix"), fix, Tone::Strong);
    if !failure.output.is_empty() {
        lines.heading(trs!("Last lines of output"));
        lines.code("", &clean::text(&failure.output.join("\n")), Tone::Plain);
    }
    sheet.add_quoted(fix);
    sheet.add_quoted(&failure.error);
}
