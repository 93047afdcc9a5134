//! Handles keys and pasted text.

use crossterm::event::{KeyCode, KeyEvent};

use super::{
    answers, browser,
    dispatch::{plan, return_to_cluster, show_details, start, turn},
    logs, pace,
    rows::{self, scroll},
    search::search,
};
use crate::{
    engine::confirm::Choice,
    procedures::offer::Next,
    remote::clean,
    ui::{
        drill::prompt,
        keys::{self, Action},
        menu::{self, Does, Item},
        message::{Ask, Effect, Place, Secret},
        model::{Field, Model, Page, Stage, Stopping},
        panels, training, view,
    },
};

/// Word to type to quit while an action still runs.
pub const LEAVE: &str = "quit";
/// Maximum number of characters in an input line.
const LONGEST: usize = 200;

pub fn key(model: &mut Model, key: &KeyEvent) {
    let action = Action::of(key);
    let typed = keys::typed(key);
    // The operator is here.
    model.attention.1 = None;
    if prompt::key(model, key) {
        return;
    }
    if action == Some(Action::Quit) && typed.is_none() {
        (model.field, model.timing.answer) = (None, None);
        return quit(model);
    }
    if model.too_small() && model.question().is_none() {
        return;
    }
    if let Some(secret) = secret(model) {
        return match (key.code, typed) {
            (_, Some(c)) => *secret = secret.with(c.encode_utf8(&mut [0; 4])),
            (KeyCode::Backspace | KeyCode::Char('h'), _) => *secret = secret.shorter(),
            (KeyCode::Char('u'), _) => *secret = Secret::default(),
            (KeyCode::Enter | KeyCode::Esc, _) => answers::reply(model, key.code == KeyCode::Enter),
            _ => {}
        };
    }
    if answers::is_pasted(model, action) {
        return;
    }
    if model.is_filtering() && typed.is_some() {
        model.selected = None;
    }
    let Some((_, text)) = &mut model.field else {
        return action.into_iter().for_each(|action| run_action(model, action));
    };
    match (key.code, typed) {
        (_, Some(c)) => text.extend((text.chars().count() < LONGEST).then_some(keys::half_width(c))),
        (KeyCode::Backspace | KeyCode::Char('h'), _) => drop(text.pop()),
        (KeyCode::Char('u'), _) => text.clear(),
        (KeyCode::Enter, _) => submit(model),
        (KeyCode::Esc, _) => (model.field, model.selected, model.said) = (None, None, None),
        _ => action.into_iter().for_each(|action| scroll(model, action)),
    }
}

fn secret(model: &mut Model) -> Option<&mut Secret> {
    match model.asks.front_mut() {
        Some(Ask::Secret { typed, .. }) if model.run.stopping != Stopping::Asked => Some(typed),
        _ => None,
    }
}

pub fn paste(model: &mut Model, text: &str) {
    let line = text.split(['\r', '\n']).next().unwrap_or_default();
    if let Some(secret) = secret(model) {
        *secret = secret.with(line);
    } else if model.prompt().is_some() {
        prompt::paste(model, text);
    } else if let Some((Field::Search | Field::Actions | Field::Objects | Field::Address | Field::Form(_), typed)) =
        &mut model.field
    {
        *typed = typed.chars().chain(clean::line(line).chars()).take(LONGEST).collect();
    } else {
        answers::reject_paste(model);
    }
}

fn run_action(model: &mut Model, action: Action) {
    if browser::key(model, action) {
        return;
    }
    if action.lines(1).is_some() {
        return scroll(model, action);
    }
    let was_warned = model.said.take().is_some();
    let is_solving = model.training.drill.as_ref().is_some_and(|task| task.ended.is_none() && !task.log.is_empty());
    match action {
        Action::Quit if is_solving && !was_warned && model.stage != Stage::Run => {
            model.say(trs!("The drill is not solved yet. Press q again to abandon it."));
        }
        Action::Quit => quit(model),
        Action::Back if model.run.stopping == Stopping::Asked => model.run.stopping = Stopping::No,
        // No other key closes the stop prompt, because a `y` that follows would approve the step behind it.
        _ if model.run.stopping == Stopping::Asked => model.say(trs!("Press q again to stop, or Esc to continue.")),
        Action::Yes => answers::press(model),
        Action::Back => back(model),
        Action::Search => model.field = Some((Field::Search, String::new())),
        Action::Help => {
            (model.field, model.selected) = (Some((Field::Help, String::new())), None);
            model.scroll.remove(&model.page);
        }
        Action::NextMatch | Action::PreviousMatch if model.search.0.is_empty() => {
            model.say(trs!("n finds the next match. You need not answer \"no\": nothing runs without y."));
        }
        Action::NextMatch | Action::PreviousMatch => search(model, action == Action::NextMatch),
        Action::Copy => match view::open(model).commands.join("\n") {
            commands if commands.is_empty() => model.say(trs!("This page has no commands to copy.")),
            commands => model.effects.push(Effect::Copy(commands)),
        },
        Action::Suspend if model.stage == Stage::Run => {
            model.say(trs!("banister cannot be suspended during a run: the cluster lock would expire."));
        }
        Action::Suspend => model.effects.push(Effect::Suspend),
        _ if !model.asks.is_empty() || model.fatal.is_some() => {}
        _ => on_page(model, action),
    }
}

/// Handles the keys that do nothing while a login waits for an answer.
fn on_page(model: &mut Model, action: Action) {
    match action {
        Action::NextPage | Action::PreviousPage => {
            let pages = model.pages();
            let by = if action == Action::NextPage { 1 } else { pages.len() - 1 };
            turn(model, pages[(pages.iter().position(|page| *page == model.page).unwrap_or(0) + by) % pages.len()]);
        }
        Action::Actions if action.applies(model) => {
            turn(model, Page::Main);
            model.scroll.remove(&model.page);
            model.field = Some((Field::Actions, String::new()));
        }
        Action::Filter(key) if action.applies(model) => logs::filter(&mut model.journal, key),
        Action::Left if model.shows_logs() => logs::shift_left(&mut model.journal),
        Action::Right if model.shows_logs() => {
            let rows = view::open(model).room();
            logs::shift_right(&mut model.journal, rows);
        }
        Action::Left | Action::Right if model.has_rows() => rows::move_sideways(model, action),
        Action::Left => model.masters_from = model.masters_from.saturating_sub(1),
        Action::Right => {
            model.masters_from =
                panels::masters::furthest(model, view::open(model).body.width).min(model.masters_from + 1);
        }
        Action::Pace if action.applies(model) => pace::press(model),
        Action::Pause if action.applies(model) => pace::toggle_pause(model),
        Action::Script if action.applies(model) => browser::open_script(model),
        Action::Details if model.stage == Stage::Plan => on_page(model, Action::NextPage),
        Action::Details if action.applies(model) => show_details(model, !model.details),
        Action::Enter if model.stage == Stage::Plan => start(model),
        Action::Enter if model.quiz().is_some_and(|quiz| quiz.chosen.is_some()) => close_quiz(model),
        Action::Enter if model.page == Page::Main && model.quiz().is_some() && model.selected.is_none() => {
            model.say(trs!("Press the number of your answer, or select it with the arrow keys."));
        }
        Action::Enter => match selected(model) {
            None => rows::open(model),
            item => choose(model, item),
        },
        Action::Choose(at) => choose(model, menu::at_place(model, at)),
        Action::Again if model.run.choosing => answers::choose(model, Choice::Retry),
        Action::Again if model.stage == Stage::Plan => plan(model, model.run.intent.clone()),
        Action::Again if model.stage != Stage::Run => model.effects.push(Effect::Check),
        Action::Undo | Action::Skip if action.applies(model) => {
            model.scroll.clear();
            model.run.chosen = model.run.failure.as_ref().and_then(|failure| match action {
                Action::Undo => failure.undo.as_ref().map(|_| Choice::Undo),
                _ => failure.skippable.then_some(Choice::Skip),
            });
        }
        _ => {}
    }
}

fn selected(model: &Model) -> Option<Item> {
    let items = menu::items(model);
    items.get(menu::selected(model, &items)?).cloned()
}

fn choose(model: &mut Model, item: Option<Item>) {
    let Some(item) = item else { return };
    if item.does != Does::Nothing {
        (model.selected, model.list) = (None, None);
    }
    model.scroll.remove(&model.page);
    match item.does {
        Does::Open(place) => model.effects.push(Effect::Open(place)),
        Does::List(list) => model.list = Some(list),
        Does::Type(Field::Objects, typed) => {
            (model.field, model.picks) = (Some((Field::Objects, typed)), None);
            model.effects.push(Effect::Compare);
        }
        Does::Type(field, proposal) => {
            model.field = model.draft.clone().filter(|(last, _)| *last == field).or(Some((field, proposal)));
        }
        Does::Plan(intent) => plan(model, intent),
        Does::Train(choice) => training::choose(model, choice),
        Does::Key(action) => run_action(model, action),
        Does::Nothing if item.note.is_empty() => {}
        Does::Nothing => model.say(&format!("{}: {}", item.label, item.note)),
    }
}

fn close_quiz(model: &mut Model) {
    model.training.walk.iter_mut().for_each(|walk| walk.open = None);
    model.scroll.clear();
}

fn back(model: &mut Model) {
    match model.stage {
        _ if !model.search.0.is_empty() => model.search = Default::default(),
        _ if !model.asks.is_empty() => answers::reply(model, false),
        _ if !model.focus.trail.is_empty() => rows::close(model),
        _ if model.details => show_details(model, false),
        _ if model.list.is_some() => turn(model, model.page),
        Stage::Cluster if model.page == model.pages()[0] => {
            // A simulated cluster would be lost.
            let is_over = model.training.drill.as_ref().is_some_and(|task| task.ended.is_some());
            model.effects.extend((!model.practice || is_over).then_some(Effect::Open(Place::Start)));
        }
        Stage::Cluster => turn(model, model.pages()[0]),
        _ if model.page != Page::Main => turn(model, Page::Main),
        Stage::Connecting => model.effects.push(Effect::Open(Place::Start)),
        Stage::Plan | Stage::Result => return_to_cluster(model),
        Stage::Run => {
            model.run.chosen = None;
            close_quiz(model);
        }
        Stage::Start => {}
    }
}

fn quit(model: &mut Model) {
    model.said = None;
    match model.run.stopping {
        _ if model.stage != Stage::Run || model.fatal.is_some() => answers::stop(model, Stopping::AndQuit),
        Stopping::No => model.run.stopping = Stopping::Asked,
        Stopping::Asked => answers::stop(model, Stopping::Soon),
        Stopping::Soon | Stopping::AndQuit => model.field = Some((Field::Quit, String::new())),
    }
}

/// Handles Enter in an input line. It stays open if the text is wrong.
fn submit(model: &mut Model) {
    let item = selected(model);
    let Some((field, typed)) = model.field.take() else { return };
    model.said = None;
    let wrong = match &field {
        Field::Help | Field::Actions => {
            model.selected = None;
            return choose(model, item);
        }
        Field::Objects if item.as_ref().is_some_and(|item| item.does != Does::Nothing) => return choose(model, item),
        Field::Objects => tr!("Select an object that was deleted or changed."),
        Field::Search => {
            model.search = (typed.split_whitespace().map(str::to_lowercase).collect(), None);
            return search(model, true);
        }
        Field::Address if typed.trim().is_empty() => return,
        Field::Address => return model.effects.push(Effect::Open(Place::Address(typed.trim().into()))),
        Field::Form(form) => match form.submit(&typed) {
            Ok(Next::Plan(intent)) => {
                model.draft = Some((field, typed));
                return plan(model, intent);
            }
            Ok(Next::Ask { form, proposal }) => {
                model.field = Some((Field::Form(form), proposal));
                return;
            }
            Ok(_) => return,
            Err(advice) => advice,
        },
        Field::Name(word) if typed == *word => return answers::approve(model, typed),
        Field::Name(word) => tr!("“{typed}” is not {wanted}: the step was not started", typed, wanted = word),
        Field::Quit if typed == LEAVE => return model.effects.push(Effect::Quit),
        Field::Quit => tr!("type {word} to quit during an action", word = LEAVE),
    };
    model.say(&wrong);
    model.field = Some((field, typed));
}
