//! For every command on every scenario, the real run does what its dry run has announced, and the advice works.

use std::{sync::Arc, time::Duration};

use banister::{
    app::{Home, Session},
    cluster::{
        Node, Role,
        file::{self, Edit},
    },
    engine::{
        Ending, Outcome,
        confirm::Choice,
        questions::{Ahead, foresee},
    },
    inspect::{Checked, show::Detail},
    practice::{Options, Practice, Scenario, build, take_out_of_balancer},
    procedures::{BackUp, Defrag, Extend, Goal, Masters, Renew, Repair, Restore, Rotate, Sans, Task, Undo},
    ui::plain,
};
use tempfile::TempDir;
use tokio::sync::mpsc;

use super::{
    matrix::in_still_time,
    stories::{
        advice::dead_end,
        agreement::{Announced, Executed, refusal},
    },
};
use crate::support::{
    harness::{Agreeable, SPEED},
    sample::quick_or_full,
};

const COMMANDS: &str =
    "apply,add,remove,replace,renew,renew --all,repair,restore,backup,defrag,san,ca extend,ca rotate,undo";

/// The pairs of the gate: each scenario with its commands.
const SAMPLE: [(&str, &str); 13] = [
    ("full-etcd", "renew --all,defrag,repair,san,backup,apply"),
    ("dead-master", "renew --all,apply,repair,backup,defrag,ca rotate"),
    ("lost-quorum", "renew --all,renew,restore,repair,backup,apply"),
    ("etcd-3.4", "replace,restore"),
    ("kubeasz", "apply"),
    ("kubeadm", "add,remove,replace,undo,renew"),
    ("all-expired", "renew,repair,san,backup"),
    ("no-backup", "backup,renew --all,repair"),
    ("new-name", "san"),
    ("new-addresses", "repair,renew"),
    ("ca-expiring", "ca extend"),
    ("leaked-key", "ca rotate"),
    ("external-etcd", "defrag"),
];

/// The number of tests that share the pairs.
const PARTS: usize = 4;

fn goal(command: &str) -> Goal {
    match command {
        "apply" | "add" | "remove" | "replace" => Masters.into(),
        "renew" => Renew::default().into(),
        "renew --all" => Renew::ALL.into(),
        "repair" => Repair::default().into(),
        "restore" => Restore::default().into(),
        "backup" => BackUp::default().into(),
        "defrag" => Defrag { watch_seconds: 3, ..Defrag::default() }.into(),
        "san" => Sans::of(vec!["k8s.example.com".parse().unwrap()], false).into(),
        "ca extend" => Extend::default().into(),
        "ca rotate" => Rotate::default().into(),
        "undo" => Undo.into(),
        _ => panic!("unknown command {command}"),
    }
}

/// A scenario as a command gets it, with the operator's machine.
struct Site {
    practice: Practice,
    home: TempDir,
    commands: u64,
}

impl Site {
    /// `None` if the command line would be invalid, such as `add` without a new host.
    fn new(name: &str, command: &str, workers: Option<usize>) -> Option<Self> {
        let mut scenario = Scenario::find(name).unwrap();
        let edits = ["add", "remove", "replace"].contains(&command);
        if scenario.is_otherwise_healthy && !edits && !["apply", "undo"].contains(&command) {
            scenario = scenario.unchanged();
        }
        let mut practice = build(&scenario, Options { speed: SPEED, workers, ..Options::default() }).unwrap();
        if edits {
            let cluster = Arc::make_mut(&mut practice.cluster);
            let all = std::mem::take(&mut cluster.masters);
            let (new, old): (Vec<_>, Vec<_>) =
                all.all().partition(|node| scenario.new.iter().any(|new| new == node.name.as_str()));
            let mut edit = Edit::default();
            if command != "remove" {
                edit.add.push(new.first().map(|node| (node.name.clone(), node.address))?);
            }
            if command != "add" {
                edit.remove.push(old.last()?.name.clone());
            }
            cluster.masters.keep = old.into_iter().map(|node| Node { role: Role::Existing, ..node.clone() }).collect();
            cluster.masters = file::parse(&edit.apply(&file::write(cluster))?, &cluster.path, None).ok()?.masters;
        }
        Some(Self { practice, home: tempfile::tempdir().unwrap(), commands: 0 })
    }

    /// Each session has another time, because the time names the run log.
    async fn check(&mut self) -> (Session, Checked) {
        self.commands += 1;
        let home = Home { state: self.home.path().join("state"), data: self.home.path().join("data") };
        let date = jiff::Timestamp::now() + Duration::from_secs(self.commands);
        let session = Session::simulated(self.practice.cluster.clone(), Arc::new(self.practice.clone()), home, date);
        let checked = Box::pin(session.check()).await;
        (session, checked)
    }

    /// Runs all stages of a command, each after its dry run. Returns what is wrong.
    async fn compare(&mut self, mut goal: Goal) -> Vec<String> {
        let mut wrong = Vec::new();
        let mut first = None;
        loop {
            let (session, checked) = self.check().await;
            if first.is_none() {
                goal = session.instead(&goal, &checked).unwrap_or(goal);
            }
            let task = Task::whole(goal);
            let announced = Box::pin(Announced::of(&session, &task, checked.clone())).await;
            let expected = *first.get_or_insert(announced.prospect.outcome());
            let start = Box::pin(session.start(&task, checked.clone())).await;
            wrong.extend(Box::pin(dead_end(&session, &checked, &start.checked.observed.blocking())).await);
            let mut executed = Executed::default();
            let (ending, then) = if let Some(ending) = refusal(&start) {
                (ending, None)
            } else {
                let prepared = start.prepared.unwrap().unwrap();
                self.practice.with(|world| take_out_of_balancer(world, &prepared.cx.cluster));
                let (events, mut arriving) = mpsc::unbounded_channel();
                let operator = Arc::new(Agreeable::choosing(&[Choice::Stop]));
                let mut engine = prepared.engine(operator, events, Arc::default()).unwrap();
                let ending = Box::pin(engine.run(&prepared.steps)).await;
                while let Ok(event) = arriving.try_recv() {
                    executed.note(&event);
                }
                (ending, prepared.then.clone())
            };
            wrong.extend(announced.disagreements(&executed, &ending, then.is_none()));
            let Ending { outcome, why } = ending;
            let Some(next) = then.filter(|_| outcome == Outcome::Done) else {
                if outcome != expected {
                    wrong.push(format!("the dry run ended as {expected:?}, but the command as {outcome:?}: {why}"));
                }
                return wrong;
            };
            goal = next;
        }
    }
}

fn assert_agreement(part: usize) {
    let lists = quick_or_full(SAMPLE.to_vec(), Scenario::names().map(|name| (name, COMMANDS)).collect());
    let pairs = lists.into_iter().flat_map(|(name, commands)| commands.split(',').map(move |command| (name, command)));
    let mut all = Vec::new();
    for (name, command) in pairs.skip(part).step_by(PARTS) {
        let wrong = in_still_time(Box::pin(async {
            let Some(mut site) = Site::new(name, command, None) else { return Vec::new() };
            if command == "undo" {
                // It rolls back the scenario's own change, which has a pair of its own.
                Box::pin(site.compare(Masters.into())).await;
            }
            Box::pin(site.compare(goal(command))).await
        }));
        all.extend(wrong.into_iter().map(|what| format!("{command} on {name}: {what}")));
    }
    assert!(all.is_empty(), "{}", all.join("\n"));
}

#[test]
#[ignore = "gate"]
fn the_dry_run_and_the_real_run_agree_part_1() {
    assert_agreement(0);
}

#[test]
#[ignore = "gate"]
fn the_dry_run_and_the_real_run_agree_part_2() {
    assert_agreement(1);
}

#[test]
#[ignore = "gate"]
fn the_dry_run_and_the_real_run_agree_part_3() {
    assert_agreement(2);
}

#[test]
#[ignore = "gate"]
fn the_dry_run_and_the_real_run_agree_part_4() {
    assert_agreement(3);
}

/// The text of a dry run in brief, and the number of voters after each quorum change in it.
fn planned(name: &str, command: &str, workers: Option<usize>) -> (Vec<String>, Vec<usize>) {
    in_still_time(Box::pin(async {
        let mut site = Site::new(name, command, workers).unwrap();
        let (session, checked) = site.check().await;
        let prepared = Box::pin(session.start(&Task::whole(goal(command)), checked)).await.prepared.unwrap().unwrap();
        let steps = foresee(&prepared.steps, &|_| ()).await;
        let changes =
            steps.iter().filter_map(|step| if let Ahead::Planned(plan) = &step.ahead { plan.quorum } else { None });
        let voters =
            changes.filter(|change| change.before.total != change.after.total).map(|change| change.after.total);
        (plain::steps(&steps, Detail::Brief), voters.collect())
    }))
}

#[test]
#[ignore = "gate"]
fn the_plan_of_a_replacement_counts_the_master_that_joins_first() {
    let (lines, voters) = planned("kubeadm", "replace", None);
    assert_eq!(voters, [4, 3], "{lines:#?}");
    assert!(!lines.concat().contains("two voters"), "{lines:#?}");
    let (lines, voters) = planned("kubeadm", "remove", None);
    assert!(voters == [2] && lines.concat().contains("two voters") && lines.len() < 200, "{lines:#?}");
}

#[test]
#[ignore = "gate"]
fn the_text_of_a_plan_does_not_grow_with_the_workers() {
    let [few, many] = [4, 40].map(|workers| planned("leaked-key", "ca rotate", Some(workers)).0);
    assert!(many.len() < 300 && many.len() <= few.len() + 10, "{} lines, then {many:#?}", few.len());
}
