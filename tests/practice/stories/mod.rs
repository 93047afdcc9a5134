//! Random stories: several commands from two jump hosts, stopped or killed, with changes by others in between. The fault
//! matrix tries one run with one fault; these find what needs a history.
//!
//! The simulator judges. No operation of banister may end quorum unless its question said so, or leave a member without
//! its data. No command may leave a certificate beside another key, and exit code 0 means that nothing is worse.
//! The last restorable backup is never deleted, and a valid command on a healthy cluster is never blocked. A command that
//! nobody interrupts does what its dry run has announced.
//!
//! `cargo test` plays the first seeds. `tests/lab/run --on-request many_stories` plays 5,000.
//! `tests/README.md` lists the environment variables that select other stories.

pub mod advice;
pub mod agreement;
mod backups;
mod command;
mod encryption;
mod events;
mod generate;
mod judge;
mod play;
mod refusals;
mod shape;
mod shrink;
mod validity;
mod workload;

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    str::FromStr,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Instant,
};

use crate::support::sample::{quick_or_full, sample};
use command::Ending;
use events::{Event, Verb};
use play::{Played, play};

const VERBS: [&str; 11] = [
    "apply",
    "backup",
    "config",
    "defrag",
    "encryption",
    "reboot",
    "renew",
    "restore",
    "transition",
    "undo",
    "upgrade",
];

/// Number of stories in the release tier, and on request.
const SAMPLE: usize = 100;
const MANY: usize = 5000;

/// If there are no more stories than this, all are printed.
const PRINTED: usize = 20;

/// Number of stories between two lines of progress.
const PROGRESS: usize = 25;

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
    /// Valid commands on a healthy cluster.
    valid: usize,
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
            tally.valid += usize::from(told.must_succeed);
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
    let shrunk = number("BANISTER_STORIES_SHRINK").unwrap_or(SHRUNK);
    let seeds: Vec<_> = groups.values().flat_map(|seeds| seeds.iter().take(shrunk)).collect();
    on_all_processors(&seeds, |seed| {
        println!("\nseed {seed}, in its shortest form:\n{}", shrink::shrink(all[seed].clone()));
    });
    text
}

fn number<T: FromStr>(variable: &str) -> Option<T> {
    std::env::var(variable).ok().map(|text| text.parse().ok().expect(variable))
}

/// The seeds that the environment selects.
fn seeds(usual_count: usize) -> Vec<u64> {
    if let Ok(list) = std::env::var("BANISTER_STORIES_SEEDS") {
        return list.split(',').map(|seed| seed.trim().parse().expect(seed)).collect();
    }
    let verb = std::env::var("BANISTER_STORIES_WITH").ok();
    assert!(verb.as_deref().is_none_or(|verb| VERBS.contains(&verb)), "BANISTER_STORIES_WITH is one of {VERBS:?}");
    let is_selected = |seed: &u64| verb.as_ref().is_none_or(|verb| generate::story(*seed).has_command(verb));
    let first = number("BANISTER_STORIES_FROM").unwrap_or(0);
    (first..).filter(is_selected).take(number("BANISTER_STORIES").unwrap_or(usual_count)).collect()
}

/// Counts the stories that have been played.
#[derive(Default)]
struct Progress {
    played: usize,
    restored: usize,
    failed: usize,
}

/// Plays all stories, even if some of them fail.
fn play_seeds(usual_count: usize) {
    let seeds = seeds(usual_count);
    let count = seeds.len();
    let began = Instant::now();
    let progress = Mutex::new(Progress::default());
    let all = on_all_processors(&seeds, |seed| {
        let story = play(&generate::story(*seed));
        if count <= PRINTED || story.wrong.is_some() {
            println!("seed {seed}:\n{story}");
        }
        let Progress { played, restored, failed } = &mut *progress.lock().unwrap();
        *played += 1;
        *restored += usize::from(story.has_restored());
        *failed += usize::from(story.wrong.is_some());
        if played.is_multiple_of(PROGRESS) || *played == count {
            let took = began.elapsed();
            println!(
                "{played} of {count} stories in {took:.0?}: {failed} failed; a restore replaced the data in {restored}"
            );
        }
        (*seed, story)
    });
    let all = BTreeMap::from_iter(all);
    let tallies = tallies(all.values());
    for (verb, tally @ Tally { endings, changed, valid }) in &tallies {
        println!(
            "{verb}: {} commands, {valid} had to be accepted, {changed} changed something; {endings:?}",
            tally.total()
        );
    }
    let failures = failures(&all);
    assert!(failures.is_empty(), "to play one again, set BANISTER_STORIES_SEEDS:\n{failures}");
    // Stories in which the cluster is always broken would prove little.
    for (verb, tally) in tallies.iter().filter(|_| count >= 16) {
        assert!(*verb == "backup" || 5 * tally.changed >= tally.total(), "{verb} changes something too rarely");
        assert!(["defrag", "undo", "upgrade"].contains(verb) || tally.valid > 0, "no {verb} had to be accepted");
    }
}

#[test]
fn no_story_harms_a_cluster() {
    play_seeds(quick_or_full(4, SAMPLE));
}

#[test]
#[ignore = "gate"]
fn no_story_about_reboots_and_upgrades_harms_a_cluster() {
    for played in on_all_processors(&[26, 90], |seed| play(&generate::story(*seed))) {
        println!("{played}");
        assert!(played.wrong.is_none());
    }
}

/// An add stops after its etcd phase. The next one has a further master, and is killed while it re-issues the first one's
/// certificates.
#[test]
#[ignore = "gate"]
fn a_killed_add_keeps_the_keys_of_a_master_that_has_joined() {
    let played = play(&generate::story(2322));
    assert!(played.wrong.is_none(), "{played}");
}

/// The cluster file lacks a master that still runs, and its member has a DNS name.
#[test]
fn a_restore_finds_a_running_member_by_its_name() {
    let played = play(&generate::story(167));
    assert!(played.wrong.is_none() && played.to_string().contains("master01 is not powered off"), "{played}");
}

/// A renewal comes while a killed restore has parked the manifest of etcd.
#[test]
fn a_renewal_waits_for_a_stopped_restore() {
    let played = play(&generate::story(735));
    assert!(played.wrong.is_none(), "{played}");
}

/// An add stops when the new master has its manifests, but no certificate for its apiserver yet. The restore must not
/// try to start that apiserver.
#[test]
#[ignore = "gate"]
fn a_restore_leaves_a_half_installed_control_plane_alone() {
    let played = play(&generate::story(519));
    assert!(played.wrong.is_none() && played.has_restored(), "{played}");
    assert!(played.commands[&4].has_changed, "the add that stops after phase 3 must run: {played}");
    assert!(played.commands.values().all(|told| told.ended.ending != Ending::Failed), "{played}");
}

/// The only survivor has its manifests and certificates, but its kubelet has no configuration yet.
#[test]
#[ignore = "gate"]
fn a_restore_does_not_start_on_a_master_whose_kubelet_cannot_start() {
    let played = play(&generate::story(1555));
    assert!(played.wrong.is_none() && played.to_string().contains("is not completely installed"), "{played}");
}

/// The endpoint's name resolves to the local apiserver on the old masters, but not on a master that was added later.
#[test]
#[ignore = "gate"]
fn a_name_in_the_hosts_file_is_not_mistaken_for_a_load_balancer() {
    let played = play(&generate::story(1571));
    assert!(played.wrong.is_none() && played.commands[&2].must_succeed, "{played}");
}

#[test]
#[ignore = "gate"]
fn a_master_that_was_reset_is_not_called_a_worker() {
    let played = play(&generate::story(751));
    assert!(played.wrong.is_none() && played.to_string().contains("from before it was reset"), "{played}");
}

/// An old master returns while a restore is stopped, and its apiserver writes to the restored etcd.
#[test]
#[ignore = "gate"]
fn the_undo_of_a_restore_keeps_what_clients_have_written() {
    let mut story = generate::story(1719);
    // This edit would leave only a removed master in the cluster file, which no longer has a certificate for etcd.
    story.events.remove(20);
    let played = play(&story);
    assert!(played.wrong.is_none() && played.commands[&22].has_changed, "{played}");
}

#[test]
#[ignore = "gate"]
fn a_stopped_join_continues_in_a_run_that_removes_its_source_master() {
    let played = play(&generate::story(355));
    assert!(played.wrong.is_none() && played.commands[&20].must_succeed, "{played}");
}

/// The certificate in the issuing directory has all SANs from an earlier add, but has expired since.
#[test]
#[ignore = "gate"]
fn an_expired_certificate_is_not_rolled_out_to_the_apiservers() {
    let played = play(&generate::story(1791));
    assert!(played.wrong.is_none() && played.commands[&24].must_succeed, "{played}");
}

/// In these stories, certificates are due during a restore, or etcd is full while members are down.
#[test]
fn advice_begins_with_what_would_block_its_command() {
    assert_harmless(&[32, 133, 241]);
}

#[test]
#[ignore = "gate"]
fn a_stopped_join_continues_after_kubeadm_has_replaced_the_key_of_the_administrator() {
    let played = play(&generate::story(250));
    assert!(played.wrong.is_none() && played.commands[&10].must_succeed, "{played}");
}

#[test]
#[ignore = "gate"]
fn a_renewal_during_a_stopped_join_can_be_undone_after_the_join() {
    let played = play(&generate::story(637));
    assert!(
        played.wrong.is_none() && played.commands[&9].has_changed && played.commands[&9].ended.ending == Ending::Done,
        "{played}"
    );
}

/// The endpoint's name has two addresses, and both belong to lost masters.
#[test]
#[ignore = "gate"]
fn a_restore_does_not_wait_for_kubelets_that_know_only_lost_masters() {
    let played = play(&generate::story(607));
    assert!(played.wrong.is_none() && played.has_restored(), "{played}");
}

fn assert_harmless(seeds: &[u64]) {
    for seed in sample(seeds) {
        let played = play(&generate::story(*seed));
        assert!(played.wrong.is_none(), "{played}");
    }
}

#[test]
#[ignore = "gate"]
fn maintenance_works_with_a_cluster_file_that_removes_all_masters() {
    assert_harmless(&[8258, 8399, 8709]);
}

#[test]
#[ignore = "gate"]
fn a_master_with_a_node_under_its_former_name_can_be_renewed_and_removed() {
    assert_harmless(&[8098, 8435]);
}

#[test]
#[ignore = "gate"]
fn a_worker_that_was_left_out_of_a_scale_out_catches_up() {
    assert_harmless(&[8370]);
}

/// The removal has already taken a master out of the proxies, and the cluster file now keeps that master.
#[test]
#[ignore = "gate"]
fn a_master_can_be_added_after_an_abandoned_removal() {
    for (seed, addition) in sample([(930, 2), (6049, 7)]) {
        let played = play(&generate::story(seed));
        let told = &played.commands[&addition];
        assert!(played.wrong.is_none() && told.ended.ending == Ending::Done && told.has_changed, "{played}");
    }
}

#[test]
#[ignore = "gate"]
fn an_extension_replaces_all_generations_of_a_certificate_after_a_killed_renewal() {
    assert_harmless(&[8430]);
}

#[test]
#[ignore = "gate"]
fn an_undo_keeps_the_files_of_a_manually_joined_master_whose_apiserver_is_down() {
    assert_harmless(&[8591]);
}

#[test]
#[ignore = "gate"]
fn a_restore_finishes_although_a_worker_cannot_report() {
    assert_harmless(&[9151, 9419]);
}

#[test]
#[ignore = "gate"]
fn the_last_master_in_the_endpoints_name_is_not_removed_after_an_abandoned_removal() {
    let played = play(&generate::story(9117));
    assert!(played.wrong.is_none() && played.to_string().contains("points only to master01"), "{played}");
}

#[test]
#[ignore = "gate"]
fn a_restore_does_not_recommend_a_repair_for_a_returned_master_with_expired_certificates() {
    assert_harmless(&[1251]);
}

/// One jump host begins an addition. The other one finishes it, and rolls back its own part.
#[test]
#[ignore = "gate"]
fn an_addition_continues_after_its_later_part_was_rolled_back() {
    let mut story = generate::story(1473);
    story.events.truncate(13);
    story.events.push(refusals::run(Verb::Apply(Vec::new())));
    let played = play(&story);
    let told = &played.commands.values().last().unwrap();
    assert!(played.wrong.is_none() && told.ended.ending == Ending::Done && told.has_changed, "{played}");
}

/// A killed restore has parked the manifest of an etcd that is still running.
#[test]
#[ignore = "gate"]
fn a_backup_finds_etcdctl_in_a_pod_without_a_manifest() {
    let played = play(&generate::story(339));
    assert!(played.wrong.is_none() && played.commands[&21].ended.ending != Ending::Failed, "{played}");
}

/// In the first story, a master has joined after the backup. In the second, a removed master has started again.
#[test]
fn a_restore_finishes_beside_a_master_that_neither_the_cluster_file_nor_the_data_lists() {
    for seed in sample([2116, 4419]) {
        let played = play(&generate::story(seed));
        assert!(played.wrong.is_none() && played.has_restored(), "{played}");
    }
}

#[test]
#[ignore = "gate"]
fn an_expired_leftover_of_a_join_does_not_block_the_cluster_file() {
    assert_harmless(&[3273]);
}

#[test]
#[ignore = "gate"]
fn interrupted_changes_of_settings_and_keys_harm_nothing() {
    assert_harmless(&[10, 42, 74, 106]);
}

#[test]
#[ignore = "on request: 5,000 stories"]
fn many_stories() {
    play_seeds(MANY);
}
