//! Choosing the pace, pausing, and the estimate of the time.

use std::{sync::Arc, time::Duration};

use banister::{
    engine::{Event, Pace, Risk, confirm::ConfirmRequest, event::StepState},
    procedures::{
        Masters,
        history::{Stopped, Summary},
        offer::Intent,
    },
    ui::{Effect, Msg},
};

use crate::{
    support::fixtures::{cluster, observed, outline, question, steps},
    ui::screens::at,
};

#[test]
fn the_plan_page_shows_the_prompts_of_each_pace_and_starts_with_the_chosen_one() {
    let mut seat = at("plan");
    seat.shows("phase pace").shows("7 prompts").types("p").shows("step pace").shows("10 prompts");
    seat.types("p").shows("quick pace").shows("4 prompts");
    assert_eq!(seat.types("\r").did(), [Effect::Start(Pace::Quick)]);
}

#[test]
fn the_default_is_quick_while_the_api_is_down_and_step_in_the_guided_walk() {
    let mut observed = observed(false);
    observed.nodes = Err(Vec::new());
    at("cluster")
        .send(Msg::Checked(Arc::new(cluster()), Arc::new(observed), Summary::default()))
        .send(Msg::Intend(Intent::of(Masters)))
        .send(Msg::Outline(Box::new(outline(false))))
        .shows("quick pace");
    at("quiz").types("\r").shows("step pace");
}

#[test]
fn a_new_pace_closes_the_prompt_and_only_a_prompt_at_that_pace_can_be_approved() {
    let mut seat = at("question-group");
    assert_eq!(seat.types("p").wait(1000).types("y").did(), [Effect::Pace(Pace::Step)]);
    assert_eq!(seat.asks(question(Risk::Reversible)).wait(1000).types("y").did(), [Effect::Pace(Pace::Step)]);
    seat.asks(ConfirmRequest { pace: Pace::Step, ..question(Risk::Reversible) });
    seat.types("y").shows("too soon").wait(1000).shows("y  run this step").types("y");
    assert!(matches!(seat.did()[..], [Effect::Pause(false), Effect::Approve { .. }]));
}

#[test]
fn pasted_text_does_not_change_the_pace() {
    for text in ["pwd\r", "top", "ppy"] {
        assert_eq!(at("question-group").keys(text, 1).wait(1000).shows("phase pace").did(), [], "{text}");
    }
}

#[test]
fn space_pauses_after_the_current_step_and_a_second_space_cancels_that() {
    let mut seat = at("running");
    assert_eq!(seat.types(" ").shows("PAUSING after this step").did(), [Effect::Pause(true)]);
    assert_eq!(seat.types(" ").did(), [Effect::Pause(false)]);
    seat.types(" ").asks(question(Risk::Reversible)).shows("Paused. Nothing changes");
}

#[test]
fn the_estimate_follows_the_speed_of_the_finished_steps() {
    let mut seat = at("question-restart");
    seat.shows("under 1 min left");
    for step in &steps()[..6] {
        seat.event(Event::State(step.id.clone(), StepState::Done(Duration::from_mins(2))));
    }
    let page = seat.asks(question(Risk::Disruptive)).page();
    assert!(regex::Regex::new(r"\d\d min left").unwrap().is_match(&page), "{page}");
}

#[test]
fn a_resumed_run_keeps_the_step_pace_but_not_a_faster_one() {
    for (pace, expected) in [(Pace::Step, "step pace"), (Pace::Quick, "phase pace")] {
        let stopped = Some(Stopped { goal: Masters.into(), done: 2, pace: Some(pace) });
        at("cluster")
            .send(Msg::Checked(
                Arc::new(cluster()),
                Arc::new(observed(false)),
                Summary { stopped, ..Summary::default() },
            ))
            .send(Msg::Intend(Intent::of(Masters)))
            .send(Msg::Outline(Box::new(outline(false))))
            .shows(expected);
    }
}
