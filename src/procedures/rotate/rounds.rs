//! The order of the rounds of a rotation: `trust`, `switch`, `drop`. Each round brings all files to its state, and
//! neighboring states are compatible, so the same code also resumes a round or goes back by one.

use std::sync::Arc;

use super::Rotate;
use crate::{
    inspect::transition::{Rotation, Round},
    procedures::{Examination, examination::Later},
    steps::{Ctx, ca::rotation::stand_in},
};

/// A value of `--round`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum RoundChoice {
    /// Trust the new keys in addition to the old ones
    Trust,
    /// Sign all certificates and tokens with the new keys
    Switch,
    /// Stop trusting the old keys
    Drop,
    /// Roll back the most recent round
    Back,
}

impl Rotate {
    /// The round with which the command ends. `None` for `back`, which always runs one.
    pub(super) fn last_round(&self) -> Option<Round> {
        match self.round {
            Some(RoundChoice::Trust) => Some(Round::Trust),
            Some(RoundChoice::Switch) => Some(Round::Switch),
            Some(RoundChoice::Drop) | None => Some(Round::Drop),
            Some(RoundChoice::Back) => None,
        }
    }

    /// The round that follows in the recorded rotation. `None` if the requested one cannot.
    pub(super) fn next_round(&self, rotation: &Rotation, is_unfinished: bool) -> Option<Round> {
        let current = rotation.round;
        let next =
            if is_unfinished { current } else { current.next().filter(|_| current.trusts_both()).unwrap_or(current) };
        match self.last_round() {
            None if is_unfinished && rotation.is_backward => Some(current),
            None => current.previous(),
            Some(_) if self.round.is_none() => Some(next),
            Some(wanted) => (wanted == current || wanted == next).then_some(wanted),
        }
    }

    /// What follows the round that `planned` has reached: the remaining rounds of this command, or a pause.
    pub(super) fn sequel(&self, cx: &Ctx, planned: &Rotation) -> Examination {
        let remaining = std::iter::successors(planned.round.next(), |round| round.next());
        let later: Vec<_> = remaining
            .take_while(|round| Some(*round) <= self.last_round())
            .map(|round| Later { title: title(round), stand_in: Some(Arc::new(stand_in(cx, planned, round))) })
            .collect();
        if later.is_empty() {
            let pause = planned.round.trusts_both().then(|| tr!("the old keys are still valid"));
            return Examination { pause, ..Examination::default() };
        }
        let next = Self { done: [&self.done[..], &[planned.round]].concat(), ..self.clone() };
        Examination { then: Some(next.into()), later, ..Examination::default() }
    }
}

fn title(round: Round) -> String {
    match round {
        Round::Cancel | Round::Trust => tr!("Round 1: trust the new keys"),
        Round::Switch => tr!("Round 2: switch to the new keys"),
        Round::Drop => tr!("Round 3: drop the old keys"),
    }
}
