//! Undoes the changes of several workers in parallel.

use std::sync::Mutex;

use futures::future::join_all;

use super::{Action, ActionContext, ActionError, Shown, UndoAction, sequence::shown_together};
use crate::{cluster::OnHost, guard::Impact, remote::locked};

/// Unlike a [`Batch`](super::batch::Batch), it tells what it has done before a failure, so that the next undo skips that.
#[derive(Debug)]
pub struct UndoBatch {
    workers: Vec<OnHost<UndoAction>>,
    /// For each worker, the number of its actions that have succeeded.
    done: Mutex<Vec<usize>>,
}

impl UndoBatch {
    pub fn new(workers: Vec<OnHost<UndoAction>>) -> Self {
        Self { done: Mutex::new(vec![0; workers.len()]), workers }
    }

    async fn run_on(&self, cx: &ActionContext, worker: usize) -> Result<(), ActionError> {
        for (count, undo) in (1..).zip(&self.workers[worker].changes) {
            Box::pin(undo.run(cx)).await?;
            locked(&self.done)[worker] = count;
        }
        Ok(())
    }
}

impl Action for UndoBatch {
    fn impacts(&self) -> Vec<Impact> {
        self.undoes().into_iter().flat_map(UndoAction::impacts).collect()
    }

    fn shown(&self) -> Shown {
        shown_together(self.workers.iter().map(|one| (&one.host, one.changes.iter().map(UndoAction::shown).collect())))
    }

    /// Of several errors, returns the one that stops most of the undo.
    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let results = join_all((0..self.workers.len()).map(|worker| self.run_on(cx, worker))).await;
        let errors: Vec<_> = results.into_iter().filter_map(Result::err).collect();
        for error in &errors {
            cx.say(error);
        }
        errors.into_iter().min_by_key(|error| (!error.forbids_changes(), error.is_silence())).map_or(Ok(()), Err)
    }

    fn undoes(&self) -> Vec<&UndoAction> {
        self.workers.iter().flat_map(|worker| &worker.changes).collect()
    }

    fn undone_before_failure(&self) -> Vec<&UndoAction> {
        self.workers.iter().zip(locked(&self.done).iter()).flat_map(|(worker, done)| &worker.changes[..*done]).collect()
    }
}
