//! State of a guided walk and of a drill.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use super::{
    draw::Tone,
    menu::{Does, Item, List},
    message::{DrillMsg, DrillWish, Effect},
    model::Model,
};
use crate::{
    remote::clean,
    training::{
        drill::Drill,
        quiz::{self, Facts, Posed},
    },
};

/// Points at the start of a drill.
const POINTS: usize = 100;
/// Points lost for a hint.
pub const HINT: usize = 10;
/// Points lost for a wrong cause, or for a fix that does not help.
pub const WRONG: usize = 15;
/// Points for a right answer in a guided walk.
const RIGHT: usize = 5;

#[derive(Debug, Clone, Default)]
pub struct Training {
    pub walk: Option<Walk>,
    pub drill: Option<Task>,
}

#[derive(Debug, Clone, Default)]
pub struct Walk {
    /// How often each question was asked, by its id.
    asked: BTreeMap<String, u32>,
    right: usize,
    answered: usize,
    pub open: Option<Quiz>,
}

#[derive(Debug, Clone)]
pub struct Quiz {
    pub posed: Posed,
    pub chosen: Option<usize>,
}

/// A drill in progress.
#[derive(Debug, Clone)]
pub struct Task {
    pub drill: Arc<Drill>,
    /// Time when the fault was fixed or the trainee gave up.
    pub ended: Option<Duration>,
    pub hints: usize,
    pub wrong: Vec<Move>,
    pub named: bool,
    /// Whether a fix is running.
    working: bool,
    /// After a file was edited, any fix can be a part of the right one.
    edited: bool,
    /// Result of the last move, and its commands.
    pub verdict: Option<(String, Tone)>,
    pub commands: String,
}

/// A choice of the trainee. The numbers are indexes into the lists of the quiz or drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Move {
    Answer(usize),
    Cause(usize),
    Repair(usize),
    Edit(usize),
    Hint,
    GiveUp,
}

impl Walk {
    pub fn points(&self) -> usize {
        self.right * RIGHT
    }
}

impl Task {
    pub fn points(&self) -> usize {
        if self.wrong.contains(&Move::GiveUp) {
            0
        } else {
            POINTS.saturating_sub(self.hints * HINT + self.wrong.len() * WRONG)
        }
    }
}

impl Model {
    /// Adds a quiz before each step.
    #[must_use]
    pub fn guided(mut self) -> Self {
        self.training.walk = Some(Walk::default());
        self
    }

    /// Adds a fault to find.
    #[must_use]
    pub fn with_drill(mut self, drill: Arc<Drill>) -> Self {
        let (ended, hints, wrong, named, working, edited, verdict, commands) = Default::default();
        self.training.drill = Some(Task { drill, ended, hints, wrong, named, working, edited, verdict, commands });
        self
    }

    /// Whether the findings are hidden, because the trainee must find the fault. They are shown after the last hint.
    pub(super) fn holds_back(&self) -> bool {
        self.training
            .drill
            .as_ref()
            .is_some_and(|task| !task.named && task.ended.is_none() && task.hints < task.drill.hints.len())
    }

    /// The quiz that comes before the open question.
    pub(super) fn quiz(&self) -> Option<&Quiz> {
        self.run.asking.as_ref()?;
        self.training.walk.as_ref()?.open.as_ref()
    }
}

/// Picks a quiz for the step that waits for approval.
pub fn pose(model: &mut Model) {
    let (Some(request), Some(walk)) = (&model.run.asking, &mut model.training.walk) else { return };
    let steps: Vec<String> = model.run.steps.iter().map(|step| step.info.title.clone()).collect();
    let etcd = model.etcd.last.as_ref().map(|(members, _)| members);
    let facts = Facts {
        cluster: &model.cluster,
        etcd,
        step: &request.step,
        plan: &request.plan,
        steps: &steps,
        at: model.run.current,
    };
    let posed = if model.run.intent.goal.is_undo() { None } else { quiz::pick(&facts, &walk.asked) };
    if let Some(posed) = &posed {
        *walk.asked.entry(posed.id.clone()).or_default() += 1;
    }
    walk.open = posed.map(|posed| Quiz { posed, chosen: None });
}

pub fn quiz_items(model: &Model) -> Vec<Item> {
    let choices = model.quiz().filter(|quiz| quiz.chosen.is_none()).into_iter().flat_map(|quiz| &quiz.posed.choices);
    choices.enumerate().map(|(at, choice)| Item::new(choice, "", Does::Train(Move::Answer(at)))).collect()
}

pub fn drill_items(model: &Model) -> Vec<Item> {
    let Some(task) = model.training.drill.as_ref().filter(|task| task.ended.is_none()) else { return Vec::new() };
    let item = |label: &str, choice: Move| {
        let is_wrong = task.wrong.contains(&choice);
        let is_over = task.working || (is_wrong && matches!(choice, Move::Cause(_)));
        Item::new(
            format!("{}{label}", if is_wrong { "✗ " } else { "" }),
            "",
            if is_over { Does::Nothing } else { Does::Train(choice) },
        )
    };
    let drill = &task.drill;
    let mut items: Vec<_> = match (model.list, task.named) {
        (Some(List::Files), _) => {
            return drill.files.iter().enumerate().map(|(at, file)| item(file, Move::Edit(at))).collect();
        }
        (_, false) => drill.causes.iter().enumerate().map(|(at, cause)| item(cause.get(), Move::Cause(at))).collect(),
        (_, true) => drill.repairs.iter().enumerate().map(|(at, fix)| item(fix.text.get(), Move::Repair(at))).collect(),
    };
    // The right cause comes first in the data. On the screen it gets another place, the same one every time.
    let by = drill.name.bytes().fold(5_usize, |hash, byte| hash * 33 % 9973 + usize::from(byte)) % items.len().max(1);
    items.rotate_left(by);
    items.push(item(&tr!("Hint ({left} left)", left = drill.hints.len() - task.hints), Move::Hint));
    items.extend(
        (!drill.files.is_empty())
            .then(|| Item::new(trs!("Read or edit a file in $EDITOR"), "", Does::List(List::Files))),
    );
    items.push(item(trs!("Give up: show the explanation"), Move::GiveUp));
    items
}

pub fn choose(model: &mut Model, choice: Move) {
    if let (Move::Answer(at), Some(walk)) = (choice, &mut model.training.walk)
        && let Some(quiz) = &mut walk.open
    {
        quiz.chosen = Some(at);
        walk.answered += 1;
        walk.right += usize::from(at == quiz.posed.right);
        return model.effects.extend(model.training.drill.is_none().then(|| Effect::Score(walk.points())));
    }
    let Some(task) = &mut model.training.drill else { return };
    let commands = &task.drill.commands;
    let (verdict, commands) = match choice {
        Move::Cause(0) => {
            task.named = true;
            (
                Some((tr!("✓ Correct: {answer}", answer = task.drill.causes[0].get()), Tone::Good)),
                commands.causes.first(),
            )
        }
        Move::Cause(at) => {
            task.wrong.push(choice);
            (Some((tr!("✗ Wrong: {answer}", answer = task.drill.causes[at].get()), Tone::Bad)), commands.causes.get(at))
        }
        Move::Repair(at) => {
            task.working = true;
            model.effects.push(Effect::Drill(DrillWish::Repair(at)));
            (Some((tr!("working …"), Tone::Active)), commands.repairs.get(at))
        }
        Move::Edit(at) => return model.effects.push(Effect::Drill(DrillWish::Edit(at))),
        Move::GiveUp => {
            task.wrong.push(choice);
            task.ended = Some(model.now.at);
            let right = task.drill.repairs.iter().position(|repair| repair.right);
            (Some((tr!("! You gave up: no points."), Tone::Warn)), right.and_then(|at| commands.repairs.get(at)))
        }
        Move::Hint => {
            task.hints = task.drill.hints.len().min(task.hints + 1);
            (None, None)
        }
        Move::Answer(_) => return,
    };
    (task.verdict, task.commands) = (verdict, commands.cloned().unwrap_or_default());
}

pub fn apply(model: &mut Model, DrillMsg { repair, refused, cured }: DrillMsg) {
    let Some(task) = model.training.drill.as_mut().filter(|task| task.ended.is_none()) else { return };
    task.working = false;
    if repair.is_none() {
        (task.edited, task.commands) = (true, String::new());
    }
    if cured {
        task.ended = Some(model.now.at);
        task.verdict = Some((tr!("✓ Fixed: {points} points.", points = task.points()), Tone::Good));
        return model.effects.push(Effect::Score(task.points()));
    }
    task.wrong.extend(repair.filter(|at| !task.drill.repairs[*at].right && !task.edited).map(Move::Repair));
    let words = match refused {
        Some(why) => tr!("Failed: {why}", why = clean::line(&why)),
        None if repair.is_none() => {
            tr!("Saved, but the fault is still there. A service may have to read the file again.")
        }
        None => tr!("Done, but the fault is still there."),
    };
    task.verdict = Some((format!("✗ {words}"), Tone::Bad));
}

/// The result of the training, in one line.
pub fn farewell(model: &Model) -> Option<String> {
    if let Some(task) = &model.training.drill {
        let name = &task.drill.name;
        return Some(match task.ended {
            Some(_) => tr!("Drill {name}: {points} points", name, points = task.points()),
            None => tr!("Drill {name}: not fixed", name),
        });
    }
    let walk = model.training.walk.as_ref()?;
    Some(tr!("Quiz: {right} of {answered} answers correct", right = walk.right, answered = walk.answered))
}
