//! The results of trials, and the goals that they must reach.

use std::{fmt, time::Duration};

use crate::hosts::say;

pub struct Trial {
    pub outage: String,
    /// Whether the first new finding named the cause, and the same for the release in `BANISTER_AT_36ba000f`.
    pub is_named: bool,
    pub baseline: Option<bool>,
    /// What the judge found afterwards, one line each.
    pub wrong: String,
    pub took: Duration,
}

impl fmt::Display for Trial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { outage, is_named, baseline, wrong, took } = self;
        let works = wrong.is_empty();
        write!(
            f,
            "trial {outage}: named={is_named} works={works} baseline={baseline:?} {took:.0?} {}",
            wrong.replace('\n', "; ")
        )
    }
}

/// The goals are in percent. Nothing may ever be lost.
pub fn assert_goals(trials: &[Trial], named_goal: usize, working_goal: usize) {
    let count = |holds: fn(&Trial) -> bool| trials.iter().filter(|trial| holds(trial)).count();
    let all = trials.len();
    let named = count(|trial| trial.is_named);
    let working = count(|trial| trial.wrong.is_empty());
    let baseline = count(|trial| trial.baseline == Some(true));
    say(format!("{all} outages: {named} named first, {working} working afterwards, {baseline} named by the baseline"));
    let misses = trials.iter().filter(|trial| !trial.is_named || !trial.wrong.is_empty());
    let misses = misses.map(ToString::to_string).collect::<Vec<_>>().join("\n");
    assert_eq!(count(|trial| trial.wrong.contains("lost ")), 0, "{misses}");
    assert!(all > 0 && named * 100 >= all * named_goal && working * 100 >= all * working_goal, "{misses}");
}
