//! The actions around a change that a timer on its host rolls back unless it is confirmed.

use std::{sync::Arc, time::Duration};

use super::{
    Action, ActionContext, ActionError, AnyAction, Shown,
    conditions::ApiserverHealthy,
    fail,
    run::{RunOp, run_op},
    wait::wait_for,
};
use crate::{
    cluster::HostName,
    guard::Impact,
    remote::{
        Do,
        op::{RollbackTimer, TimerVerb},
    },
};

const RECOVERS_WITHIN: Duration = Duration::from_mins(2);

#[derive(Debug)]
pub struct Probation {
    pub host: HostName,
    pub timer: RollbackTimer,
    /// What must hold again after a rollback.
    pub recovery: Option<ApiserverHealthy>,
}

impl Probation {
    pub fn op(&self, verb: TimerVerb) -> Do {
        Do::Timer { verb, timer: Box::new(self.timer.clone()) }
    }

    /// Returns what has become of the host, for the error message.
    async fn roll_back(&self, cx: &ActionContext) -> String {
        let host = &self.host;
        cx.say(tr!("rolling back {host}", host));
        if run_op(cx, host, &self.op(TimerVerb::Fire).into()).await.is_err() {
            return tr!("the timer on {host} will roll it back within {seconds} s", host, seconds = self.timer.seconds);
        }
        if let Some(recovery) = &self.recovery
            && let Err(why) = wait_for(cx, recovery, RECOVERS_WITHIN).await
        {
            return tr!("{host} has its old files again, but has not recovered: {why}", host, why);
        }
        tr!("{host} was rolled back", host)
    }
}

#[derive(Debug)]
pub struct StartTimer(pub Arc<Probation>);

impl StartTimer {
    fn action(&self) -> RunOp {
        RunOp { host: self.0.host.clone(), op: self.0.op(TimerVerb::Start).into() }
    }
}

impl Action for StartTimer {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.0.host, [self.0.op(TimerVerb::Fire)])
    }

    fn shown(&self) -> Shown {
        self.action().shown()
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        self.action().run(cx).await
    }
}

/// An action whose failure rolls its host back without waiting for the timer.
#[derive(Debug)]
pub struct OrRollBack {
    pub action: Box<dyn AnyAction>,
    pub probation: Arc<Probation>,
}

impl Action for OrRollBack {
    fn impacts(&self) -> Vec<Impact> {
        self.action.impacts()
    }

    fn shown(&self) -> Shown {
        self.action.shown()
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        match self.action.run_boxed(cx).await {
            // Without the lock or a connection, the rollback is left to the timer.
            Err(error) if !matches!(error, ActionError::Lock(_)) && !error.is_silence() => {
                fail(format!("{error}; {}", self.probation.roll_back(cx).await))
            }
            result => result,
        }
    }
}
