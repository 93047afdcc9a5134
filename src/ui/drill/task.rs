//! The state and the score of a drill.

use std::{sync::Arc, time::Duration};

use super::prompt::Prompt;
use crate::{
    practice::shell::Exchange,
    training::drill::Drill,
    ui::{
        DrillMsg, DrillWish, Effect, Model,
        draw::Tone,
        menu::{Does, Item},
        model::{Page, Stage},
        training::Move,
    },
};

const POINTS: usize = 100;
/// The points that a hint costs.
pub const HINT: usize = 10;
/// The points that a wrong answer costs, or a typed command that causes an outage.
pub const WRONG: usize = 15;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Level {
    #[default]
    Choices,
    Shell,
}

#[derive(Debug, Clone)]
pub struct Task {
    pub drill: Arc<Drill>,
    pub level: Level,
    /// The time at which the cluster worked again, or the trainee gave up.
    pub ended: Option<Duration>,
    pub hints: usize,
    pub wrong: Vec<Move>,
    /// The number of typed commands that have caused an outage.
    pub outages: usize,
    /// Whether the trainee has chosen the right cause.
    pub named: bool,
    /// The last answer, and the commands that it has run.
    pub answer: Option<(Move, Vec<Exchange>)>,
    /// All commands until the end of the drill.
    pub log: Vec<Exchange>,
    /// What `banister repair` would have done.
    pub advice: String,
    pub prompt: Prompt,
}

impl Task {
    pub fn has_given_up(&self) -> bool {
        self.wrong.contains(&Move::GiveUp)
    }

    pub fn points(&self) -> usize {
        if self.has_given_up() {
            0
        } else {
            POINTS.saturating_sub(self.hints * HINT + (self.wrong.len() + self.outages) * WRONG)
        }
    }

    /// The seed of a random drill that has not ended, which stands in for its name and title.
    fn disguise(&self) -> Option<String> {
        self.drill.seed.filter(|_| self.ended.is_none()).map(|seed| format!("--random --seed {seed}"))
    }

    pub fn title(&self) -> String {
        self.disguise().unwrap_or_else(|| self.drill.title.get().into())
    }

    pub fn result(&self) -> String {
        let name = self.disguise().unwrap_or_else(|| self.drill.name.clone());
        match self.ended {
            Some(_) => tr!("Drill {name}: {points} points", name, points = self.points()),
            None => tr!("Drill {name}: not fixed", name),
        }
    }

    pub fn hints_left(&self) -> usize {
        self.drill.staged_hints().len() - self.hints
    }

    /// Reveals the next hint, if there is one.
    pub fn next_hint(&mut self) -> Option<String> {
        let hint = self.drill.staged_hints().into_iter().nth(self.hints).filter(|_| self.ended.is_none())?;
        self.hints += 1;
        Some(hint)
    }

    fn record(&mut self, exchange: &Exchange) {
        self.prompt.show(exchange);
        self.log.extend(self.ended.is_none().then(|| Exchange { output: String::new(), ..exchange.clone() }));
    }
}

impl Model {
    /// Adds a fault to find. `prompt` is that of the first login.
    #[must_use]
    pub fn with_drill(mut self, drill: Arc<Drill>, level: Level, prompt: String) -> Self {
        self.training.drill = Some(Task {
            drill,
            level,
            ended: None,
            hints: 0,
            wrong: Vec::new(),
            outages: 0,
            named: false,
            answer: None,
            log: Vec::new(),
            advice: String::new(),
            prompt: Prompt::new(prompt),
        });
        self
    }

    /// Whether the findings are hidden, because the trainee must find the fault. They are shown after the last hint.
    pub(in crate::ui) fn holds_back(&self) -> bool {
        self.training.drill.as_ref().is_some_and(|task| !task.named && task.ended.is_none() && task.hints_left() > 0)
    }
}

pub fn items(model: &Model) -> Vec<Item> {
    let Some(task) = model.training.drill.as_ref().filter(|task| task.ended.is_none()) else { return Vec::new() };
    let item = |label: &str, choice: Move| {
        if task.wrong.contains(&choice) {
            Item::new(format!("✗ {label}"), "", Does::Nothing)
        } else {
            Item::new(label, "", Does::Train(choice))
        }
    };
    let drill = &task.drill;
    let mut items: Vec<_> = match task.level {
        Level::Shell => Vec::new(),
        _ if task.named => {
            drill.repairs.iter().zip(0..).map(|(fix, at)| item(fix.text.get(), Move::Repair(at))).collect()
        }
        Level::Choices => {
            drill.causes.iter().zip(0..).map(|(cause, at)| item(cause.text.get(), Move::Cause(at))).collect()
        }
    };
    // The right cause comes first in the data. On the screen it gets another place, the same one every time.
    let by = drill.name.bytes().fold(5_usize, |hash, byte| hash * 33 % 9973 + usize::from(byte)) % items.len().max(1);
    items.rotate_left(by);
    items.push(item(&tr!("Hint ({left} left)", left = task.hints_left()), Move::Hint));
    // This one is selected at first, so that Enter never costs points by accident.
    items.push(Item { tone: Tone::Active, ..item(trs!("Open the shell on the simulated hosts"), Move::OpenShell) });
    items.push(item(trs!("Give up: show the explanation"), Move::GiveUp));
    items
}

pub fn choose(model: &mut Model, choice: Move) {
    let Some(task) = &mut model.training.drill else { return };
    let (is_right, script) = match choice {
        Move::Cause(at) => (at == 0, &task.drill.causes[at].script),
        Move::Repair(at) => (task.drill.repairs[at].mistake.is_none(), &task.drill.repairs[at].script),
        Move::Hint => {
            task.answer = None;
            return model.effects.extend(task.next_hint().map(|hint| Effect::Drill(DrillWish::Hinted(hint))));
        }
        Move::GiveUp => {
            task.wrong.push(choice);
            task.ended = Some(model.now.at);
            return;
        }
        Move::OpenShell => return model.page = Page::Shell,
        Move::Answer(_) => return,
    };
    task.named |= is_right;
    task.wrong.extend((!is_right).then_some(choice));
    task.answer = Some((choice, Vec::new()));
    model.effects.push(Effect::Drill(DrillWish::Script(script.clone())));
}

pub fn apply(model: &mut Model, msg: DrillMsg) {
    let Some(task) = &mut model.training.drill else { return };
    match msg {
        DrillMsg::Typed { exchange, prompt, document } => {
            task.record(&exchange);
            task.outages += usize::from(task.ended.is_none() && exchange.harms.iter().any(|harm| harm.is_outage()));
            task.prompt.resume(prompt, document);
        }
        DrillMsg::Scripted(exchanges) => {
            for exchange in &exchanges {
                task.record(exchange);
            }
            task.answer = task.answer.take().map(|(choice, _)| (choice, exchanges));
        }
        DrillMsg::Completed(completion) => task.prompt.complete(&completion),
        DrillMsg::Advice(advice) => task.advice = advice,
        DrillMsg::Cured if task.ended.is_some() => {}
        DrillMsg::Cured => {
            task.ended = Some(model.now.at);
            let news = tr!(
                "✓ The cluster works again: {points} points. The Task page has the debrief.",
                points = task.points()
            );
            task.prompt.print(&news, Tone::Good);
            model.effects.push(Effect::Score(task.points()));
            model.effects.extend((model.stage == Stage::Cluster).then_some(Effect::Check));
            model.scroll.remove(&Page::Task);
            if !matches!(model.page, Page::Task | Page::Shell) {
                model.say(&news);
            }
        }
    }
}
