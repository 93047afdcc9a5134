//! Marks a procedure on the hosts as complete or as unfinished, so that a run from any machine knows whether to continue it.

use std::path::PathBuf;

use futures::future::join_all;

use super::Engine;
use crate::{
    cluster::HostName,
    engine::{Event, Outcome, PhasedStep},
    remote::{Do, op::Owner, run_ok},
};

/// A directory that exists if the procedure is complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    pub path: PathBuf,
    pub hosts: Vec<HostName>,
    pub complete: CompleteAfter,
}

/// The work that completes a procedure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CompleteAfter {
    /// A successful run that includes the step of this kind.
    Step(&'static str),
    /// This number of undo actions. After fewer, it is unfinished.
    UndoActions(usize),
    /// No work of this undo, because it reverses only a later part of the procedure.
    EarlierUndo,
}

impl CompleteAfter {
    /// Whether the procedure is complete after a run. `None` if the mark stays as it is.
    fn judge(self, outcome: Outcome, steps: &[PhasedStep], undone: usize) -> Option<bool> {
        match self {
            Self::Step(kind) => {
                let has_step = steps.iter().any(|step| step.about().kind == kind);
                (has_step && outcome == Outcome::Done).then_some(true)
            }
            Self::UndoActions(_) | Self::EarlierUndo if undone == 0 => None,
            Self::UndoActions(all) => Some(undone >= all),
            Self::EarlierUndo => Some(false),
        }
    }
}

impl Engine {
    /// Sets or removes the mark. One mark is enough, so a host that does not answer is no error.
    pub(super) async fn write_mark(&mut self, outcome: Outcome, steps: &[PhasedStep], is_locked: bool) {
        let Some(Mark { path, hosts, complete }) = self.mark.clone() else { return };
        let Some(is_complete) = complete.judge(outcome, steps, self.undone_actions) else { return };
        // At a screen, a run that finds all steps done has not acquired the lock.
        let locked = if is_locked {
            self.lock.still().await.map_err(|error| error.to_string())
        } else {
            self.take_lock().await.map_err(|ending| ending.why)
        };
        if let Err(why) = locked {
            return self.send(Event::Note(tr!("could not record the result on the masters: {why}", why)));
        }
        let op = if is_complete {
            Do::MakeDir { path, mode: 0o700, owner: Owner::root() }
        } else {
            Do::RemoveEmptyDir { path }
        };
        let op = op.into();
        join_all(hosts.iter().map(|host| run_ok(&*self.remote, host, &op))).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_undo_that_changed_nothing_leaves_the_mark() {
        for (all, undone, complete) in [(0, 0, None), (5, 0, None), (5, 3, Some(false)), (5, 5, Some(true))] {
            let judged = CompleteAfter::UndoActions(all).judge(Outcome::Failed, &[], undone);
            assert_eq!(judged, complete, "{undone} of {all}");
        }
    }
}
