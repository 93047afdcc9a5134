//! State of the whole screen. Only [`super::update`] changes it.

mod live;

pub(super) use live::{Answered, Beat, CertKind, Etcd, Masters, Nodes};

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use super::{
    journal::Journal,
    keys::Action,
    menu::List,
    message::{Ask, ConnectState, Effect, History, Intent, Now, Outline, Start},
    steps::StepRow,
    theme::Theme,
    training::Training,
};
use crate::{
    cluster::{Cluster, HostName, Voters},
    engine::{
        StepId,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
    },
    inspect::{Finding, Observed},
    pki::San,
    remote::clean,
};

/// Smallest usable terminal, in columns and rows.
pub const SMALLEST: (u16, u16) = (80, 24);
/// Time that a question must be on the screen before an answer counts.
pub const GUARD: Duration = Duration::from_millis(500);
/// Age at which etcd data is marked stale. A check waits up to 3 s for a frozen member, and the next one starts 2 s later.
pub const STALE: Duration = Duration::from_secs(10);
/// The nodes are polled every 5 s.
pub const NODES_STALE: Duration = Duration::from_secs(20);
/// Masters, certificates and ports are polled once a minute.
pub const SLOW_STALE: Duration = Duration::from_secs(150);
/// Number of etcd checks in the history. They cover 2 minutes.
pub(super) const BEATS: usize = 60;
/// Time that a message stays on the screen.
const SAID: Duration = Duration::from_secs(15);

#[derive(Debug, Clone, Default)]
pub struct Setup {
    pub theme: Theme,
    pub now: Now,
    /// Columns and rows.
    pub size: (u16, u16),
    pub practice: bool,
    /// Remarks for the cluster view.
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Stage {
    #[default]
    Start,
    Connecting,
    Cluster,
    Plan,
    Run,
    Result,
}

/// An entry of the third row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Page {
    /// That of the stage.
    #[default]
    Main,
    Task,
    Steps,
    Etcd,
    Nodes,
    Certs,
    Masters,
    Logs,
}

/// What `y` answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Question {
    Stop,
    /// With the number of earlier ones.
    Ask(usize),
    /// Undo or skip the failed step?
    Choice(Choice),
    Step(StepId),
}

/// What is being typed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Field {
    Search,
    Help,
    Address,
    /// With the master that they replace.
    NewMasters(Option<HostName>),
    /// The word that approves a quorum change.
    Name(String),
    /// The word that quits during an action.
    Quit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Stopping {
    #[default]
    No,
    Asked,
    Soon,
    AndQuit,
}

/// A run, from its plan to its result.
#[derive(Debug, Clone, Default)]
pub struct Run {
    pub intent: Intent,
    pub planning: (usize, usize),
    pub outline: Option<Box<Outline>>,
    pub steps: Vec<StepRow>,
    /// Index of the step that the engine is at.
    pub current: usize,
    pub began: Duration,
    pub voters_before: Option<Voters>,
    pub asking: Option<ConfirmRequest>,
    /// It stays for the result page.
    pub failure: Option<Failure>,
    pub cause: Option<Finding>,
    /// Whether the engine waits for a choice about the failure.
    pub choosing: bool,
    /// A choice that still needs its `y`.
    pub chosen: Option<Choice>,
    pub stopping: Stopping,
    /// With the summary and the time.
    pub end: Option<(Outcome, String, Duration)>,
    pub report: Option<PathBuf>,
}

/// When keys came, to tell typed answers from pasted ones.
#[derive(Debug, Clone, Default)]
pub struct Timing {
    /// Since when the question is visible without a rejected key.
    pub quiet_since: Duration,
    /// The last key and the one before it.
    pub keys: [Option<Duration>; 2],
    /// An answer that counts if no other key follows at once.
    pub answer: Option<(Action, Duration)>,
}

#[derive(Debug, Clone, Default)]
pub struct Model {
    pub(super) theme: Theme,
    pub(super) practice: bool,
    pub(super) now: Now,
    pub(super) size: (u16, u16),
    pub(super) stage: Stage,
    pub(super) page: Page,
    /// First visible line of each page.
    pub(super) scroll: BTreeMap<Page, usize>,
    /// First visible master in the master comparison.
    pub(super) masters_from: usize,
    pub(super) list: Option<List>,
    /// `None` until the operator moves the selection of the menu.
    pub(super) selected: Option<usize>,
    pub(super) field: Option<(Field, String)>,
    /// Words of the search in lower case, and the line of the current match.
    pub(super) search: (Vec<String>, Option<usize>),

    pub(super) start: Start,
    pub(super) cluster: Arc<Cluster>,
    pub(super) hosts: BTreeMap<HostName, ConnectState>,
    pub(super) checking: bool,
    pub(super) observed: Option<(Arc<Observed>, Duration)>,
    pub(super) history: History,
    pub(super) notes: Vec<String>,
    pub(super) problem: Option<String>,
    pub(super) run: Run,
    pub(super) training: Training,

    pub(super) etcd: Etcd,
    pub(super) masters: Masters,
    pub(super) nodes: Nodes,
    /// SANs of each certificate when it was first read.
    pub(super) names_at_start: BTreeMap<(HostName, CertKind), Vec<San>>,
    pub(super) journal: Journal,

    pub(super) asks: VecDeque<Ask>,
    pub(super) answered: usize,
    pub(super) timing: Timing,
    /// Title of the terminal, and the time of the second bell.
    pub(super) attention: (String, Option<Duration>),
    /// Message of a panic.
    pub(super) fatal: Option<String>,
    pub(super) said: Option<(String, Duration)>,
    /// Effects of the current message. [`super::update`] returns them.
    pub(super) effects: Vec<Effect>,
}

impl Model {
    pub fn new(Setup { theme, now, size, practice, notes }: Setup) -> Self {
        Self { theme, practice, now, size, notes, ..Self::default() }
    }

    /// Lines for the shell after the terminal is restored: the result of the run or the training.
    pub fn farewell(&self) -> Vec<String> {
        [super::training::farewell(self), super::pages::result::farewell(self)].into_iter().flatten().collect()
    }

    /// Whether the engine is working, so that quitting would interrupt it.
    pub(super) fn busy(&self) -> bool {
        self.stage == Stage::Run && self.run.asking.is_none() && !self.run.choosing && self.asks.is_empty()
    }

    /// Time until the screen changes without a message.
    pub fn next_tick(&self) -> Duration {
        let is_soon = self.timing.answer.is_some() || (self.question().is_some() && !self.settled());
        Duration::from_millis(if is_soon {
            110
        } else if self.rests() {
            2000
        } else {
            1000
        })
    }

    /// Whether nothing runs and no key came lately. New live data can then wait for the next tick, which saves most frames.
    pub fn rests(&self) -> bool {
        !self.busy()
            && self.page != Page::Logs
            && self.timing.keys[0].is_none_or(|at| self.age(at) > Duration::from_secs(5))
    }

    pub(super) fn too_small(&self) -> bool {
        self.size.0 < SMALLEST.0 || self.size.1 < SMALLEST.1
    }

    pub(super) fn pages(&self) -> Vec<Page> {
        let live = [Page::Etcd, Page::Nodes, Page::Certs, Page::Masters, Page::Logs];
        let task = self.training.drill.as_ref().map(|_| Page::Task).into_iter();
        match self.stage {
            Stage::Start | Stage::Connecting => vec![Page::Main],
            Stage::Plan => vec![Page::Main, Page::Steps],
            Stage::Cluster => task.chain([Page::Main]).chain(live).collect(),
            Stage::Run | Stage::Result => task.chain([Page::Main, Page::Steps]).chain(live).collect(),
        }
    }

    /// The question that is visible now.
    pub(super) fn question(&self) -> Option<Question> {
        if self.run.stopping == Stopping::Asked {
            return Some(Question::Stop);
        }
        if self.too_small() || self.is_typing(&Field::Help) {
            return None;
        }
        if !self.asks.is_empty() {
            return Some(Question::Ask(self.answered));
        }
        let step = self.run.asking.as_ref().map(|request| Question::Step(request.step.clone()));
        self.run.chosen.map(Question::Choice).or(step).filter(|_| self.page == Page::Main && self.quiz().is_none())
    }

    pub(super) fn is_typing(&self, field: &Field) -> bool {
        self.field.as_ref().is_some_and(|(open, _)| open == field)
    }

    pub(super) fn voters(&self) -> Option<Voters> {
        self.etcd.last.as_ref().map(|(membership, _)| membership.voters())
    }

    pub(super) fn age(&self, since: Duration) -> Duration {
        self.now.at.saturating_sub(since)
    }

    /// The last message, if it is recent.
    pub(super) fn remark(&self) -> Option<&str> {
        self.said.as_ref().filter(|(_, at)| self.age(*at) < SAID).map(|(text, _)| text.as_str())
    }

    pub(super) fn say(&mut self, text: &str) {
        self.said = Some((clean::line(text), self.now.at));
    }

    /// Whether an answer counts now.
    pub(super) fn settled(&self) -> bool {
        self.age(self.timing.quiet_since) >= GUARD
    }
}

impl Run {
    pub fn index(&self, id: &StepId) -> Option<usize> {
        self.steps.iter().position(|row| &row.info.id == id)
    }

    pub fn title(&self, id: &StepId) -> String {
        self.index(id).map_or_else(|| id.to_string(), |at| self.steps[at].info.title.clone())
    }

    pub fn questions(&self) -> usize {
        self.steps.iter().filter_map(|row| row.question).max().unwrap_or(0)
    }

    /// Indexes of the steps that `y` approves, and of those that only `Y` approves.
    pub fn asked(&self) -> (Vec<usize>, Vec<usize>) {
        let Some(request) = &self.asking else { return Default::default() };
        let with = std::iter::once(&request.step).chain(request.with.iter().map(|later| &later.step));
        let further = request.further.iter().filter_map(|later| self.index(&later.step));
        (with.filter_map(|id| self.index(id)).collect(), further.collect())
    }

    /// The steps, split where the phase changes.
    pub fn phases(&self) -> impl Iterator<Item = &[StepRow]> {
        self.steps.chunk_by(|a, b| a.info.phase == b.info.phase)
    }
}
