//! The state of a guided walk, and what it shares with a drill.

use std::collections::BTreeMap;

use super::{
    drill::task::{self, Task},
    menu::{Does, Item},
    message::Effect,
    model::Model,
};
use crate::training::quiz::{self, Facts, Posed};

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

/// A choice of the trainee. The numbers are indexes into the lists of the quiz or drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Move {
    Answer(usize),
    Cause(usize),
    Repair(usize),
    OpenShell,
    Hint,
    GiveUp,
}

impl Walk {
    pub fn points(&self) -> usize {
        self.right * RIGHT
    }
}

impl Model {
    /// Adds a quiz before each step.
    #[must_use]
    pub fn guided(mut self) -> Self {
        self.training.walk = Some(Walk::default());
        self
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

pub fn choose(model: &mut Model, choice: Move) {
    if let (Move::Answer(at), Some(walk)) = (choice, &mut model.training.walk)
        && let Some(quiz) = &mut walk.open
    {
        quiz.chosen = Some(at);
        walk.answered += 1;
        walk.right += usize::from(at == quiz.posed.right);
        return model.effects.extend(model.training.drill.is_none().then(|| Effect::Score(walk.points())));
    }
    task::choose(model, choice);
}

/// The result of the training, in one line.
pub fn farewell(model: &Model) -> Option<String> {
    if let Some(task) = &model.training.drill {
        return Some(task.result());
    }
    let walk = model.training.walk.as_ref()?;
    Some(tr!("Quiz: {right} of {answered} answers correct", right = walk.right, answered = walk.answered))
}
