//! Stories that end in a justified refusal, continued by an operator who follows its advice.

use banister::engine::{confirm::Choice, questions::Style};

use super::{
    command::Ending,
    events::{Change, Command, End, Event, JumpHost, Master, Transition, Verb, Which},
    generate,
    play::play,
};

fn run(verb: Verb) -> Event {
    let command = Command { verb, from: JumpHost::B, end: End::Never, on_failure: Choice::Stop, style: Style::Flags };
    Event::Command(Which::First, command)
}

/// The command at the index `refused` must be blocked for the `reason`, and the commands in `advice` must then succeed.
fn assert_advice_works(seed: u64, refused: usize, reason: &str, advice: &[Event]) {
    let mut story = generate::story(seed);
    story.events.truncate(refused + 1);
    story.events.extend_from_slice(advice);
    let played = play(&story);
    assert!(played.wrong.is_none(), "{played}");
    let refusal = &played.commands[&refused].ended;
    assert!(refusal.ending == Ending::Blocked && refusal.why.starts_with(reason), "{played}");
    for (_, told) in played.commands.range(refused + 1..) {
        assert!(told.ended.ending == Ending::Done && told.has_changed, "{played}");
    }
}

#[test]
fn a_repair_works_without_a_half_added_master_whose_certificates_have_expired() {
    let advice = [Event::Change(Which::First, Change::Dies(Master(4))), run(Verb::Transition(Transition::Repair))];
    assert_advice_works(911, 13, "master04: the certificate", &advice);
}
