//! Stories that end in a justified refusal, continued by an operator who follows its advice.

use banister::{
    engine::{confirm::Choice, questions::Style},
    inspect::restore::Overwrite,
    procedures::Restore,
};

use super::{
    command::Ending,
    events::{Change, Command, Edit, End, Event, JumpHost, Master, Source, Transition, Verb, Which},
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
    assert_advice_works_in(generate::story(seed), refused, reason, advice);
}

fn assert_advice_works_in(mut story: super::events::Story, refused: usize, reason: &str, advice: &[Event]) {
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
#[ignore = "gate"]
fn a_repair_works_without_a_half_added_master_whose_certificates_have_expired() {
    let advice = [Event::Change(Which::First, Change::Dies(Master(4))), run(Verb::Transition(Transition::Repair))];
    assert_advice_works(911, 13, "master04: the certificate", &advice);
}

#[test]
#[ignore = "gate"]
fn a_master_that_returns_after_a_restore_with_expired_certificates_is_wiped_and_added_again() {
    let reset = |master| Event::Change(Which::First, Change::Reset(Master(master)));
    let advice = [reset(2), reset(4), run(Verb::Apply(vec![Edit::Remove(Master(3))]))];
    let mut story = generate::story(1463);
    // master02 dies before the renewal, which runs to its end, so that only master02 keeps its expired certificates.
    let Event::Command(_, renewal) = &mut story.events[10] else { panic!("no renewal") };
    renewal.end = End::Never;
    story.events[10..=13].rotate_right(1);
    assert_advice_works_in(story, 19, "master02: the certificate", &advice);
}

#[test]
#[ignore = "gate"]
fn a_master_whose_addition_was_finished_with_kubeadm_is_removed_instead_of_rolled_back() {
    let removal = run(Verb::Apply(vec![Edit::Remove(Master(2)), Edit::Remove(Master(3))]));
    assert_advice_works(2797, 5, "nothing was rolled back: master02 is a voter", &[removal]);
}

/// The first master has a new key, and becomes the source of the addition when its removal is abandoned.
#[test]
#[ignore = "gate"]
fn an_unfinished_addition_continues_once_the_issuing_directory_has_the_key_in_use() {
    let update = Event::Change(Which::First, Change::UpdatesIssuingDirectory(Master(1)));
    let reason = "master01: /opt/kubernetes/pki/apiserver.pem does not match the key in use";
    assert_advice_works(4319, 19, reason, &[update, run(Verb::Apply(Vec::new()))]);
}

#[test]
#[ignore = "gate"]
fn a_new_master_whose_certificates_have_expired_since_a_stopped_join_is_reset_and_added() {
    for (seed, refused, new) in [(4443, 19, Master(4)), (4482, 10, Master(3))] {
        let advice = [Event::Change(Which::First, Change::Reset(new)), run(Verb::Apply(Vec::new()))];
        assert_advice_works(seed, refused, &format!("{new}: the certificate in /etc/kubernetes/"), &advice);
    }
}

/// The snapshot is older than a renewal, so the restore updates Calico's Secret after the API has started. A rollback of
/// that step would give Calico an outdated certificate.
#[test]
#[ignore = "gate"]
fn the_steps_after_the_start_of_a_restored_api_are_not_rolled_back_from_any_jump_host() {
    let restore = command(Verb::Restore { overwrite: Overwrite::Never, source: Source::Unnamed });
    for first in [JumpHost::A, JumpHost::B] {
        let until_api = Command { from: first, end: End::AfterPhase(Restore::PHASES[2]), ..restore.clone() };
        let mut story = generate::story(4419);
        story.events.truncate(16);
        story.events.extend([until_api, restore.clone()].map(|command| Event::Command(Which::First, command)));
        story.events.push(run(Verb::Undo));
        let played = play(&story);
        let [rest, undo] = [17, 18].map(|index| &played.commands[&index]);
        assert!(played.wrong.is_none() && rest.ended.ending == Ending::Done && rest.has_changed, "{played}");
        assert!(
            undo.ended.why.starts_with("the API has started on the restored data") && !undo.has_changed,
            "{played}"
        );
    }
}

#[test]
#[ignore = "gate"]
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
