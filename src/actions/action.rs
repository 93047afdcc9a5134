//! An action is a single change: it shows itself, lists its impacts, runs, and reports its progress.

use std::fmt;

use futures::future::BoxFuture;

use super::{ActionContext, ActionError, ShortCommand, UndoAction};
use crate::{cluster::HostName, guard::Impact};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ActionProgress {
    /// Line of output or a remark, without control characters.
    Line(String),
    Bytes {
        done: u64,
        total: u64,
    },
    Waiting {
        /// Condition and current state, as text.
        what: String,
        /// Seconds since the start.
        seconds: u64,
        /// Maximum number of seconds.
        deadline: u64,
    },
}

/// Description of an action for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shown {
    /// `None` for the operator's machine and for API calls.
    pub host: Option<HostName>,
    /// One line.
    pub title: String,
    /// Exact shell commands, or the API call as text. May be empty.
    pub commands: String,
    /// The commands that an expert would type. Empty for waits and for banister's own bookkeeping.
    pub short: Vec<ShortCommand>,
}

impl Shown {
    /// Describes an action that has no host to work on.
    pub(super) fn without_hosts() -> Self {
        Self { host: None, title: String::new(), commands: String::new(), short: Vec::new() }
    }

    /// Host and title on one line.
    pub fn line(&self) -> String {
        self.host.as_ref().map_or_else(|| self.title.clone(), |host| format!("{host}: {}", self.title))
    }
}

pub trait Action: fmt::Debug + Send + Sync {
    fn shown(&self) -> Shown;

    /// Everything that it can stop, replace or delete. The guard refuses an operation that is not among them.
    fn impacts(&self) -> Vec<Impact>;

    /// Runs the action. It must be safe to run it again after an unknown result.
    fn run(&self, cx: &ActionContext) -> impl Future<Output = Result<(), ActionError>> + Send
    where
        Self: Sized;

    /// Whether the action changes etcd's members. If so, the safety check runs again right before it.
    fn changes_membership(&self) -> bool {
        false
    }

    /// Undo actions that it runs, if it is part of an undo.
    fn undoes(&self) -> Vec<&UndoAction> {
        Vec::new()
    }

    /// Those of them that have succeeded, although it has failed.
    fn undone_before_failure(&self) -> Vec<&UndoAction> {
        Vec::new()
    }
}

/// An action of any type, as a plan holds it.
pub trait AnyAction: Action {
    fn run_boxed<'a>(&'a self, cx: &'a ActionContext) -> BoxFuture<'a, Result<(), ActionError>>;
}

impl<A: Action> AnyAction for A {
    fn run_boxed<'a>(&'a self, cx: &'a ActionContext) -> BoxFuture<'a, Result<(), ActionError>> {
        Box::pin(self.run(cx))
    }
}
