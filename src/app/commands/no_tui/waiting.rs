//! Runs a routine task, such as a backup, once no other run holds the cluster lock.

use std::time::Duration;

use super::{
    Console, Position, abandon, admit,
    connect::{open, print_check, progress},
    execute,
};
use crate::{
    app::{options::Flags, session::Hosts},
    engine::{Ending, Outcome},
    procedures::Task,
    remote::script::lock::Lock,
    ui::plain::json::Record,
};

/// The task must have only one stage.
pub async fn run_when_unlocked(hosts: &Hosts, task: &Task, flags: Flags, limit: Duration, console: &Console) -> Ending {
    let waits = |lock: &Lock| {
        let text = tr!("waiting for the cluster lock, which is held by {lock}", lock);
        console.tell(&Record::Note { text: &text }, [format!("[run] {text}")]);
    };
    let session = open(hosts, console);
    let admitted = match session.start_when_unlocked(task, limit, &waits, &progress(hosts, console)).await {
        Ok(start) => {
            print_check(&start, console);
            admit(hosts, start, Position::First, &[], console)
        }
        Err(lock) => {
            let why = tr!(
                "another run still holds the cluster lock: {lock}; nothing was changed. Run again later, or increase --lock-timeout",
                lock
            );
            console.say([format!("[run] {why}")]);
            Err(Outcome::Refused.because(why))
        }
    };
    match admitted {
        Ok(prepared) => execute(hosts, task, &prepared, flags, console).await.ending,
        Err(ending) => abandon(ending, console),
    }
}
