//! A plan as a Markdown runbook for a change request. It shows what the plan browser shows.

use std::time::Duration;

use super::{
    brief,
    browser::{Audience, Entry, Work, entries, purpose},
    details, forecast,
    steps::StepRow,
};
use crate::{
    cluster::{Cluster, Node, Voters, quorum},
    engine::{
        Forecast, LaterStage,
        event::StepState,
        markdown::{block, diff_block, text},
        questions::Foreseen,
    },
    inspect::{Code, Finding, Severity},
    lang,
};

/// What a runbook says about itself, before its steps.
#[derive(Debug, Clone, Default)]
pub struct Cover {
    pub title: String,
    /// When the plan was made.
    pub time: jiff::Timestamp,
    pub is_simulated: bool,
    /// What the operator has to do or know before the run.
    pub notes: Vec<String>,
}

/// Every text that can come from a host passes through [`text`] or a fenced block.
pub fn markdown(
    cover: &Cover,
    cluster: &Cluster,
    findings: &[Finding],
    steps: &[Foreseen],
    later: &Forecast,
) -> String {
    let rows: Vec<_> = steps.iter().cloned().map(StepRow::new).collect();
    let open: Vec<_> = rows.iter().filter(|step| !step.is_done()).collect();
    let mut parts = vec![
        format!("# {}: {}", text(&cluster.name), text(&cover.title)),
        origin(cover),
        overview(cluster, rows.len(), &open, later),
    ];
    let described = |severity| {
        findings.iter().filter(move |finding| finding.severity == severity).map(|one| describe(one, cluster))
    };
    add_list(trs!("Blockers: this plan cannot run yet"), described(Severity::Block), &mut parts);
    let warnings = cover.notes.iter().cloned().chain(brief::warnings(&open)).chain(described(Severity::Warn));
    add_list(trs!("Read before you approve"), warnings, &mut parts);
    let all = entries(&rows, 0..rows.len());
    for phase in all.chunk_by(|a, b| a.first().info.phase.title == b.first().info.phase.title) {
        parts.push(format!("## {}", phase[0].first().info.phase.title()));
        parts.extend(phase.iter().map(section));
    }
    if !later.stages.is_empty() {
        parts.push(format!("## {}", forecast::heading()));
        let mut number = rows.len();
        for stage in &later.stages {
            parts.push(later_stage(stage, number));
            number += stage.steps.len();
        }
    }
    parts.join("\n\n") + "\n"
}

/// The numbers of its steps continue after the `earlier` ones.
fn later_stage(stage: &LaterStage, earlier: usize) -> String {
    let heading = format!("### {}\n", text(&forecast::describe(stage, None)));
    let steps = (earlier + 1..).zip(&stage.steps).map(|(number, step)| {
        let (risk, _) = details::describe_risk(step.info.risk, true);
        format!("\n{number}. {} · **{risk}**", text(&step.info.title))
    });
    std::iter::once(heading).chain(steps).collect::<String>().trim_end().into()
}

fn origin(cover: &Cover) -> String {
    let (version, time) = (env!("CARGO_PKG_VERSION"), cover.time.strftime("%Y-%m-%d %H:%M UTC"));
    if cover.is_simulated {
        tr!("banister {version} made this plan at {time} **from a simulated cluster, for practice.**", version, time)
    } else {
        tr!("banister {version} made this plan at {time} from the live cluster, and changed nothing.", version, time)
    }
}

/// `all` is the number of steps including those that are already done, because the runbook numbers those too.
fn overview(cluster: &Cluster, all: usize, open: &[&StepRow], later: &Forecast) -> String {
    if open.is_empty() && later.stages.is_empty() {
        return trs!("The plan has no steps.").into();
    }
    let count = all + later.steps();
    let time = open.iter().map(|step| step.usual()).sum::<Duration>() + later.expected();
    let mut lines = vec![
        tr!(
            "It has {steps}, and takes about {time}.",
            steps = tr!("{n} step" | "{n} steps" % count),
            time = lang::age(time.as_secs())
        ),
        tr!("The commands are the manual equivalent of each step. banister also keeps rollback copies, and \
             waits for each change to take effect."),
        tr!(
            "Diffs show only the values that change. The result of the run says whether it can be rolled back, and how."
        ),
        String::new(),
    ];
    if !later.has_all_steps() {
        lines.insert(1, tr!("These figures do not include the later stages, which are listed at the end."));
    }
    if all > open.len() {
        lines.insert(
            1,
            tr!("One of these steps is already done." | "{n} of these steps are already done." % all - open.len()),
        );
    }
    let (masters, etcd) = (&cluster.masters, &cluster.etcd_hosts);
    for (label, nodes) in [
        (trs!("Existing hosts"), [&masters.keep, &etcd.keep]),
        (trs!("Hosts to add"), [&masters.add, &etcd.add]),
        (trs!("Hosts to remove"), [&masters.remove, &etcd.remove]),
    ] {
        let name = |node: &Node| format!("{} ({})", node.name, node.address);
        let names: Vec<_> = nodes.into_iter().flatten().map(name).collect();
        lines.extend(fact(label, &names.join(", ")));
    }
    lines.join("\n")
}

/// The fix for a dead voter that leaves is this plan itself.
fn describe(finding: &Finding, cluster: &Cluster) -> String {
    let leaves = cluster.removed_hosts().any(|node| finding.host.as_ref() == Some(&node.name));
    if leaves && finding.code == Code::EtcdDeadVoter {
        return finding.headline();
    }
    format!("{} — {}", finding.headline(), finding.fix)
}

fn add_list(heading: &str, items: impl Iterator<Item = String>, parts: &mut Vec<String>) {
    let items: Vec<_> = items.map(|item| format!("- {}", text(&lang::sentence(&item)))).collect();
    if !items.is_empty() {
        parts.push(format!("## {heading}\n\n{}", items.join("\n")));
    }
}

/// A list item with a label. `None` if there is nothing to say.
fn fact(label: &str, content: &str) -> Option<String> {
    (!content.is_empty()).then(|| format!("- **{label}:** {}", text(content)))
}

/// With the empty lines that set a table apart.
fn quorum_table(mut states: Vec<(String, Voters)>) -> String {
    states[0].0 = tr!("before");
    let head = format!(
        "\n| etcd | {} | learner | quorum | {} |\n|---|---|---|---|---|\n",
        trs!("healthy voters"),
        trs!("can lose")
    );
    let row = |(when, voters): (String, Voters)| {
        let Voters { total, healthy, learners } = voters;
        let spare = if voters.margin() < 0 { tr!("QUORUM LOST") } else { voters.margin().to_string() };
        format!("| {when} | {healthy}/{total} | {learners} | {} | {spare} |\n", quorum(total))
    };
    std::iter::once(head).chain(states.into_iter().map(row)).collect()
}

fn section(entry: &Entry<'_>) -> String {
    let step = entry.first();
    let mut lines = vec![format!("### {}. {}", entry.numbers(), text(&entry.title()))];
    if let StepState::AlreadyDone(seen) = &step.state {
        lines.extend(fact(trs!("Already done"), seen));
        return lines.join("\n");
    }
    let (risk, _) = details::describe_risk(step.risk(), !step.is_lasting());
    let about = format!("{} {}", purpose(step), entry.remark().unwrap_or_default());
    lines.push(format!("**{risk}** · {}", text(&about)));
    let work = Work::of(&entry.steps, Audience::Reviewers);
    if !work.commands.is_empty() {
        lines.push(block("console", &work.console()));
    }
    if !work.changes.is_empty() {
        lines.push(diff_block(&work.diff()));
    }
    lines.extend(entry.plans().filter_map(details::quorum_states).map(quorum_table));
    lines.extend(
        brief::warnings(&entry.steps).iter().filter_map(|warning| fact(trs!("Warning"), &lang::sentence(warning))),
    );
    let unavailable = brief::unavailable(&entry.steps).or_else(|| step.can_interrupt().map(forecast::marked));
    lines.extend(fact(trs!("Unavailable"), &unavailable.unwrap_or_default()));
    lines.extend(fact(trs!("Verification"), step.verification()));
    lines.extend(fact(trs!("Rollback"), &entry.undo()));
    lines.join("\n")
}
