//! The plan before the first approval.

use super::{Sheet, sheet::add_headline};
use crate::{
    cluster::{Node, Role},
    engine::Risk,
    inspect::{Code, Severity},
    procedures::Goal,
    remote::etcd::Member,
    ui::{
        brief::{self, distinct},
        details,
        draw::{Lines, Tone, span},
        forecast,
        message::Outline,
        model::{Model, Run},
        steps::{Diff, StepRow},
        text, usage,
    },
};

pub fn title(run: &Run) -> String {
    let procedure = &run.intent.goal;
    if let Some(title) = run.outline.as_ref().and_then(|outline| outline.title.clone()) {
        return title;
    }
    match &run.outline {
        Some(outline) if outline.is_complete => procedure.headline(&outline.cluster, &|node| changes(run, node)),
        // An entry with `remove: true` can be gone already, unless the operator has just chosen it.
        Some(outline) if outline.cluster.masters.remove.is_empty() || !run.intent.edit.remove.is_empty() => {
            let chosen = &run.intent.edit.remove;
            procedure.headline(&outline.cluster, &|node| chosen.iter().any(|name| name.as_str() == node.name.plain()))
        }
        _ => procedure.title().into(),
    }
}

/// Whether the plan has a question about this host.
pub(super) fn changes(run: &Run, node: &Node) -> bool {
    run.steps.iter().any(|step| step.question.is_some() && step.info.id.host.as_ref() == Some(&node.name))
}

pub fn can_start(model: &Model) -> bool {
    model.run.is_planned() && model.run.steps.iter().any(|step| !step.is_done())
}

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    if model.problem.is_some() {
        return;
    }
    if !run.is_planned() {
        add_loading(run, &mut sheet.foot);
    }
    let Some(outline) = &run.outline else { return };
    let of = |severity| outline.findings.iter().filter(move |finding| finding.severity == severity);
    let is_restore = matches!(run.intent.goal, Goal::Restore(_));
    let is_repair = matches!(run.intent.goal, Goal::Repair(_));
    if of(Severity::Block).next().is_some() {
        if let Goal::Repair(repair) = &run.intent.goal
            && let Some(progress) = repair.progress()
        {
            sheet.entitle(trs!("✗ BLOCKED: the repair is not complete. Fix this, then press r."), Tone::Bad);
            sheet.body.prose(&progress, Tone::Plain);
        } else if outline.earlier.ran > 0 {
            sheet.entitle(trs!("✗ BLOCKED: the earlier stages remain in place. Fix this, then press r."), Tone::Bad);
        } else {
            sheet.entitle(trs!("✗ BLOCKED: nothing was changed. Fix this, then press r."), Tone::Bad);
        }
        for finding in of(Severity::Block) {
            sheet.body.separate();
            sheet.add_finding(finding);
        }
        add_sources(outline, &mut sheet.body);
        return;
    }
    let (new, known): (Vec<_>, Vec<_>) = of(Severity::Warn)
        .filter(|_| !model.holds_back() || is_restore)
        .filter(|finding| finding.code != Code::RepairPlan || run.questions() == 0)
        .partition(|finding| run.new_findings.contains(finding));
    for finding in new {
        sheet.add_finding(finding);
        sheet.body.blank();
    }
    if run.questions() > 0 {
        for stage in outline.findings.iter().filter(|finding| finding.code == Code::RepairPlan) {
            sheet.body.prose(&stage.what, Tone::Strong);
        }
        for finding in &outline.unsolved {
            let warning = tr!("This remains unsolved after the run: {what}", what = finding.headline());
            sheet.body.marked(span("!", Tone::Warn), 2, &warning, Tone::Warn);
        }
        add_warnings(run, &mut sheet.body);
        add_phases(run, sheet);
        add_later_stages(run, &mut sheet.body);
        let pace = tr!("{pace}: {meaning}", pace = run.pace.name(), meaning = run.pace.meaning());
        sheet.foot.marked(span("p", Tone::Key), 3, &pace, Tone::Plain);
        add_usage(run, &mut sheet.body);
        if !is_restore && !is_repair {
            add_quorum(model, outline, &mut sheet.body);
        }
    } else if is_repair && can_start(model) {
        sheet.body.prose(trs!("Some components are still starting. Press Enter to wait for them."), Tone::Strong);
    } else if is_repair && run.is_planned() {
        sheet.body.prose(trs!("✓ The check found that the cluster works."), Tone::Good);
    } else if run.is_planned() {
        sheet.body.prose(trs!("✓ There is nothing to do."), Tone::Good);
    }
    let lines = &mut sheet.body;
    if let Some(file) = &outline.file {
        lines.blank();
        lines.prose(&tr!("Your first approval also changes {file}:", file = file.path.display()), Tone::Strong);
        for line in Diff::new(file).lines.iter().filter(|line| line.sign != ' ') {
            details::add_changed(line.sign, &line.text, lines);
        }
    }
    for finding in known {
        sheet.body.blank();
        if finding.remedy.is_some() && finding.remedy == run.intent.goal.profile().remedy {
            add_headline(finding, &mut sheet.body);
        } else {
            sheet.add_finding(finding);
        }
    }
    add_sources(outline, &mut sheet.body);
}

/// Adds the copies of etcd's data that a restore has found.
fn add_sources(outline: &Outline, lines: &mut Lines) {
    for (at, source) in outline.findings.iter().filter(|finding| finding.code == Code::RestoreSource).enumerate() {
        if at == 0 {
            lines.blank();
        }
        lines.labelled("•", 2, &source.headline(), Tone::Plain);
    }
}

fn add_loading(run: &Run, lines: &mut Lines) {
    match run.planning {
        (_, 0) => lines.line(trs!("Checking all hosts; this changes nothing."), Tone::Plain),
        (done, all) => {
            lines.gauge(done as u64, all as u64, &tr!("reading the details: {done} of {all} steps", done, all));
        }
    }
    if run.starts_soon {
        lines.line(trs!("The first prompt follows when the plan is complete."), Tone::Active);
    }
}

/// Adds what weakens security or cannot be undone, above everything else.
fn add_warnings(run: &Run, lines: &mut Lines) {
    // An estimate does not know yet whether a minor step, such as the deletion of old backups, has anything to do.
    let counts = |step: &&StepRow| !step.is_done() && (run.is_planned() || step.risk() > Risk::Reversible);
    let open: Vec<_> = run.steps.iter().filter(counts).collect();
    for warning in brief::warnings(&open) {
        lines.marked(span("!", Tone::Warn), 2, &warning, Tone::Warn);
    }
    lines.separate();
}

fn add_phases(run: &Run, sheet: &mut Sheet<'_>) {
    let steps = match (run.earlier().steps + run.done(), run.all_steps()) {
        (0, all) => tr!("{n} step" | "{n} steps" % all),
        (done, all) => tr!("{open} of {all} steps", open = all - done, all),
    };
    let questions = tr!("{n} prompt" | "{n} prompts" % run.remaining_prompts());
    let time = text::age((run.estimate(&run.steps) + run.later_estimate()).as_secs().max(1));
    let title = if !run.is_planned() {
        tr!("Estimate: {steps}, {questions}, {time}", steps, questions, time)
    } else if run.later().has_all_steps() {
        tr!("{steps}, {questions}, about {time}", steps, questions, time)
    } else {
        tr!("At least {steps}, {questions}, {time}", steps, questions, time)
    };
    sheet.entitle(&title, Tone::Strong);
    sheet.summary = match run.earlier().ran {
        0 => span(trs!("nothing has changed yet"), Tone::Good),
        ran => span(tr!("{n} step has run" | "{n} steps have run" % ran), Tone::Warn),
    };
    let head = [trs!("phase"), trs!("steps"), trs!("prompt"), trs!("time"), trs!("unavailable")];
    sheet.body.table(head, &run.phases().map(|steps| phase(run, steps)).collect::<Vec<_>>());
}

fn add_later_stages(run: &Run, lines: &mut Lines) {
    for (at, stage) in run.later().stages.iter().enumerate() {
        if at == 0 {
            lines.blank();
            lines.prose(forecast::heading(), Tone::Dim);
        }
        lines.labelled("•", 2, &forecast::describe(stage, Some(run.pace)), Tone::Plain);
    }
}

pub(super) fn time<'a>(run: &Run, steps: impl IntoIterator<Item = &'a StepRow>) -> String {
    text::age(run.estimate(steps).as_secs().max(1))
}

fn phase(run: &Run, steps: &[StepRow]) -> ([String; 5], Tone) {
    let open: Vec<_> = steps.iter().filter(|step| !step.is_done()).collect();
    let questions = match distinct(open.iter().filter_map(|step| run.prompt_of(step)))[..] {
        [] => "-".into(),
        [only] => format!("#{only}"),
        [first, .., last] => format!("#{first}-{last}"),
    };
    let mut down = distinct(open.iter().filter_map(|step| step.interrupts()));
    let possible = distinct(open.iter().filter_map(|step| step.can_interrupt()));
    if !possible.is_empty() {
        down.push(forecast::marked(&possible.join(trs!("; "))));
    }
    let (down, tone) = match &down[..] {
        _ if open.is_empty() => (tr!("already done"), Tone::Dim),
        [] => (tr!("nothing"), Tone::Plain),
        all => (all.join(trs!("; ")), Tone::Warn),
    };
    let time = if open.is_empty() { "-".into() } else { time(run, steps) };
    ([steps[0].info.phase.title().into(), open.len().to_string(), questions, time, down], tone)
}

fn add_usage(run: &Run, lines: &mut Lines) {
    let Some(found) = run.steps.iter().find_map(|step| step.view()?.usage.as_ref()) else { return };
    lines.blank();
    for (at, line) in usage::lines(found).into_iter().enumerate() {
        lines.line(line, if at == 0 { Tone::Dim } else { Tone::Plain });
    }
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
    lines.blank();
    details::add_voters(states, lines);
}
