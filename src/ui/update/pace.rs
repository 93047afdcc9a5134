//! Chooses and changes the pace of a run, and pauses it.

use crate::{
    engine::Pace,
    procedures::Goal,
    ui::{
        keys::Action,
        message::Effect,
        model::{Model, Stage},
    },
};

/// The pace that a new plan starts with. A stopped run passes on only the slowest one, because it may be a colleague's.
pub fn initial(model: &Model, goal: &Goal) -> Pace {
    let resumed = model.history.stopped.as_ref().filter(|stopped| stopped.goal.id() == goal.id());
    let is_api_down = model.observed.as_ref().is_some_and(|(observed, _)| observed.nodes.is_err());
    match model.pace {
        Some(chosen) => chosen,
        None if model.training.walk.is_some() || resumed.is_some_and(|run| run.pace == Some(Pace::Step)) => Pace::Step,
        None if is_api_down => Pace::Quick,
        None => Pace::Phase,
    }
}

/// Handles the key. In a run, it only counts if no other key follows at once, so that pasted text cannot widen a prompt.
pub fn press(model: &mut Model) {
    if model.stage == Stage::Run {
        model.timing.answer = Some((Action::Pace, model.now.at));
    } else {
        change(model);
    }
}

pub fn change(model: &mut Model) {
    let run = &mut model.run;
    run.pace = run.pace.next();
    if model.stage == Stage::Run {
        run.asks_again |= run.asking.take().is_some();
        run.pausing = !run.asks_again;
        model.effects.push(Effect::Pace(run.pace));
    }
}

pub fn toggle_pause(model: &mut Model) {
    let run = &mut model.run;
    if !run.asks_again {
        run.pausing = !run.pausing;
        model.effects.push(Effect::Pause(run.pausing));
    }
}
