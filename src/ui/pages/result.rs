//! The result of a run, and what to do next.

use std::{collections::BTreeSet, time::Duration};

use super::{Sheet, plan, run};
use crate::{
    cluster::Voters,
    engine::{
        Risk,
        event::{Outcome, StepState},
    },
    inspect::installer::Advice,
    procedures::Goal,
    remote::clean,
    ui::{
        draw::{Lines, Tone, span},
        menu,
        model::Model,
        steps::StepRow,
        text,
    },
};

pub fn describe(outcome: Outcome) -> (char, &'static str, Tone) {
    match outcome {
        Outcome::Done => ('✓', trs!("DONE"), Tone::Good),
        Outcome::Failed => ('✗', trs!("FAILED"), Tone::Bad),
        Outcome::Stopped => ('!', trs!("STOPPED"), Tone::Warn),
        Outcome::Refused => ('!', trs!("BLOCKED"), Tone::Warn),
    }
}

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let Some((outcome, summary, ended)) = &model.run.end else { return };
    let run = &model.run;
    let (sign, word, tone) = describe(*outcome);
    sheet.tone = tone;
    sheet.entitle(&format!("{sign} {word}: {}", plan::title(run)), tone);
    if let Some(advice) = &run.inventory {
        add_advice(advice, sheet);
    }
    sheet.body.fact(trs!("steps"), summary, Tone::Plain);
    // A repair ends with a run that only checks. Its figures would read as if the whole repair had changed nothing.
    if !matches!(run.intent.goal, Goal::Repair(_)) || run.questions() > 0 {
        let all = ended.saturating_sub(run.began);
        let [all, running] =
            [all, run.steps.iter().filter_map(StepRow::took).sum::<Duration>().min(all)].map(text::duration);
        sheet.body.fact(trs!("time"), &tr!("{all} in total, {running} running", all, running), Tone::Plain);
        add_changes(model, &mut sheet.body);
    }
    add_verified(model, &mut sheet.body);

    let lines = &mut sheet.body;
    let file = model.cluster.path.display();
    if let Some(report) = &run.report {
        lines.fact(trs!("report"), &report.display().to_string(), Tone::Plain);
    }
    let last = run.steps.iter().rfind(|step| step.took().is_some() && step.info.risk > Risk::ReadOnly);
    let ends_with_removal = last.is_some_and(|step| step.info.risk == Risk::Quorum && step.is_lasting());
    let is_change = !run.intent.goal.is_undo() && !run.intent.goal.is_routine();
    if model.history.undoable > 0 && !ends_with_removal && !model.practice && is_change {
        let command = format!("banister undo {}", shell_words::quote(&file.to_string()));
        lines.fact(trs!("undo"), &command, Tone::Plain);
        sheet.commands.push(command.into());
    }
    lines.fact(trs!("score"), &crate::ui::training::farewell(model).unwrap_or_default(), Tone::Strong);
    if let Some(failure) = run.failure.as_ref()
        && *outcome != Outcome::Done
    {
        lines.blank();
        run::add_failure(model, failure, sheet);
    }

    let mut next = run.tasks.clone();
    if *outcome == Outcome::Done {
        next.extend(run.intent.goal.afterwards(&model.cluster, &|node| plan::changes(run, node)));
    }
    if run.outline.as_ref().is_some_and(|outline| outline.file.is_some())
        && run.steps.iter().any(|step| step.approved.is_some())
    {
        next.push(tr!("This run changed {file}: commit it.", file));
    }
    next.push(tr!("Press Esc for the state of the cluster and all actions."));
    sheet.label = span(trs!("Next"), Tone::Strong);
    menu::add(model, &mut sheet.foot);
    for words in next {
        sheet.foot.labelled("•", 2, &words, Tone::Plain);
    }
}

/// Comes first: on a small screen, the rest can scroll.
fn add_advice(advice: &Advice, sheet: &mut Sheet<'_>) {
    let edits = advice.edit_lines().join("\n");
    sheet.body.prose(&advice.why, Tone::Warn);
    sheet.body.code("", &edits, Tone::Strong);
    sheet.commands.push(edits.into());
    for note in &advice.notes {
        sheet.body.prose(note, Tone::Plain);
        sheet.add_quoted(note);
    }
    sheet.body.blank();
}

fn add_changes(model: &Model, lines: &mut Lines) {
    let compare = |value: fn(Voters) -> String| {
        let [before, now] =
            [model.run.voters_before, model.voters()].map(|voters| voters.map_or_else(|| tr!("unknown"), value));
        tr!("before {before}, now {now}", before, now)
    };
    lines.fact(trs!("voters"), &compare(|voters| voters.total.to_string()), Tone::Plain);
    let margins = compare(|voters| voters.margin().max(0).to_string());
    // An open task can mean that the API endpoint tolerates less than etcd does.
    let margins = if model.run.tasks.is_empty() { margins } else { tr!("{margins} (etcd members)", margins) };
    lines.fact(trs!("can lose"), &margins, Tone::Strong);
    let done = model.run.steps.iter().filter(|step| matches!(step.state, StepState::Done(_)));
    let plans = done.clone().filter_map(StepRow::view);
    let restored = plans.clone().flat_map(|plan| &plan.restored).map(|(host, path)| (host, path));
    let edited = plans.clone().flat_map(|plan| &plan.diffs).map(|diff| (&diff.host, &diff.path));
    let files: BTreeSet<_> = edited.chain(restored).collect();
    let certs: BTreeSet<_> = plans.clone().flat_map(|plan| &plan.certs).map(|cert| (&cert.host, &cert.path)).collect();
    let actions = plans.map(|plan| plan.actions.len()).sum::<usize>();
    let changed = tr!(
        "actions: {actions}, edited files: {files}, certificates: {certs}",
        actions,
        files = files.len(),
        certs = certs.len()
    );
    lines.fact(trs!("changed"), &changed, Tone::Plain);
}

fn add_verified(model: &Model, lines: &mut Lines) {
    let verified = model.run.steps.iter().take(model.run.current + 1).rev().find_map(|step| match &step.state {
        StepState::AlreadyDone(seen) => Some(seen.clone()),
        StepState::Done(_) => Some(step.results.join("\n")),
        _ => None,
    });
    let before = lines.all.len();
    lines.fact(trs!("verified"), &verified.unwrap_or_default(), Tone::Plain);
    lines.shorten(before + 5);
}

pub fn fill_crash(model: &Model, sheet: &mut Sheet<'_>) {
    sheet.tone = Tone::Bad;
    sheet.entitle(trs!("✗ banister crashed: this is a bug."), Tone::Bad);
    sheet.body.prose(model.fatal.as_deref().unwrap_or_default(), Tone::Plain);
    let next = trs!(
        "The last action may be incomplete. Run the same command again: banister checks the cluster first, then continues."
    );
    sheet.body.prose(next, Tone::Strong);
}

/// Line for the shell after the terminal is restored.
pub fn farewell(model: &Model) -> Option<String> {
    let crash = model.fatal.as_ref().map(|what| tr!("banister crashed: {what}", what));
    let end = model.run.end.as_ref().map(|(outcome, summary, _)| format!("{}: {summary}", describe(*outcome).1));
    crash.or(end).map(|line| clean::line(&line))
}
