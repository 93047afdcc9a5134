//! Stories that end in a justified refusal, continued by an operator who follows its advice.

use banister::engine::{confirm::Choice, questions::Style};

use super::{
    command::Ending,
    events::{Change, Command, Edit, End, Event, JumpHost, Master, Transition, Verb, Which},
    generate,
    play::play,
};

fn command(verb: Verb) -> Command {
    Command { verb, from: JumpHost::B, end: End::Never, on_failure: Choice::Stop, style: Style::Flags }
}

pub(super) fn run(verb: Verb) -> Event {
    Event::Command(Which::First, command(verb))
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

#[test]
fn a_master_that_returns_after_a_restore_with_expired_certificates_is_wiped_and_added_again() {
    let reset = |master| Event::Change(Which::First, Change::Reset(Master(master)));
    let advice = [reset(2), reset(4), run(Verb::Apply(vec![Edit::Remove(Master(3))]))];
    assert_advice_works(1463, 19, "master02: the certificate", &advice);
}

#[test]
fn a_renewal_says_that_it_has_skipped_a_master_that_is_being_removed() {
    let mut story = generate::story(339);
    let removal = Command { end: End::AtQuestion(0), ..command(Verb::Apply(vec![Edit::Remove(Master(3))])) };
    story.events = vec![
        Event::Command(Which::First, removal),
        run(Verb::Renew(None)),
        run(Verb::Apply(Vec::new())),
        run(Verb::Renew(None)),
    ];
    let played = play(&story);
    let ended = |index| &played.commands[&index].ended;
    assert!(played.wrong.is_none(), "{played}");
    assert!(ended(1).why.contains("being added or removed were skipped: master03"), "{played}");
    assert_eq!([ended(2).ending, ended(3).ending], [Ending::Done; 2], "{played}");
}
