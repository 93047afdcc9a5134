//! The parts of a plan as lines: its risk, its voters, its scripts, and its complete diffs.

use std::collections::BTreeSet;

use super::{
    draw::{Lines, Tone},
    steps::Diff,
};
use crate::{
    actions::Shown,
    cluster::{Cluster, Voters, quorum},
    engine::{PlanView, Risk, plan::CertChange},
    inspect::show,
    pki::San,
    remote::clean,
};

pub fn describe_risk(risk: Risk, can_undo: bool) -> (&'static str, Tone) {
    match risk {
        Risk::ReadOnly => (trs!("read-only"), Tone::Dim),
        Risk::Reversible if can_undo => (trs!("reversible"), Tone::Dim),
        Risk::Reversible => (trs!("no interruption"), Tone::Dim),
        Risk::Disruptive => (trs!("! DISRUPTIVE"), Tone::Warn),
        Risk::Quorum => (trs!("◆ CHANGES QUORUM"), Tone::Bad),
    }
}

/// Adds nothing for a plan that does not change quorum.
pub fn add_quorum_change(plan: &PlanView, lines: &mut Lines) {
    if let Some(states) = quorum_states(plan) {
        add_voters(states, lines);
    }
}

/// The voters before, during and after a plan. `None` if it does not change quorum.
pub fn quorum_states(plan: &PlanView) -> Option<Vec<(String, Voters)>> {
    let change = plan.quorum.filter(|_| plan.risk == Risk::Quorum)?;
    let mut states = vec![(tr!("now"), change.before)];
    if change.during != change.after && change.during != change.before {
        states.push((tr!("during"), change.during));
    }
    states.push((tr!("afterwards"), change.after));
    Some(states)
}

/// Adds a row for each state: `●` is a healthy voter, `✗` any other voter, `○` a learner.
pub fn add_voters(states: Vec<(String, Voters)>, lines: &mut Lines) {
    let row = |(when, voters): (String, Voters)| {
        let Voters { total, healthy, learners } = voters;
        let signs = ["● ".repeat(healthy), "✗ ".repeat(total.saturating_sub(healthy)), "○ ".repeat(learners)].concat();
        let spare = if voters.margin() < 0 { tr!("QUORUM LOST") } else { voters.margin().to_string() };
        let tone = if voters.margin() > 0 { Tone::Plain } else { Tone::Warn };
        ([when, format!("{healthy}/{total} {signs}"), quorum(total).to_string(), spare], tone)
    };
    let head = ["etcd       ", trs!("healthy voters"), "quorum", trs!("can lose")];
    lines.table(head, &states.into_iter().map(row).collect::<Vec<_>>());
}

pub fn add_actions(actions: &[Shown], lines: &mut Lines) {
    lines.blank();
    for action in actions {
        lines.labelled("  #", 4, &action.line(), Tone::Strong);
        lines.code("    ", &action.commands, Tone::Plain);
    }
}

/// Adds certificates of one host, with a row for each SAN.
pub fn add_certificates(cluster: &Cluster, certs: &[CertChange], lines: &mut Lines) {
    lines.blank();
    for cert in certs {
        lines.labelled("", 2, &clean::line(&format!("{}:{}", cert.host, cert.path.display())), Tone::Strong);
        for row in show::old_and_new(&cert.compared, lines.width) {
            lines.line(row, Tone::Plain);
        }
    }
    let mut rows = Vec::new();
    let kinds = [('+', trs!("added"), Tone::Good), ('-', trs!("removed"), Tone::Bad), (' ', trs!("kept"), Tone::Plain)];
    for (kind, (sign, word, tone)) in kinds.into_iter().enumerate() {
        let sans = |cert: &CertChange| [&cert.sans.added, &cert.sans.dropped, &cert.sans.kept][kind].clone();
        for san in certs.iter().flat_map(sans).collect::<BTreeSet<_>>() {
            let files = certs
                .iter()
                .filter(|cert| sans(cert).contains(&san))
                .filter_map(|cert| cert.path.file_name()?.to_str());
            let host = cluster.hosts().find(|node| San::Ip(node.address) == san).map(|node| node.name.to_string());
            let row =
                [format!("  {sign} {san}"), word.into(), host.unwrap_or_default(), files.collect::<Vec<_>>().join(" ")];
            rows.push((row.map(|cell| clean::line(&cell)), tone));
        }
    }
    if certs.iter().any(|cert| cert.compared.is_empty() || !cert.sans.is_same()) {
        lines.table(["  SAN", "", trs!("host"), trs!("files")], &rows);
    }
    for note in certs.iter().flat_map(|cert| &cert.notes).collect::<BTreeSet<_>>() {
        lines.labelled("", 2, note, Tone::Dim);
    }
}

pub fn add_diff(diff: &Diff, lines: &mut Lines) {
    lines.blank();
    lines.labelled("", 2, &format!("{}{}", diff.file, if diff.new { trs!(" (new file)") } else { "" }), Tone::Strong);
    for part in diff.folded() {
        match part {
            Ok(line) => add_changed(line.sign, &line.text, lines),
            Err(_) => lines.line("    …", Tone::Dim),
        }
    }
}

pub fn add_changed(sign: char, text: &str, lines: &mut Lines) {
    let tone = match sign {
        '+' => Tone::Good,
        '-' => Tone::Bad,
        _ => Tone::Dim,
    };
    // With its newline, an empty line has a row, too.
    lines.code(&format!("  {sign} "), &format!("{text}\n"), tone);
}
