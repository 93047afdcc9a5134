//! For every command on every scenario, the real run does what its dry run has announced, and the advice works.

use std::{sync::Arc, time::Duration};

use banister::{
    app::{Home, Session},
    change::settings::Preset,
    cluster::{
        Node, Role,
        file::{self, Edit},
    },
    engine::{
        Ending, Event, Outcome, Remark,
        confirm::Choice,
        questions::{Ahead, foresee},
    },
    inspect::{Checked, show::Detail},
    practice::{Options, Practice, Scenario, build, take_out_of_balancer},
    procedures::{
        Adopt, BackUp, Circumstances, Conclusion, Defrag, Encrypt, Extend, Goal, Masters, Prepared, Reboot, Renew,
        Repair, Restore, Rotate, Sans, Tally, Task, Undo, UndoState, Upgrade,
    },
    steps::{encryption::Wanted, settings::adopt::Disputes},
    ui::{Theme, plain},
};
use tempfile::TempDir;
use tokio::sync::mpsc;

use super::{
    matrix::in_still_time,
    settings::{preset, set},
    stories::{
        advice::{dead_end, dead_end_of_result},
        agreement::{Announced, Executed, refusal},
    },
};
use crate::support::{
    fixtures::{join, seat},
    harness::{Agreeable, SPEED},
    look::{draw, text},
    sample::quick_or_full,
};

const COMMANDS: &str = "apply,add,remove,replace,renew,renew --all,repair,restore,backup,defrag,san,ca extend,ca rotate,undo,\
     config set,config set --preset,config adopt,encryption enable,encryption rotate,reboot,upgrade,recover";

/// The pairs of the gate: each scenario with its commands.
const SAMPLE: [(&str, &str); 20] = [
    ("full-etcd", "renew --all,defrag,repair,san,backup,apply,config set"),
    ("dead-master", "renew --all,apply,repair,backup,defrag,ca rotate"),
    ("dead-endpoint", "renew"),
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
    ("manual-edits", "config set,config set --preset,config adopt"),
    ("plain-secrets", "encryption enable,encryption rotate"),
    ("old-key", "encryption rotate,encryption enable"),
    ("reboot", "reboot"),
    ("upgrade", "upgrade"),
    ("deleted-namespace", "recover"),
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
        "config set" => set("apiserver.event-ttl=2h kubelet.maxPods=200").into(),
        "config set --preset" => preset(Preset::Audit, "").into(),
        "config adopt" => Adopt(Disputes::PerHost).into(),
        "encryption enable" => Encrypt(Wanted::Enable).into(),
        "encryption rotate" => Encrypt(Wanted::Rotate).into(),
        "reboot" => Reboot::default().into(),
        "upgrade" => Upgrade::default().into(),
        "recover" => super::recover::shop().into(),
        "undo" => Undo.into(),
        _ => panic!("unknown command {command}"),
    }
}

/// A scenario as a command gets it, with the operator's machine.
struct Site {
    practice: Practice,
    home: TempDir,
    commands: u64,
    /// The result of the last command.
    conclusion: Conclusion,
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
        Some(Self { practice, home: tempfile::tempdir().unwrap(), commands: 0, conclusion: Conclusion::default() })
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
        let mut tally = Tally::default();
        loop {
            let (session, checked) = self.check().await;
            if first.is_none() {
                goal = session.instead(&goal, &checked).unwrap_or(goal);
            }
            let task = Task::whole(goal);
            let announced = Box::pin(Announced::of(&session, &task, checked.clone())).await;
            let expected = *first.get_or_insert(announced.prospect.outcome());
            if announced.prospect.outcome() == Outcome::Failed {
                wrong.push(format!("the dry run fails instead of naming a blocker: {:?}", announced.prospect));
            }
            let start = Box::pin(session.start(&task, checked.clone())).await;
            wrong.extend(Box::pin(dead_end(&session, &checked, &start.checked.observed.blocking())).await);
            let mut executed = Executed::default();
            let (ending, then) = if let Some(ending) = refusal(&start) {
                tally.block(&start.checked.observed.blocking());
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
                    tally.observe(&event);
                }
                (ending, prepared.then.clone())
            };
            wrong.extend(announced.disagreements(&executed, &ending, then.is_none()));
            let Ending { outcome, why } = ending;
            let Some(next) = then.filter(|_| outcome == Outcome::Done) else {
                if outcome != expected {
                    wrong.push(format!("the dry run ended as {expected:?}, but the command as {outcome:?}: {why}"));
                }
                let cluster = &start.checked.cluster;
                let end = Circumstances { task: &task, outcome, cluster, observed: None, undo: UndoState::Simulated };
                self.conclusion = tally.conclude(&end);
                wrong.extend(Box::pin(self.dead_end_of_result()).await);
                return wrong;
            };
            tally.end_stage(&task.goal, &start.checked.cluster, &next);
            goal = next;
        }
    }

    async fn dead_end_of_result(&mut self) -> Option<String> {
        let mut sentences = self.conclusion.to_do.clone();
        sentences.extend(self.conclusion.rollback.iter().flat_map(|one| &one.command).map(|line| format!("`{line}`")));
        sentences.retain(|sentence| sentence.contains("`banister "));
        if sentences.is_empty() {
            return None;
        }
        let (session, checked) = self.check().await;
        Box::pin(dead_end_of_result(&session, &checked, &sentences)).await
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

async fn prepare(name: &str, command: &str, workers: Option<usize>) -> (Site, Prepared) {
    let mut site = Site::new(name, command, workers).unwrap();
    let (session, checked) = site.check().await;
    let start = Box::pin(session.start(&Task::whole(goal(command)), checked)).await;
    (site, start.prepared.unwrap().unwrap())
}

/// The text of a dry run in brief, and the number of voters after each quorum change in it.
fn planned(name: &str, command: &str, workers: Option<usize>) -> (Vec<String>, Vec<usize>) {
    in_still_time(Box::pin(async {
        let (_site, prepared) = prepare(name, command, workers).await;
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
    for (name, command) in [("leaked-key", "ca rotate"), ("reboot", "reboot"), ("upgrade", "upgrade")] {
        let [few, many] = [4, 40].map(|workers| planned(name, command, Some(workers)).0);
        assert!(many.len() < 300 && many.len() <= few.len() + 10, "{} lines, then {many:#?}", few.len());
    }
}

#[test]
#[ignore = "gate"]
fn a_plan_names_its_conditions() {
    for (name, command) in
        [("kubeadm", "replace"), ("etcd-3.4", "replace"), ("new-name", "san"), ("all-expired", "renew")]
    {
        let text = in_still_time(Box::pin(async {
            let steps = foresee(&prepare(name, command, None).await.1.steps, &|_| ()).await;
            [Detail::Brief, Detail::Full].map(|detail| plain::steps(&steps, detail).join("\n")).concat()
        }));
        let vague: Vec<_> =
            text.lines().filter(|line| line.contains("if needed") || line.contains("one or two")).collect();
        assert!(text.contains("--- undo") && vague.is_empty(), "{command} on {name}: {vague:#?}");
    }
}

#[test]
#[ignore = "gate"]
fn an_estimate_grows_with_the_workers() {
    let [few, many] = [2, 40].map(|workers| {
        in_still_time(Box::pin(async move {
            let (_site, prepared) = prepare("leaked-key", "ca rotate", Some(workers)).await;
            let steps = foresee(&prepared.steps, &|_| ()).await;
            let files = steps.iter().find_map(|step| match &step.ahead {
                Ahead::Planned(plan) if step.info.id.kind == "change.files" => Some(plan.expected),
                _ => None,
            });
            (files.unwrap(), prepared.forecast.expected())
        }))
    });
    assert!(many.0 > few.0 && many.1 > few.1 * 3 / 2, "{few:?}, then {many:?}");
}

#[test]
#[ignore = "gate"]
fn all_tasks_of_a_rotation_are_visible_without_scrolling() {
    let tasks = in_still_time(Box::pin(async {
        let mut site = Site::new("leaked-key", "ca rotate", None).unwrap();
        assert_eq!(Box::pin(site.compare(goal("ca rotate"))).await, [""; 0]);
        site.conclusion.to_do
    }));
    let mut seat = seat("running", (80, 24), Theme::default());
    for task in &tasks {
        seat.event(Event::Remark(join(), Remark::Task(task.clone())));
    }
    seat.event(Event::Finished(Outcome::Done, "22 of 22 steps ran".into()));
    let page = text(&draw(&seat.model, (80, 24)));
    let letters = |text: &str| text.replace(|c: char| !c.is_alphanumeric(), "");
    assert!(tasks.len() > 5 && tasks.iter().all(|task| letters(&page).contains(&letters(task))), "{tasks:#?}\n{page}");
}
