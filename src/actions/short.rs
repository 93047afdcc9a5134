//! The commands that an expert would type for an action, and how those of several hosts are merged.

use std::collections::{HashMap, HashSet};

use super::Shown;
use crate::{
    cluster::HostName,
    lang::is_hidden,
    remote::{Do, Op},
};

/// One shell line without control characters, or a comment where no command exists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShortCommand {
    /// Where root types it. Empty for the operator's machine, or any other with `kubectl`.
    pub hosts: Vec<HostName>,
    pub text: String,
}

impl ShortCommand {
    /// Control characters are replaced rather than removed, because the rest could be the name of a different file.
    pub fn anywhere(text: impl AsRef<str>) -> Self {
        Self { hosts: Vec::new(), text: text.as_ref().replace(is_hidden, "\u{fffd}") }
    }

    pub fn on(host: &HostName, text: impl AsRef<str>) -> Self {
        Self { hosts: vec![host.clone()], ..Self::anywhere(text) }
    }

    /// The short forms of operations on one host.
    pub fn of(host: &HostName, ops: impl IntoIterator<Item = impl Into<Op>>) -> Vec<Self> {
        ops.into_iter().flat_map(|op| op.into().short()).map(|text| Self::on(host, text)).collect()
    }

    /// The short form of a restart that the action can skip. A comment with the action's `title` names the condition.
    pub(super) fn conditional(host: &HostName, op: &Do, title: &str) -> Vec<Self> {
        op.short().iter().map(|command| Self::on(host, format!("{command}  # {title}"))).collect()
    }

    /// Joins the commands of hosts that work in parallel. Their order does not matter, so equal ones become neighbors.
    /// The `kubectl` commands with which each host ends come after those of all hosts.
    pub(super) fn in_parallel(hosts: impl Iterator<Item = Vec<Self>>) -> Vec<Self> {
        let mut hosts: Vec<_> = hosts.collect();
        let mut last = Vec::new();
        for own in &mut hosts {
            last.extend(own.split_off(own.iter().rposition(|one| !one.hosts.is_empty()).map_or(0, |at| at + 1)));
        }
        hosts.sort_by(|a, b| a.iter().map(|one| &one.text).cmp(b.iter().map(|one| &one.text)));
        merged(hosts.iter().flatten().chain(&last))
    }
}

/// The commands of these actions in their order. The same work on several hosts in a row appears once, and so does an
/// `export` that is still in effect.
pub fn short_form(actions: &[Shown]) -> Vec<ShortCommand> {
    let mut exported = HashMap::new();
    merged(actions.iter().flat_map(|action| &action.short).filter(|&command| {
        !command.text.starts_with("export ") || exported.insert(&command.hosts, &command.text) != Some(&command.text)
    }))
}

fn merged<'a>(commands: impl Iterator<Item = &'a ShortCommand>) -> Vec<ShortCommand> {
    let commands: Vec<_> = commands.collect();
    let mut rows = Vec::new();
    let mut block = Block::default();
    for turn in commands.chunk_by(|a, b| a.hosts == b.hosts) {
        if !block.takes(turn) {
            rows.extend(std::mem::take(&mut block).rows);
        }
        block.add(turn);
    }
    rows.into_iter().chain(block.rows).flatten().collect()
}

/// Similar work that different hosts do in turn. A turn is a series of commands with the same hosts.
#[derive(Default)]
struct Block<'a> {
    hosts: HashSet<&'a HostName>,
    /// The first row has the variants of each turn's first command, and so on.
    rows: Vec<Vec<ShortCommand>>,
    /// The place of a variant in its row, by row and text.
    places: HashMap<(usize, &'a str), usize>,
}

impl<'a> Block<'a> {
    fn takes(&self, turn: &[&'a ShortCommand]) -> bool {
        let hosts = &turn[0].hosts;
        if hosts.is_empty() || self.hosts.is_empty() || hosts.iter().any(|host| self.hosts.contains(host)) {
            return false;
        }
        let is_known = |row: usize| self.places.contains_key(&(row, turn[row].text.as_str()));
        let mut shared = 0..turn.len().min(self.rows.len());
        if turn.len() == self.rows.len() { shared.any(is_known) } else { shared.all(is_known) }
    }

    fn add(&mut self, turn: &[&'a ShortCommand]) {
        self.hosts.extend(&turn[0].hosts);
        self.rows.resize(self.rows.len().max(turn.len()), Vec::new());
        for (row, &command) in turn.iter().enumerate() {
            let variants = &mut self.rows[row];
            let place = *self.places.entry((row, &command.text)).or_insert(variants.len());
            match variants.get_mut(place) {
                Some(same) => same.hosts.extend_from_slice(&command.hosts),
                None => variants.push(command.clone()),
            }
        }
    }
}
