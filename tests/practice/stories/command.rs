//! Gives one command through the program's own session. Plays its operator, and has the judge look at each operation.

use std::{
    convert::Infallible,
    fmt,
    future::{pending, poll_fn},
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    actions::ActionProgress,
    app::Session,
    cluster::Cluster,
    engine::{
        Confirmed, Event, Operator, PlanView, Prospect, Risk, StepId,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
        questions::Style,
    },
    inspect::restore::{Overwrite, Request},
    practice::{
        Practice,
        hook::{Hook, Mutation, Reply},
    },
    procedures::BackUp,
    procedures::Renew,
    procedures::Restore,
    procedures::Task,
    procedures::Undo,
    procedures::{Adopt, Defrag, Encrypt, Extend, Masters, Reboot, Repair, Rotate, Sans},
    remote::script::lock::Lock,
    steps::{clients::balancer, settings::adopt::Disputes},
};
use tokio::sync::{Notify, mpsc};

use super::{
    agreement::{Announced, Executed, refusal},
    events::{Command, Config, End, Transition, Verb},
    judge::{self, Broken, Vitals, Wrong},
};
use crate::practice::restore::referee::{Referee, forgotten};
use crate::practice::{others, settings, upkeep};

/// No command takes so long, even if several waits time out.
const ENDLESS: Duration = Duration::from_hours(3);

/// A wait of this number of seconds is an hour for the simulated hosts. It will time out, so it skips time between its checks.
const HOPELESS: u64 = 4;
const SKIPPED: Duration = Duration::from_secs(15);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ending {
    Done,
    Failed,
    BadFile,
    Stopped,
    Blocked,
    Killed,
}

/// How a command ended, and what it said.
#[derive(Debug, Clone)]
pub struct Ended {
    pub ending: Ending,
    pub why: String,
}

impl fmt::Display for Ended {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.ending, self.why)
    }
}

/// A step that was approved.
struct Approved {
    step: StepId,
    plan: Arc<PlanView>,
}

/// What the attendant knows so far.
struct Seen {
    events: mpsc::UnboundedReceiver<Event>,
    shown: Option<Arc<PlanView>>,
    /// The step that was approved last. What kubelet does after its end is its result too.
    acting: Option<Approved>,
    /// Kinds of all steps that were approved.
    kinds: Vec<&'static str>,
    executed: Executed,
    vitals: Vitals,
    /// Judges a restore and its undo, in place of the vitals.
    referee: Referee,
    operations: usize,
    has_changed: bool,
    /// Whether the plan of a step that has changed something showed a rollback.
    has_rollback: bool,
    outage_was_announced: bool,
    last_error: Option<String>,
    wrong: Option<Wrong>,
}

/// The operator of one command, with the judge beside them.
pub struct Attendant {
    practice: Practice,
    cluster: Arc<Cluster>,
    command: Command,
    questions: AtomicUsize,
    killed: Notify,
    seen: Mutex<Seen>,
}

impl Attendant {
    /// Runs the command to its end, or until it is killed. `snapshot` is the source of a restore.
    pub async fn attend(
        practice: &Practice,
        session: &Session,
        command: &Command,
        snapshot: Option<PathBuf>,
    ) -> (Arc<Self>, Ended) {
        let (sender, events) = mpsc::unbounded_channel();
        let may_end_quorum = match command.verb {
            Verb::Restore { overwrite, .. } => overwrite == Overwrite::Always,
            // The undo of a restore stops the restored etcd, which is harmless while no apiserver serves it.
            Verb::Undo => !practice.with(|world| judge::Health::of(world).has_api()),
            _ => false,
        };
        let seen = Seen {
            events,
            shown: None,
            acting: None,
            kinds: Vec::new(),
            executed: Executed::default(),
            vitals: practice.with(|world| Vitals::of(world)),
            referee: practice
                .with(|world| Referee::of(world, may_end_quorum).with_forgotten(forgotten(world, &session.cluster))),
            operations: 0,
            has_changed: false,
            has_rollback: false,
            outage_was_announced: false,
            last_error: None,
            wrong: None,
        };
        let attendant = Arc::new(Self {
            practice: practice.clone(),
            cluster: session.cluster.clone(),
            command: command.clone(),
            questions: AtomicUsize::new(0),
            killed: Notify::new(),
            seen: Mutex::new(seen),
        });
        practice.set_hook(Some(attendant.clone()));
        let ended = tokio::select! {
            biased;
            () = attendant.killed.notified() => Ended { ending: Ending::Killed, why: attendant.step() },
            ended = Box::pin(attendant.run(session, snapshot, sender)) => ended,
            never = attendant.watch() => match never {},
            () = tokio::time::sleep(ENDLESS) => {
                attendant.blame(Broken::NoEnd, String::new());
                Ended { ending: Ending::Killed, why: attendant.step() }
            }
        };
        practice.set_hook(None);
        (attendant, ended)
    }

    async fn run(
        self: &Arc<Self>,
        session: &Session,
        snapshot: Option<PathBuf>,
        events: mpsc::UnboundedSender<Event>,
    ) -> Ended {
        let goal = match self.command.verb {
            Verb::Apply(_) => Masters.into(),
            Verb::Backup { keep } => BackUp { keep, ..BackUp::default() }.into(),
            Verb::Renew(within) => Renew { within }.into(),
            Verb::Defrag => Defrag::default().into(),
            Verb::Restore { overwrite, .. } => Restore(Request { snapshot, overwrite, ..Request::default() }).into(),
            Verb::Undo => Undo.into(),
            Verb::Transition(Transition::AddSan) => Sans::of(vec!["k8s.example.com".parse().unwrap()], false).into(),
            Verb::Transition(Transition::Extend) => Extend { days: 40_000, ..Extend::default() }.into(),
            Verb::Transition(Transition::Rotate(round)) => {
                let mut rotate = Rotate::one(round);
                rotate.options.accept_old_ca.push(banister::inspect::workloads::Accepted::All);
                rotate.into()
            }
            Verb::Transition(Transition::Repair) => Repair::default().into(),
            Verb::Config(Config::Set(typed)) => settings::set(typed).into(),
            Verb::Config(Config::Unset(typed)) => settings::unset(typed).into(),
            Verb::Config(Config::Preset(preset)) => settings::preset(preset, "").into(),
            Verb::Config(Config::Adopt) => Adopt(Disputes::PerHost).into(),
            Verb::Encryption(wanted) => Encrypt(wanted).into(),
            Verb::Reboot => Reboot::default().into(),
            Verb::Upgrade => upkeep::to(upkeep::PATCH).into(),
        };
        let stop_after = if let End::AfterPhase(phase) = self.command.end { Some(phase) } else { None };
        let task = Task { goal, stop_after };
        let checked = session.check().await;
        let announced = if matches!(self.command.end, End::Never | End::AfterPhase(_)) {
            Some(Box::pin(Announced::of(session, &task, checked.clone())).await)
        } else {
            None
        };
        let start = session.start(&task, checked.clone()).await;
        if let Some(details) = super::advice::dead_end(session, &checked, &start.checked.observed.blocking()).await {
            self.blame(Broken::DeadEnd, details);
        }
        let is_last = start.prepared.iter().flatten().all(|prepared| prepared.then.is_none());
        let ending = if let Some(ending) = refusal(&start) {
            ending
        } else {
            let prepared = start.prepared.unwrap().unwrap();
            match prepared.engine(self.clone(), events, Arc::default()) {
                Ok(mut engine) => engine.run(&prepared.steps).await,
                Err(why) => Outcome::Failed.because(why),
            }
        };
        if let Some(announced) = announced {
            self.compare(&announced, &ending, is_last);
        }
        let banister::engine::Ending { outcome, why } = ending;
        let ending = match outcome {
            Outcome::Done => Ending::Done,
            Outcome::Failed => Ending::Failed,
            Outcome::Stopped => Ending::Stopped,
            Outcome::Refused => Ending::Blocked,
        };
        match self.seen.lock().unwrap().last_error.take().filter(|error| !why.contains(error)) {
            Some(error) => Ended { ending, why: format!("{why} ({error})") },
            None => Ended { ending, why },
        }
    }

    fn compare(&self, announced: &Announced, ending: &banister::engine::Ending, is_last: bool) {
        // A dry run stands for a run with flags. At a prompt, the operator can accept what flags cannot.
        let has_asked = self.command.style != Style::Flags && self.has_approved();
        if has_asked && self.command.verb == Verb::Undo && matches!(announced.prospect, Prospect::EndsAtStart(..)) {
            return;
        }
        // The wizard takes the lock only after an approval, so it can end earlier, and for a different reason.
        let lacks_lock =
            matches!(&announced.prospect, Prospect::EndsAtStart(end, _) if end.why.contains("cluster lock"));
        if lacks_lock && self.command.style != Style::Flags && !self.has_approved() {
            return;
        }
        let mut seen = self.seen.lock().unwrap();
        while let Ok(event) = seen.events.try_recv() {
            seen.executed.note(&event);
        }
        let disagreements = announced.disagreements(&seen.executed, ending, is_last);
        drop(seen);
        if !disagreements.is_empty() {
            self.blame(Broken::UnlikeDryRun, disagreements.join("; "));
        }
    }

    /// Whether a step has changed more than the backups.
    pub fn has_changed(&self) -> bool {
        self.seen.lock().unwrap().has_changed
    }

    pub fn has_approved(&self) -> bool {
        self.seen.lock().unwrap().acting.is_some()
    }

    pub fn has_rollback(&self) -> bool {
        self.seen.lock().unwrap().has_rollback
    }

    pub fn has_approved_step(&self, kind: &str) -> bool {
        self.seen.lock().unwrap().kinds.contains(&kind)
    }

    /// Whether it is a restore, or the undo of one.
    pub fn replaces_etcd(&self) -> bool {
        matches!(self.command.verb, Verb::Restore { .. }) || self.has_approved_step("restore.etcd")
    }

    /// Whether a restore has gone beyond its trial, which stops nothing.
    pub fn has_begun_to_restore(&self) -> bool {
        self.seen.lock().unwrap().kinds.iter().any(|kind| *kind != "restore.prepare")
    }

    pub fn outage_was_announced(&self) -> bool {
        self.seen.lock().unwrap().outage_was_announced
    }

    /// The first thing that went wrong.
    pub fn wrong(&self) -> Option<Wrong> {
        self.seen.lock().unwrap().wrong.clone()
    }

    fn step(&self) -> String {
        let seen = self.seen.lock().unwrap();
        let step = seen.acting.as_ref().map_or("no step", |acting| acting.step.kind);
        format!("{} at {step}", self.command.verb.word())
    }

    fn blame(&self, broken: Broken, details: String) {
        let by = self.step();
        self.seen.lock().unwrap().wrong.get_or_insert(Wrong { broken, by, details });
    }

    /// Compares the cluster with how it was at the last look.
    pub fn look(&self, when: &str) {
        if self.replaces_etcd() {
            let flaw = self.practice.with(|world| self.seen.lock().unwrap().referee.look(world));
            if let Some(flaw) = flaw {
                self.blame(Broken::BadRestore, format!("{flaw}, {when}"));
            }
            return;
        }
        let mut seen = self.seen.lock().unwrap();
        let (now, robbed) = self.practice.with(|world| {
            let now = Vitals::of(world);
            let robbed = seen.vitals.robbed(&now, world).cloned();
            (now, robbed)
        });
        let has_ended = seen.vitals.quorum && !now.quorum;
        let is_announced = seen.acting.as_ref().is_some_and(|acting| judge::announces_outage(&acting.plan));
        seen.outage_was_announced |= has_ended && is_announced;
        seen.vitals = now;
        drop(seen);
        if let Some(host) = robbed {
            self.blame(Broken::MemberWithoutData, format!("{host}, {when}"));
        }
        if has_ended && !is_announced {
            self.blame(Broken::QuorumEnded, when.to_owned());
        }
    }

    /// Follows the run as its operator does.
    async fn watch(&self) -> Infallible {
        while let Some(event) = poll_fn(|cx| self.seen.lock().unwrap().events.poll_recv(cx)).await {
            if matches!(event, Event::ActionProgress(.., ActionProgress::Waiting { seconds: HOPELESS.., .. })) {
                tokio::time::advance(SKIPPED).await;
            }
            self.hear(event);
        }
        pending().await
    }

    fn hear(&self, event: Event) {
        self.seen.lock().unwrap().executed.note(&event);
        match event {
            Event::Preview(_, plan) => self.seen.lock().unwrap().shown = Some(plan),
            Event::Confirmed(step, _) => {
                self.look("after the step");
                if let Some(host) = step.host.as_ref().filter(|_| step.kind == balancer::ABOUT.kind) {
                    let stays = self.cluster.masters.target().any(|master| master.name == *host);
                    self.practice.with(|world| {
                        // An add that was killed can have left its master out of the load balancer.
                        for member in judge::members(world) {
                            if self.cluster.masters.target().any(|master| master.name == member) {
                                others::balance(world, &member, true);
                            }
                        }
                        others::balance(world, host, stays);
                    });
                }
                let mut seen = self.seen.lock().unwrap();
                seen.kinds.push(step.kind);
                seen.acting = seen.shown.take().map(|plan| Approved { step, plan });
            }
            _ => {}
        }
    }

    /// Finds out to which step the next operation belongs, and returns its number.
    fn count(&self) -> usize {
        let unheard: Vec<_> = std::iter::from_fn(|| self.seen.lock().unwrap().events.try_recv().ok()).collect();
        for event in unheard {
            self.hear(event);
        }
        let mut seen = self.seen.lock().unwrap();
        let changes = |acting: &Approved| acting.plan.risk > Risk::ReadOnly && !acting.step.kind.starts_with("backup.");
        seen.has_changed |= seen.acting.as_ref().is_some_and(changes);
        seen.has_rollback |= seen.acting.as_ref().is_some_and(|one| changes(one) && !one.plan.undo.actions.is_empty());
        seen.operations += 1;
        seen.operations - 1
    }

    async fn kill(&self) {
        self.killed.notify_one();
        pending::<()>().await;
    }
}

#[async_trait]
impl Hook for Attendant {
    async fn before(&self, change: &Mutation) {
        self.look(&format!("before {}: {}", change.host, change.what));
        if self.command.end == End::KilledBefore(self.count()) {
            self.kill().await;
        }
    }

    async fn after(&self, change: &Mutation) -> Reply {
        self.look(&format!("after {}: {}", change.host, change.what));
        let begun = self.seen.lock().unwrap().operations;
        if matches!(self.command.end, End::KilledDuring(at) if at < begun) {
            self.kill().await;
        }
        Reply::Given
    }
}

#[async_trait]
impl Operator for Attendant {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        let number = self.questions.fetch_add(1, Ordering::Relaxed);
        let stops = match self.command.end {
            End::AtQuestion(at) => at == number,
            End::AtQuorumQuestion => request.risk == Risk::Quorum,
            _ => false,
        };
        let confirmed = match self.command.style {
            Style::Flags => Confirmed::by_flag(Risk::Quorum, &request.step, request.risk),
            Style::Prompts(_) => Confirmed::by_operator(&request, request.type_this.as_deref().unwrap_or_default()),
        };
        confirmed.filter(|_| !stops)
    }

    fn style(&self) -> Style {
        self.command.style
    }

    async fn failed(&self, failure: Failure) -> Choice {
        self.seen.lock().unwrap().last_error = Some(failure.error);
        if failure.undo.is_some() { self.command.on_failure } else { Choice::Stop }
    }

    async fn take_over(&self, _: Lock) -> bool {
        true
    }
}
