//! The plan before the first approval, and the list of all steps.

use std::{collections::BTreeSet, time::Duration};

use super::{Sheet, sheet::add_headline};
use crate::{
    cluster::{Node, Role},
    engine::{Risk, event::StepState},
    inspect::Severity,
    remote::etcd::Member,
    ui::{
        details,
        draw::{Lines, Tone, span},
        message::Outline,
        model::{Model, Run},
        steps::{Diff, StepRow},
        text,
    },
};

pub fn title(run: &Run) -> String {
    let procedure = &run.intent.goal;
    match &run.outline {
        Some(outline) => procedure.headline(&outline.cluster, &|node| changes(run, node)),
        None => procedure.title().into(),
    }
}

/// Whether the plan has a question about this host.
pub(super) fn changes(run: &Run, node: &Node) -> bool {
    run.steps.iter().any(|step| step.question.is_some() && step.info.id.host.as_ref() == Some(&node.name))
}

pub fn can_start(model: &Model) -> bool {
    model.run.outline.is_some() && model.run.steps.iter().any(|step| !step.is_done())
}

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    let lines = &mut sheet.body;
    lines.blank();
    let Some(outline) = &run.outline else {
        return match run.planning {
            _ if model.problem.is_some() => {}
            (_, 0) => lines.line(trs!("Checking all hosts; this changes nothing."), Tone::Strong),
            (done, all) => {
                let bar = text::bar(done as u64, all as u64, 20);
                lines.line(
                    tr!("Planning; this changes nothing. {bar} {done} of {all} steps", bar, done, all),
                    Tone::Strong,
                );
            }
        };
    };
    let of = |severity| outline.findings.iter().filter(move |finding| finding.severity == severity);
    if of(Severity::Block).next().is_some() {
        lines.prose(trs!("✗ BLOCKED: nothing was changed. Fix this, then press r."), Tone::Bad);
        lines.blank();
        return of(Severity::Block).for_each(|finding| sheet.add_finding(finding, true));
    }
    if run.questions() == 0 {
        lines.prose(trs!("✓ There is nothing to do."), Tone::Good);
    } else {
        let steps = tr!("{n} step" | "{n} steps" % run.steps.iter().filter(|step| !step.is_done()).count());
        let questions = tr!("{n} question" | "{n} questions" % run.questions());
        let time = time(&run.steps);
        lines.prose(
            &tr!("Nothing has changed yet. {steps}, {questions}, {time} plus your answers.", steps, questions, time),
            Tone::Strong,
        );
        lines.blank();
        let head = [trs!("phase"), trs!("steps"), trs!("questions"), trs!("time"), trs!("unavailable")];
        lines.table(head, &run.phases().enumerate().map(phase).collect::<Vec<_>>());
        lines.blank();
        add_quorum(model, outline, lines);
    }
    if let Some(file) = &outline.file {
        lines.blank();
        lines.prose(&tr!("Your first approval also changes {file}:", file = file.path.display()), Tone::Strong);
        for line in Diff::new(file).lines.iter().filter(|line| line.sign != ' ') {
            details::add_changed(line.sign, &line.text, lines);
        }
    }
    let warnings = if model.holds_back() { Vec::new() } else { of(Severity::Warn).collect() };
    for finding in warnings {
        sheet.body.blank();
        if run.intent.goal.fixes(finding) {
            add_headline(finding, &mut sheet.body);
        } else {
            sheet.add_finding(finding, true);
        }
    }
}

pub(super) fn time<'a>(steps: impl IntoIterator<Item = &'a StepRow>) -> String {
    text::age(steps.into_iter().map(StepRow::expected).sum::<Duration>().as_secs())
}

fn phase((at, steps): (usize, &[StepRow])) -> ([String; 5], Tone) {
    let open: Vec<_> = steps.iter().filter(|step| !step.is_done()).collect();
    let questions: BTreeSet<_> = open.iter().filter_map(|step| step.question).collect();
    let mut down: Vec<_> = open.iter().filter_map(|step| unavailable(step)).collect();
    down.dedup();
    let (down, tone) = match &down[..] {
        _ if open.is_empty() => (tr!("already done"), Tone::Dim),
        [] => (tr!("nothing"), Tone::Plain),
        all => (all.join("; "), Tone::Warn),
    };
    let name = format!("{} {}", at + 1, steps[0].info.phase.title());
    ([name, open.len().to_string(), questions.len().to_string(), time(steps), down], tone)
}

/// What a step interrupts, and for how long at most.
fn unavailable(step: &StepRow) -> Option<String> {
    let what = crate::engine::texts::text(step.info.id.kind).interrupts.as_ref()?;
    (step.info.risk >= Risk::Disruptive).then(|| format!("{what}, {}", time([step])))
}

/// Adds the voters now and after each step that changes quorum.
fn add_quorum(model: &Model, outline: &Outline, lines: &mut Lines) {
    let Some((members, _)) = &model.etcd.last else { return };
    let mut voters = members.voters();
    let mut states = vec![(tr!("now"), voters)];
    for (at, step) in
        model.run.steps.iter().enumerate().filter(|(_, step)| step.info.risk == Risk::Quorum && !step.is_done())
    {
        let Some(node) = step.info.id.host.as_ref().and_then(|host| outline.cluster.node(host)) else { continue };
        let member = members.by_peer_url(&outline.cluster.peer_url(node)).filter(|member| !member.learner);
        let stays = usize::from(node.role != Role::Removed && !model.run.intent.goal.is_undo());
        voters.total = (voters.total + stays).saturating_sub(usize::from(member.is_some()));
        voters.healthy = (voters.healthy + stays).saturating_sub(usize::from(member.is_some_and(Member::in_quorum)));
        states.push((tr!("after step {number}, {host}", number = at + 1, host = node.name), voters));
    }
    if states.len() == 1 {
        states.push((tr!("afterwards"), voters));
    }
    details::add_voters(states.into_iter(), lines);
}

pub fn fill_steps<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    add_steps(&model.run, sheet);
    for step in model.run.steps.iter().filter(|step| !matches!(step.state, StepState::AlreadyDone(_))) {
        sheet.add_step(step, 0);
    }
}

/// Adds a line for each step. The signs differ in shape, not only in color.
pub(super) fn add_steps(run: &Run, sheet: &mut Sheet<'_>) {
    let mut number = 0;
    for (at, steps) in run.phases().enumerate() {
        sheet.body.line(format!("{} {}", at + 1, steps[0].info.phase.title()), Tone::Heading);
        for step in steps {
            let (risk, tone) = details::describe_risk(step.info.risk);
            let (sign, words, tone) = match &step.state {
                StepState::Waiting => ('·', risk.into(), tone),
                StepState::Probing => ('○', tr!("checking"), Tone::Active),
                StepState::AlreadyDone(_) => ('✓', tr!("already done"), Tone::Dim),
                StepState::Asking => ('?', tr!("needs approval"), Tone::Warn),
                StepState::Running | StepState::Verifying => ('▶', tr!("running"), Tone::Active),
                StepState::Done(took) => ('✓', text::duration(*took), Tone::Good),
                StepState::Failed(_) => ('✗', tr!("FAILED"), Tone::Bad),
                StepState::Undone => ('↶', tr!("undone"), Tone::Warn),
                StepState::Skipped => ('»', tr!("SKIPPED"), Tone::Warn),
            };
            if number == run.current {
                sheet.selected = 0..sheet.body.all.len() + 6;
            }
            number += 1;
            sheet.body.spread(&format!("{sign} {number:2} {}", step.info.title), Tone::Plain, span(words, tone));
        }
    }
}
