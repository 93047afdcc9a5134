//! Random stories: several commands from two jump hosts, stopped or killed, with changes by others in between. The fault
//! matrix tries one run with one fault; these find what needs a history.
//!
//! The simulator judges. No operation of banister may end quorum unless its question said so, or leave a member without
//! its data. No command may leave a certificate beside another key, and exit code 0 means that nothing is worse.
//!
//! `cargo test` plays the first seeds. For 5,000, use
//! `cargo test --release --test main -- --ignored --nocapture many_stories`.
//! `BANISTER_STORIES_FROM` is another first seed, and `BANISTER_STORIES` another number. Up to 20 are printed in full.

mod command;
mod events;
mod generate;
mod judge;
mod play;
mod shape;
mod shrink;

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Instant,
};

use command::Ending;
use events::Event;
use play::{Played, play};

/// Number of stories in `cargo test`, and with all faults.
const SAMPLE: u64 = 16;
const MANY: u64 = 5000;

/// If there are no more stories than this, all are printed.
const PRINTED: u64 = 20;

/// Stories that are shrunk, of those that go wrong in the same way. Each takes as long as some dozen stories.
const SHRUNK: usize = 2;

/// Does the work for each item, on all processors. The results are in the order of the items.
fn on_all_processors<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let results = Mutex::new(BTreeMap::new());
    let worker = || {
        let taken = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for index in taken.take_while(|index| *index < items.len()) {
            let result = work(&items[index]);
            results.lock().unwrap().insert(index, result);
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(2, std::num::NonZero::get) {
            scope.spawn(worker);
        }
    });
    results.into_inner().unwrap().into_values().collect()
}

/// The commands of one verb.
#[derive(Default)]
struct Tally {
    endings: BTreeMap<Ending, usize>,
    changed: usize,
}

impl Tally {
    fn total(&self) -> usize {
        self.endings.values().sum()
    }
}

fn tallies<'p>(all: impl Iterator<Item = &'p Played>) -> BTreeMap<&'static str, Tally> {
    let mut tallies = BTreeMap::<_, Tally>::new();
    for played in all {
        for (index, told) in &played.commands {
            let Event::Command(_, command) = &played.story.events[*index] else { continue };
            let tally = tallies.entry(command.verb.word()).or_default();
            *tally.endings.entry(told.ended.ending).or_default() += 1;
            tally.changed += usize::from(told.has_changed);
        }
    }
    tallies
}

/// The failing seeds by what went wrong, with the shortest forms of some of them. Empty if there are none.
fn failures(all: &BTreeMap<u64, Played>) -> String {
    let mut groups = BTreeMap::<String, Vec<u64>>::new();
    for (seed, played) in all {
        if let Some(wrong) = &played.wrong {
            groups.entry(format!("{} ({})", wrong.broken, wrong.by)).or_default().push(*seed);
        }
    }
    let mut text = String::new();
    for (what, seeds) in &mut groups {
        writeln!(text, "{what}: seeds {seeds:?}").unwrap();
        seeds.sort_by_key(|seed| all[seed].story.events.len());
    }
    print!("{text}");
    let seeds: Vec<_> = groups.values().flat_map(|seeds| seeds.iter().take(SHRUNK)).collect();
    on_all_processors(&seeds, |seed| {
        println!("\nseed {seed}, in its shortest form:\n{}", shrink::shrink(all[seed].clone()));
    });
    text
}

fn play_seeds(usual_count: u64) {
    let number = |variable: &str| std::env::var(variable).ok().map(|text| text.parse::<u64>().expect(variable));
    let first = number("BANISTER_STORIES_FROM").unwrap_or(0);
    let count = number("BANISTER_STORIES").unwrap_or(usual_count);
    let seeds: Vec<_> = (first..first + count).collect();
    let began = Instant::now();
    let all = on_all_processors(&seeds, |seed| {
        let played = play(&generate::story(*seed));
        if count <= PRINTED || played.wrong.is_some() {
            println!("seed {seed}:\n{played}");
        }
        (*seed, played)
    });
    let all = BTreeMap::from_iter(all);
    println!("{count} stories from seed {first} in {:.0?}", began.elapsed());
    let tallies = tallies(all.values());
    for (verb, tally) in &tallies {
        println!("{verb}: {} commands, {} changed something; {:?}", tally.total(), tally.changed, tally.endings);
    }
    let failures = failures(&all);
    assert!(failures.is_empty(), "to play one again, set BANISTER_STORIES=1 and BANISTER_STORIES_FROM:\n{failures}");
    // A banister that refuses everything would break no promise.
    for verb in ["apply", "defrag", "renew", "restore", "undo"].into_iter().filter(|_| count >= SAMPLE) {
        assert!(5 * tallies[verb].changed >= tallies[verb].total(), "{verb} changes something too rarely");
    }
}

#[test]
fn no_story_harms_a_cluster() {
    play_seeds(SAMPLE);
}

/// An add stops after its etcd phase. The next one has a further master, and is killed while it re-issues the first one's
/// certificates.
#[test]
fn a_killed_add_keeps_the_keys_of_a_master_that_has_joined() {
    let played = play(&generate::story(2322));
    assert!(played.wrong.is_none(), "{played}");
}

/// The cluster file lacks a master that still runs, and its member has a DNS name.
#[test]
fn a_restore_finds_a_running_member_by_its_name() {
    let played = play(&generate::story(167));
    assert!(played.wrong.is_none() && played.to_string().contains("master01 is not off"), "{played}");
}

/// A renewal comes while a killed restore has parked the manifest of etcd.
#[test]
fn a_renewal_waits_for_a_stopped_restore() {
    let played = play(&generate::story(735));
    assert!(played.wrong.is_none(), "{played}");
}

#[test]
#[ignore = "long: 5,000 stories"]
fn many_stories() {
    play_seeds(MANY);
}
