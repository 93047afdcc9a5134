//! Where a run is: its phases, and the steps of the current one.
//!
//! ```text
//! ✓ Back up               15 s
//! ▶ etcd                   1/3
//!   ✓ Prepare master04
//!   ▶ Join master04 to etcd
//!   ◆ Promote master04 to voter
//! · Kubernetes               8
//! ```

use std::time::Duration;

use ratatui::text::{Line, Span};

use crate::{
    engine::event::StepState,
    ui::{
        browser,
        draw::{Lines, Tone, span},
        model::{Model, Run},
        steps::StepRow,
        text,
    },
};

/// A phase, and how far it is.
struct Progress<'r> {
    steps: &'r [StepRow],
    /// Index of the current step in it.
    current: Option<usize>,
    /// Without later steps that have nothing to do now: that can still change.
    done: usize,
}

impl<'r> Progress<'r> {
    fn all(run: &'r Run) -> Vec<Self> {
        let mut before = 0;
        let progress = |steps: &'r [StepRow]| {
            let current = run.current.checked_sub(before).filter(|at| *at < steps.len());
            let reached = (run.current + 1).saturating_sub(before);
            before += steps.len();
            Self { steps, current, done: steps.iter().take(reached).filter(|step| step.is_done()).count() }
        };
        run.phases().map(progress).collect()
    }

    fn title(&self) -> &'static str {
        self.steps[0].info.phase.title()
    }

    fn is_done(&self) -> bool {
        self.done == self.steps.len()
    }

    fn sign(&self, run: &Run) -> (char, Tone) {
        let has = |wanted: fn(&StepState) -> bool| self.steps.iter().any(|step| wanted(&step.state));
        match self.current {
            _ if self.is_done() => ('✓', Tone::Good),
            _ if has(|state| matches!(state, StepState::Failed(_) | StepState::Undone)) => ('✗', Tone::Bad),
            Some(_) if run.end.is_some() => ('!', Tone::Warn),
            Some(_) => ('▶', Tone::Active),
            None if has(|state| *state == StepState::Skipped) => ('»', Tone::Warn),
            None => ('·', Tone::Dim),
        }
    }

    fn count(&self) -> String {
        format!("{}/{}", self.done, self.steps.len())
    }
}

/// All phases in one line. If it is too long, those far from the current one have only their sign.
pub fn phases(run: &Run, width: usize) -> Line<'static> {
    let all = Progress::all(run);
    let current = all.iter().position(|phase| phase.current.is_some()).unwrap_or(0);
    let line = |reach: usize| -> Line<'static> {
        let one = |(at, phase): (usize, &Progress<'_>)| {
            let (sign, tone) = phase.sign(run);
            let words = match at.abs_diff(current) {
                0 if !phase.is_done() => format!("{sign} {} {}  ", phase.title(), phase.count()),
                distance if distance <= reach => format!("{sign} {}  ", phase.title()),
                _ => format!("{sign} "),
            };
            span(words, tone)
        };
        all.iter().enumerate().map(one).collect()
    };
    (0..all.len()).rev().map(line).find(|line| line.width() <= width).unwrap_or_else(|| line(0))
}

pub fn summary(model: &Model) -> Span<'static> {
    if browser::has_list(model) {
        return browser::list::summary(model);
    }
    let run = &model.run;
    span(
        tr!(
            "{done}/{all} done",
            done = run.earlier().steps + Progress::all(run).iter().map(|phase| phase.done).sum::<usize>(),
            all = run.all_steps()
        ),
        Tone::Dim,
    )
}

pub fn brief(model: &Model, lines: &mut Lines) {
    if browser::has_list(model) {
        return browser::list::add(model, lines);
    }
    let run = &model.run;
    let all = Progress::all(run);
    let rows = lines.height.saturating_sub(all.len());
    let asked = run.asked();
    let mut number = 0;
    for phase in all {
        let (sign, tone) = phase.sign(run);
        let took: Duration = phase.steps.iter().filter_map(StepRow::took).sum();
        let aside = match phase.done {
            _ if phase.is_done() && !took.is_zero() => text::age(took.as_secs().max(1)),
            0 if phase.current.is_none() => phase.steps.len().to_string(),
            _ => phase.count(),
        };
        lines.spread(&format!("{sign} {}", phase.title()), tone, span(aside, Tone::Dim));
        if phase.current.is_some() || run.steps.len() <= rows {
            let mut own = Lines::new(lines.width);
            for (at, step) in (number..).zip(phase.steps) {
                add_step(step, run.end.is_none() && (at == run.current || asked.contains(&at)), &mut own);
            }
            own.keep_around(phase.current.unwrap_or(0), rows);
            lines.all.extend(own.all);
        }
        number += phase.steps.len();
    }
}

fn add_step(step: &StepRow, is_current: bool, lines: &mut Lines) {
    let (sign, tone) = step.sign();
    let room = lines.width.saturating_sub(4);
    let title = &step.info.title;
    // The host tells steps of one kind apart, so the cut comes before it.
    let title = match step.info.id.host.as_ref().and_then(|host| Some((title.strip_suffix(host.as_str())?, host))) {
        Some((words, host)) if host.as_str().len() < room / 2 => {
            format!("{} {host}", text::fit(words.trim_end(), room - host.as_str().len() - 1))
        }
        _ => title.clone(),
    };
    lines.push(vec![span(format!("  {sign} "), tone), span(title, if is_current { Tone::Strong } else { Tone::Dim })]);
}
