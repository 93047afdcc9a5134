//! Events and plans as plain lines, for `--no-tui`, the transcript and `banister plan`. The format is stable and easy
//! to grep, without colors and with ASCII signs.
//!
//! ```text
//! [phase 2] etcd.join@master04: running
//! [phase 2] etcd.join@master04: waiting 12/120 s: learner at 61 %
//! [phase 2] etcd.join@master04: done in 14 s
//! [run] done: 17 steps done
//! ```

use std::{collections::HashMap, sync::Arc};

pub use super::text::rate;
use super::{
    steps::{Diff, Prepared},
    text,
};
use crate::{
    actions::{ActionProgress, Shown},
    cluster::Voters,
    engine::{
        Event, Phase, StepId,
        confirm::{ConfirmRequest, Failure},
        event::{Outcome, StepState},
        plan::{CertChange, PlanView, QuorumChange},
    },
    inspect::{Finding, Observed, Severity, show},
    remote::clean,
};

/// Phases and plans from earlier events, which are needed to format later ones.
#[derive(Debug, Clone, Default)]
pub struct Plain {
    phases: HashMap<StepId, Phase>,
    plans: HashMap<StepId, Arc<PlanView>>,
}

impl Plain {
    /// Formats an event. Returns nothing for events that don't belong in a log. There is a line for every progress
    /// report of a wait, so the caller must throttle them.
    pub fn lines(&mut self, event: &Event) -> Vec<String> {
        match event {
            Event::Steps(steps) => {
                self.phases = steps.iter().map(|step| (step.id.clone(), step.phase)).collect();
                vec![tr!("[run] {steps}", steps = tr!("{n} step" | "{n} steps" % steps.len()))]
            }
            Event::State(id, state) => self.format_state(id, state),
            Event::Preview(id, plan) => {
                self.plans.insert(id.clone(), Arc::clone(plan));
                Vec::new()
            }
            Event::Asking(request) => {
                self.plans.insert(request.step.clone(), Arc::clone(&request.plan));
                self.format_question(request)
            }
            Event::Confirmed(id, by) => self.step(id, &tr!("approved by {by}", by)),
            Event::ActionStarted(id, index) => {
                let actions = self.actions(id);
                let words = actions.get(*index).map(Shown::line).unwrap_or_default();
                let number = index + 1;
                let of = actions.len();
                self.step(id, &tr!("action {number}/{of} {words}", number, of, words))
            }
            Event::ActionProgress(id, _, progress) => self.step(id, &format_progress(progress)),
            Event::ActionDone(id, index, took) => {
                let number = index + 1;
                let of = self.actions(id).len();
                let took = text::duration(*took);
                self.step(id, &tr!("action {number}/{of} done in {took}", number, of, took))
            }
            Event::Verified(id, results) => {
                results.iter().flat_map(|result| self.step(id, &tr!("verified: {result}", result))).collect()
            }
            Event::Failed(failure) => self.format_failure(failure),
            Event::Note(line) => prefixed("[run]", &tr!("note: {line}", line)),
            Event::Refused(findings) => findings.iter().flat_map(|f| finding(trs!("[run] blocked:"), f)).collect(),
            Event::Finished(outcome, summary) => {
                let word = match outcome {
                    Outcome::Done => trs!("done"),
                    Outcome::Failed => trs!("failed"),
                    Outcome::Stopped => trs!("stopped"),
                    Outcome::Refused => trs!("blocked"),
                };
                let mut lines = prefixed("[run]", &format!("{word}: {summary}"));
                lines.push(tr!("[run] exit code {code}", code = outcome.code()));
                lines
            }
        }
    }

    fn actions(&self, id: &StepId) -> &[Shown] {
        self.plans.get(id).map_or(&[], |plan| plan.actions.as_slice())
    }

    /// Formats each line of a text as `[phase 2] etcd.join@master04: TEXT`.
    fn step(&self, id: &StepId, content: &str) -> Vec<String> {
        let phase = self.phases.get(id).map_or_else(|| "[run]".to_owned(), |phase| format!("[phase {}]", phase.number));
        prefixed(&format!("{phase} {id}:"), content)
    }

    fn format_state(&self, id: &StepId, state: &StepState) -> Vec<String> {
        let words = match state {
            // The next event contains the question.
            StepState::Waiting | StepState::Asking => return Vec::new(),
            StepState::Probing => trs!("checking").to_owned(),
            StepState::AlreadyDone(seen) => tr!("already done: {seen}", seen),
            StepState::Running => trs!("running").to_owned(),
            StepState::Verifying => trs!("verifying").to_owned(),
            StepState::Done(took) => tr!("done in {took}", took = text::duration(*took)),
            StepState::Failed(why) => tr!("failed: {why}", why),
            StepState::Undone => trs!("undone").to_owned(),
            StepState::Skipped => trs!("skipped, left as it is").to_owned(),
        };
        self.step(id, &words)
    }

    fn format_question(&self, request: &ConfirmRequest) -> Vec<String> {
        let plan = &request.plan;
        let actions = tr!("{n} action" | "{n} actions" % plan.actions.len());
        let risk = request.risk;
        let title = &request.title;
        let mut texts = vec![tr!("needs approval ({risk}): {title}, {actions}", risk, title, actions)];
        texts.extend(plan.unavailable.iter().map(|down| tr!("unavailable during this step: {down}", down)));
        texts.extend(plan.quorum.iter().flat_map(quorum_lines));
        texts.iter().flat_map(|text| self.step(&request.step, text)).collect()
    }

    fn format_failure(&self, failure: &Failure) -> Vec<String> {
        let id = &failure.step;
        let mut texts = vec![
            tr!("FAILED at: {doing}", doing = failure.doing),
            tr!("error: {error}", error = failure.error),
            tr!("state: {left}", left = failure.left),
        ];
        texts.extend(failure.output.iter().map(|line| tr!("output: {line}", line)));
        let mut lines: Vec<String> = texts.iter().flat_map(|text| self.step(id, text)).collect();
        lines.extend(failure.refused.iter().flat_map(|refusal| finding(&tr!("{id} blocked:", id), refusal)));
        if let Some(undo) = &failure.undo {
            let actions = tr!("{n} action" | "{n} actions" % undo.actions.len());
            let words = tr!("undo possible ({actions}), until: {until}", actions, until = undo.until);
            lines.extend(self.step(id, &words));
        }
        lines
    }
}

/// Cleans a text and puts the prefix before each line.
fn prefixed(prefix: &str, content: &str) -> Vec<String> {
    let content = clean::text(content);
    content.trim_end().lines().map(|l| format!("{prefix} {}", l.trim_end())).collect()
}

fn format_progress(progress: &ActionProgress) -> String {
    match progress {
        ActionProgress::Line(line) => format!("| {line}"),
        ActionProgress::Bytes { done, total } => tr!(
            "{done} of {total} ({percent} %)",
            done = text::bytes(*done),
            total = text::bytes(*total),
            percent = text::percent(*done, *total)
        ),
        ActionProgress::Waiting { what, seconds, deadline } => {
            tr!("waiting {seconds}/{deadline} s: {what}", seconds, deadline, what)
        }
    }
}

/// Formats a finding with its code, consequences, reason and fix.
pub fn finding(prefix: &str, finding: &Finding) -> Vec<String> {
    let word = match finding.severity {
        Severity::Block => trs!("BLOCKER"),
        Severity::Warn => trs!("warning"),
        Severity::Info => trs!("info"),
    };
    let host = finding.host.as_ref().map(|h| format!(" {h}")).unwrap_or_default();
    let mut lines = prefixed(prefix, &format!("{word} {}{host}: {}", finding.code.word(), finding.what));
    let causes = finding.consequences();
    for (label, content) in [(trs!("causes"), &causes), (trs!("why"), &finding.why), (trs!("fix"), &finding.fix)] {
        if !content.trim().is_empty() {
            lines.extend(prefixed(prefix, &format!("  {label}: {content}")));
        }
    }
    lines
}

/// Formats the result of the preflight check: hosts, etcd members, findings and verdict.
pub fn preflight(observed: &Observed) -> Vec<String> {
    let mut lines = Vec::new();
    for host in &observed.hosts {
        let words = match &host.seen {
            // The error contains the host name already.
            Err(why) => why.to_string(),
            Ok(seen) => {
                let etcd = seen.etcd.as_ref().map(|e| {
                    let version = e.version.as_deref().unwrap_or(trs!("none"));
                    let active = if e.layout.is_pod() { trs!("static pod") } else { &e.unit.active };
                    tr!(", etcd {version} {active}", version, active)
                });
                let facts = tr!(
                    "{os}, clock {clock} ms{etcd}",
                    os = seen.facts.os,
                    clock = format_args!("{:+}", seen.facts.clock_offset_ms),
                    etcd = etcd.unwrap_or_default()
                );
                format!("{}: {facts}", host.name)
            }
        };
        lines.extend(prefixed("[host]", &words));
    }
    match &observed.etcd {
        Err(why) => lines.extend(prefixed("[etcd]", why)),
        Ok(membership) => {
            for member in &membership.members {
                let name = if member.started() { member.name.as_str() } else { trs!("(not started)") };
                let role = if member.learner { trs!("learner") } else { trs!("voter") };
                let words = match &member.status {
                    Err(why) => tr!("no answer: {why}", why),
                    Ok(s) => tr!(
                        "{version}, revision {revision}, {size}",
                        version = s.version,
                        revision = s.revision,
                        size = text::bytes(u64::try_from(s.db_size).unwrap_or(0))
                    ),
                };
                lines.extend(prefixed("[etcd]", &format!("{name}: {role}, {words}")));
            }
            let voters = membership.voters();
            let now = voters.sentence();
            let then = voters.if_one_dies();
            lines.push(tr!("[etcd] {now}; if 1 more fails: {then}", now, then));
        }
    }
    lines.extend(observed.findings.iter().flat_map(|f| finding("[finding]", f)));
    lines.push(match observed.blocking().len() {
        0 => trs!("[check] no blockers").to_owned(),
        n => tr!("[check] {blocking}", blocking = tr!("{n} blocker" | "{n} blockers" % n)),
    });
    lines
}

/// Formats one step of `banister plan`: commands, diffs, certificate changes, quorum and undo.
pub fn plan(id: &StepId, title: &str, plan: &PlanView) -> Vec<String> {
    let ready = Prepared::new(plan);
    let view = &ready.view;
    let mut lines = vec![format!("=== {id}: {} ({})", clean::line(title), view.risk)];
    lines.push(tr!("takes about {expected}", expected = text::duration(view.expected)));
    if let Some(down) = &view.unavailable {
        lines.extend(prefixed(trs!("unavailable during this step:"), down));
    }
    lines.extend(view.quorum.iter().flat_map(quorum_lines));
    lines.extend(view.notes.iter().map(|n| tr!("note: {note}", note = n)));
    if view.actions.is_empty() {
        lines.push(trs!("--- no actions").to_owned());
    }
    lines.extend(action_lines("---", &view.actions));
    lines.extend(view.certs.iter().flat_map(certificate));
    lines.extend(ready.diffs.iter().flat_map(diff));
    lines.push(trs!("--- undo").to_owned());
    lines.extend(prefixed(trs!("until:"), &view.undo.until));
    lines.extend(prefixed(trs!("impact:"), &view.undo.cost));
    lines.extend(action_lines(trs!("undo"), &view.undo.actions));
    lines
}

/// Formats a step that would not run, because it is done or blocked.
pub fn not_planned(id: &StepId, title: &str, why: &str) -> Vec<String> {
    prefixed(&format!("=== {id}: {}:", clean::line(title)), why)
}

/// Formats actions with their commands. Each one starts as `--- 1/3`.
fn action_lines(prefix: &str, actions: &[Shown]) -> Vec<String> {
    let mut lines = Vec::new();
    for (i, action) in actions.iter().enumerate() {
        lines.push(format!("{prefix} {}/{} {}", i + 1, actions.len(), action.line()));
        lines.extend(action.commands.trim_end().lines().map(|l| format!("    {l}")));
    }
    lines
}

fn diff(diff: &Diff) -> Vec<String> {
    let new = if diff.new { trs!(" (new file)") } else { "" };
    let mut lines = vec![tr!(
        "--- file {file}{new}: +{added} -{removed}",
        file = diff.file,
        new,
        added = diff.counts.0,
        removed = diff.counts.1
    )];
    lines.extend(diff.folded().into_iter().map(|part| match part {
        Err(hidden) => format!("    @@ {} @@", tr!("{n} unchanged line" | "{n} unchanged lines" % hidden)),
        Ok(l) => format!("    {}{}", l.sign, l.text).trim_end().to_owned(),
    }));
    lines
}

fn certificate(cert: &CertChange) -> Vec<String> {
    let name = tr!("--- certificate {host}:{path}", host = cert.host, path = cert.path.display());
    let mut lines = vec![clean::line(&name)];
    lines.extend(show::old_and_new(&cert.compared, show::DEFAULT_WIDTH));
    let sans = &cert.sans;
    let groups = [
        (trs!("added"), &sans.added),
        (trs!("removed"), &sans.dropped),
        (trs!("kept"), &sans.kept),
        (trs!("duplicates removed"), &sans.deduplicated),
    ];
    for (word, names) in groups.into_iter().filter(|(_, names)| !names.is_empty()) {
        let names: Vec<String> = names.iter().map(|s| clean::line(&s.to_string())).collect();
        lines.push(format!("    {word}: {}", names.join(" ")));
    }
    lines.extend(cert.notes.iter().map(|n| format!("    {}", clean::line(n))));
    lines
}

fn quorum_lines(change: &QuorumChange) -> Vec<String> {
    let line = |when: &str, v: Voters| {
        tr!("quorum {when}: {now}; if 1 more fails: {then}", when, now = v.sentence(), then = v.if_one_dies())
    };
    vec![line(trs!("before"), change.before), line(trs!("during"), change.during), line(trs!("after"), change.after)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_hosts_say_can_neither_move_the_cursor_nor_fake_another_line() {
        let id = StepId { kind: "etcd.join", host: None };
        let line = ActionProgress::Line("x\u{1b}[2J\n[run] done: all\ry".into());
        let mut plain = Plain { phases: [(id.clone(), Phase::ETCD)].into(), ..Plain::default() };
        let lines = plain.lines(&Event::ActionProgress(id, 0, line));
        assert!(lines.iter().all(|l| l.starts_with("[phase 2] etcd.join:")), "{lines:?}");
        assert!(!lines.concat().contains('\u{1b}'));
    }
}
