//! Handles keys and pasted text.

use crossterm::event::{KeyCode, KeyEvent};

use super::{
    answers,
    dispatch::{enter, plan, show_details, start, turn},
};
use crate::{
    engine::confirm::Choice,
    procedures::offer::Next,
    remote::clean,
    ui::{
        journal::contains,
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
    } else if let Some((Field::Search | Field::Address | Field::Form(_), typed)) = &mut model.field {
        *typed = typed.chars().chain(clean::line(line).chars()).take(LONGEST).collect();
    } else {
        answers::reject_paste(model);
    }
}

fn run_action(model: &mut Model, action: Action) {
    if action.lines(1).is_some() {
        return scroll(model, action);
    }
    model.said = None;
    match action {
        Action::Quit => quit(model),
        Action::Back if model.run.stopping == Stopping::Asked => model.run.stopping = Stopping::No,
        // No other key closes the stop prompt, because a `y` that follows would approve the step behind it.
        _ if model.run.stopping == Stopping::Asked => model.say(trs!("Press q again to stop, or Esc to continue.")),
        Action::Yes | Action::YesToMore => answers::press(model, action),
        Action::Back => back(model),
        Action::Search => model.field = Some((Field::Search, String::new())),
        Action::Help => {
            (model.field, model.selected) = (Some((Field::Help, String::new())), None);
            model.scroll.remove(&model.page);
        }
        Action::NextMatch | Action::PreviousMatch if model.search.0.is_empty() => {
            model.say(trs!("n is for a search. There is no key for \"no\": nothing runs without y."));
        }
        Action::NextMatch | Action::PreviousMatch => search(model, action == Action::NextMatch),
        Action::Copy => match view::open(model).commands.join("\n") {
            commands if commands.is_empty() => model.say(trs!("This page has no commands to copy.")),
            commands => model.effects.push(Effect::Copy(commands)),
        },
        Action::Suspend if model.stage == Stage::Run => {
            model.say(trs!("banister cannot be suspended in a run: the cluster lock would expire."));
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
        Action::Left => model.masters_from = model.masters_from.saturating_sub(1),
        Action::Right => {
            model.masters_from =
                panels::masters::furthest(model, view::open(model).body.width).min(model.masters_from + 1);
        }
        Action::Details if model.stage == Stage::Plan => on_page(model, Action::NextPage),
        Action::Details if action.applies(model) => show_details(model, !model.details),
        Action::Enter if model.stage == Stage::Plan => start(model),
        Action::Enter if model.quiz().is_some_and(|quiz| quiz.chosen.is_some()) => close_quiz(model),
        Action::Enter => choose(model, selected(model)),
        Action::Choose(at) => choose(model, menu::items(model).into_iter().nth(at)),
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
    items.get(menu::selected(model, &items)).cloned()
}

fn choose(model: &mut Model, item: Option<Item>) {
    let Some(item) = item else { return };
    (model.selected, model.list) = (None, None);
    model.scroll.remove(&model.page);
    match item.does {
        Does::Open(place) => model.effects.push(Effect::Open(place)),
        Does::List(list) => model.list = Some(list),
        Does::Type(field, proposal) => model.field = Some((field, proposal)),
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
        Stage::Plan | Stage::Result => enter(model, Stage::Cluster),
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
        Field::Help => return choose(model, item),
        Field::Search => {
            model.search = (typed.split_whitespace().map(str::to_lowercase).collect(), None);
            return search(model, true);
        }
        Field::Address if typed.trim().is_empty() => return,
        Field::Address => return model.effects.push(Effect::Open(Place::Address(typed.trim().into()))),
        Field::Form(form) => match form.submit(&typed) {
            Ok(Next::Plan(intent)) => return plan(model, intent),
            Ok(Next::Ask { form, proposal }) => {
                model.field = Some((Field::Form(form), proposal));
                return;
            }
            Ok(_) => return,
            Err(advice) => advice,
        },
        Field::Name(word) if typed == *word => return answers::approve(model, typed, false),
        Field::Name(word) => tr!("“{typed}” is not {wanted}: the step was not started", typed, wanted = word),
        Field::Quit if typed == LEAVE => return model.effects.push(Effect::Quit),
        Field::Quit => tr!("type {word} to quit during an action", word = LEAVE),
    };
    model.say(&wrong);
    model.field = Some((field, typed));
}

/// The arrow keys move in a menu if there is one. The other keys always scroll.
fn scroll(model: &mut Model, action: Action) {
    let sheet = view::open(model);
    let items = menu::items(model);
    let Some(by) = action.lines(sheet.room()) else { return };
    if !items.is_empty() && (matches!(action, Action::Up | Action::Down) || model.stage == Stage::Start) {
        model.selected = Some(menu::selected(model, &items).saturating_add_signed(by).min(items.len() - 1));
        model.scroll.remove(&model.page);
    } else if model.page == Page::Logs && model.asks.is_empty() {
        model.journal.scroll(by);
    } else {
        let first = sheet.first(model).saturating_add_signed(by);
        model.scroll.insert(model.page, first);
    }
}

/// Goes to the next or the previous match. After the last one comes the first.
fn search(model: &mut Model, forward: bool) {
    let (words, current) = model.search.clone();
    let has = |text: &str| words.iter().all(|word| contains(text, word));
    let is_list = model.stage == Stage::Start;
    let found: Vec<usize> = match model.page {
        _ if words.is_empty() => return,
        Page::Logs => model.journal.matches(&words),
        // The few lines of a running step change all the time.
        Page::Main if model.busy() && !model.details => Vec::new(),
        _ if is_list => menu::items(model)
            .iter()
            .enumerate()
            .filter(|(_, item)| has(&format!("{} {}", item.label, item.note)))
            .map(|(at, _)| at)
            .collect(),
        _ => {
            view::open(model).lines().enumerate().filter(|(_, line)| has(&line.to_string())).map(|(at, _)| at).collect()
        }
    };
    if found.is_empty() {
        if model.run.asking.is_some() && !model.details && Action::Details.applies(model) {
            show_details(model, true);
            return search(model, forward);
        }
        if model.page == Page::Logs || !model.pages().contains(&Page::Logs) || model.journal.matches(&words).is_empty()
        {
            return model.say(trs!("not found"));
        }
        turn(model, Page::Logs);
        return search(model, forward);
    }
    // The lines of the logs move. A search starts with the newest one.
    let current = current.map(|at| if model.page == Page::Logs { model.journal.end() - 1 } else { at });
    let number = match current {
        None if model.page == Page::Logs => found.len() - 1,
        None => 0,
        Some(at) if forward => found.iter().position(|other| *other > at).unwrap_or(0),
        Some(at) => found.iter().rposition(|other| *other < at).unwrap_or(found.len() - 1),
    };
    let at = found[number];
    match model.page {
        Page::Logs => model.journal.show(at),
        _ if is_list => model.selected = Some(at),
        page => drop(model.scroll.insert(page, at)),
    }
    model.search.1 = Some(at);
    model.say(&tr!(
        "match {number} of {all}; n next, N previous, Esc ends the search",
        number = number + 1,
        all = found.len()
    ));
}
