//! The part of a plan that gives a running component new settings, whether it is a unit or a static pod.

use super::{Edit, Plan};
use crate::{
    actions::{
        UndoAction,
        restart::Daemon,
        wait::{Condition, Wait},
    },
    remote::Do,
};

/// What the undo of a reconfiguration needs to know about the old state.
pub(crate) struct Rollback {
    /// The ID and the start time of the old process. The undo does not restart a unit that still has it.
    pub process: (u32, u64),
    /// The undo for a static pod, which restores the manifest and waits for the pod.
    pub of_pod: UndoAction,
}

impl Plan {
    /// Writes the file with the settings, restarts the component and waits for it. Without a `rollback`, there is no undo.
    pub(crate) fn reconfigure(
        &mut self,
        daemon: &Daemon,
        edit: Edit,
        until: Wait<impl Condition + 'static>,
        rollback: Option<Rollback>,
    ) {
        let host = &daemon.host;
        match rollback {
            Some(Rollback { process, .. }) if daemon.is_unit() => {
                self.write(edit);
                self.undo_run(host, Do::DaemonReload);
                self.undo(UndoAction::Restart { restart: Box::new(daemon.restart()), unless: process });
            }
            Some(Rollback { of_pod, .. }) => {
                self.write_without_undo(edit);
                self.undo(of_pod);
            }
            None => self.write_without_undo(edit),
        }
        // kubelet restarts a static pod by itself when its manifest changes.
        if daemon.is_unit() {
            self.run(host, Do::DaemonReload);
            self.restart_without_wait(daemon);
        }
        self.add(until);
    }
}
