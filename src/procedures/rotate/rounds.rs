//! The order of the rounds of a rotation: `trust`, `switch`, `drop`. Each round brings all files to its state, and
//! neighboring states are compatible, so the same code also resumes a round or goes back by one.

use super::Rotate;
use crate::inspect::transition::{Rotation, Round};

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
}
