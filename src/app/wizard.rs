//! The wizard. Its loop turns keys, engine events, check results and signals into messages for the model, and runs the
//! effects that the model returns.

mod asked;

use std::{
    collections::{BTreeMap, HashMap},
    io::Write,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use secrecy::SecretString;
use tokio::{
    sync::{
        mpsc::{self, UnboundedReceiver, UnboundedSender},
        oneshot, watch,
    },
    time::sleep,
};

pub(super) use asked::AtScreen;

use super::{
    Task, clipboard,
    drill::Trainee,
    live,
    screen::Taken,
    session::{Hosts, Session},
    two_person_approval::TwoPersonApproval,
};
use crate::{
    cluster::HostName,
    engine::{
        Confirmed, Risk, StepId,
        confirm::{Choice, ConfirmRequest},
        event::{Event, Outcome, StepState},
        texts::{self, StepText},
    },
    inspect::Checked,
    remote::ssh,
    steps::KINDS,
    ui::{Ask, ConnectState, Effect, Model, Msg, Now, Pace, Secret, Setup, update, view},
    watch::LogMsg,
};

/// Interval of the spinner. If nothing is running, only the clock and the ages change, once a second.
const TICK: Duration = Duration::from_millis(250);

/// Runs the wizard, then restores the terminal. Returns the exit code.
pub(super) async fn run(hosts: &Hosts, task: Task, mut taken: Taken) -> u8 {
    let (to_self, inbox) = mpsc::unbounded_channel();
    let wizard = Wizard::new(hosts, task, to_self, &taken);
    let (code, farewell) = wizard.run(&mut taken, inbox).await;
    taken.give_back();
    if let Some(farewell) = farewell {
        // Ignore errors: the terminal may be closed.
        let _ = writeln!(std::io::stdout(), "{farewell}");
    }
    code
}

/// Messages from banister's own tasks. If a message has a sender, the answer goes there.
pub(super) enum Inner {
    Msg(Msg),
    /// Result of a preflight check.
    Checked(Checked),
    /// The engine asks for approval of a step.
    Confirm(ConfirmRequest, oneshot::Sender<Option<Confirmed>>),
    /// A step failed, and the engine asks how to continue.
    Failed(oneshot::Sender<Choice>),
    /// Asks to accept a host key, or to take over the cluster lock.
    Accept(Ask, oneshot::Sender<bool>),
    /// Asks for hidden input, such as a password.
    Secret(Ask, oneshot::Sender<Option<SecretString>>),
    Over(Outcome),
}

/// Returns a sender whose items go to the wizard as messages.
pub(super) fn forward<T: Send + 'static>(
    to: &UnboundedSender<Inner>,
    msg: impl Fn(T) -> Msg + Send + 'static,
) -> UnboundedSender<T> {
    let (sender, mut items) = mpsc::unbounded_channel();
    let to = to.clone();
    tokio::spawn(async move {
        while let Some(item) = items.recv().await {
            if to.send(Inner::Msg(msg(item))).is_err() {
                return;
            }
        }
    });
    sender
}

/// Sends an answer, if its question is still open.
fn answer<T>(reply: Option<oneshot::Sender<T>>, value: T) {
    if let Some(reply) = reply {
        let _ = reply.send(value);
    }
}

struct Wizard {
    session: Session,
    task: Task,
    model: Model,
    began: Instant,
    to_self: UnboundedSender<Inner>,
    stop: Arc<AtomicBool>,
    checked: Option<Checked>,
    confirm: Option<(ConfirmRequest, oneshot::Sender<Option<Confirmed>>)>,
    failed: Option<oneshot::Sender<Choice>>,
    /// Open questions by id.
    accepts: HashMap<u64, oneshot::Sender<bool>>,
    secrets: HashMap<u64, oneshot::Sender<Option<SecretString>>>,
    /// Whether the engine was started.
    started: bool,
    outcome: Option<Outcome>,
    /// Batches of log lines. `None` until the live panels start.
    logs: Option<mpsc::Receiver<LogMsg>>,
    /// Makes the pollers of masters and ports check at once.
    nudge: watch::Sender<u64>,
    trainee: Option<Trainee>,
    asker: Arc<AtScreen>,
    /// Set if quorum changes need the approval of a second person.
    approver: Option<TwoPersonApproval>,
}

impl Wizard {
    fn new(hosts: &Hosts, task: Task, to_self: UnboundedSender<Inner>, taken: &Taken) -> Self {
        let (began, extras) = (Instant::now(), &taken.extras);
        let two_person_approval = extras.two_person_approval || hosts.cluster().two_person_approval;
        let asker = Arc::new(AtScreen::new(to_self.clone(), two_person_approval));
        let session = Session::new(hosts, asker.clone(), Some(forward(&to_self, connect_msg)));
        let mut model = Model::new(Setup {
            cluster: hosts.cluster().clone(),
            texts: step_texts(task),
            theme: extras.theme,
            now: now(began),
            size: taken.size(),
            practice: hosts.practice(),
        });
        if extras.quiz {
            model = model.guided();
        }
        let mut trainee = None;
        if let (Some(drill), Hosts::Practice(practice)) = (&extras.drill, hosts) {
            model = model.with_drill(drill.clone());
            let (drill, practice) = (drill.clone(), practice.clone());
            let (session, to) = (session.clone(), to_self.clone());
            let new = Trainee { drill, practice, session, to, edited: Arc::default() };
            new.open_outside();
            trainee = Some(new);
        }
        Self {
            session,
            task,
            model,
            began,
            to_self,
            stop: Arc::default(),
            checked: None,
            confirm: None,
            failed: None,
            accepts: HashMap::new(),
            secrets: HashMap::new(),
            started: false,
            outcome: None,
            logs: None,
            nudge: watch::Sender::new(0),
            trainee,
            approver: two_person_approval.then(|| TwoPersonApproval::pair(asker.clone())),
            asker,
        }
    }

    async fn run(mut self, taken: &mut Taken, mut inbox: UnboundedReceiver<Inner>) -> (u8, Option<String>) {
        let mut tick = tokio::time::interval(TICK);
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
        self.check();
        self.draw(taken);
        let mut pace = Pace::new(self.began.elapsed());
        let mut second = -1;
        loop {
            let frame = pace.due().map(|at| at.saturating_sub(self.began.elapsed()));
            // The order matters: many log lines must not delay keys or frames.
            let (leave, at_once) = tokio::select! {
                biased;
                // The confirm dialog ignores keys at first. It measures that time with the model's clock.
                msg = taken.inputs.next() => (self.tell(Msg::Tick(now(self.began))) | self.tell(msg), true),
                () = sleep(frame.unwrap_or_default()), if frame.is_some() => (false, true),
                _ = tick.tick() => {
                    let time = now(self.began);
                    if !self.model.moves() && time.clock.second() == second {
                        continue;
                    }
                    second = time.clock.second();
                    (self.tell(Msg::Tick(time)), true)
                }
                Some(inner) = inbox.recv() => (self.inner(inner), false),
                Some(lines) = next_lines(&mut self.logs) => (self.tell(Msg::Journal(lines)), false),
            };
            if leave {
                break;
            }
            if pace.changed(at_once, self.began.elapsed()) {
                self.draw(taken);
                pace.drew(self.began.elapsed());
            }
        }
        let code = self.outcome.or(self.model.outcome()).map_or_else(
            // The operator quit before a run ended: because of blockers, or by choice.
            || if self.blocked() { Outcome::Refused.code() } else { Outcome::Stopped.code() },
            Outcome::code,
        );
        (code, self.model.farewell())
    }

    fn blocked(&self) -> bool {
        self.checked.as_ref().is_some_and(|c| !c.observed.blocking().is_empty() || c.etcd.is_none())
    }

    fn draw(&self, taken: &mut Taken) {
        if !taken.inputs.gone {
            // Drawing fails if the terminal was closed just now.
            let _ = taken.screen.draw(|frame| view(&self.model, frame));
        }
    }

    fn inner(&mut self, inner: Inner) -> bool {
        match inner {
            Inner::Msg(msg) => {
                // The step may have changed files, certificates or units.
                if matches!(msg, Msg::Engine(Event::State(_, StepState::Done(_) | StepState::Failed(_)))) {
                    self.nudge.send_modify(|n| *n += 1);
                }
                return self.tell(msg);
            }
            Inner::Checked(checked) => {
                let checked = Session::for_task(checked, self.task);
                self.checked = Some(checked.clone());
                let mut leave = self.tell(Msg::Cluster(checked.cluster.clone()));
                if self.logs.is_none()
                    && let Some(etcd) = checked.etcd
                {
                    let (remote, nudge) = (self.session.looking(), self.nudge.subscribe());
                    let (sources, logs) =
                        live::start(&checked.cluster, &remote, etcd, &nudge, self.began, &self.to_self);
                    self.logs = Some(logs);
                    leave |= self.tell(Msg::Sources(sources));
                }
                return leave | self.tell(Msg::Preflight(checked.observed));
            }
            Inner::Confirm(request, reply) => self.confirm = Some((request, reply)),
            Inner::Failed(reply) => self.failed = Some(reply),
            Inner::Accept(ask, reply) => {
                self.accepts.insert(ask.id(), reply);
                return self.tell(Msg::Ask(ask));
            }
            Inner::Secret(ask, reply) => {
                self.secrets.insert(ask.id(), reply);
                return self.tell(Msg::Ask(ask));
            }
            Inner::Over(outcome) => self.outcome = Some(outcome),
        }
        false
    }

    /// Sends a message to the model and runs the effects. `true` means quit.
    fn tell(&mut self, msg: Msg) -> bool {
        let effects = update(&mut self.model, msg);
        effects.into_iter().fold(false, |leave, effect| self.effect(effect) | leave)
    }

    fn effect(&mut self, effect: Effect) -> bool {
        match effect {
            Effect::Approve { step, typed } => self.approve(&step, &typed),
            Effect::Decline => answer(self.confirm.take().map(|(_, reply)| reply), None),
            Effect::Choose(choice) => answer(self.failed.take(), choice),
            Effect::Start => self.start(),
            Effect::LookAgain => self.check(),
            Effect::StopSoon => self.stop.store(true, Ordering::SeqCst),
            Effect::Quit => return true,
            Effect::Accept { id, yes } => answer(self.accepts.remove(&id), yes),
            Effect::Secret { id, secret } => answer(self.secrets.remove(&id), secret.map(Secret::into_inner)),
            Effect::Copy(text) => clipboard::copy(&text),
            Effect::Drill(wish) => {
                if let Some(trainee) = &self.trainee {
                    trainee.wish(wish);
                }
            }
        }
        false
    }

    fn approve(&mut self, step: &StepId, typed: &str) {
        let Some((request, reply)) = self.confirm.take() else { return };
        let confirmed = Confirmed::by_operator(&request, typed).filter(|_| request.step == *step);
        let approver = self.approver.clone().filter(|_| request.risk == Risk::Quorum);
        // The engine waits for both people. The second person is asked in a separate dialog.
        tokio::spawn(async move {
            let confirmed = match (confirmed, approver) {
                (Some(confirmed), Some(approver)) => {
                    let second = approver.second(&request.step).await;
                    second.map(|second| confirmed.with_second(&second))
                }
                (confirmed, _) => confirmed,
            };
            let _ = reply.send(confirmed);
        });
    }

    /// Connects to the hosts and runs the preflight check.
    fn check(&self) {
        let (session, to) = (self.session.clone(), self.to_self.clone());
        tokio::spawn(async move {
            let _ = to.send(Inner::Checked(session.check().await));
        });
    }

    fn start(&mut self) {
        let Some(checked) = self.checked.clone().filter(|c| c.etcd.is_some() && !self.started) else { return };
        self.started = true;
        let (session, to, stop, task) = (self.session.clone(), self.to_self.clone(), self.stop.clone(), self.task);
        let (operator, events) = (self.asker.clone(), forward(&to, Msg::Engine));
        tokio::spawn(async move {
            let outcome = match session.prepare(&checked, task, operator, events.clone(), stop).await {
                Ok(run) => run.go().await.0,
                Err(why) => {
                    let _ = events.send(Event::Finished(Outcome::Failed, why));
                    Outcome::Failed
                }
            };
            let _ = to.send(Inner::Over(outcome));
        });
    }
}

/// Next batch of log lines. `None` if no logs are followed.
async fn next_lines(logs: &mut Option<mpsc::Receiver<LogMsg>>) -> Option<LogMsg> {
    logs.as_mut()?.recv().await
}

/// State of a connection, as shown on the screen.
fn connect_msg((host, state): (HostName, ssh::ConnectState)) -> Msg {
    let state = match state {
        ssh::ConnectState::Connecting => ConnectState::Connecting,
        ssh::ConnectState::HostKey { .. } => ConnectState::Asking,
        ssh::ConnectState::Up(_) => ConnectState::Connected,
        ssh::ConnectState::Failed(e) => ConnectState::Failed(e.to_string()),
    };
    Msg::Connect(host, state)
}

/// Current time, for a screen that started at `began`.
pub(super) fn now(began: Instant) -> Now {
    let now = jiff::Zoned::now();
    Now { at: began.elapsed(), clock: now.datetime(), epoch: now.timestamp().as_second() }
}

fn step_texts(task: Task) -> BTreeMap<String, StepText> {
    let text = |kind: &str| {
        let text = texts::text(kind).clone();
        match task {
            Task::Apply { .. } | Task::Renew { .. } => text,
            // The reason for the step and its runbook text do not apply to the undo.
            Task::Undo => StepText { what: tr!("Undoes this step: {what}", what = text.what), ..StepText::default() },
        }
    };
    KINDS.iter().map(|a| (a.kind.to_owned(), text(a.kind))).collect()
}
