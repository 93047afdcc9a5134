//! The model, and the state of its pages and of a run.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use super::{Etcd, Focus, Masters, Nodes, Run, SinceCheck, Stopping};
use crate::ui::{
    certificates::Certificates,
    journal::Journal,
    keys::Action,
    menu::List,
    message::{Ask, ConnectState, Effect, Now, Start},
    theme::Theme,
    training::Training,
};
use crate::{
    cluster::{Cluster, HostName, Voters},
    engine::{Counts, Pace, StepId, confirm::Choice},
    inspect::Observed,
    procedures::{history::Summary, offer::Form},
    remote::clean,
};

/// Smallest usable terminal, in columns and rows.
pub const SMALLEST: (u16, u16) = (80, 20);
/// Time that a question must be on the screen before an answer counts.
pub const GUARD: Duration = Duration::from_millis(500);
/// Age at which etcd data is marked stale. A check waits up to 3 s for a frozen member, and the next one starts 2 s later.
pub const STALE: Duration = Duration::from_secs(10);
/// The nodes are polled every 5 s.
pub const NODES_STALE: Duration = Duration::from_secs(20);
/// Masters, certificates and ports are polled once a minute.
pub const SLOW_STALE: Duration = Duration::from_secs(150);
/// Number of etcd checks in the history. They cover 2 minutes.
pub const BEATS: usize = 60;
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
    /// `None` unless the command line names one.
    pub pace: Option<Pace>,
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
    Shell,
    Steps,
    Etcd,
    Nodes,
    Certs,
    Masters,
    Logs,
}

impl Page {
    pub fn is_live(self) -> bool {
        self >= Self::Etcd
    }
}

/// A prompt that waits for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Question {
    /// The only prompt that `y` does not answer: `q` stops the run, and `Esc` continues it.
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
    /// Filters the actions of the cluster view.
    Actions,
    /// Filters the objects that can be recovered.
    Objects,
    Address,
    /// A part of an edit of the cluster file.
    Form(Form),
    /// The word that approves a quorum change.
    Name(String),
    /// The word that quits during an action.
    Quit,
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
    pub(in crate::ui) theme: Theme,
    pub(in crate::ui) practice: bool,
    pub(in crate::ui) now: Now,
    pub(in crate::ui) size: (u16, u16),
    pub(in crate::ui) stage: Stage,
    pub(in crate::ui) page: Page,
    /// Whether the page shows its long form: commands and diffs, or all findings.
    pub(in crate::ui) details: bool,
    /// First visible line of each page.
    pub(in crate::ui) scroll: BTreeMap<Page, usize>,
    /// First visible master in the master comparison.
    pub(in crate::ui) masters_from: usize,
    pub(in crate::ui) list: Option<List>,
    /// `None` until the operator moves the selection of the menu.
    pub(in crate::ui) selected: Option<usize>,
    pub(in crate::ui) focus: Focus,
    pub(in crate::ui) field: Option<(Field, String)>,
    /// The last form that was submitted without leading to a run. It opens with this text again.
    pub(in crate::ui) draft: Option<(Field, String)>,
    /// Words of the search in lower case, and the line of the current match.
    pub(in crate::ui) search: (Vec<String>, Option<usize>),

    pub(in crate::ui) start: Start,
    pub(in crate::ui) cluster: Arc<Cluster>,
    pub(in crate::ui) hosts: BTreeMap<HostName, ConnectState>,
    pub(in crate::ui) checking: bool,
    pub(in crate::ui) observed: Option<(Arc<Observed>, Duration)>,
    /// The findings of `observed`, with the acknowledgements of the cluster file.
    pub(in crate::ui) reported: Vec<crate::inspect::Finding>,
    /// The same, merged across hosts.
    pub(in crate::ui) condensed: Vec<crate::inspect::Finding>,
    pub(in crate::ui) since_check: SinceCheck,
    pub(in crate::ui) history: Summary,
    /// `None` while the objects are being compared.
    pub(in crate::ui) picks: Option<crate::ui::Picks>,
    pub(in crate::ui) notes: Vec<String>,
    pub(in crate::ui) problem: Option<String>,
    /// The pace of the command line.
    pub(in crate::ui) pace: Option<Pace>,
    pub(in crate::ui) run: Run,
    pub(in crate::ui) training: Training,

    pub(in crate::ui) etcd: Etcd,
    pub(in crate::ui) masters: Masters,
    pub(in crate::ui) nodes: Nodes,
    /// `None` while they cannot be read.
    pub(in crate::ui) system_pods: Option<crate::watch::SystemPods>,
    pub(in crate::ui) certificates: Certificates,
    pub(in crate::ui) journal: Journal,

    pub(in crate::ui) asks: VecDeque<Ask>,
    pub(in crate::ui) answered: usize,
    pub(in crate::ui) timing: Timing,
    /// Title of the terminal, and the time of the second bell.
    pub(in crate::ui) attention: (String, Option<Duration>),
    /// Message of a panic.
    pub(in crate::ui) fatal: Option<String>,
    pub(in crate::ui) said: Option<(String, Duration)>,
    /// Effects of the current message. [`crate::ui::update`] returns them.
    pub(in crate::ui) effects: Vec<Effect>,
}

impl Model {
    /// The counts of the current run.
    pub fn counts(&self) -> Counts {
        self.run.counts()
    }

    pub fn new(Setup { theme, now, size, practice, notes, pace }: Setup) -> Self {
        Self { theme, practice, now, size, notes, pace, ..Self::default() }
    }

    /// Lines for the shell after the terminal is restored: the result of the run or the training.
    pub fn farewell(&self) -> Vec<String> {
        crate::ui::training::farewell(self).into_iter().chain(crate::ui::pages::result::farewell(self)).collect()
    }

    /// Whether the engine is working, so that quitting would interrupt it.
    pub(in crate::ui) fn busy(&self) -> bool {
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

    pub(in crate::ui) fn too_small(&self) -> bool {
        self.size.0 < SMALLEST.0 || self.size.1 < SMALLEST.1
    }

    pub(in crate::ui) fn pages(&self) -> Vec<Page> {
        let live = [Page::Etcd, Page::Nodes, Page::Certs, Page::Masters, Page::Logs];
        let task = self.training.drill.iter().flat_map(|_| [Page::Task, Page::Shell]);
        match self.stage {
            Stage::Start | Stage::Connecting => vec![Page::Main],
            Stage::Plan => vec![Page::Main, Page::Steps],
            Stage::Cluster => task.chain([Page::Main]).chain(live).collect(),
            Stage::Run | Stage::Result => task.chain([Page::Main, Page::Steps]).chain(live).collect(),
        }
    }

    /// The question that is visible now.
    pub(in crate::ui) fn question(&self) -> Option<Question> {
        if self.run.stopping == Stopping::Asked {
            return Some(Question::Stop);
        }
        if self.too_small() || self.is_typing(&Field::Help) {
            return None;
        }
        if !self.asks.is_empty() {
            return Some(Question::Ask(self.answered));
        }
        if self.page != Page::Main || self.quiz().is_some() {
            return None;
        }
        let step = self.run.asking.as_ref().map(|request| Question::Step(request.step.clone()));
        self.run.chosen.map(Question::Choice).or(step)
    }

    pub(in crate::ui) fn is_typing(&self, field: &Field) -> bool {
        self.field.as_ref().is_some_and(|(open, _)| open == field)
    }

    /// Whether a list that typing filters covers the page.
    pub(in crate::ui) fn is_filtering(&self) -> bool {
        matches!(self.field, Some((Field::Help | Field::Actions | Field::Objects, _)))
    }

    pub(in crate::ui) fn voters(&self) -> Option<Voters> {
        self.etcd.last.as_ref().map(|(membership, _)| membership.voters())
    }

    pub(in crate::ui) fn age(&self, since: Duration) -> Duration {
        self.now.at.saturating_sub(since)
    }

    /// The last message, if it is recent.
    pub(in crate::ui) fn remark(&self) -> Option<&str> {
        self.said.as_ref().filter(|(_, at)| self.age(*at) < SAID).map(|(text, _)| text.as_str())
    }

    pub(in crate::ui) fn say(&mut self, text: &str) {
        self.said = Some((clean::line(text), self.now.at));
    }

    /// Whether an answer counts now.
    pub(in crate::ui) fn settled(&self) -> bool {
        self.age(self.timing.quiet_since) >= GUARD
    }
}
