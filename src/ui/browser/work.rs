//! What steps do, in the form that an expert would write down: commands, and the values that change in each file.

use std::{collections::HashMap, fmt::Write as _};

use crate::{
    actions::{Shown, short_form},
    cluster::HostName,
    engine::{
        edits,
        plan::{CertChange, FileDiff},
    },
    lang::ranges,
    remote::clean,
    ui::{
        brief::grouped,
        steps::{DiffLine, StepRow},
    },
};

/// A file that is written as a whole only shows its size if more lines than this change.
const SHORT_FILE: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    Operator,
    /// The readers of a runbook. They never see a whole file, because masking cannot recognize every secret.
    Reviewers,
}

#[derive(Debug, Clone, Default)]
pub struct Work {
    pub commands: Vec<Command>,
    pub changes: Vec<Change>,
}

#[derive(Debug, Clone)]
pub struct Command {
    /// Empty for the operator's own machine.
    pub hosts: String,
    pub text: String,
}

/// The same change in one or more files.
#[derive(Debug, Clone)]
pub struct Change {
    /// As `HOSTS:PATH`.
    pub files: Vec<String>,
    pub lines: Vec<DiffLine>,
}

impl Work {
    pub fn of(steps: &[&StepRow], audience: Audience) -> Self {
        let plans = || steps.iter().filter_map(|step| step.view());
        // Thousands of workers have the same file.
        let mut known = HashMap::new();
        let files = plans().flat_map(|plan| &plan.diffs).map(|file| {
            let key = (&file.before, &file.after, &file.whole);
            (&file.host, &file.path, known.entry(key).or_insert_with(|| of_file(file, audience)).clone())
        });
        let certs = plans().flat_map(|plan| &plan.certs).map(|cert| (&cert.host, &cert.path, of_certificate(cert)));
        let mut changes = Vec::new();
        for (lines, same) in grouped(certs.chain(files), |(_, _, lines)| lines.clone()) {
            let files = grouped(same, |(_, path, _)| *path).into_iter().map(|(path, copies)| {
                clean::line(&format!("{}:{}", ranges(copies.iter().map(|(host, ..)| host.as_str())), path.display()))
            });
            changes.push(Change { files: files.collect(), lines });
        }
        changes.retain(|change| !change.lines.is_empty());
        Self { changes, ..Self::of_actions(plans().flat_map(|plan| &plan.actions)) }
    }

    pub fn of_actions<'a>(actions: impl IntoIterator<Item = &'a Shown>) -> Self {
        let actions: Vec<_> = actions.into_iter().cloned().collect();
        let commands = short_form(&actions).into_iter().map(|command| Command {
            hosts: clean::line(&ranges(command.hosts.iter().map(HostName::as_str))),
            text: clean::text(&command.text),
        });
        Self { commands: commands.collect(), changes: Vec::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.changes.is_empty()
    }

    /// The commands, each after a shell prompt with its hosts.
    pub fn console(&self) -> String {
        let lines: Vec<_> = self.commands.iter().map(|Command { hosts, text }| format!("{hosts}$ {text}")).collect();
        lines.join("\n")
    }

    /// The commands for the clipboard, with their hosts as comments.
    pub fn pasteable(&self) -> String {
        let mut text = String::new();
        for same in self.commands.chunk_by(|a, b| a.hosts == b.hosts) {
            let hosts = if same[0].hosts.is_empty() { trs!("this machine") } else { &same[0].hosts };
            let _ = writeln!(text, "# {hosts}");
            text.extend(same.iter().flat_map(|command| [command.text.as_str(), "\n"]));
        }
        text
    }

    pub fn diff(&self) -> String {
        let mut lines = Vec::new();
        for change in &self.changes {
            lines.extend(change.files.iter().map(|file| format!("--- {file}")));
            lines.extend(change.lines.iter().map(|line| format!("{} {}", line.sign, line.text)));
        }
        lines.join("\n")
    }
}

fn line(sign: char, text: &str) -> DiffLine {
    DiffLine { sign, text: clean::line(text.trim()) }
}

fn of_certificate(cert: &CertChange) -> Vec<DiffLine> {
    let mut lines = Vec::new();
    for (sign, sans) in [('-', &cert.sans.dropped), ('+', &cert.sans.added)] {
        if !sans.is_empty() {
            let names: Vec<_> = sans.iter().map(ToString::to_string).collect();
            lines.push(line(sign, &format!("SAN {}", names.join(" "))));
        }
    }
    if lines.is_empty() {
        lines.push(line(' ', trs!("a new certificate with the same SANs")));
    }
    lines
}

fn of_file(file: &FileDiff, audience: Audience) -> Vec<DiffLine> {
    let edited = edits(file.before.as_deref().unwrap_or_default(), &file.after);
    let all: Vec<_> = edited.lines().collect();
    let lines: Vec<_> = all.split(|line| line.starts_with("@@")).flat_map(of_hunk).collect();
    let is_whole = file.whole.is_some() || file.before.is_none();
    if is_whole && !lines.is_empty() && (audience == Audience::Reviewers || lines.len() > SHORT_FILE) {
        let count = file.after.lines().count();
        return vec![line('+', &tr!("the whole file, one line" | "the whole file, {n} lines" % count))];
    }
    lines
}

/// Pairs each old line with its new one, if their numbers are equal.
fn of_hunk(hunk: &[&str]) -> Vec<DiffLine> {
    let [old, new] = ['-', '+'].map(|sign| {
        hunk.iter().filter_map(|text| text.strip_prefix(sign)).map(|text| line(sign, text)).collect::<Vec<_>>()
    });
    if old.len() != new.len() {
        return [old, new].concat();
    }
    old.into_iter().zip(new).flat_map(|(old, new)| by_value(&old.text, &new.text).unwrap_or(vec![old, new])).collect()
}

/// Compares the lists of a flag value by value. `None` if the lines are something else.
fn by_value(old: &str, new: &str) -> Option<Vec<DiffLine>> {
    fn split(line: &str) -> Option<(&str, Vec<&str>)> {
        let bare = line.trim_matches([' ', '\t', '"', '\'', '\\', ',', '…']).trim_start_matches("- ");
        let (flag, list) = bare.split_once(['=', ' '])?;
        (!list.contains(' ')).then(|| (flag.trim_end_matches('"'), list.trim_start_matches('"').split(',').collect()))
    }
    let (flag, old) = split(old)?;
    let (same, new) = split(new)?;
    let mut lines = Vec::new();
    for (sign, own, other) in [('-', &old, &new), ('+', &new, &old)] {
        let values: Vec<_> = own.iter().copied().filter(|value| !other.contains(value)).collect();
        if !values.is_empty() {
            lines.push(line(sign, &format!("{flag} …,{}", values.join(","))));
        }
    }
    let keeps_some = old.iter().any(|value| new.contains(value));
    (flag == same && keeps_some && !lines.is_empty()).then_some(lines)
}
