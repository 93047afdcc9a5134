//! A cluster of three masters to break, and two machines from which to restore it.

use std::{
    collections::BTreeMap,
    future::pending,
    path::PathBuf,
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    app::{Home, Session},
    cluster::{Cluster, HostName},
    engine::{
        Confirmed, Event, Operator, Outcome,
        confirm::{Choice, ConfirmRequest, Failure},
        event::StepState,
        plan::PlanView,
        questions::Style,
    },
    inspect::{
        Finding,
        restore::{Overwrite, Request},
    },
    practice::{
        Fault, Practice, Scenario,
        hook::{Hook, Mutation, Reply},
        kube::objects::Store,
    },
    procedures::{Goal, Restore, Task},
    remote::{op::Owner, script::lock::Lock},
};
use serde_json::json;
use tokio::sync::{Notify, mpsc};

use super::referee::{self, Referee};
use crate::{
    practice::guard::jump_host::everything,
    support::{
        harness::{SPEED, TestCluster, differences},
        questions::assert_all_fit,
    },
};

/// kubeadm, hand-built, all components as units, and an etcd without learners.
pub const LAYOUTS: [&str; 4] = ["kubeadm", "etcd-3.4", "kubeasz", "etcd-3.3"];
pub const MASTERS: [&str; 3] = ["master01", "master02", "master03"];
pub const MAPS: &str = "/api/v1/namespaces/shop/configmaps";

/// As with `--no-tui`.
pub fn newest() -> Restore {
    Restore(Request { overwrite: Overwrite::Never, ..Request::default() })
}

pub fn from(snapshot: impl Into<PathBuf>) -> Restore {
    Restore(Request { snapshot: Some(snapshot.into()), ..newest().0 })
}

pub fn overwriting(restore: Restore) -> Restore {
    Restore(Request { overwrite: Overwrite::Always, ..restore.0 })
}

pub fn until(phase: &str, restore: Restore) -> Task {
    Task { goal: restore.into(), stop_after: Restore::PHASES.into_iter().find(|known| known.name == phase) }
}

/// The last operation that takes effect.
#[derive(Clone, Copy)]
pub enum Kill {
    AfterNumber(usize),
    After(&'static str),
}

impl Kill {
    fn is_due(self, operations: &[String]) -> bool {
        match self {
            Self::AfterNumber(number) => operations.len() > number,
            Self::After(words) => operations.iter().any(|operation| operation.contains(words)),
        }
    }
}

/// Someone else, who changes the objects after each operation with these words.
#[derive(Clone, Copy)]
pub struct Meddler {
    pub after: &'static str,
    pub change: fn(&mut Store),
}

pub struct Outage {
    pub desk: TestCluster,
    pub file: Arc<Cluster>,
    /// Name of the operator's machine.
    pub machine: &'static str,
    pub style: Style,
    /// For the next command.
    pub kill: Option<Kill>,
    /// For the next command.
    pub meddler: Option<Meddler>,
    pub has_referee: bool,
    /// Whether each run must leave the applications' data and budgets intact.
    pub spares_applications: bool,
    /// The time between the starts of two runs.
    pub pause: Duration,
    date: jiff::Timestamp,
}

pub struct Told {
    /// `None` if it was killed.
    pub outcome: Option<Outcome>,
    /// The findings, the last check, the failures and the ending.
    pub text: String,
    pub operations: Vec<String>,
    /// The words that the operator had to type.
    pub typed: Vec<String>,
    pub then: Option<Goal>,
    /// The kinds of the steps of this run, followed by those that it forecasts for the later stages.
    pub announced: Vec<&'static str>,
    pub later_steps: usize,
    /// The last plan of each kind of step.
    pub plans: BTreeMap<&'static str, Arc<PlanView>>,
}

impl Told {
    #[track_caller]
    pub fn says(&self, words: &str) -> &Self {
        assert!(self.text.contains(words), "{words:?} is missing in:\n{}", self.text);
        self
    }

    #[track_caller]
    pub fn ends(&self, outcome: Outcome) -> &Self {
        assert_eq!(self.outcome, Some(outcome), "{}", self.text);
        self
    }
}

impl Outage {
    pub fn new(layout: &str) -> Self {
        Self::with_empty_hosts(layout, 0)
    }

    pub fn with_empty_hosts(layout: &str, empty: usize) -> Self {
        println!("layout {layout}");
        let mut scenario = Scenario { keys: 20, ..Scenario::find(layout).unwrap() };
        let masters: Vec<_> = (1..=3 + empty)
            .map(|n| json!({ "name": format!("master0{n}"), "address": format!("10.10.33.{}", 36 + n) }))
            .collect();
        scenario.cluster["masters"] = serde_yaml::to_value(masters).unwrap();
        scenario.cluster["workers"].as_sequence_mut().unwrap().truncate(1);
        scenario.new = vec!["master04".into(), "master05".into()];
        scenario.hosts.clear();
        Self::of(&scenario)
    }

    pub fn of(scenario: &Scenario) -> Self {
        let mut desk = TestCluster::of(scenario, SPEED);
        // Each line of a run log is synced to its disk.
        desk.home = tempfile::tempdir_in("/dev/shm").unwrap_or(desk.home);
        let file = Arc::new((**desk.cluster()).clone().adding(|_| false));
        Self {
            desk,
            file,
            machine: "a",
            style: Style::Flags,
            kill: None,
            meddler: None,
            has_referee: true,
            spares_applications: true,
            pause: Duration::from_secs(1),
            date: jiff::Timestamp::from_second(jiff::Timestamp::now().as_second()).unwrap(),
        }
    }

    pub fn strike(&self, hosts: &[&str], fault: fn(String) -> Fault) {
        self.desk.practice.with(|world| {
            for host in hosts {
                fault((*host).into()).strike(world, &self.file);
            }
        });
    }

    pub fn fix(&self, hosts: &[&str], fault: fn(String) -> Fault) {
        for host in hosts {
            self.desk.practice.with(|world| fault((*host).into()).fix(world, &self.file));
        }
        self.desk.practice.pass(Duration::from_secs(30));
    }

    pub fn lose_two(&self) {
        self.strike(&MASTERS[1..], |host| Fault::HostDown { host });
    }

    pub fn lose_all_data(&self) {
        self.strike(&MASTERS, |host| Fault::DataLost { host });
    }

    pub fn objects<T>(&self, work: impl FnOnce(&mut Store) -> T) -> T {
        self.desk.practice.with(|world| {
            let id = referee::current(world).id;
            work(world.kube.stores.get_mut(&id).unwrap())
        })
    }

    pub fn write_map(&self, name: &str) {
        self.objects(|store| store.put(&format!("{MAPS}/{name}"), json!({ "metadata": { "name": name } }), 0, ""));
    }

    pub fn maps(&self) -> Vec<String> {
        self.objects(|store| {
            store.objects.keys().filter_map(|path| Some(path.strip_prefix(MAPS)?[1..].into())).collect()
        })
    }

    pub fn voters(&self) -> usize {
        self.desk.practice.with(|world| referee::current(world).voters().count())
    }

    pub fn snapshot(&self) -> Vec<u8> {
        self.desk.practice.with(|world| {
            let etcd = referee::current(world);
            etcd.database(etcd.leader.unwrap()).snapshot()
        })
    }

    /// Returns the value for `--snapshot`.
    pub fn save_on(&self, host: &str, bytes: Vec<u8>) -> String {
        let path = "/var/backups/etcd.db";
        self.desk.host(host, |host| {
            host.files.make_dirs("/var/backups".as_ref(), 0o700).unwrap();
            host.files.put(path.as_ref(), bytes.into(), 0o600, Owner::root()).unwrap();
        });
        format!("{host}:{path}")
    }

    pub fn save_here(&self, bytes: &[u8]) -> PathBuf {
        let path = self.desk.home.path().join("etcd.db");
        std::fs::write(&path, bytes).unwrap();
        path
    }

    pub fn session(&mut self) -> Session {
        self.date += self.pause;
        let dir = self.desk.home.path().join(self.machine);
        let home = Home { state: dir.join("state"), data: dir.join("data") };
        Session::simulated(self.file.clone(), self.desk.remote(), home, self.date)
    }

    /// Approves everything.
    pub async fn run(&mut self, task: Task) -> Told {
        let session = self.session();
        let start = Box::pin(session.start(&task, Box::pin(session.check()).await)).await;
        let line = |finding: &Finding| {
            format!("{:?} {} | {} | {}", finding.severity, finding.headline(), finding.why, finding.fix)
        };
        let mut lines: Vec<_> = start.checked.observed.findings.iter().map(line).collect();
        let Some(prepared) = start.prepared.map(Result::unwrap) else {
            return Told {
                outcome: Some(Outcome::Refused),
                text: lines.join("\n"),
                operations: Vec::new(),
                typed: Vec::new(),
                then: None,
                announced: Vec::new(),
                later_steps: 0,
                plans: BTreeMap::new(),
            };
        };
        let practice = &self.desk.practice;
        let may_end_quorum = matches!(&task.goal, Goal::Restore(restore) if restore.0.overwrite != Overwrite::Never);
        let attendant = Arc::new(Attendant {
            practice: practice.clone(),
            style: self.style,
            kill: self.kill.take(),
            meddler: self.meddler.take(),
            killed: Notify::new(),
            referee: self.has_referee.then(|| practice.with(|world| Referee::of(world, may_end_quorum)).into()),
            notes: Mutex::default(),
        });
        practice.set_hook(Some(attendant.clone()));
        let (events, mut sent) = mpsc::unbounded_channel();
        let mut engine = prepared.engine(attendant.clone(), events, Arc::default()).unwrap();
        let ending = tokio::select! {
            biased;
            () = attendant.killed.notified() => None,
            ending = Box::pin(engine.run(&prepared.steps)) => Some(ending),
        };
        drop(engine);
        practice.set_hook(None);
        self.desk.rest().await;
        self.desk.lapse();
        if self.spares_applications {
            self.desk.assert_applications_survive();
        }
        let notes = std::mem::take(&mut *attendant.notes.lock().unwrap());
        assert_eq!(notes.wrong, [""; 0]);
        if self.style != Style::Flags {
            lines.extend(assert_all_fit(&prepared, &notes.questions));
        }
        let mut plans = BTreeMap::new();
        while let Ok(event) = sent.try_recv() {
            match event {
                Event::Preview(id, plan) => plans.extend([(id.kind, plan)]),
                Event::State(id, StepState::AlreadyDone(seen)) if id.kind == "verify.final" => lines.push(seen),
                Event::Remark(_, remark) => lines.extend(remark.task().map(str::to_owned)),
                Event::Verified(id, results) if id.kind == "change.finish" => lines.extend(results),
                _ => {}
            }
        }
        lines.extend(notes.failures);
        lines.extend(ending.iter().map(|ending| ending.why.clone()));
        let later = prepared.forecast.stages.iter().flat_map(|stage| &stage.steps).map(|step| step.info.id.kind);
        Told {
            announced: prepared.steps.iter().map(|step| step.about().kind).chain(later).collect(),
            later_steps: prepared.later_steps(),
            plans,
            outcome: ending.map(|ending| ending.outcome),
            text: lines.join("\n"),
            operations: notes.operations,
            typed: notes.questions.into_iter().filter_map(|question| question.type_this).collect(),
            then: prepared.then,
        }
    }

    /// Runs all rounds, and returns the last one with the operations of all.
    pub async fn run_all(&mut self, goal: impl Into<Goal>) -> Told {
        let mut goal = goal.into();
        let mut operations = Vec::new();
        loop {
            let mut told = Box::pin(self.run(Task::whole(goal))).await;
            operations.append(&mut told.operations);
            match told.then.clone().filter(|_| told.outcome == Some(Outcome::Done)) {
                Some(next) => goal = next,
                None => return Told { operations, ..told },
            }
        }
    }

    /// The cluster must work afterwards.
    pub async fn finish(&mut self, goal: impl Into<Goal>) -> Told {
        let told = self.run(Task::whole(goal)).await;
        told.ends(Outcome::Done);
        assert_eq!(self.desk.practice.with(|world| referee::flaw(world)), None);
        told
    }

    /// No file and no process may change.
    pub async fn run_in_vain(&mut self, goal: impl Into<Goal>) -> Told {
        let before = everything(&self.desk.practice);
        let processes = self.processes();
        let told = self.run(Task::whole(goal)).await;
        assert_eq!(differences(&before, &everything(&self.desk.practice)), [""; 0], "{}", told.text);
        assert_eq!(processes, self.processes());
        told
    }

    pub async fn assert_blocked(&mut self, goal: impl Into<Goal>, reason: &str) {
        self.run_in_vain(goal).await.ends(Outcome::Refused).says(reason);
    }

    /// Of etcd and the control plane.
    pub fn processes(&self) -> Vec<(HostName, u32)> {
        self.desk.practice.with(|world| {
            let etcd = world.etcd.processes.iter().map(|one| (one.host.clone(), one.pid));
            etcd.chain(world.kube.processes.iter().map(|one| (one.host.clone(), one.pid))).collect()
        })
    }
}

#[derive(Default)]
struct Notes {
    operations: Vec<String>,
    questions: Vec<ConfirmRequest>,
    failures: Vec<String>,
    wrong: Vec<String>,
}

struct Attendant {
    practice: Practice,
    style: Style,
    kill: Option<Kill>,
    meddler: Option<Meddler>,
    killed: Notify,
    referee: Option<Mutex<Referee>>,
    notes: Mutex<Notes>,
}

impl Attendant {
    async fn end_if_killed(&self) {
        if self.kill.is_some_and(|kill| kill.is_due(&self.notes.lock().unwrap().operations)) {
            self.killed.notify_one();
            pending::<()>().await;
        }
    }
}

#[async_trait]
impl Hook for Attendant {
    async fn before(&self, _: &Mutation) {
        self.end_if_killed().await;
    }

    async fn after(&self, change: &Mutation) -> Reply {
        let operation = format!("{}: {}", change.host, change.what);
        if let Some(meddler) = self.meddler.filter(|meddler| operation.contains(meddler.after)) {
            self.practice.with(|world| world.kube.stores.values_mut().for_each(meddler.change));
        }
        let wrong = self.practice.with(|world| self.referee.as_ref()?.lock().unwrap().look(world));
        self.notes.lock().unwrap().wrong.extend(wrong.map(|wrong| format!("{operation}: {wrong}")));
        self.notes.lock().unwrap().operations.push(operation);
        self.end_if_killed().await;
        Reply::Given
    }
}

#[async_trait]
impl Operator for Attendant {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        self.notes.lock().unwrap().questions.push(request.clone());
        Confirmed::by_operator(&request, request.type_this.as_deref().unwrap_or_default())
    }

    fn style(&self) -> Style {
        self.style
    }

    async fn failed(&self, failure: Failure) -> Choice {
        self.notes
            .lock()
            .unwrap()
            .failures
            .push(format!("{}: {} {:?} {}", failure.step, failure.error, failure.output, failure.left));
        Choice::Stop
    }

    async fn take_over(&self, _: Lock) -> bool {
        true
    }
}
