//! Shows the screens for one cluster after the other.

use std::sync::Arc;

use super::{
    event_loop::{Leave, Tui},
    screen::Taken,
};
use crate::{
    app::{exit::Code, options::Extras, output::print_lines, session::Hosts},
    cluster::file::Edit,
    procedures::Task,
    training::drill::Drill,
};

/// What the screens show. Without hosts or an address, that is the first screen.
#[derive(Clone, Default)]
pub(in crate::app) struct Visit {
    pub hosts: Option<Hosts>,
    /// Leads to the hosts.
    pub address: Option<String>,
    /// Its plan opens instead of the cluster view.
    pub task: Option<Task>,
    /// The change of the cluster file that the task begins with.
    pub edit: Edit,
    pub notes: Vec<String>,
    /// Name of the guided walk.
    pub walk: Option<String>,
    pub drill: Option<Arc<Drill>>,
    pub level: crate::ui::Level,
}

impl Visit {
    pub fn of(hosts: Hosts, task: Option<Task>) -> Self {
        Self { hosts: Some(hosts), task, ..Self::default() }
    }
}

/// Takes the terminal, and shows the screens.
pub(in crate::app) async fn show(visit: Visit, extras: Extras) -> Code {
    let otherwise = if visit.task.is_some() || visit.hosts.as_ref().is_some_and(Hosts::practice) {
        trs!(
            "banister needs a terminal; run it interactively, or add --no-tui --auto-approve \
             reversible|disruptive|all"
        )
    } else {
        trs!("the start screen needs a terminal; run banister interactively, or see banister --help")
    };
    let taken = Taken::take(extras, visit.hosts.as_ref().map_or("", |hosts| &hosts.cluster().name), otherwise)?;
    Ok(Box::pin(run(visit, taken)).await)
}

/// Shows the screens, then restores the terminal. Returns the exit code.
async fn run(mut visit: Visit, mut taken: Taken) -> u8 {
    // The flag also holds after the cluster file was edited and read again.
    let limit = visit.hosts.as_ref().and_then(|hosts| hosts.cluster().max_unavailable);
    loop {
        visit.hosts = visit.hosts.map(|hosts| hosts.limited(limit));
        let (mut tui, inbox) = Tui::new(visit, &mut taken);
        let leave = tui.run(inbox).await;
        let mut farewell = tui.model.farewell();
        if let Some(trainee) = &mut tui.trainee {
            farewell.push(trainee.transcript.finish(&farewell));
        }
        match leave {
            Leave::For(next) => visit = *next,
            Leave::Quit => {
                let outcome = tui.outcome;
                drop(tui);
                taken.give_back();
                print_lines(farewell);
                return outcome.code();
            }
        }
    }
}
