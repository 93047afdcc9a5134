//! Messages that change the model, and the effects that it asks for.
//!
//! [`super::update`] applies a [`Msg`] to the model and returns a list of [`Effect`]s. `app::tui` carries them
//! out.

use std::{fmt, path::PathBuf, sync::Arc, time::Duration};

use crossterm::event::KeyEvent;
use secrecy::{ExposeSecret, SecretString};

use crate::{
    cluster::{Cluster, HostName},
    engine::{Counts, Event, Forecast, Pace, StepId, confirm::Choice, plan::FileDiff, questions::Foreseen},
    inspect::{Finding, HostObserved, NodesLook, Observed, Severity},
    practice::shell::{Completion, Document, Exchange},
    procedures::{Goal, history::Summary, offer::Intent},
    remote::{
        UnknownKey,
        etcd::{Membership, Vitals},
        script::lock::Lock,
    },
    watch::{LogMsg, PortSeen, Source, SystemPods},
};

/// Current time. The model gets it from outside, so that drawing reads no clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Now {
    /// Monotonic time since the program started, for ages, durations and deadlines.
    pub at: Duration,
    /// Local time of the operator, for display only.
    pub clock: jiff::civil::DateTime,
    /// The same moment in seconds since the epoch, for the expiry of certificates.
    pub epoch: i64,
}

impl Now {
    /// The operator's time of day at another moment of [`Self::at`].
    pub(super) fn clock_at(&self, at: Duration) -> impl fmt::Display {
        self.clock.time().wrapping_sub(self.at).wrapping_add(at).strftime("%H:%M:%S")
    }

    /// Converts microseconds since the epoch to the operator's time of day, in microseconds.
    pub(super) fn time_of_day(&self, micros: i64) -> i64 {
        let date = self.clock.date().duration_since(jiff::civil::date(1970, 1, 1)).as_secs();
        let time = self.clock.time().duration_since(jiff::civil::Time::MIN).as_secs();
        // Time zone offset in whole minutes. It is rounded, because the two clocks may have been read at slightly
        // different times.
        let zone = (date + time - self.epoch + 30).div_euclid(60) * 60;
        micros.saturating_add(zone * 1_000_000).rem_euclid(86_400_000_000)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConnectState {
    Connecting,
    /// Waits for the operator: host key, passphrase or code.
    Asking,
    Connected,
    /// Reason and fix.
    Failed(String),
}

/// Content of the first screen.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Start {
    pub clusters: Vec<Known>,
    pub emergencies: Vec<Lesson>,
    pub walks: Vec<Lesson>,
    pub drills: Vec<Lesson>,
}

/// A cluster file on this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Known {
    pub path: PathBuf,
    pub name: String,
    /// Result of the last check, or the first problem of the file.
    pub state: (Option<Severity>, String),
    /// Time of the last check, in seconds since the epoch.
    pub checked: Option<i64>,
    pub history: Summary,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lesson {
    pub name: String,
    pub title: String,
    /// Best score so far.
    pub points: Option<usize>,
}

/// Where the operator goes next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    Start,
    /// With the run to continue, if any.
    File(PathBuf, Option<Goal>),
    Address(String),
    /// A scenario, without a quiz.
    Practice(String),
    Walk(String),
    Drill(String),
}

/// Content of the plan page.
#[derive(Debug, Clone, PartialEq)]
pub struct Outline {
    /// It replaces the procedure's headline.
    pub title: Option<String>,
    pub cluster: Arc<Cluster>,
    /// With the severity that they have for this action.
    pub findings: Vec<Finding>,
    pub steps: Vec<Foreseen>,
    /// The stages of the same command that have run, and those that follow.
    pub earlier: Counts,
    pub later: Forecast,
    /// The problems with which the command will end, although all of its steps succeed.
    pub unsolved: Vec<Finding>,
    pub file: Option<FileDiff>,
    /// Otherwise, the steps have not read the hosts yet, and another outline follows.
    pub is_complete: bool,
}

/// Question of the login, or about the cluster lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ask {
    /// With the file that accepted keys are added to.
    HostKeys(Vec<UnknownKey>, PathBuf),
    /// Take over the expired cluster lock of another run?
    TakeOver(Lock),
    /// Passphrase, password or one-time code; or a code from the `second` person.
    Secret { prompt: String, second: bool, typed: Secret },
}

/// Input for [`super::update`]. Right before each key, send a [`Msg::Tick`] with the time at which it was read: that tells
/// typed text from pasted text.
#[derive(Debug, Clone, PartialEq)]
pub enum Msg {
    Key(KeyEvent),
    /// Pasted text (bracketed paste). It never confirms anything.
    Paste(String),
    /// Terminal size in columns and rows.
    Resize(u16, u16),
    Tick(Now),
    Engine(Event),
    /// New member list or an error, with the time of the check as in [`Now::at`].
    Etcd(Result<Membership, String>, Duration),
    /// The metrics of the member on a host, or `None` if they cannot be read, with the time of the reading.
    Vitals(HostName, Option<Vitals>, Duration),
    /// `None` if they cannot be read.
    SystemPods(Option<SystemPods>),
    /// New data about some masters, with the time of the check as in [`Now::at`].
    Masters(Vec<HostObserved>, Duration),
    /// Certificate that a port serves now.
    Served(PortSeen),
    /// New node list, or the masters that did not answer and their errors, with the time of the check.
    Nodes(NodesLook, Duration),
    /// Journals that will be followed.
    Sources(Vec<Source>),
    /// Journal lines, or the new state of a source.
    Journal(LogMsg),
    Connect(HostName, ConnectState),
    Start(Start),
    /// The hosts of this cluster file are being read.
    Checking(Arc<Cluster>),
    /// The cluster file as compared with the live cluster, and the result of the check.
    Checked(Arc<Cluster>, Arc<Observed>, Summary),
    /// What would block the steps that apply the cluster file. It follows [`Msg::Checked`], because it takes longer to find.
    StepBlockers(Vec<Finding>),
    /// The result of [`Effect::Compare`].
    Compared(super::Picks),
    /// Opens the plan page, as if the operator had chosen this action.
    Intend(Intent),
    /// Numbers of the planned steps and of all steps.
    Planning(usize, usize),
    Outline(Box<Outline>),
    /// Why the cluster cannot be read or planned.
    Problem(String),
    /// A problem of a host that was found after a step had failed.
    Cause(Finding),
    /// The report of the run is in this file.
    Report(PathBuf),
    /// A short message for the operator.
    Say(String),
    /// [`Effect::Accept`] or [`Effect::Secret`] answers the oldest open one.
    Ask(Ask),
    /// Result of a [`DrillWish`].
    Drill(DrillMsg),
    /// SIGHUP or SIGTERM: finish the current action, then quit without a question.
    Terminate,
    /// A task of banister panicked. The screen shows this as a bug.
    Fatal(String),
}

/// Task for `app::tui`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Approves the open question. The typed text is empty if none is needed.
    Approve {
        step: StepId,
        typed: String,
    },
    /// Changes the pace of the run. The engine asks again before its next change.
    Pace(Pace),
    /// Whether the engine asks again before its next change, even if that is approved.
    Pause(bool),
    /// Stops the run before the step that waits for approval.
    Decline,
    /// Tells the engine how to continue after a failed step.
    Choose(Choice),
    Open(Place),
    /// Reads the cluster file and all hosts again.
    Check,
    /// Lists the objects that were deleted or changed.
    Compare,
    Plan(Intent),
    /// Starts the run of the plan page.
    Start(Pace),
    /// Finishes and records the current step, then stops.
    StopSoon,
    /// Quits at once, even during an action.
    Quit,
    Suspend,
    /// Answers a question about host keys or the cluster lock.
    Accept(bool),
    Secret(Option<Secret>),
    Copy(String),
    Bell,
    Title(String),
    /// Keeps the points of this drill or guided walk.
    Score(usize),
    /// Does something in the drill. [`Msg::Drill`] reports the result.
    Drill(DrillWish),
}

/// A request of the trainee in a drill.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DrillWish {
    /// Runs a typed line.
    Run(String),
    /// Completes the last word of this text.
    Complete(String),
    Save(Document),
    /// Runs the script of an answer.
    Script(String),
    /// Notes a hint in the transcript.
    Hinted(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DrillMsg {
    /// The result of a typed line or a saved file, the next prompt, and a file to edit.
    Typed {
        exchange: Exchange,
        prompt: String,
        document: Option<Document>,
    },
    Scripted(Vec<Exchange>),
    Completed(Completion),
    /// What `banister repair` would have done at the start.
    Advice(String),
    /// The cluster works again.
    Cured,
}

/// Typed secret: no `Display`, a redacted `Debug`, and wiped when dropped.
#[derive(Clone, Default)]
pub struct Secret(SecretString);

impl Secret {
    /// Only for the code that passes the secret to the login.
    pub fn into_inner(self) -> SecretString {
        self.0
    }

    /// Number of characters. The screen shows a `*` for each.
    pub(super) fn len(&self) -> usize {
        self.0.expose_secret().chars().count()
    }

    /// Copy with more text. The caller drops the old secret, which wipes it.
    pub(super) fn with(&self, more: &str) -> Self {
        let old = self.0.expose_secret();
        // Exact capacity: a reallocation would leave unwiped copies behind.
        let mut text = String::with_capacity(old.len() + more.len());
        text.push_str(old);
        text.push_str(more);
        Self(SecretString::from(text))
    }

    /// Copy without the last character.
    pub(super) fn shorter(&self) -> Self {
        let old = self.0.expose_secret();
        let end = old.char_indices().next_back().map_or(0, |(i, _)| i);
        Self(SecretString::from(old[..end].to_owned()))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(secret)")
    }
}

impl PartialEq for Secret {
    fn eq(&self, other: &Self) -> bool {
        self.0.expose_secret() == other.0.expose_secret()
    }
}

impl Eq for Secret {}
