//! Applies the plan and the engine's events to the model.

use std::sync::Arc;

use super::{
    answers,
    dispatch::{enter, show_details, start},
};
use crate::{
    actions::ActionProgress,
    engine::{
        Event, PlanView, StepId,
        confirm::{Choice, ConfirmRequest},
        event::StepState,
    },
    inspect::{Finding, Severity},
    procedures::Tally,
    ui::{
        brief::Brief,
        message::{Effect, Outline},
        model::{Model, Stage, Stopping},
        steps::{Doing, Prepared, StepRow, clean_actions},
        training,
    },
};

pub fn outline(model: &mut Model, mut outline: Box<Outline>) {
    if model.stage != Stage::Plan {
        return;
    }
    let shown = model.run.outline.take().map(|shown| shown.findings).unwrap_or_default();
    let was_shown = |new: &Finding| shown.iter().any(|old| (old.code, &old.host) == (new.code, &new.host));
    let news = outline.findings.iter().filter(|finding| finding.severity > Severity::Info && !was_shown(finding));
    model.run.new_findings = if model.run.starts_soon { news.cloned().collect() } else { Vec::new() };
    model.run.steps = outline.steps.drain(..).map(StepRow::new).collect();
    if outline.earlier.steps == 0 {
        model.run.tally = Tally::default();
    }
    model.run.outline = Some(outline);
    model.run.browser.drawn = None;
    if std::mem::take(&mut model.run.starts_soon) {
        if model.run.new_findings.is_empty() {
            start(model);
        } else {
            model.say(trs!("Not started: the check has a new finding. Read it first."));
        }
    }
}

fn planned(model: &mut Model, id: &StepId, plan: &PlanView) {
    let Some(at) = model.run.index(id) else { return };
    let step = &mut model.run.steps[at];
    (step.plan, step.info.risk) = (Some(Arc::new(Prepared::new(plan))), plan.risk);
    model.run.browser.drawn = None;
}

fn ask(model: &mut Model, request: ConfirmRequest) {
    if request.pace != model.run.pace {
        // The pace has changed while the engine prepared this prompt.
        model.run.asks_again = true;
        return model.effects.push(Effect::Pace(model.run.pace));
    }
    planned(model, &request.step, &request.plan);
    for later in &request.with {
        planned(model, &later.step, &later.plan);
    }
    (model.run.asking, model.selected) = (Some(request), None);
    model.run.brief = Brief::of(&model.run.asked().iter().map(|at| &model.run.steps[*at]).collect::<Vec<_>>());
    show_details(model, false);
    let was_pausing = std::mem::take(&mut model.run.pausing);
    let is_repeated = std::mem::take(&mut model.run.asks_again);
    if was_pausing || is_repeated {
        model.effects.push(Effect::Pause(false));
    }
    if was_pausing {
        model.say(trs!("Paused. Nothing changes until you approve the next step."));
    }
    if !is_repeated {
        training::pose(model);
    }
}

pub fn event(model: &mut Model, event: Event) {
    let stops = matches!(model.run.stopping, Stopping::Soon | Stopping::AndQuit);
    model.run.tally.observe(&event);
    match event {
        Event::Preview(id, plan) => planned(model, &id, &plan),
        Event::Asking(_) if stops => model.effects.push(Effect::Decline),
        Event::Asking(request) => ask(model, request),
        Event::Failed(mut failure) => {
            clean_actions(failure.undo.iter_mut().flat_map(|undo| &mut undo.actions));
            model.journal.note(
                model.now.epoch,
                failure.step.host.as_ref(),
                &tr!("failed: {error}", error = failure.error),
            );
            (model.run.failure, model.run.cause, model.run.choosing) = (Some(failure), None, true);
            enter(model, Stage::Run);
            if stops {
                answers::choose(model, Choice::Stop);
            }
        }
        Event::Waiting(progress) => {
            if let Some(step) = model.run.steps.get_mut(model.run.current) {
                step.doing.get_or_insert(Doing::new(None, model.now.at)).advance(progress, model.now.at);
            }
        }
        Event::Inventory(advice) => model.run.inventory = Some(advice),
        Event::Note(text) => {
            model.journal.note(model.now.epoch, None, &text);
            model.say(&text);
        }
        Event::Finished(outcome, summary) => {
            let run = &mut model.run;
            model.effects.extend((run.stopping == Stopping::AndQuit).then_some(Effect::Quit));
            (run.end, run.asking, run.choosing, run.stopping) =
                (Some((outcome, summary, model.now.at)), None, false, Stopping::No);
            model.checking = true;
            enter(model, Stage::Result);
        }
        other => drop(progress(model, other)),
    }
}

/// Applies an event about a single step, and adds it to the log.
fn progress(model: &mut Model, event: Event) -> Option<()> {
    let (Event::State(id, _)
    | Event::Confirmed(id, _)
    | Event::ActionStarted(id, _)
    | Event::ActionProgress(id, ..)
    | Event::Verified(id, _)) = &event
    else {
        return None;
    };
    model.run.current = model.run.index(id)?;
    let step = &mut model.run.steps[model.run.current];
    let mut log = |text: &str| model.journal.note(model.now.epoch, step.info.id.host.as_ref(), text);
    match event {
        Event::State(_, state) => {
            if let StepState::AlreadyDone(seen) = &state {
                log(&tr!("{title}: already done: {seen}", title = step.info.title, seen));
            }
            step.state = state;
            step.since = model.now.at;
            step.doing = None;
            model.run.browser.drawn = None;
        }
        Event::Confirmed(_, by) => {
            log(&tr!("{id}: approved by {by}", id = step.info.title, by));
            step.approved = Some(by);
        }
        Event::ActionStarted(_, at) => {
            let action = step.view()?.actions.get(at)?;
            model.journal.note(model.now.epoch, action.host.as_ref(), &action.title);
            step.doing = Some(Doing::new(Some(at), model.now.at));
        }
        Event::ActionProgress(_, _, ActionProgress::Line(line)) => log(&line),
        Event::ActionProgress(_, _, progress) => step.doing.as_mut()?.advance(progress, model.now.at),
        Event::Verified(_, results) => {
            for result in &results {
                log(&tr!("verified: {result}", result));
            }
            step.results = results;
            // It can say that this step is not verified yet.
            model.said = None;
        }
        _ => {}
    }
    Some(())
}
