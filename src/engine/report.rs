//! Report of a cluster, made from its run logs: who changed what, when and where, and which steps can still be
//! undone. It can't contain secrets, because run logs contain none.

use std::fmt::Write as _;

use serde::Serialize;

use super::{
    markdown::{block, code, diff_block, text},
    run_log::{ChangedFile, Line, Record},
    undo,
};
use crate::{actions::Action as _, inspect::installer::Advice};

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Run {
    /// Name of its backup directory, which all runs of one change share.
    pub stamp: String,
    /// As `user@host`.
    pub operator: String,
    /// Start time, RFC 3339.
    pub began: String,
    /// Time of the last record.
    pub ended: String,
    /// Result of the run; `None` if it is still running, or if the program went down before the end.
    pub end: Option<String>,
    #[serde(rename = "running", skip_serializing_if = "std::ops::Not::not")]
    pub is_running: bool,
    /// State of etcd in the preflight check.
    pub etcd: String,
    /// Findings of the preflight check.
    pub findings: Vec<String>,
    pub steps: Vec<StepDone>,
    /// Steps that were done before this run, including checks that passed at once.
    pub found: Vec<Found>,
    /// What the operator must do after the run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub next: Vec<String>,
    /// What to change in the installer's inventory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inventory: Option<Box<Advice>>,
}

/// Step that was done before the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Found {
    /// For example `etcd.host@master04`.
    pub step: String,
    /// Observed state, as text.
    pub seen: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct StepDone {
    /// For example `etcd.join@master04`.
    pub step: String,
    /// Start time.
    pub at: String,
    pub confirmed_by: String,
    pub actions: Vec<String>,
    pub changes: Vec<ChangedFile>,
    /// Results of the verification.
    pub results: Vec<String>,
    /// `None` if the step succeeded or never ended.
    pub error: Option<String>,
    /// `None` if the step never ended.
    pub milliseconds: Option<u64>,
    /// Whether the step was undone since, by this run or a later one.
    pub undone: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Format version of the report.
    pub version: u32,
    pub cluster: String,
    /// Backup directory of the change that an undo reverses, below `backup_dir` of the cluster file.
    pub stamp: String,
    /// Directory of the fetched backups on the operator's machine.
    pub backups: String,
    /// Oldest first.
    pub runs: Vec<Run>,
    /// Steps that can still be undone, latest first, each with its undo actions.
    pub undo: Vec<(String, Vec<String>)>,
}

/// Makes the report of one change from the records of its runs, oldest first.
///
/// `begun` finds the steps that an undo reverses.
pub fn report(lines: &[Line], backups: String, begun: fn(&[Line]) -> Vec<undo::Begun>) -> Report {
    let undo = begun(lines).into_iter().map(|b| (b.step, b.undo.iter().map(|u| u.shown().line()).collect())).collect();
    let cluster = String::new();
    let stamp = String::new();
    let mut report = Report { version: 1, cluster, stamp, backups, runs: Vec::new(), undo };
    for line in lines {
        report.add(line);
    }
    report
}

impl Report {
    fn add(&mut self, line: &Line) {
        if let Record::Run { cluster, operator, stamp, .. } = &line.record {
            self.cluster.clone_from(cluster);
            self.stamp.clone_from(stamp);
            self.runs.push(Run {
                stamp: stamp.clone(),
                operator: operator.clone(),
                began: line.at.clone(),
                ..Run::default()
            });
        }
        let Some(run) = self.runs.last_mut() else { return };
        run.ended.clone_from(&line.at);
        match &line.record {
            Record::Preflight { etcd, findings } => {
                run.etcd.clone_from(etcd);
                run.findings.clone_from(findings);
            }
            Record::Task { text } => run.next.push(text.clone()),
            Record::Found { step, seen } => run.found.push(Found { step: step.clone(), seen: seen.clone() }),
            Record::Intent { step, confirmed_by, actions, changes, .. } => run.steps.push(StepDone {
                step: step.clone(),
                at: line.at.clone(),
                confirmed_by: confirmed_by.clone(),
                actions: actions.clone(),
                changes: changes.clone(),
                ..StepDone::default()
            }),
            Record::Outcome { step, results, error, milliseconds } => {
                if let Some(done) = self.last(step) {
                    done.results.clone_from(results);
                    done.error.clone_from(error);
                    done.milliseconds = Some(*milliseconds);
                }
                // Since version 3, an undo is a step of its own.
                if let (Some(undone), None) = (undo::undone(step), error) {
                    self.mark_undone(undone);
                }
            }
            Record::Undone { step, error: None } => self.mark_undone(step),
            Record::End { why, inventory, .. } => {
                run.end = Some(why.clone());
                run.inventory.clone_from(inventory);
            }
            _ => {}
        }
    }

    /// Finds the last start of a step.
    fn last(&mut self, step: &str) -> Option<&mut StepDone> {
        self.runs.iter_mut().flat_map(|run| run.steps.iter_mut()).rfind(|s| s.step == step)
    }

    fn mark_undone(&mut self, step: &str) {
        if let Some(undone) = self.last(step) {
            undone.undone = true;
        }
    }

    pub fn markdown(&self) -> String {
        let mut out = self.markdown_title();
        let mut previous = None;
        for run in &self.runs {
            out += &self.markdown_of_run(run, previous.replace(run.stamp.as_str()));
        }
        out + &self.markdown_undo()
    }

    pub fn markdown_title(&self) -> String {
        tr!("# Changes to {cluster}\n\n", cluster = text(&self.cluster))
    }

    /// The section for one run. `previous` is the stamp of the run before it.
    pub fn markdown_of_run(&self, run: &Run, previous: Option<&str>) -> String {
        let mut out = String::new();
        if previous != Some(&run.stamp) {
            if previous.is_some() {
                out += "\n---\n\n";
            }
            out += &tr!(
                "Rollback copies on the hosts: {stamp} in the backup directory. This machine saves snapshots in {backups}.",
                stamp = code(&run.stamp),
                backups = code(&self.backups)
            );
            out.push('\n');
        }
        run.markdown(&mut out);
        out
    }

    pub fn markdown_undo(&self) -> String {
        let mut out = trs!("\n## Steps that you can still roll back\n\n").to_owned();
        if self.undo.is_empty() {
            out += trs!("None: `banister undo` has nothing to roll back.\n");
        }
        for (step, actions) in &self.undo {
            let _ = writeln!(out, "- {}", text(step));
            for act in actions {
                let _ = writeln!(out, "  - {}", text(act));
            }
        }
        out
    }
}

impl Run {
    fn markdown(&self, out: &mut String) {
        *out += &tr!(
            "\n## {began} by {operator}\n\nUntil {ended}{took}: {end}.\n",
            began = second(&self.began),
            operator = text(&self.operator),
            ended = second(&self.ended),
            took = took(&self.began, &self.ended).map(|t| format!(", {t}")).unwrap_or_default(),
            end = text(match &self.end {
                Some(end) => end,
                None if self.is_running => trs!("still running"),
                None => trs!("interrupted: banister was killed, or its machine went down"),
            })
        );
        out.push('\n');
        if !self.etcd.is_empty() {
            let _ = writeln!(out, "{}", tr!("etcd before the run: {etcd}.\n", etcd = text(&self.etcd)));
        }
        for finding in &self.findings {
            let _ = writeln!(out, "- {}", text(finding));
        }
        if let Some(advice) = &self.inventory {
            let edits = block("text", &advice.edit_lines().join("\n"));
            let _ = writeln!(out, "\n### {}\n\n{}\n\n{edits}\n", trs!("Inventory"), text(&advice.why));
            for note in &advice.notes {
                let _ = writeln!(out, "- {}", text(note));
            }
        }
        if !self.next.is_empty() {
            *out += trs!("\n### Next\n\n");
        }
        for task in &self.next {
            let _ = writeln!(out, "- {}", text(task));
        }
        for step in &self.steps {
            step.markdown(out);
        }
        if !self.found.is_empty() {
            *out += trs!("\n### Already done\n\n");
        }
        for found in &self.found {
            let _ = writeln!(out, "- {}: {}", text(&found.step), text(&found.seen));
        }
    }
}

/// Shortens a timestamp to full seconds.
fn second(at: &str) -> String {
    at.parse::<jiff::Timestamp>().map_or_else(|_| text(at), |t| t.strftime("%Y-%m-%dT%H:%M:%SZ").to_string())
}

/// Time between two timestamps, as text.
fn took(began: &str, ended: &str) -> Option<String> {
    let began: jiff::Timestamp = began.parse().ok()?;
    let ended: jiff::Timestamp = ended.parse().ok()?;
    let seconds = ended.as_second() - began.as_second();
    Some(if seconds < 60 {
        format!("{seconds} s")
    } else {
        tr!("{minutes} min {seconds} s", minutes = seconds / 60, seconds = seconds % 60)
    })
}

impl StepDone {
    fn markdown(&self, out: &mut String) {
        let seconds = |ms: u64| format!("{}.{} s", ms / 1000, ms % 1000 / 100);
        *out += &tr!(
            "\n### {step}\n\n{at}, approved by {confirmed_by}, {took}.\n",
            step = text(&self.step),
            at = second(&self.at),
            confirmed_by = text(&self.confirmed_by),
            took = self.milliseconds.map_or_else(|| trs!("did not finish").into(), seconds)
        );
        out.push('\n');
        if let Some(error) = &self.error {
            let back = if self.undone { trs!(" It was rolled back.") } else { "" };
            let _ = writeln!(out, "{}", tr!("**Failed:** {error}.{back}\n", error = text(error), back));
        }
        if self.milliseconds.is_none() {
            *out += trs!("These actions were approved. Some of them may not have run.\n\n");
        }
        for act in &self.actions {
            let _ = writeln!(out, "- {}", text(act));
        }
        for result in &self.results {
            let _ = writeln!(out, "{}", tr!("- verified: {result}", result = text(result)));
        }
        for ChangedFile { host, path, diff } in &self.changes {
            let file = text(&format!("{host}:{}", path.display()));
            let _ = writeln!(out, "\n{file}\n\n{}", diff_block(diff));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{actions::UndoAction, cluster::HostName, remote::Do};

    /// A run that stopped after one step.
    fn lines() -> Vec<Line> {
        let lines = include_str!("../../tests/fixtures/journal/report.jsonl").lines();
        lines.map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    #[test]
    fn a_report_says_who_when_what_and_the_way_back() {
        let text = report(&lines(), "/home/ops/backups".into(), undo::begun).markdown();
        for wanted in [
            "Until 2026-11-23T18:01:05Z, 1 min 5 s",
            "- verify.final: 5 of 5 apiservers healthy",
            "# Changes to prod",
            "by ops@jump",
            "interrupted: banister was killed",
            "warning: clock",
            "### etcd.host@master04",
            "approved by operator, 2.3 s",
            "- verified: hostname master04",
            "````diff\n+```x\n````",
            "  - master04: set hostname to old",
            "/home/ops/backups",
        ] {
            assert!(text.contains(wanted), "{wanted} is missing in:\n{text}");
        }
    }

    #[test]
    fn no_field_can_add_markup() {
        let odd = || "a\n# <b>".to_owned();
        let step = StepDone {
            step: odd(),
            at: odd(),
            confirmed_by: odd(),
            actions: vec![odd()],
            changes: vec![ChangedFile { host: odd(), path: odd().into(), diff: String::new() }],
            results: vec![odd()],
            error: Some(odd()),
            ..StepDone::default()
        };
        let run = Run {
            operator: odd(),
            end: Some(odd()),
            etcd: odd(),
            findings: vec![odd()],
            steps: vec![step],
            found: vec![Found { step: odd(), seen: odd() }],
            ..Run::default()
        };
        let empty = report(&[], String::new(), undo::begun);
        let text = Report { cluster: odd(), runs: vec![run], undo: vec![(odd(), vec![odd()])], ..empty }.markdown();
        assert!(!text.contains("<b>") && !text.contains("\n# "), "{text}");
    }

    #[test]
    fn what_an_undo_leaves_alone_is_not_offered() {
        assert!(report(&lines(), String::new(), |_| Vec::new()).undo.is_empty());
        assert_eq!(report(&lines(), String::new(), undo::begun).undo.len(), 1);
    }

    #[test]
    fn an_undone_step_is_marked_and_no_longer_offered() {
        let step = || "etcd.host@master04".to_owned();
        let undo = UndoAction::run(&HostName::new("master04"), Do::SetHostname { name: "old".into() });
        let outcome = |error| {
            let step = format!("undo:{}", step());
            Record::Outcome { step, results: Vec::new(), error, milliseconds: 1 }
        };
        let later_run = lines().remove(0).record;
        for (v, records, undone) in [
            (1, vec![Record::Undone { step: step(), error: None }], true),
            (3, vec![Record::ActionUndone { step: step(), undo: undo.clone() }, outcome(None)], true),
            (3, vec![later_run, Record::ActionUndone { step: step(), undo }, outcome(None)], true),
            (3, vec![outcome(Some("host down".into()))], false),
        ] {
            let mut all = lines();
            all.extend(records.into_iter().map(|record| Line { v, at: String::new(), record }));
            let report = report(&all, String::new(), undo::begun);
            assert_eq!((report.runs[0].steps[0].undone, report.undo.is_empty()), (undone, undone), "{all:?}");
        }
    }
}
