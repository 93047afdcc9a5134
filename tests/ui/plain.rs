//! Plain output of a run, a plan and a preflight check.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use banister::{
    actions::ActionProgress,
    engine::{
        Event, Risk,
        event::{Outcome, StepState},
    },
    inspect::show::Detail,
    ui::plain::{self, Plain, json::Record},
};

use crate::{
    compatibility::paths,
    support::{
        fixtures::{failure, join, join_plan, observed, question, steps},
        look::settings,
    },
};

fn events() -> Vec<Event> {
    let took = Duration::from_millis(1200);
    vec![
        Event::Steps(steps()),
        Event::State(steps()[0].id.clone(), StepState::AlreadyDone("an archive of today".into())),
        Event::State(join(), StepState::Probing),
        Event::Preview(join(), Arc::new(join_plan(Risk::Disruptive))),
        Event::State(join(), StepState::Asking),
        Event::Asking(question(Risk::Disruptive)),
        Event::Confirmed(join(), "--auto-approve".into()),
        Event::State(join(), StepState::Running),
        Event::ActionStarted(join(), 1),
        Event::ActionProgress(join(), 1, ActionProgress::Line("systemd: started\u{1b}[2J".into())),
        Event::ActionProgress(join(), 1, ActionProgress::Bytes { done: 12 << 20, total: 27 << 20 }),
        Event::ActionProgress(
            join(),
            1,
            ActionProgress::Waiting { what: "learner behind".into(), seconds: 12, deadline: 120 },
        ),
        Event::ActionDone(join(), 1, took),
        Event::State(join(), StepState::Verifying),
        Event::Verified(join(), vec!["4 voters, all healthy".into(), "revision 81,240 on all".into()]),
        Event::State(join(), StepState::Done(took)),
        Event::Failed(failure()),
        Event::Note("the run goes on tomorrow".into()),
        Event::Refused(observed(true).findings),
        Event::Finished(Outcome::Failed, "one step failed".into()),
    ]
}

fn lines(detail: Detail, events: &[Event]) -> Vec<String> {
    let mut plain = Plain::new(detail);
    events.iter().flat_map(|event| plain.lines(event)).collect()
}

fn output(text: &str) -> Event {
    Event::ActionProgress(join(), 0, ActionProgress::Line(text.into()))
}

#[test]
fn a_run_a_plan_and_a_preflight_check_as_lines() {
    let run = lines(Detail::Full, &events());
    let planned = plain::plan(&join(), "Join master04", &join_plan(Risk::Disruptive));
    let surveyed = plain::preflight(&crate::support::fixtures::cluster(), &observed(true), Detail::Full);
    settings().bind(|| {
        insta::assert_snapshot!("plain-run", run.join("\n"));
        insta::assert_snapshot!("plain-plan", planned.join("\n"));
        insta::assert_snapshot!("plain-preflight", surveyed.join("\n"));
    });
}

#[test]
fn a_run_as_json() {
    let lines: Vec<_> =
        events().iter().filter_map(Record::of).map(|record| record.line(jiff::Timestamp::UNIX_EPOCH)).collect();
    let records: Vec<serde_json::Value> = lines.iter().map(|line| line.parse().unwrap()).collect();
    let keys: BTreeSet<_> =
        records.iter().flat_map(|record| paths(record["event"].as_str().unwrap(), record)).collect();
    settings().bind(|| insta::assert_snapshot!("contract-event-keys", Vec::from_iter(keys).join("\n")));
}

#[test]
fn in_brief_a_step_has_two_lines() {
    let until_done: Vec<_> = events().into_iter().take_while(|event| !matches!(event, Event::Failed(_))).collect();
    let mut lines = lines(Detail::Brief, &until_done);
    lines.retain(|line| line.starts_with("[phase 2] etcd.join@master04: "));
    assert!(
        matches!(&lines[..], [start, end] if start.contains(": running ") && end.ends_with(": done in 1.2 s")),
        "{lines:#?}"
    );
}

#[test]
fn a_failed_step_prints_its_last_lines_and_is_never_called_done() {
    let state = |state| Event::State(join(), state);
    let mut events = vec![Event::Steps(steps()), output("of an earlier step"), state(StepState::Probing)];
    events.extend((1..=100).map(|number| output(&format!("line {number}"))));
    events.push(state(StepState::Failed("no space".into())));
    events.extend([StepState::Running, StepState::Done(Duration::ZERO), StepState::Undone].map(state));
    let text = lines(Detail::Brief, &events).join("\n").replace("[phase 2] etcd.join@master04: ", "");
    assert!(text.contains("[run] 60 earlier lines are omitted; -v prints all\n| line 61\n"), "{text}");
    assert!(text.ends_with("| line 100\nfailed: no space\nrolling back this step\nrolled back"), "{text}");
}

#[test]
fn what_hosts_say_can_neither_move_the_cursor_nor_fake_another_line() {
    let event = output("x\u{1b}[2J\"\u{202e}\n[run] done\ry\u{9d}");
    let json = Record::of(&event).unwrap().line(jiff::Timestamp::UNIX_EPOCH);
    assert!(json.ends_with(r#""text":"x\"\n[run] done\ny"}"#), "{json}");
    let lines = lines(Detail::Full, &[Event::Steps(steps()), event]);
    assert_eq!(lines[1..], ["| x\"", "[run] done", "y"].map(|text| format!("[phase 2] etcd.join@master04: {text}")));
}
