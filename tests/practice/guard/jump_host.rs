//! An operator's machine with its own run logs, which gives commands through the program's own session.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicI64, Ordering},
    },
};

use async_trait::async_trait;
use banister::{
    app::{Home, Session},
    engine::{
        Confirmed, Ending, Operator, PlanView, Risk,
        confirm::{Choice, ConfirmRequest, Failure},
        questions::Style,
    },
    practice::{Options, Practice, Scenario, build, files::sha256},
    procedures::Goal,
    procedures::Task,
    procedures::Undo,
    remote::script::lock::Lock,
};
use tempfile::TempDir;
use tokio::sync::mpsc;

use crate::support::harness::{Ran, SPEED};

/// Makes each command later than the one before, so that their run logs and backups have other names.
static SECONDS: AtomicI64 = AtomicI64::new(0);

#[derive(Clone, Copy)]
pub enum Kind {
    HandBuilt,
    Kubeadm,
}

/// A cluster `prod` with masters at `NET.1` and the following addresses. The last one is new if `adds`.
pub fn cluster(kind: Kind, net: &str, masters: u8, adds: bool) -> Practice {
    let list: Vec<_> = (1..=masters).map(|n| format!("{{ name: master0{n}, address: {net}.{n} }}")).collect();
    let list = list.join(", ");
    let new = if adds { format!("master0{masters}") } else { String::new() };
    let kind = match kind {
        Kind::HandBuilt => format!("etcd: 3.4.23\nhosts: {{ master0{masters}: {{ firewalld: {adds} }} }}"),
        Kind::Kubeadm => "etcd: 3.6.15\nlayout: static-pods".to_owned(),
    };
    let text = format!(
        "about: x\n{kind}\nkeys: 4\nnew: [{new}]\n\
         cluster: {{ cluster: prod, masters: [{list}], workers: [{{ name: node01, address: {net}.51 }}] }}"
    );
    build(&Scenario::parse("x", &text).unwrap(), Options { speed: SPEED, ..Options::default() }).unwrap()
}

/// The checksum of each file on each host, without the cluster lock, and the members of etcd.
pub fn everything(practice: &Practice) -> BTreeMap<String, String> {
    practice.with(|world| {
        let mut state = BTreeMap::new();
        for (name, host) in &world.hosts {
            for (path, entry) in host.files.below("/".as_ref()).filter(|(path, _)| !path.starts_with("/run")) {
                state.insert(format!("{name}:{}", path.display()), sha256(entry).unwrap_or_default());
            }
        }
        let members = world.etcd.clusters.values().flat_map(|cluster| cluster.members.values());
        state.extend(members.map(|member| (format!("member {}", member.name), member.id.to_string())));
        state
    })
}

/// Approves the steps up to a risk, and keeps the plans that it was shown.
pub struct Approver {
    pub style: Style,
    pub up_to: Risk,
    /// The step at which it stops anyway.
    pub stops_at: Option<&'static str>,
    pub shown: Mutex<Vec<Arc<PlanView>>>,
}

impl Approver {
    pub fn flags(up_to: Risk) -> Self {
        Self { style: Style::Flags, up_to, stops_at: None, shown: Mutex::default() }
    }
}

#[async_trait]
impl Operator for Approver {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        self.shown.lock().unwrap().push(request.plan.clone());
        Confirmed::by_flag(self.up_to, &request.step, request.risk).filter(|_| self.stops_at != Some(request.step.kind))
    }

    fn style(&self) -> Style {
        self.style
    }

    async fn failed(&self, _: Failure) -> Choice {
        Choice::Stop
    }

    async fn take_over(&self, _: Lock) -> bool {
        true
    }
}

pub struct JumpHost {
    home: TempDir,
    shares_logs: bool,
}

impl JumpHost {
    pub fn new() -> Self {
        Self { home: tempfile::tempdir().unwrap(), shares_logs: true }
    }

    /// One whose run logs do not reach the masters, as with an earlier release.
    pub fn unshared() -> Self {
        Self { shares_logs: false, ..Self::new() }
    }

    pub fn run_logs(&self) -> Vec<PathBuf> {
        std::fs::read_dir(self.home.path().join("state/prod")).unwrap().map(|entry| entry.unwrap().path()).collect()
    }

    /// Approves everything.
    pub async fn run(&self, practice: &Practice, goal: impl Into<Goal>) -> Ran {
        self.run_with(practice, goal, Arc::new(Approver::flags(Risk::Quorum))).await
    }

    pub async fn run_with(&self, practice: &Practice, goal: impl Into<Goal>, operator: Arc<Approver>) -> Ran {
        let home = Home { state: self.home.path().join("state"), data: self.home.path().join("data") };
        let date = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(SECONDS.fetch_add(1, Ordering::Relaxed));
        let session = Session::simulated(practice.cluster.clone(), Arc::new(practice.clone()), home, date);
        let task = Task::whole(goal);
        let checked = task.goal.judge(session.check().await);
        assert_eq!(checked.observed.blocking(), []);
        let (sender, mut arriving) = mpsc::unbounded_channel();
        let prepared = session.prepare(&task, &checked).await.unwrap();
        let mut engine = prepared.engine(operator, sender, Arc::default()).unwrap();
        let histories =
            practice.with(|world| world.hosts.values().map(|host| host.history.clone()).collect::<Vec<_>>());
        let Ending { outcome, why } = Box::pin(engine.run(&prepared.steps)).await;
        if !self.shares_logs {
            practice.with(|world| world.hosts.values_mut().zip(histories).for_each(|(host, old)| host.history = old));
        }
        Ran { outcome, why, events: std::iter::from_fn(|| arriving.try_recv().ok()).collect() }
    }

    /// Runs an undo that must be blocked for this reason, and must change nothing.
    pub async fn assert_undo_is_blocked(&self, practice: &Practice, reason: &str) {
        let before = everything(practice);
        let ran = self.run(practice, Undo).await;
        assert_eq!(ran.outcome.code(), 4, "{}", ran.why);
        assert!(format!("{:?}", ran.events).contains(reason), "{reason} is missing in {:#?}", ran.events.last());
        assert_eq!(crate::support::harness::differences(&before, &everything(practice)), [""; 0]);
    }
}
