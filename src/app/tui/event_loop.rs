//! The loop of the screens. It turns keys, engine events, check results and signals into messages for the model, and runs
//! the effects that the model returns.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use rustix::process::{Signal, getpid, kill_process};
use secrecy::SecretString;
use tokio::{
    sync::{
        mpsc::{self, UnboundedReceiver},
        oneshot,
    },
    task::JoinSet,
    time::sleep,
};

use super::{
    AtScreen, Visit, clipboard,
    drill::Trainee,
    live::{Live, forward},
    planner::Ready,
    screen::{self, Taken},
    two_person_approval::TwoPersonApproval,
    welcome,
};
use crate::{
    app::session::{Hosts, Session},
    cluster::HostName,
    engine::{
        Confirmed, Counts, Ending,
        confirm::{Choice, ConfirmRequest, Failure},
        event::{Event, Outcome, StepState},
        plan::FileDiff,
    },
    inspect::Checked,
    procedures::Goal,
    remote::ssh,
    ui::{Ask, ConnectState, Effect, FrameRate, Model, Msg, Now, Secret, Setup, update, view},
    watch::LogMsg,
};

pub(super) enum Leave {
    Quit,
    For(Box<Visit>),
}

/// Messages from banister's own tasks. If a message has a sender, the answer goes there.
pub(super) enum Inner {
    Msg(Msg),
    /// An address has led to a cluster.
    Found(Box<Visit>),
    Checked(Checked),
    Planned(Box<Ready>),
    Confirm(ConfirmRequest, oneshot::Sender<Option<Confirmed>>),
    Failed(Failure, oneshot::Sender<Choice>),
    /// Asks to accept host keys, or to take over the cluster lock.
    Accept(Ask, oneshot::Sender<bool>),
    /// Asks for hidden input, such as a password.
    Secret(Ask, oneshot::Sender<Option<SecretString>>),
    Over(Ending),
}

/// Sends an answer, if its question is still open.
fn answer<T>(reply: Option<oneshot::Sender<T>>, value: T) {
    if let Some(reply) = reply {
        let _ = reply.send(value);
    }
}

/// Where the answers to the open questions go.
#[derive(Default)]
pub(super) struct Replies {
    pub confirm: Option<(ConfirmRequest, oneshot::Sender<Option<Confirmed>>)>,
    failed: Option<oneshot::Sender<Choice>>,
    accepts: VecDeque<oneshot::Sender<bool>>,
    secrets: VecDeque<oneshot::Sender<Option<SecretString>>>,
}

/// What connects the stages of one command.
#[derive(Default)]
pub(super) struct Stages {
    /// The procedure whose plan opens after the current run.
    pub then: Option<Goal>,
    /// The procedure that continues the finished stages. Any other one begins a new command.
    pub continuing: Option<Goal>,
    pub finished: Counts,
    /// The conclusion of the current run, see [`Engine::conclusion`](crate::engine::Engine::conclusion).
    pub conclusion: Option<String>,
    /// The hosts whose entries leave the cluster file if the current run succeeds.
    pub removed: Vec<crate::cluster::Node>,
}

pub(super) struct Tui<'t> {
    pub taken: &'t mut Taken,
    pub visit: Visit,
    pub session: Option<Session>,
    pub model: Model,
    pub began: Instant,
    pub asker: Arc<AtScreen>,
    pub replies: Replies,
    /// The check or the planning that runs now. A new one ends it.
    pub job: JoinSet<()>,
    /// The last check, and when it ended.
    pub checked: Option<(Checked, Instant)>,
    /// The run of the plan page.
    pub ready: Option<Box<Ready>>,
    /// The saved edit of the cluster file, until the first step starts.
    pub saved_edit: Option<FileDiff>,
    pub stages: Stages,
    pub events: Option<UnboundedReceiver<Event>>,
    pub stop: Arc<AtomicBool>,
    pub live: Live,
    pub trainee: Option<Trainee>,
    /// Set if quorum changes need the approval of a second person.
    pub approver: Option<TwoPersonApproval>,
    /// For the exit code.
    pub outcome: Outcome,
    leave: Option<Leave>,
}

impl<'t> Tui<'t> {
    pub fn new(visit: Visit, taken: &'t mut Taken) -> (Self, UnboundedReceiver<Inner>) {
        let (to, inbox) = mpsc::unbounded_channel();
        let began = Instant::now();
        let practice = visit.hosts.as_ref().is_some_and(Hosts::practice);
        let notes = visit.notes.clone();
        let mut model = Model::new(Setup {
            theme: taken.extras.theme,
            now: now(began),
            size: taken.size(),
            practice,
            notes,
            pace: taken.extras.pace,
        });
        if visit.walk.is_some() {
            model = model.guided();
        }
        let mut trainee = None;
        if let (Some(drill), Some(Hosts::Practice(practice))) = (&visit.drill, &visit.hosts) {
            let begun = Trainee::new(drill.clone(), practice.clone(), to.clone());
            model = model.with_drill(drill.clone(), visit.level, begun.shell.prompt());
            trainee = Some(begun);
        }
        let outcome = if visit.task.is_some() { Outcome::Stopped } else { Outcome::Done };
        let asker = Arc::new(AtScreen::new(to));
        let tui = Self {
            taken,
            visit,
            session: None,
            model,
            began,
            asker,
            replies: Replies::default(),
            job: JoinSet::new(),
            checked: None,
            ready: None,
            saved_edit: None,
            stages: Stages::default(),
            events: None,
            stop: Arc::default(),
            live: Live::default(),
            trainee,
            approver: None,
            outcome,
            leave: None,
        };
        (tui, inbox)
    }

    pub async fn run(&mut self, mut inbox: UnboundedReceiver<Inner>) -> Leave {
        self.check();
        self.draw();
        let mut rate = FrameRate::new(self.began.elapsed());
        let mut ticked = Instant::now();
        loop {
            let frame = rate.due().map(|at| at.saturating_sub(self.began.elapsed()));
            let mut at_once = true;
            let mut time = None;
            // The order matters: log lines must not delay keys or frames, and a question comes after the events before it.
            let next = tokio::select! {
                biased;
                msg = self.taken.inputs.next() => {
                    time = matches!(msg, Msg::Key(_)).then_some(self.taken.inputs.read_at);
                    ticked = Instant::now();
                    Some(Inner::Msg(msg))
                }
                () = tokio::time::sleep_until((ticked + self.model.next_tick()).into()) => {
                    ticked = Instant::now();
                    None
                }
                () = sleep(frame.unwrap_or_default()), if frame.is_some() => None,
                Some(event) = async { self.events.as_mut()?.recv().await } => {
                    at_once = false;
                    Some(Inner::Msg(Msg::Engine(event)))
                }
                Some(inner) = inbox.recv() => {
                    at_once = false;
                    Some(inner)
                }
                Some(lines) = next_lines(&mut self.live.logs) => {
                    at_once = false;
                    Some(Inner::Msg(Msg::Journal(lines)))
                }
            };
            self.tell(Msg::Tick(Now { at: time.unwrap_or_else(Instant::now) - self.began, ..now(self.began) }));
            let is_live = matches!(
                next,
                Some(Inner::Msg(
                    Msg::Journal(_) | Msg::Etcd(..) | Msg::Vitals(..) | Msg::Nodes(..) | Msg::SystemPods(_)
                ))
            );
            if let Some(inner) = next {
                self.inner(inner);
            }
            if let Some(leave) = self.leave.take() {
                return leave;
            }
            if !(is_live && self.model.rests()) && rate.changed(at_once, self.began.elapsed()) {
                self.draw();
                rate.drew(self.began.elapsed());
            }
        }
    }

    fn draw(&mut self) {
        if !self.taken.inputs.gone {
            // Drawing fails if the terminal was closed just now.
            let _ = self.taken.screen.draw(|frame| view(&self.model, frame));
        }
    }

    pub fn inner(&mut self, inner: Inner) {
        match inner {
            // The model may answer these at once, so it gets them below, when the engine is ready for that.
            Inner::Msg(Msg::Engine(Event::Asking(_) | Event::Failed(_) | Event::Finished(..))) => {}
            Inner::Msg(msg) => {
                if matches!(msg, Msg::Engine(Event::State(_, StepState::Running))) {
                    self.saved_edit = None;
                }
                // The step may have changed files, certificates or units.
                if matches!(msg, Msg::Engine(Event::State(_, StepState::Done(_) | StepState::Failed(_)))) {
                    self.live.nudge();
                }
                self.tell(msg);
            }
            Inner::Found(visit) => self.leave = Some(Leave::For(visit)),
            Inner::Checked(checked) => self.show(checked),
            Inner::Planned(ready) => self.planned(ready),
            Inner::Confirm(request, reply) => {
                self.replies.confirm = Some((request.clone(), reply));
                self.tell(Msg::Engine(Event::Asking(request)));
            }
            Inner::Failed(failure, reply) => {
                self.replies.failed = Some(reply);
                self.find_cause();
                self.tell(Msg::Engine(Event::Failed(failure)));
            }
            Inner::Accept(ask, reply) => {
                self.replies.accepts.push_back(reply);
                self.tell(Msg::Ask(ask));
            }
            Inner::Secret(ask, reply) => {
                self.replies.secrets.push_back(reply);
                self.tell(Msg::Ask(ask));
            }
            Inner::Over(ending) => self.finish(ending),
        }
    }

    /// Sends a message to the model and runs the effects.
    pub fn tell(&mut self, msg: Msg) {
        for effect in update(&mut self.model, msg) {
            self.effect(effect);
        }
    }

    fn effect(&mut self, effect: Effect) {
        match effect {
            Effect::Approve { step, typed } => self.approve(&step, &typed),
            Effect::Pace(pace) => self.change_pace(pace),
            Effect::Pause(pause) => self.asker.pause.store(pause, Ordering::SeqCst),
            Effect::Decline => answer(self.replies.confirm.take().map(|(_, reply)| reply), None),
            Effect::Choose(choice) => answer(self.replies.failed.take(), choice),
            Effect::Accept(yes) => answer(self.replies.accepts.pop_front(), yes),
            Effect::Secret(secret) => answer(self.replies.secrets.pop_front(), secret.map(Secret::into_inner)),
            Effect::Open(place) => match welcome::open(place, self.taken.extras.has_lang) {
                Ok(visit) => self.leave = Some(Leave::For(Box::new(visit))),
                Err(why) => self.tell(Msg::Problem(why)),
            },
            Effect::Check => self.check(),
            Effect::Compare => self.compare(),
            Effect::Plan(intent) => self.plan(&intent).unwrap_or_else(|why| self.tell(Msg::Problem(why))),
            Effect::Start(pace) => self.start(pace),
            Effect::StopSoon => self.stop.store(true, Ordering::SeqCst),
            Effect::Quit => self.leave = Some(Leave::Quit),
            Effect::Suspend => {
                let _ = self.lend(|| kill_process(getpid(), Signal::TSTP));
            }
            Effect::Copy(text) => self.tell(Msg::Say(clipboard::copy(&text))),
            Effect::Bell => screen::signal("\x07"),
            Effect::Title(title) => screen::set_title(&title),
            Effect::Score(points) => {
                let lesson = self.visit.drill.as_ref().map(|drill| &drill.name).or(self.visit.walk.as_ref());
                if let Some(name) = lesson {
                    welcome::keep_score(name, points);
                }
            }
            Effect::Drill(wish) => {
                if let Some(msg) = self.trainee.as_mut().and_then(|trainee| trainee.grant(wish)) {
                    self.live.nudge();
                    self.tell(Msg::Drill(msg));
                }
            }
        }
    }

    fn lend<T>(&mut self, other: impl FnOnce() -> T) -> T {
        let result = self.taken.lend(other);
        let (columns, rows) = self.taken.size();
        self.tell(Msg::Resize(columns, rows));
        result
    }

    /// The connections to these hosts: those that are open, if the cluster file is the same.
    pub fn session_for(&self, hosts: &Hosts) -> Session {
        let hosts = &hosts.clone().evicting(crate::cluster::Evictions::Prompted);
        let open = self.session.clone().filter(|session| session.cluster == *hosts.cluster());
        open.unwrap_or_else(|| {
            let (progress, task) = forward(&self.asker.to, connect_msg);
            tokio::spawn(task);
            Session::new(hosts, self.asker.clone(), Some(progress))
        })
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
fn now(began: Instant) -> Now {
    let now = jiff::Zoned::now();
    Now { at: began.elapsed(), clock: now.datetime(), epoch: now.timestamp().as_second() }
}
