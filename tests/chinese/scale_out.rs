//! A whole scale-out in Chinese: every text on the screen must be Chinese.

use banister::engine::{
    Event, Phase,
    event::{Outcome, StepState},
    plan::PlanView,
};

use crate::{
    in_chinese,
    support::{harness::TestCluster, questions::assert_all_fit},
};

/// All texts of a plan except commands and files.
fn words(plan: &PlanView) -> Vec<String> {
    let actions = plan.actions.iter().chain(&plan.undo.actions).map(|a| a.title.clone());
    let notes = plan.notes.iter().chain(plan.certs.iter().flat_map(|c| &c.notes)).cloned();
    let undo = [plan.undo.until.clone(), plan.undo.cost.clone()];
    actions.chain(notes).chain(undo).chain(plan.unavailable.clone()).collect()
}

/// English prose: four words in a row, with nothing but blanks between them.
fn english(text: &str) -> bool {
    let is_word = |w: &str| w.len() > 1 && w.chars().all(|c| c.is_ascii_lowercase() || c == '\'');
    let mut row = 0;
    text.split(' ').any(|w| {
        row = if is_word(w) { row + 1 } else { 0 };
        row >= 4
    })
}

#[test]
fn english_is_told_from_commands() {
    assert!(english("没有 calico: no Calico installation uses etcd as its datastore"));
    assert!(!english("master04：systemctl start etcd.service，写入 /etc/hosts"));
}

#[tokio::test(flavor = "multi_thread")]
async fn whatever_a_run_shows_is_chinese() {
    in_chinese();
    let desk = TestCluster::new("etcd-3.4");
    let findings = desk.look().await.observed.findings.clone();
    let mut shown: Vec<String> = findings.into_iter().flat_map(|f| [f.what, f.why, f.fix]).collect();
    let (prepared, _) = desk.steps().await;
    let mut ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let question = |event: &Event| if let Event::Asking(request) = event { Some(request.clone()) } else { None };
    assert!(assert_all_fit(&prepared, &ran.events.iter().filter_map(question).collect::<Vec<_>>()).len() > 30);
    ran.events.extend(desk.add_through(Phase::WORKERS).await.events);
    for event in ran.events {
        shown.extend(match event {
            Event::Preview(_, plan) => words(&plan),
            Event::Verified(_, results) => results,
            Event::Note(text) | Event::State(_, StepState::AlreadyDone(text)) | Event::Finished(_, text) => vec![text],
            _ => Vec::new(),
        });
    }
    shown.retain(|text| english(text));
    shown.dedup();
    assert!(shown.is_empty(), "{shown:#?}");
}
