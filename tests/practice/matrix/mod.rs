//! The fault matrix: every operation of a scale-out × every fault. After each case, the cluster still has its data and
//! its quorum. The next run has the same result as a run without faults, file by file and member by member, with
//! nothing left over.
//!
//! The scale-out runs once without faults, and the state before each step is saved. Each case continues from there: the
//! step runs, the fault occurs at one of its operations and is fixed. Then a second run (preflight check, this step,
//! and with some faults all steps before it) must leave the same state as the run without faults. After that, both runs
//! are identical.
//!
//! Simulated time moves only when everything waits. So no case really waits, and none depends on the speed of the
//! machine.
//!
//! The gate runs a fixed sample: every fault at some operations, and each at other ones.
//! For all cases, use `tests/lab/run --on-request every_case`. `BANISTER_MATRIX=WORD,WORD` selects
//! the cases with one of these words in their name.

mod cases;
mod concurrent;
mod gates;
mod halves;
mod removals;
pub mod shapes;
mod strike;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use banister::{
    cluster::Cluster,
    engine::{Phase, confirm::Choice, event::Outcome},
    inspect::Observed,
    practice::{Practice, hook::Mutation, world::World},
};

use crate::support::harness::{SPEED, TestCluster};
use crate::support::sample::quick_or_full;
use strike::{Scribe, Strike};

/// A step of the undisturbed walk.
pub struct Stage {
    index: usize,
    /// The step at whose end the two are compared: its own. Where kubelets are started that is the last one that marks their
    /// nodes: a node that was Ready before anybody looked is cordoned there only.
    until: usize,
    step: String,
    cluster: Arc<Cluster>,
    observed: Arc<Observed>,
    /// Of one thread at a time: what an apiserver has read is.
    world: Mutex<World>,
    now: Duration,
    before: BTreeMap<String, String>,
    after: BTreeMap<String, String>,
    /// The changes it makes.
    changes: Vec<Mutation>,
    /// How many lines its journal gets.
    lines: usize,
}

impl Stage {
    /// A desk of its own, at the moment before the step.
    fn desk(&self) -> TestCluster {
        TestCluster::at(Practice::of(self.cluster.clone(), self.world.lock().unwrap().clone(), self.now))
    }
}

/// Runs something while time stands still unless everything waits.
pub fn in_still_time<T>(work: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    runtime.block_on(work)
}

/// Adds masters without faults and saves the state before each step.
async fn walk(scenario: &str) -> Vec<Stage> {
    let desk = TestCluster::of(&shapes::scenario(scenario), SPEED);
    let looked = desk.look().await;
    let observed = looked.observed.clone();
    assert!(observed.blocking().is_empty(), "{:#?}", observed.blocking());
    let (prepared, steps) = desk.steps_for(looked).await;
    let mut stages = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let (world, now) = desk.practice.with(World::kept);
        let before = desk.state();
        let scribe = Arc::new(Scribe::default());
        let lines = desk.run_log().len();
        desk.practice.set_hook(Some(scribe.clone()));
        let one = std::slice::from_ref(step);
        let ran = desk.run_through(&prepared, one, Choice::Stop, Phase::WORKERS).await;
        desk.practice.set_hook(None);
        assert_eq!(ran.outcome, Outcome::Done, "{}: {}", step.id(), ran.why);
        desk.rest().await;
        stages.push(Stage {
            index,
            until: index,
            step: step.id().to_string(),
            cluster: prepared.cx.cluster.clone(),
            observed: observed.clone(),
            world: Mutex::new(world),
            now,
            before,
            after: desk.state(),
            // The mark of a complete procedure is no change of its last step.
            changes: scribe.changes().into_iter().filter(|change| !change.what.contains(".complete")).collect(),
            lines: desk.run_log().len() - lines,
        });
    }
    // A later step finishes the work of these, and a second run can do that sooner.
    for (first, last) in
        [("kube.start", "kube.node"), ("kubeadm.ready@master04", "kube.node"), ("leave.calico", "leave.calico-pods")]
    {
        let last = stages.iter().rposition(|s| s.step.starts_with(last));
        if let (Some(first), Some(last)) = (stages.iter().position(|s| s.step == first), last) {
            (stages[first].until, stages[first].after) = (last, stages[last].after.clone());
        }
    }
    stages
}

/// The walk of a scenario, made once.
fn walked(scenario: &str) -> &'static [Stage] {
    static WALKS: Mutex<BTreeMap<String, &OnceLock<Vec<Stage>>>> = Mutex::new(BTreeMap::new());
    let once = *WALKS.lock().unwrap().entry(scenario.to_owned()).or_insert_with(|| Box::leak(Box::default()));
    once.get_or_init(|| in_still_time(walk(scenario)))
}

/// One of this number of cases is in the sample of the release tier.
const SAMPLE: usize = 120;

/// The cases of a scenario, or every so manieth of them, on all processors; what went wrong, a paragraph a case.
fn cases_of(scenario: &str, strikes: &[Strike], each: usize, of: impl Fn(&Stage) -> bool) {
    let began = Instant::now();
    let stages = walked(scenario);
    let walked = began.elapsed();
    let only = std::env::var("BANISTER_MATRIX").ok();
    let name = |(stage, strike, at): &(&Stage, Strike, usize)| format!("{}: {strike:?} at {at}", stage.step);
    let mut cases = Vec::new();
    // Each fault begins elsewhere, so that together they strike at every operation.
    for (first, strike) in strikes.iter().enumerate() {
        let of_stage = |s| (0..strike.times(s)).map(move |at| (s, *strike, at));
        let all: Vec<_> = stages.iter().filter(|s| of(s)).flat_map(of_stage).collect();
        // A sample has each fault at least twice, if it can strike so often; that of the gate has it once.
        let most = if each > 1 { quick_or_full(1, usize::MAX) } else { usize::MAX };
        let each = each.min(all.len() / 2).max(1);
        let chosen: Vec<_> = all.into_iter().skip(first % each).step_by(each).collect();
        let from = if most < chosen.len() { first % chosen.len() } else { 0 };
        cases.extend(chosen.into_iter().skip(from).take(most));
    }
    // Of several words one has to be in it.
    cases.retain(|case| only.as_ref().is_none_or(|o| o.split(',').any(|word| name(case).contains(word))));
    assert!(!cases.is_empty() || only.is_some(), "{scenario} has no case");
    let next = AtomicUsize::new(0);
    let wrong = Mutex::new(Vec::new());
    let seen = Mutex::new(BTreeSet::new());
    let threads = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let &(stage, strike, at) = case;
                    match in_still_time(cases::case(stage, strike, at)) {
                        Ok(how) => {
                            seen.lock().unwrap().insert((strike, how));
                        }
                        Err(why) => {
                            println!("{}: {why}", name(case));
                            wrong.lock().unwrap().push(format!("{}: {why}", name(case)));
                        }
                    }
                }
            });
        }
    });
    let mut wrong = wrong.into_inner().unwrap();
    wrong.sort();
    println!(
        "{scenario}: {} steps, {} cases in {:?} (walked in {walked:?})",
        stages.len(),
        cases.len(),
        began.elapsed()
    );
    assert!(wrong.is_empty(), "{} of {} cases went wrong:\n{}", wrong.len(), cases.len(), wrong.join("\n"));
    // A fault that never occurs tests nothing. But a sample, or some of the steps, can miss the operations at which it would.
    let seen = seen.into_inner().unwrap();
    for strike in strikes.iter().filter(|_| only.is_none() && each == 1) {
        let ends: Vec<_> = seen.iter().filter(|(s, _)| s == strike).map(|(_, how)| *how).collect();
        assert!(
            ends.contains(&strike.expected()) || removals::is_harmless(scenario, *strike),
            "{strike:?} only ever ended as {ends:?}"
        );
    }
}

#[test]
#[ignore = "gate"]
fn whatever_happens_at_whichever_operation_the_next_run_ends_as_an_undisturbed_one() {
    cases_of("etcd-3.4", Strike::ALL, SAMPLE, |_| true);
}

#[test]
#[ignore = "on request: every fault at every operation"]
fn every_case() {
    cases_of("etcd-3.4", Strike::ALL, 1, |_| true);
}

/// Learners matter only in the etcd phase.
fn of_etcd(stage: &Stage) -> bool {
    stage.step.starts_with("backup.") || stage.step.starts_with("etcd.")
}

const WITHOUT_LEARNERS: [Strike; 8] = [
    Strike::KilledDuring,
    Strike::KilledFinishedAndTakenBack,
    Strike::Cut,
    Strike::Rebooted,
    Strike::OtherMemberStopped,
    Strike::TwoMembersStopped,
    Strike::TwoMembersStoppedAndUndone,
    Strike::NewLeader,
];

#[test]
#[ignore = "gate"]
fn without_learners_too() {
    cases_of("etcd-3.3", &WITHOUT_LEARNERS, SAMPLE, of_etcd);
}

#[test]
#[ignore = "on request: every fault at every operation"]
fn every_case_without_learners() {
    cases_of("etcd-3.3", &WITHOUT_LEARNERS, 1, of_etcd);
}
