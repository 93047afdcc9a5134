//! Result of the preflight check: the verdict, the findings with reason and fix, and a table of the hosts.

use super::role_word;
use crate::{
    inspect::{Finding, HostObserved, Observed, Severity, show},
    remote::clean,
    ui::{
        draw::{Lines, Tone, span},
        model::Model,
        text,
    },
};

pub fn lines(model: &Model, lines: &mut Lines) {
    let Some(observed) = &model.observed else { return lines.line(trs!(" checking"), Tone::Dim) };
    lines.blank();
    add_verdict(model, observed, lines);
    if model.holds_back() && !observed.findings.is_empty() {
        lines.blank();
        let words =
            trs!("Drill: the findings are hidden. Press v for the panels and host journals, or D for the drill.");
        lines.prose(words, Tone::Strong);
    } else {
        add_findings(&observed.findings, lines);
    }
    lines.heading(trs!("Hosts"));
    lines.line(host_row(' ', [trs!("host"), trs!("role"), trs!("clock"), "etcd", trs!("system")]), Tone::Dim);
    for host in &observed.hosts {
        add_host(host, lines);
    }
    if let Err(why) = &observed.etcd {
        lines.labelled("etcd", 8, &clean::line(why), Tone::Bad);
    }
    let certificates = show::days_left(&model.cluster, observed, model.now.epoch, lines.width);
    if !certificates.is_empty() && !model.holds_back() {
        lines.heading(trs!("Certificates"));
        for row in certificates {
            lines.line(row, Tone::Plain);
        }
    }
}

fn add_verdict(model: &Model, observed: &Observed, lines: &mut Lines) {
    let count = |s: Severity| observed.findings.iter().filter(|f| f.severity == s).count();
    let (blocking, warnings) = (count(Severity::Block), count(Severity::Warn));
    if blocking > 0 {
        let blocking = tr!("{n} blocker" | "{n} blockers" % blocking);
        lines.prose(&tr!("✗ BLOCKED: {blocking} found. Nothing was changed.", blocking), Tone::Bad);
        lines.prose(trs!("Fix them as described, then press r to check again, or q to quit."), Tone::Plain);
        return;
    }
    let what = match warnings {
        0 => trs!("✓ No blockers, no warnings.").to_owned(),
        n => tr!("✓ No blockers, {warnings}.", warnings = tr!("{n} warning" | "{n} warnings" % n)),
    };
    lines.prose(&what, Tone::Good);
    let next = if model.starting {
        trs!("Starting the steps.")
    } else {
        trs!("Press Enter to continue: each step asks before it changes anything. Press v to view the panels.")
    };
    lines.prose(next, Tone::Plain);
}

pub fn add_findings(findings: &[Finding], lines: &mut Lines) {
    for finding in findings {
        let (word, tone) = match finding.severity {
            Severity::Block => (trs!("✗ BLOCKER"), Tone::Bad),
            Severity::Warn => (trs!("! warning"), Tone::Warn),
            Severity::Info => (trs!("· info"), Tone::Dim),
        };
        let host = finding.host.as_ref().map(|h| format!("{h}: ")).unwrap_or_default();
        lines.blank();
        lines.labelled(word, 10, &format!("{host}{}", clean::line(&finding.what)), tone);
        if !finding.causes.is_empty() {
            lines.labelled(trs!("    then"), 10, &clean::text(&finding.consequences()), Tone::Plain);
        }
        lines.labelled(trs!("    why"), 10, &clean::text(&finding.why), Tone::Plain);
        lines.labelled(trs!("    fix"), 10, &clean::text(&finding.remedy), Tone::Plain);
    }
}

fn host_row(sign: char, [name, role, clock, etcd, system]: [&str; 5]) -> String {
    let (name, role, clock, etcd) = (text::pad(name, 14), text::pad(role, 8), text::pad(clock, 9), text::pad(etcd, 16));
    format!("{sign} {name} {role} {clock} {etcd} {system}")
}

fn add_host(host: &HostObserved, lines: &mut Lines) {
    let (name, role) = (host.name.as_str(), role_word(host.role));
    let seen = match &host.seen {
        Ok(seen) => seen,
        Err(why) => {
            lines.line(host_row('✗', [name, role, "", "", trs!("not connected")]), Tone::Bad);
            return lines.labelled("", 2, &clean::line(&why.to_string()), Tone::Bad);
        }
    };
    let etcd = seen.etcd.as_ref().map(|e| match (e.version.as_deref(), e.unit.active.as_str()) {
        (version, _) if e.layout.manifest.is_some() => version.unwrap_or_default().to_owned(),
        (None, "absent") => trs!("not installed").to_owned(),
        (None, active) => tr!("no binary, {active}", active),
        (Some(version), "absent") => tr!("{version} no unit", version),
        (Some(version), active) => format!("{version} {active}"),
    });
    let etcd = clean::line(&etcd.unwrap_or_default());
    let clock = text::clock_offset(seen.facts.clock_offset_ms);
    let row = text::fit(&host_row('✓', [name, role, &clock, &etcd, &clean::line(&seen.facts.os)]), lines.width);
    lines.push(vec![span("✓", Tone::Good), span(row.trim_start_matches('✓'), Tone::Plain)]);
}
