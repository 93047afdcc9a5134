//! What approves a step, and what does not.

use banister::{
    engine::{
        Event, Risk,
        confirm::{Choice, Failure},
        event::Outcome,
    },
    ui::{Effect, Msg},
};
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use crate::{
    support::fixtures::{SCENES, failure, join, question},
    ui::screens::at,
};

fn approval(typed: &str) -> [Effect; 1] {
    [Effect::Approve { step: join(), typed: typed.into() }]
}

fn decides(effect: &Effect) -> bool {
    matches!(effect, Effect::Approve { .. } | Effect::Accept(true) | Effect::Choose(_) | Effect::Decline)
}

#[test]
fn y_approves_the_steps_shown() {
    assert_eq!(at("question-group").shows("y  run all 2 steps").types("ｙ").did(), approval(""));
    assert_eq!(at("question-group").types("\t").wait(1000).types("y").did(), [], "the question is not visible");
}

#[test]
fn a_quorum_change_needs_the_exact_name() {
    for name in ["", "master0", "master05", "MASTER04"] {
        assert_eq!(at("question-quorum").types(&format!("Y{name}\r")).shows("not started").did(), []);
    }
    assert_eq!(at("question-quorum").types("Ymaster04\r").did(), approval("master04"));
}

#[test]
fn enter_esc_tab_n_and_digits_in_any_order_decide_nothing() {
    let keys = ["\r", "\x1b", "\t", "n", "1", "2", "6", "d", "x", " "];
    let mut chance = 1_usize;
    for name in SCENES {
        let mut seat = at(name);
        for _ in 0..300 {
            chance = chance * 75 % 65_537;
            assert!(!seat.keys(keys[chance % keys.len()], 600).did().iter().any(decides), "{name}");
        }
    }
    at("question-restart").types("n").shows("nothing runs without y");
}

#[test]
fn pasted_text_approves_nothing_with_and_without_marks() {
    for (name, before) in [
        ("question-group", ""),
        ("question-quorum", ""),
        ("question-quorum", "y"),
        ("host-keys", ""),
        ("failed-undo", ""),
    ] {
        for text in ["master04\r", "y\r\r", "ymaster04\r", "echo ready", "kubectl apply -f x.yaml\r"] {
            assert_eq!(at(name).types(before).send(Msg::Paste(text.into())).wait(1000).shows("Pasted text").did(), []);
            assert_eq!(
                at(name).types(before).keys(text, 1).wait(1000).shows("Pasted text").did(),
                [],
                "{name} {text:?}"
            );
        }
    }
    assert_eq!(at("question-group").keys("y\r", 90).wait(1000).shows("Pasted text").did(), []);
}

#[test]
fn a_double_or_held_y_approves_one_question() {
    assert_eq!(at("question-restart").keys("yy", 50).wait(1000).did(), approval(""));
    let mut seat = at("question-restart");
    seat.types("y").asks(question(Risk::Disruptive)).wait(250).types("yyyyyyy").shows("too soon");
    assert_eq!(seat.did(), approval(""));
}

#[test]
fn a_question_rings_once_and_again_after_a_minute() {
    let mut seat = at("running");
    assert_eq!(
        seat.asks(question(Risk::Quorum)).wait(59_000).effects,
        [Effect::Title("prod: approve? Join master04".into()), Effect::Bell]
    );
    assert_eq!(seat.wait(1000).wait(600_000).effects[2..], [Effect::Bell]);
}

#[test]
fn q_asks_and_lets_the_step_finish_and_only_a_typed_word_cuts_it_off() {
    assert_eq!(at("stop").types("\x1b").did(), []);
    let mut seat = at("stop");
    assert_eq!(seat.types("q").shows("STOPPING").did(), [Effect::StopSoon]);
    assert_eq!(seat.asks(question(Risk::Quorum)).did(), [Effect::Decline]);
    assert_eq!(seat.types("q\r").did(), []);
    assert_eq!(seat.types("quit\r").did(), [Effect::Quit]);
}

#[test]
fn y_neither_stops_nor_approves_at_the_stop_prompt() {
    assert_eq!(at("question-group").keys("qqy", 1000).did(), [Effect::StopSoon, Effect::Decline]);
    for keys in ["qy", "qyy", "q\ry", "qny"] {
        assert_eq!(at("question-group").keys(keys, 1000).shows("Press q again to stop").did(), [], "{keys:?}");
    }
    assert_eq!(at("question-group").keys("q\x1by", 1000).did(), approval(""));
}

#[test]
fn after_q_no_random_keys_without_esc_approve_anything() {
    let control_c = Msg::Key(KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL));
    let keys =
        ["y", "y", "y", "Y", "q", "\r", "\t", "n", "d", "r", "u", "s", "c", "j", "1", "/", "?", " ", "master04\r"];
    let stopping = [Effect::StopSoon, Effect::Decline, Effect::Accept(false), Effect::Choose(Choice::Stop)];
    let mut chance = 1_usize;
    let mut below = |limit: usize| {
        chance = chance * 75 % 65_537;
        chance % limit
    };
    for name in ["question-group", "question-quorum", "take-over", "failed", "failed-undo", "running"] {
        for round in 0..20 {
            let mut seat = at(name);
            if round % 2 == 0 {
                seat.types("q");
            } else {
                seat.send(control_c.clone());
            }
            let mut typed = String::new();
            for turn in 0..15 {
                if name == "running" && turn == 3 {
                    seat.asks(question(Risk::Disruptive));
                }
                let key = keys[below(keys.len())];
                typed.push_str(key);
                let did = seat.keys(key, [10, 200, 1000, 1000][below(4)]).did();
                assert!(!did.iter().any(|effect| decides(effect) && !stopping.contains(effect)), "{name}: {typed:?}");
                assert!(key == "q" || !did.contains(&Effect::StopSoon), "{name}: {typed:?}");
            }
        }
    }
}

#[test]
fn a_signal_quits_after_the_step_even_if_that_fails() {
    let mut seat = at("running");
    seat.send(Msg::Terminate).event(Event::Failed(failure())).event(Event::Finished(Outcome::Failed, String::new()));
    assert_eq!(seat.did(), [Effect::StopSoon, Effect::Choose(Choice::Stop), Effect::Quit]);
}

#[test]
fn a_run_cannot_be_suspended() {
    let suspend = Msg::Key(KeyEvent::new(KeyCode::Char('z'), KeyModifiers::CONTROL));
    assert_eq!(at("running").send(suspend.clone()).shows("the cluster lock would expire").did(), []);
    assert_eq!(at("plan").send(suspend).did(), [Effect::Suspend]);
}

#[test]
fn a_failure_names_its_cause_and_undo_and_skip_ask_first() {
    assert_eq!(
        at("failed").shows("cause        etcd[4711]: open /etc/etcd/ssl/peer.key").types("r").did(),
        [Effect::Choose(Choice::Retry)]
    );
    assert_eq!(
        at("failed-undo").shows("• Stop etcd").types("d").shows("MemberRemove").types("y").did(),
        [Effect::Choose(Choice::Undo)]
    );
    assert_eq!(at("failed").keys("sy", 600).did(), []);
    let skippable = Event::Failed(Failure { skippable: true, ..failure() });
    assert_eq!(at("running").event(skippable).keys("sy", 600).did(), [Effect::Choose(Choice::Skip)]);
}

#[test]
fn a_secret_is_never_shown_and_can_be_pasted() {
    let mut seat = at("secret");
    assert!(!seat.send(Msg::Paste("ret\n".into())).shows(" ******_").page().contains("s3c"));
    let [Effect::Secret(Some(secret))] = &seat.types("\r").did()[..] else { panic!("no answer") };
    assert_eq!(secrecy::ExposeSecret::expose_secret(&secret.clone().into_inner()), "s3cret");
}

#[test]
fn hostile_output_reaches_no_cell() {
    let evil = || "a\x1b[2Jb\u{202e}c".to_owned();
    let failure = Failure { doing: evil(), error: evil(), left: evil(), output: vec![evil()], ..failure() };
    let mut seat = at("running");
    for event in [Event::Note(evil()), Event::Failed(failure), Event::Finished(Outcome::Failed, evil())] {
        let page = seat.event(event).shows("abc").page();
        assert!(!page.contains("[2J") && !page.contains('\u{202e}'), "{page}");
    }
}

#[test]
fn a_real_cluster_has_no_word_of_the_runbook() {
    at("step-expanded").types("/runbook\r").shows("not found");
}
