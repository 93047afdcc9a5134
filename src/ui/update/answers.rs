//! Answers to questions. GNU screen does not mark pasted text, so time decides whether an answer was typed.

use std::time::Duration;

use super::{dispatch::show_details, pace};
use crate::{
    engine::confirm::Choice,
    ui::{
        keys::Action,
        message::{Ask, Effect},
        model::{Field, Model, Question, Stage, Stopping},
    },
};

/// `y` counts only without another key in this time before and after it.
const ALONE: Duration = Duration::from_millis(100);
/// Three keys in this time are not typed.
const BURST: Duration = Duration::from_millis(30);

/// Records the time of a key, and rejects it if it is a part of text that was pasted at a question.
pub fn is_pasted(model: &mut Model, action: Option<Action>) -> bool {
    let [last, before] = model.timing.keys;
    model.timing.keys = [Some(model.now.at), last];
    let within = |key: Option<Duration>, limit| key.is_some_and(|at| model.age(at) < limit);
    let is_pasted = match (&model.field, model.timing.answer, action) {
        // A double y approves once.
        (_, Some((answer, _)), Some(again)) if again == answer => return true,
        (_, Some(_), _) => true,
        (Some((Field::Name(_) | Field::Quit, _)), ..) => within(before, BURST),
        (Some(_), ..) => false,
        _ if model.question().is_none() && !model.run.choosing => false,
        (.., Some(Action::Yes | Action::Pace)) => within(last, ALONE),
        // A mouse wheel sends several arrow keys at once.
        (.., Some(action)) if action.lines(1).is_some() => false,
        _ => within(last, BURST),
    };
    if is_pasted {
        reject_paste(model);
    }
    is_pasted
}

pub fn reject_paste(model: &mut Model) {
    (model.timing.answer, model.timing.quiet_since) = (None, model.now.at);
    if let Some((_, typed)) = &mut model.field {
        typed.clear();
    }
    model.say(trs!("Pasted text cannot approve a step, and neither can keys that arrive all at once. Type your answer, one key after the other."));
}

/// Handles `y`.
pub fn press(model: &mut Model) {
    match model.question() {
        None if model.run.asking.is_some() && model.quiz().is_none() => {
            model.say(trs!("Press Esc to return to the prompt, and confirm there."));
        }
        None => model.say(trs!("There is nothing to confirm on this page.")),
        Some(_) if model.settled() => {
            model.timing.answer = Some((Action::Yes, model.now.at));
        }
        Some(_) => {
            model.timing.quiet_since = model.now.at;
            model.say(trs!("y was pressed too soon: read the prompt, then press y again"));
        }
    }
}

/// Gives the answer if no other key has followed it.
pub fn tick(model: &mut Model) {
    let Some((action, _)) = model.timing.answer.take_if(|(_, at)| *at + ALONE <= model.now.at) else { return };
    match model.question() {
        _ if action == Action::Pace => pace::change(model),
        Some(Question::Ask(_)) => reply(model, true),
        Some(Question::Choice(choice)) => choose(model, choice),
        Some(Question::Step(_)) => match model.run.asking.as_ref().and_then(|request| request.type_this.clone()) {
            Some(word) => model.field = Some((Field::Name(word), String::new())),
            None => approve(model, String::new()),
        },
        Some(Question::Stop) | None => {}
    }
}

pub fn approve(model: &mut Model, typed: String) {
    model.effects.extend(model.run.asking.take().map(|request| Effect::Approve { step: request.step, typed }));
    show_details(model, false);
}

/// Answers the oldest question of a login or about the lock.
pub fn reply(model: &mut Model, yes: bool) {
    model.answered += 1;
    model.scroll.clear();
    model.effects.extend(model.asks.pop_front().map(|ask| match ask {
        Ask::Secret { typed, .. } => Effect::Secret(yes.then_some(typed)),
        Ask::HostKeys(..) | Ask::TakeOver(_) => Effect::Accept(yes),
    }));
}

/// Tells the engine how to continue after the failed step.
pub fn choose(model: &mut Model, choice: Choice) {
    (model.run.choosing, model.run.chosen) = (false, None);
    model.run.failure.take_if(|_| matches!(choice, Choice::Retry | Choice::Skip));
    show_details(model, false);
    model.effects.push(Effect::Choose(choice));
}

/// Declines every open question, and lets the current step finish.
pub fn stop(model: &mut Model, how: Stopping) {
    while !model.asks.is_empty() {
        reply(model, false);
    }
    if model.stage != Stage::Run || model.fatal.is_some() {
        return model.effects.extend((how == Stopping::AndQuit).then_some(Effect::Quit));
    }
    (model.run.stopping, model.field) = (how, None);
    model.effects.push(Effect::StopSoon);
    model.effects.extend(model.run.asking.take().map(|_| Effect::Decline));
    if model.run.choosing {
        choose(model, Choice::Stop);
    }
}
