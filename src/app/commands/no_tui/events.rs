//! Prints the events of a run.

use std::{
    collections::HashSet,
    time::{Duration, Instant},
};

use tokio::sync::mpsc::UnboundedReceiver;

use super::{Console, recap::Recap};
use crate::{
    actions::ActionProgress,
    engine::{Event, Risk, confirm::ConfirmRequest, event::StepState},
    ui::plain::{self, Plain, json::Record},
};

/// Minimum time between two progress lines of a wait or a transfer.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);

/// Prints events as they arrive, but not every progress event of waits and transfers, and not the ending, because another
/// stage may follow. `approved` is the risk that `--auto-approve` covers. Also returns the number of steps that ran.
pub(super) async fn print(
    mut events: UnboundedReceiver<Event>,
    approved: Risk,
    mut plain: Plain,
    mut recap: Recap,
    console: Console,
) -> (Recap, usize) {
    let mut ran = HashSet::new();
    let mut action_began = Instant::now();
    let mut last_progress = action_began;
    while let Some(event) = events.recv().await {
        match event {
            Event::ActionStarted(..) => {
                action_began = Instant::now();
                last_progress = action_began;
            }
            Event::ActionProgress(.., ActionProgress::Waiting { .. } | ActionProgress::Bytes { .. }) => {
                if last_progress.elapsed() < PROGRESS_EVERY {
                    continue;
                }
                last_progress = Instant::now();
            }
            _ => {}
        }
        recap.observe(&event);
        match &event {
            Event::Finished(..) => continue,
            Event::State(step, StepState::Done(_)) => {
                ran.insert(step.clone());
            }
            _ => {}
        }
        if !console.has_records() {
            console.say(lines(&mut plain, &event, action_began));
        } else if let Some(record) = Record::of(&event) {
            console.record(&record);
        }
        if let Event::Asking(request) = &event
            && request.risk > approved
        {
            console.say(plain.release());
            print_not_approved(request, &console);
        }
    }
    (recap, ran.len())
}

fn lines(plain: &mut Plain, event: &Event, action_began: Instant) -> Vec<String> {
    let mut lines = plain.lines(event);
    if let (Event::ActionProgress(.., ActionProgress::Bytes { done, .. }), Some(line)) = (event, lines.last_mut()) {
        line.push_str(&plain::rate(*done, action_began.elapsed()));
    }
    lines
}

fn print_not_approved(ConfirmRequest { step, risk, .. }: &ConfirmRequest, console: &Console) {
    let need = if *risk == Risk::Quorum { "all".into() } else { risk.to_string() };
    let line = tr!("[run] {step} is {risk}: add --auto-approve {need}, or run without --no-tui", step, risk, need);
    console.tell(&Record::NotApproved { step, needs: &need }, [line]);
}
