//! Actions whose failure is answered by other actions, without waiting for the operator.

use std::sync::Arc;

use crate::{
    actions::{Action, ActionContext, ActionError, AnyAction, Shown, fail},
    guard::Impact,
};

#[derive(Debug)]
pub struct Fallback {
    pub actions: Vec<Box<dyn AnyAction>>,
    /// What holds after them, for the error message.
    pub result: String,
}

#[derive(Debug)]
pub struct OrElse {
    pub action: Box<dyn AnyAction>,
    pub fallback: Arc<Fallback>,
}

impl Action for OrElse {
    fn impacts(&self) -> Vec<Impact> {
        let all = std::iter::once(&self.action).chain(&self.fallback.actions);
        all.flat_map(|action| action.impacts()).collect()
    }

    fn shown(&self) -> Shown {
        self.action.shown()
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let error = match self.action.run_boxed(cx).await {
            // Without the lock or a connection, the next run has to find out what has happened.
            Err(error) if !matches!(error, ActionError::Lock(_)) && !error.is_silence() => error,
            result => return result,
        };
        for action in &self.fallback.actions {
            cx.say(action.shown().line());
            if let Err(why) = action.run_boxed(cx).await {
                return fail(tr!("{error}; the rollback has failed too: {why}", error, why));
            }
        }
        if let ActionError::Blocked(_) = error {
            cx.say(&self.fallback.result);
            return Err(error);
        }
        fail(format!("{error}; {}", self.fallback.result))
    }
}
