//! A command with several stages has one plan, one count and one result.

use banister::{
    engine::{Counts, Event, Forecast, LaterStage, Outcome},
    ui::{Msg, Outline},
};

use crate::{
    support::fixtures::{Seat, outline},
    ui::screens::at,
};

const FIRST_STAGE: Counts = Counts { steps: 7, ran: 6, prompts: 5 };

fn planned(earlier: Counts, later: Forecast) -> Seat {
    let mut seat = at("plan");
    seat.send(Msg::Outline(Box::new(Outline { earlier, later, ..outline(false) })));
    seat
}

fn one_more_round() -> Forecast {
    Forecast { stages: vec![LaterStage { title: "Round 3".into(), steps: outline(false).steps }], pause: None }
}

fn done() -> Event {
    Event::Finished(Outcome::Done, "11 of 11 steps ran".into())
}

#[test]
fn the_first_plan_counts_the_steps_of_the_later_stages() {
    planned(Counts::default(), one_more_round()).shows("22 steps").shows("Round 3 (11 steps");
}

#[test]
fn a_later_stage_continues_the_count() {
    let mut seat = planned(FIRST_STAGE, one_more_round());
    assert!(!seat.shows("of 29 steps").shows("6 steps have run").page().contains("nothing has changed yet"));
    seat.types("\r").shows("step 8 of 29");
}

#[test]
fn a_stage_that_another_follows_is_not_done() {
    let mut seat = planned(Counts::default(), one_more_round());
    assert!(!seat.types("\r").event(done()).shows("IN PROGRESS").page().contains("DONE"));
}

#[test]
fn a_rotation_that_ends_before_its_last_round_is_paused() {
    let later = Forecast { pause: Some("the old keys are still valid".into()), ..Forecast::default() };
    planned(Counts::default(), later).types("\r").event(done()).shows("PAUSED: the old keys are still valid");
}

#[test]
fn the_summary_covers_all_stages() {
    let last = Counts { steps: 8, ran: 8, prompts: 7 };
    let summary = |outcome: Outcome, why: &str| {
        let mut tally = FIRST_STAGE;
        tally.add(last, outcome.because(why), None).why
    };
    assert_eq!(summary(Outcome::Done, "8 of 8 steps ran"), "14 of 15 steps ran, the others were already done");
    assert!(summary(Outcome::Refused, "blocked").starts_with("blocked (earlier stages: 6 of 7 steps ran"));
}
