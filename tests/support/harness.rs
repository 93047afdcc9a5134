//! Does in tests what a session of the program does: check the cluster, add masters, undo.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    cluster::{Cluster, HostName},
    engine::{
        Confirmed, Ending, Engine, Event, Operator, Phase, PhasedStep, Risk, RunLog,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
        phase::up_to,
        run_log::{Line, LogSink, Record},
    },
    inspect::{Checked, Finding, check},
    pki::CertInfo,
    practice::{
        Options, Practice, Scenario, build,
        files::{Kind, sha256},
        kube::applications,
        world::World,
    },
    procedures::{self, Examination, Goal, Masters, Prepared, Renew, RunLogs, Task, Undo, Workplace},
    remote::{
        Reader, SharedRemote,
        etcd::{EtcdLook, Membership},
        script::lock,
    },
};
use base64::Engine as _;
use tempfile::TempDir;
use tokio::sync::mpsc;

/// Practice time in tests: seconds pass in milliseconds.
pub const SPEED: u32 = 1000;

/// Last phase in the tests of etcd. Only some tests and the fault matrix run all phases.
pub const LAST: Phase = Phase::ETCD;

pub const RENEWAL_DATE: &str = "2026-12-22T10:00:00Z";

/// A practice cluster with an operator's machine beside it.
pub struct TestCluster {
    pub practice: Practice,
    pub home: TempDir,
    pub paper: Paper,
    /// Whether a stale lock is taken over.
    pub take_over: Mutex<bool>,
    /// How many times a step that fails is retried first, whatever is chosen then.
    pub retries: AtomicUsize,
    /// How much later than now it is.
    pub later: Mutex<Duration>,
}

/// Run logs in memory, with space for this number of further lines.
#[derive(Debug, Clone)]
pub struct Paper {
    pub lines: Arc<Mutex<Vec<Line>>>,
    pub room: Arc<AtomicUsize>,
}

impl LogSink for Paper {
    fn append(&mut self, line: &[u8]) -> std::io::Result<()> {
        let left = self.room.fetch_update(Ordering::SeqCst, Ordering::SeqCst, |r| r.checked_sub(1));
        left.map_err(|_| std::io::Error::from(std::io::ErrorKind::StorageFull))?;
        self.lines
            .lock()
            .unwrap()
            .extend(serde_json::Deserializer::from_slice(line).into_iter::<Line>().map(Result::unwrap));
        Ok(())
    }
}

fn each_run(lines: &[Line]) -> impl Iterator<Item = &[Line]> {
    lines.chunk_by(|_, next| !matches!(next.record, Record::Run { .. }))
}

impl RunLogs for Paper {
    fn names(&self) -> Result<Vec<PathBuf>, String> {
        let count = each_run(&self.lines.lock().unwrap()).count();
        Ok((0..count).map(|index| index.to_string().into()).collect())
    }

    fn read(&self, name: &Path) -> Result<Vec<Line>, String> {
        let index = name.to_string_lossy().parse().unwrap();
        Ok(each_run(&self.lines.lock().unwrap()).nth(index).unwrap().to_vec())
    }

    fn create(&self, name: &str) -> Result<RunLog, String> {
        Ok(RunLog::on(Box::new(self.clone()), Path::new(name)))
    }
}

/// How a run ended, and what it said.
pub struct Ran {
    pub outcome: Outcome,
    pub why: String,
    pub events: Vec<Event>,
}

impl Ran {
    /// The steps that did something.
    pub fn done(&self) -> Vec<String> {
        let verified = self.events.iter().filter_map(|e| match e {
            Event::Verified(id, _) => Some(id.to_string()),
            _ => None,
        });
        verified.collect()
    }

    /// Every failure that was shown.
    pub fn failures(&self) -> Vec<&Failure> {
        self.events.iter().filter_map(|e| if let Event::Failed(f) = e { Some(f) } else { None }).collect()
    }
}

/// Approves everything. When a step fails, it picks the next of its choices, and repeats the last one.
pub struct Agreeable {
    choices: Mutex<Vec<Choice>>,
    take_over: bool,
}

impl Agreeable {
    pub fn choosing(choices: &[Choice]) -> Self {
        Self { choices: Mutex::new(choices.iter().rev().copied().collect()), take_over: true }
    }
}

#[async_trait]
impl Operator for Agreeable {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        Confirmed::by_flag(Risk::Quorum, &request.step, request.risk)
    }

    async fn failed(&self, _: Failure) -> Choice {
        let mut left = self.choices.lock().unwrap();
        if left.len() > 1 { left.pop().unwrap() } else { left[0] }
    }

    async fn take_over(&self, _: lock::Lock) -> bool {
        self.take_over
    }
}

/// A scenario without its faults, its new hosts, its removals and its new endpoint.
pub fn unchanged(name: &str) -> Scenario {
    Scenario::find(name).unwrap().unchanged()
}

impl TestCluster {
    /// The healthy cluster of a scenario; see [`unchanged`].
    pub fn unchanged(scenario: &str) -> Self {
        Self::of(&unchanged(scenario), SPEED)
    }

    /// A scenario of the program.
    pub fn new(scenario: &str) -> Self {
        Self::of(&Scenario::find(scenario).unwrap(), SPEED)
    }

    /// It runs the applications, whatever the scenario says.
    pub fn of(scenario: &Scenario, speed: u32) -> Self {
        let scenario = Scenario { applications: true, ..scenario.clone() };
        let practice = build(&scenario, Options { speed, ..Options::default() }).unwrap();
        Self::at(practice)
    }

    pub fn at(practice: Practice) -> Self {
        let paper = Paper { lines: Arc::default(), room: Arc::new(AtomicUsize::new(usize::MAX)) };
        Self {
            practice,
            home: tempfile::tempdir().unwrap(),
            paper,
            take_over: Mutex::new(true),
            retries: AtomicUsize::new(0),
            later: Mutex::default(),
        }
    }

    pub fn cluster(&self) -> &Arc<Cluster> {
        &self.practice.cluster
    }

    pub fn remote(&self) -> SharedRemote {
        Arc::new(self.practice.clone())
    }

    pub fn reader(&self) -> Reader {
        Reader::new(self.remote())
    }

    /// Client for etcd's API, or the reason why there is none.
    pub async fn etcd(&self) -> Result<EtcdLook, String> {
        let checked = self.look().await;
        checked.etcd.ok_or_else(|| checked.observed.etcd.clone().unwrap_err())
    }

    pub async fn look(&self) -> Checked {
        check(self.cluster(), &self.reader()).await
    }

    /// Blockers that the preflight check finds.
    pub async fn blocking(&self) -> Vec<Finding> {
        self.look().await.observed.blocking()
    }

    pub async fn members(&self) -> Membership {
        self.etcd().await.unwrap().look().await.unwrap()
    }

    /// Prepares a procedure as the program does at this time, whatever the preflight check has found.
    async fn prepare_at(
        &self,
        goal: Goal,
        checked: Checked,
        examination: &Examination,
        date: jiff::Timestamp,
    ) -> Prepared {
        let workplace = Workplace {
            remote: self.remote(),
            run_logs: Arc::new(self.paper.clone()),
            backups: self.home.path().join("backups"),
            date: Some(date),
        };
        let checked = goal.judge(checked);
        Box::pin(procedures::prepare(&Task::whole(goal), &checked, examination, workplace)).await.unwrap()
    }

    pub async fn prepare(&self, goal: impl Into<Goal>, checked: Checked) -> Prepared {
        self.prepare_examined(goal.into(), checked, &Examination::default()).await
    }

    /// The findings of a procedure, and what it has decided.
    pub async fn examine(&self, goal: &Goal) -> (Checked, Examination) {
        let run_logs = Arc::new(self.paper.clone());
        let workplace = Workplace { remote: self.remote(), run_logs, backups: self.home.path().into(), date: None };
        let mut checked = self.look().await;
        let examination = goal.examine(&mut checked, &workplace).await;
        (goal.judge(checked), examination)
    }

    /// Each run begins in another second, because the names of backup directories have no finer time.
    pub async fn prepare_examined(&self, goal: Goal, checked: Checked, examination: &Examination) -> Prepared {
        let runs = Duration::from_secs(self.paper.names().unwrap().len() as u64);
        let date = jiff::Timestamp::now() + *self.later.lock().unwrap() + runs;
        self.prepare_at(goal, checked, examination, date).await
    }

    /// Prepares the change of the masters, which nothing may block. Also returns its steps, for the test to choose from.
    pub async fn steps(&self) -> (Prepared, Vec<PhasedStep>) {
        let looked = self.look().await;
        let blocking = Goal::from(Masters).judge(looked.clone()).observed.blocking();
        assert!(blocking.is_empty(), "{blocking:#?}");
        self.steps_for(looked).await
    }

    /// The same, for what was seen.
    pub async fn steps_for(&self, checked: Checked) -> (Prepared, Vec<PhasedStep>) {
        let prepared = self.prepare(Masters, checked).await;
        let steps = prepared.steps.clone();
        (prepared, steps)
    }

    /// Renews the certificates with fewer days left, or all.
    pub async fn renew(&self, within: Option<u16>) -> Ran {
        self.renew_through(within, RENEWAL_DATE, Phase::WORKERS).await
    }

    /// Continues the last renewal, as if it had been killed just before it logged its ending.
    pub async fn resume_renewal(&self, within: Option<u16>) -> Ran {
        let last = self.paper.lines.lock().unwrap().pop().unwrap();
        assert!(matches!(last.record, Record::End { .. }), "{last:?}");
        self.renew(within).await
    }

    pub async fn renew_through(&self, within: Option<u16>, date: &str, through: Phase) -> Ran {
        let prepared = self.renewal(within, date).await;
        self.run_through(&prepared, &prepared.steps, Choice::Stop, through).await
    }

    pub async fn renewal(&self, within: Option<u16>, date: &str) -> Prepared {
        self.prepare_at(Renew { within }.into(), self.look().await, &Examination::default(), date.parse().unwrap())
            .await
    }

    /// A run of those steps with a run log of its own.
    pub async fn run(&self, prepared: &Prepared, steps: &[PhasedStep], choice: Choice) -> Ran {
        self.run_through(prepared, steps, choice, LAST).await
    }

    /// Like [`Self::run`], but ends after this phase.
    pub async fn run_through(&self, prepared: &Prepared, steps: &[PhasedStep], choice: Choice, through: Phase) -> Ran {
        let (events, mut arriving) = mpsc::unbounded_channel();
        let mut engine = self.engine(prepared, choice, events);
        let Ending { outcome, why } = engine.run(up_to(steps, through)).await;
        drop(engine);
        let mut all = Vec::new();
        while let Some(event) = arriving.recv().await {
            all.push(event);
        }
        self.assert_applications_survive();
        Ran { outcome, why, events: all }
    }

    #[track_caller]
    pub fn assert_applications_survive(&self) {
        assert_eq!(self.practice.with(|world| applications::harm(world)), [""; 0]);
    }

    pub fn engine(&self, prepared: &Prepared, choice: Choice, events: mpsc::UnboundedSender<Event>) -> Engine {
        let retries = vec![Choice::Retry; self.retries.swap(0, Ordering::SeqCst)];
        let choices = [retries, vec![choice]].concat();
        let operator = Agreeable { take_over: *self.take_over.lock().unwrap(), ..Agreeable::choosing(&choices) };
        prepared.engine(Arc::new(operator), events, Arc::default()).unwrap()
    }

    /// Adds masters. A failed step stays as it is.
    pub async fn add(&self) -> Ran {
        self.add_choosing(Choice::Stop).await
    }

    pub async fn add_choosing(&self, choice: Choice) -> Ran {
        let (prepared, steps) = self.steps().await;
        self.run(&prepared, &steps, choice).await
    }

    /// Lets the cluster lock expire.
    pub fn lapse(&self) {
        let path = Path::new(lock::PATH);
        self.practice.with(|w| {
            for host in w.hosts.values_mut() {
                let Some(text) = host.files.text(path) else { continue };
                let mut entry = host.files.entry(path).unwrap().clone();
                entry.kind = Kind::File(lock::text(&lock::parse(&text).holder, "then", 0).into());
                host.files.lay(path, entry);
            }
        });
    }

    /// Adds masters up to this phase.
    pub async fn add_through(&self, through: Phase) -> Ran {
        let (prepared, steps) = self.steps().await;
        self.run_through(&prepared, &steps, Choice::Stop, through).await
    }

    /// Every line of every journal so far.
    pub fn run_log(&self) -> Vec<Line> {
        self.paper.lines.lock().unwrap().clone()
    }

    /// Undoes the last change.
    pub async fn undo_step(&self) -> Ran {
        let prepared = self.prepare(Undo, self.look().await).await;
        self.run_through(&prepared, &prepared.steps, Choice::Stop, Phase::WORKERS).await
    }

    /// Waits until what was started has come up and what was ended is gone: half a minute of practice time.
    pub async fn rest(&self) {
        for _ in 0..6 {
            self.practice.with(|w| w.clock).sleep(Duration::from_secs(5)).await;
            // Each look takes what is due one step further.
            self.practice.with(World::settle);
        }
    }

    /// Everything that can be compared, by host and path.
    pub fn state(&self) -> BTreeMap<String, String> {
        self.practice.with(|w| state(w))
    }

    pub fn host<T>(&self, name: &str, look: impl FnOnce(&mut banister::practice::host::Host) -> T) -> T {
        self.practice.with(|w| look(w.hosts.get_mut(&HostName::new(name)).unwrap()))
    }
}

/// Files with mode and owner, users, units: what is chance (keys, serial numbers, process ids, ids of members, times) is
/// left out, and so are the dated backups.
fn state(world: &World) -> BTreeMap<String, String> {
    let mut state = BTreeMap::new();
    for (name, host) in &world.hosts {
        for (path, entry) in host.files.below(Path::new("/")) {
            if path.starts_with("/root/backup") || path.starts_with("/var/lib/etcd/member") {
                continue;
            }
            let what = match &entry.kind {
                Kind::Dir => "dir".into(),
                Kind::Link(to) => format!("link {}", to.display()),
                Kind::File(bytes) if bytes.starts_with(b"-----BEGIN CERTIFICATE") => {
                    let cert = CertInfo::from_pem(bytes).unwrap();
                    format!("{} by {} for {:?}", cert.subject, cert.issuer, cert.sans)
                }
                Kind::File(bytes) if bytes.starts_with(b"-----BEGIN ") => "key".into(),
                // Members are listed by their ids, and those are chance.
                Kind::File(bytes) if path.ends_with("etcd.conf") => {
                    let text = String::from_utf8_lossy(bytes);
                    let mut words: Vec<_> = text.split([',', ' ']).collect();
                    words.sort_unstable();
                    words.join(" ")
                }
                Kind::File(bytes) if path.starts_with("/etc/kubernetes") => {
                    without_keys(&String::from_utf8_lossy(bytes))
                }
                Kind::File(_) => sha256(entry).unwrap(),
            };
            state.insert(format!("{name}:{}", path.display()), format!("{what} {:o} {}", entry.mode, entry.owner));
        }
        state.insert(format!("{name} users"), format!("{:?} {:?}", host.users, host.groups));
        state.insert(
            format!("{name} walls"),
            format!("{:?} {:?} {:?} {}", host.firewalld, host.ufw, host.selinux, host.firewalld_active()),
        );
        for (unit, seen) in &host.units {
            state.insert(format!("{name} unit {unit}"), format!("{:?}", seen.is_active()));
        }
    }
    for cluster in world.etcd.clusters.values() {
        let mut members: Vec<_> =
            cluster.members.values().map(|m| (&m.peer_urls, &m.name, &m.client_urls, m.learner)).collect();
        members.sort();
        state.insert(format!("etcd {}", cluster.token), format!("{members:?}"));
    }
    state.extend(kubernetes(world));
    state
}

/// The comparable state of Kubernetes: nodes with labels and taints, objects, agents, processes with their settings,
/// the proxies' files and the packages. Without ids, times, keys and serial numbers.
pub fn kubernetes(world: &World) -> BTreeMap<String, String> {
    let mut state = BTreeMap::new();
    let now = world.clock.now();
    for store in world.kube.stores.values() {
        for node in store.nodes.values() {
            let mut taints: Vec<_> = node.taints.iter().map(|t| format!("{}:{}", t["key"], t["effect"])).collect();
            taints.sort();
            let marks = format!("{:?} {taints:?} cordoned {}", node.labels, node.unschedulable);
            state.insert(format!("node {}", node.name), format!("of {} {} {marks}", node.host, node.version));
        }
        for (node, agent) in &store.agents {
            let ready = agent.ends.is_none() && agent.ready.is_some_and(|at| at <= now);
            state.insert(format!("agent on {node}"), format!("{} ready {ready}", agent.endpoints));
        }
        // The controllers of the applications follow the nodes, so only the harm to them counts.
        for (path, object) in store.objects.iter().filter(|(path, _)| !path.contains("/namespaces/apps/")) {
            // Nothing but Secrets is sealed.
            let sealed = path.contains("/secrets/") && !object.sealed.is_empty();
            state.insert(format!("object {path}"), format!("{} sealed {sealed}", told(&object.value)));
        }
    }
    state.extend(applications::harm(world).into_iter().map(|harm| (harm, String::new())));
    for process in &world.kube.processes {
        let up = process.port().is_none_or(|port| process.listens(port, now));
        let serves = process.api.as_ref().and_then(|a| CertInfo::from_pem(a.served()).ok());
        let serves = serves.map(|c| format!("{} by {} for {:?}", c.subject, c.issuer, c.sans));
        let one = format!("{} up {up} {:?} {serves:?}; ", told(&process.manifest), process.args);
        state.entry(format!("pod {} on {}", process.pod, process.host)).or_insert_with(String::new).push_str(&one);
    }
    for (host, kubelet) in &world.kube.kubelets {
        state.insert(format!("kubelet of {host}"), format!("{} registered {}", kubelet.node, kubelet.registered));
    }
    for (host, container) in &world.kube.containers {
        let seen = String::from_utf8_lossy(&container.seen);
        state.insert(format!("container {} on {host}", container.name), format!("{} {seen}", container.word()));
    }
    for (host, installed) in &world.kube.installed {
        let packages = installed.iter().map(|(name, p)| format!("{name} {}", p.version)).collect::<Vec<_>>().join(", ");
        state.insert(format!("packages of {host}"), packages);
    }
    state
}

/// An object without what is chance, its fields in order.
fn told(value: &serde_json::Value) -> String {
    use serde_json::Value;
    const CHANCE: [&str; 4] = ["uid", "resourceVersion", "creationTimestamp", "managedFields"];
    match value {
        Value::Object(fields) => {
            let fields: BTreeMap<_, _> = fields.iter().filter(|(k, _)| !CHANCE.contains(&k.as_str())).collect();
            let fields: Vec<_> = fields.into_iter().map(|(k, v)| format!("{k}: {}", told(v))).collect();
            format!("{{{}}}", fields.join(", "))
        }
        Value::Array(all) => format!("[{}]", all.iter().map(told).collect::<Vec<_>>().join(", ")),
        Value::String(text) => match base64::engine::general_purpose::STANDARD.decode(text) {
            Ok(bytes) if bytes.starts_with(b"-----BEGIN CERTIFICATE") => {
                let cert = CertInfo::from_pem(&bytes).unwrap();
                format!("{} by {} for {:?}", cert.subject, cert.issuer, cert.sans)
            }
            Ok(bytes) if bytes.starts_with(b"-----BEGIN ") => "key".into(),
            Ok(bytes) if bytes.starts_with(b"eyJ") => "token".into(),
            _ => format!("{text:?}"),
        },
        other => other.to_string(),
    }
}

/// The text without what is long and base64: certificates and keys in it are chance.
fn without_keys(text: &str) -> String {
    let encoded = |c: char| c.is_ascii_alphanumeric() || "+/=".contains(c);
    let chance = |word: &str| word.len() >= 40 && word.chars().all(encoded);
    text.split_inclusive([' ', '\n']).map(|w| if chance(w.trim()) { "(chance) " } else { w }).collect()
}

/// The differences, one per line.
pub fn differences(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<String> {
    let keys: std::collections::BTreeSet<_> = before.keys().chain(after.keys()).collect();
    keys.into_iter()
        .filter(|k| before.get(*k) != after.get(*k))
        .map(|k| format!("{k}: {:?} → {:?}", before.get(k), after.get(k)))
        .collect()
}
