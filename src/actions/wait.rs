//! Waits: [`poll`] repeats a check until it succeeds or a time limit passes, and a [`Condition`] is a state of the cluster
//! that a plan waits for, or that a probe checks once.

use std::{fmt, time::Duration};

use tokio::{sync::Mutex, time::Instant};

use super::{
    Action, ActionContext, ActionError, ActionProgress, Observer, Shown,
    crashes::{Watched, watching},
    fail,
};
use crate::{cluster::HostName, guard::Impact, remote::RemoteError};

/// Maximum time for a command to end after its connection was lost. By then, its host has ended even the slowest one.
const ENDS: Duration = Duration::from_mins(36);

/// First pause between two checks. It is short, because most conditions hold after a moment.
const SOON: Duration = Duration::from_millis(20);

/// The time limit of a wait. It runs from its creation, so several waits can share one.
#[derive(Debug, Clone, Copy)]
pub struct Timer {
    started: Instant,
    limit: Duration,
    longest_pause: Duration,
}

impl Timer {
    pub fn start(limit: Duration, longest_pause: Duration) -> Self {
        Self { started: Instant::now(), limit, longest_pause }
    }

    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Reports `what` as progress, and waits until the next check. The pauses get longer. Fails after the limit, or if
    /// another run has taken over the lock: the action after the wait may be a change.
    pub(super) async fn pause(&self, cx: &ActionContext, what: &str) -> Result<(), ActionError> {
        let seconds = self.elapsed().as_secs();
        let deadline = self.limit.as_secs();
        let _ = cx.progress.send(ActionProgress::Waiting { what: what.to_owned(), seconds, deadline });
        if self.elapsed() >= self.limit {
            return fail(tr!("{what} (waited {seconds} s); check the journals", what, seconds));
        }
        tokio::time::sleep((self.elapsed() / 2).max(SOON).min(self.longest_pause)).await;
        cx.lock.still().await
    }
}

/// Result of one check in a wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Check<T = ()> {
    Done(T),
    /// The current state, for the progress line and for the error after the limit.
    NotYet(String),
}

impl Check {
    /// Done, unless something is missing.
    pub fn unless(missing: Option<String>) -> Self {
        missing.map_or(Self::Done(()), Self::NotYet)
    }
}

/// Repeats `check` until it is done. An error of `check` ends the wait at once: it means that more time does not help.
pub async fn poll<T, F>(cx: &ActionContext, timer: Timer, check: impl Fn() -> F) -> Result<T, ActionError>
where
    F: Future<Output = Result<Check<T>, ActionError>>,
{
    loop {
        let state = match check().await? {
            Check::Done(result) => return Ok(result),
            Check::NotYet(state) => state,
        };
        timer.pause(cx, &state).await?;
    }
}

/// A state of the cluster. Checking it changes nothing.
pub trait Condition: fmt::Debug + Send + Sync {
    /// Maximum time between two checks.
    const PAUSE: Duration = Duration::from_millis(500);

    /// Data that the checks of one wait share. It is created when the wait starts.
    type Memory: Default + Send;

    /// Describes a wait for this state.
    fn shown(&self, limit: Duration) -> Shown;

    /// The components without which the state cannot be reached. A [`Wait`] ends early if one of them keeps failing.
    fn watched(&self) -> Vec<Watched> {
        Vec::new()
    }

    /// Lists everything that does not hold yet. An error means that more time does not help.
    fn check(
        &self,
        observer: &Observer,
        memory: &mut Self::Memory,
    ) -> impl Future<Output = Result<Vec<String>, ActionError>> + Send;

    /// Shows what helps to find the cause after a failed wait.
    fn explain(&self, _: &Observer) -> impl Future<Output = ()> + Send {
        async {}
    }
}

/// Waits until a condition holds.
pub(super) async fn wait_for<C: Condition>(
    cx: &ActionContext,
    condition: &C,
    limit: Duration,
) -> Result<(), ActionError> {
    let observer = cx.observer();
    let memory = Mutex::new(C::Memory::default());
    poll(cx, Timer::start(limit, C::PAUSE), || async {
        let missing = condition.check(&observer, &mut *memory.lock().await).await?;
        Ok(Check::unless(missing.into_iter().next()))
    })
    .await
}

/// Waits until a condition holds, and explains a failure.
#[derive(Debug, Clone)]
pub struct Wait<C> {
    pub condition: C,
    pub limit: Duration,
}

impl<C: Condition> Action for Wait<C> {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        self.condition.shown(self.limit)
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let result = watching(cx, &self.condition.watched(), Box::pin(wait_for(cx, &self.condition, self.limit))).await;
        if result.is_err() {
            self.condition.explain(&cx.observer()).await;
        }
        result
    }
}

/// Waits until no command of any run changes the host. After a lost connection, a command continues on its host. A
/// check or an undo before its end would work with a state that is about to change.
pub async fn wait_until_idle(cx: &ActionContext, host: &HostName) -> Result<(), ActionError> {
    poll(cx, Timer::start(ENDS, Duration::from_secs(1)), || async {
        match cx.reader().on(host).need_idle().await {
            Ok(()) => Ok(Check::Done(())),
            Err(RemoteError::Busy { running, .. }) => {
                Ok(Check::NotYet(tr!("{host}: waiting for \"{action}\" to finish", host, action = running)))
            }
            Err(e) => Err(e.into()),
        }
    })
    .await
}
