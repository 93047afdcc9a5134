//! Makes a failing story as short and as plain as it can be while it breaks the same promise.

use banister::engine::{confirm::Choice, questions::Style};

use super::{
    events::{Command, End, Event, JumpHost, Story, Verb, Which},
    play::{Played, play},
    shape::{Names, Shape, Urls},
};

pub fn shrink(mut shortest: Played) -> Played {
    let broken = |played: &Played| played.wrong.as_ref().map(|wrong| wrong.broken);
    // What has just failed rarely works after one more change, so a round continues where it is.
    let mut at = 0;
    let mut has_shrunk = false;
    loop {
        let Some(candidate) = simpler(&shortest.story).into_iter().nth(at) else {
            if !has_shrunk {
                return shortest;
            }
            (at, has_shrunk) = (0, false);
            continue;
        };
        let played = play(&candidate);
        if broken(&played) == broken(&shortest) {
            (shortest, has_shrunk) = (played, true);
        } else {
            at += 1;
        }
    }
}

/// The stories that are simpler in one respect.
fn simpler(story: &Story) -> Vec<Story> {
    let mut all = Vec::new();
    for index in 0..story.events.len() - 1 {
        let mut shorter = story.clone();
        shorter.events.remove(index);
        all.push(shorter);
    }
    all.extend(simpler_shapes(story.shape).map(|shape| Story { shape, events: story.events.clone() }));
    all.push(Story { events: story.events.iter().map(in_first_cluster).collect(), ..*story });
    for (index, event) in story.events.iter().enumerate() {
        let Event::Command(which, command) = event else { continue };
        for command in simpler_commands(command) {
            let mut plainer = story.clone();
            plainer.events[index] = Event::Command(*which, command);
            all.push(plainer);
        }
    }
    all.retain(|other| other != story);
    all
}

fn simpler_shapes(shape: Shape) -> [Shape; 5] {
    [
        Shape { days_left: None, ..shape },
        Shape { urls: Urls::Addresses, ..shape },
        Shape { member_names: Names::AsInTheFile, ..shape },
        Shape { node_names: Names::AsInTheFile, ..shape },
        Shape { same_addresses: false, ..shape },
    ]
}

fn in_first_cluster(event: &Event) -> Event {
    match event {
        Event::Command(_, command) => Event::Command(Which::First, command.clone()),
        Event::Change(_, change) => Event::Change(Which::First, *change),
        Event::YearPasses => Event::YearPasses,
    }
}

fn simpler_commands(command: &Command) -> Vec<Command> {
    let mut all = vec![
        Command { end: End::Never, ..command.clone() },
        Command { from: JumpHost::A, ..command.clone() },
        Command { style: Style::Flags, ..command.clone() },
    ];
    if command.verb != Verb::Undo {
        all.push(Command { on_failure: Choice::Undo, ..command.clone() });
    }
    if let Verb::Apply(edits) = &command.verb {
        for index in 0..edits.len() {
            let fewer = [&edits[..index], &edits[index + 1..]].concat();
            all.push(Command { verb: Verb::Apply(fewer), ..command.clone() });
        }
    }
    all
}
