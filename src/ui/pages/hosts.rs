//! The table of the cluster view: a row for each master, and one for all workers in the same state.

use std::collections::HashMap;

use crate::{
    cluster::{Node, Role},
    inspect::{HostSeen, NodeSeen, Observed, Ready},
    lang::ranges,
    ui::{
        brief::grouped,
        draw::{Lines, Tone},
        model::{Model, Target},
        panels, text,
    },
};

/// Columns for the names of hosts, at most.
const NAME: usize = 20;

/// The state of one part of a host, in a word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// The host has no such part.
    Absent,
    Well(&'static str),
    Bad(&'static str),
}

impl State {
    fn word(self) -> &'static str {
        match self {
            Self::Absent => "-",
            Self::Well(word) | Self::Bad(word) => word,
        }
    }
}

struct Row {
    target: Target,
    name: String,
    address: String,
    /// Whether it is not part of the cluster yet, or no longer.
    is_outside: bool,
    etcd: State,
    api: State,
    node: State,
    days: Option<i64>,
}

impl Row {
    fn is_bad(&self) -> bool {
        [self.etcd, self.api, self.node].iter().any(|part| matches!(part, State::Bad(_)))
            || self.days.is_some_and(|days| days < 0)
    }

    fn cells(self) -> ([String; 6], Tone) {
        let parts = [self.etcd, self.api, self.node];
        let (sign, tone) = match (self.is_bad(), self.is_outside) {
            (true, _) => ('✗', Tone::Bad),
            (false, true) => ('·', Tone::Dim),
            (false, false) => ('✓', Tone::Plain),
        };
        let [etcd, api, node] = parts.map(|part| part.word().to_owned());
        let expiry = self.days.map_or("-".into(), text::days);
        ([format!("{sign} {}", text::fit(&self.name, NAME)), self.address, etcd, api, node, expiry], tone)
    }
}

pub fn add(model: &Model, observed: &Observed, lines: &mut Lines) {
    let mut masters: Vec<_> = model.cluster.masters.all().collect();
    masters.sort_by_key(|node| &node.name);
    let masters = masters.into_iter().chain(model.cluster.etcd_hosts.all()).filter(|node| !has_left(model, node));
    let mut rows: Vec<_> = masters.map(|node| master(model, observed, node)).chain(workers(model, observed)).collect();
    rows.sort_by_key(|row| !row.is_bad());
    let (targets, rows): (Vec<_>, Vec<_>) = rows.into_iter().map(|row| (row.target.clone(), row.cells())).unzip();
    lines.selectable_table(["", trs!("address"), "etcd", "API", trs!("node"), trs!("first expiry")], &rows, targets);
}

/// Whether only the entry in the cluster file remains of a removed host.
fn has_left(model: &Model, node: &Node) -> bool {
    let has_node = panels::nodes::of(model, node).is_some() && model.cluster.takes_address(node).is_none();
    node.role == Role::Removed && model.etcd.last.is_some() && model.member_on(node).is_none() && !has_node
}

fn master(model: &Model, observed: &Observed, node: &Node) -> Row {
    let etcd = model.etcd.last.as_ref().map(|(seen, _)| seen);
    let seen = model.seen(&node.name);
    let member = model.member_on(node);
    let is_outside = member.is_none() && (node.role == Role::New || (node.role == Role::Removed && etcd.is_some()));
    let role = match (member, etcd) {
        _ if is_outside => State::Well(if node.role == Role::New { trs!("new") } else { trs!("removed") }),
        (_, None) => State::Bad(trs!("unknown")),
        (None, _) => State::Absent,
        (Some(member), Some(etcd)) => match panels::etcd::health(member) {
            (.., Tone::Good) => State::Well(panels::etcd::role(etcd, member).0),
            (_, health, _) => State::Bad(health),
        },
    };
    let api = match seen {
        _ if model.cluster.is_etcd_host(node) || is_outside => State::Absent,
        None => State::Bad(trs!("unknown")),
        Some(seen) if seen.facts.listeners.iter().all(|(port, _)| *port != model.cluster.api_port(node)) => {
            if node.role == Role::New { State::Absent } else { State::Bad(trs!("DOWN")) }
        }
        Some(_) if observed.nodes.is_err() => State::Bad(trs!("ERROR")),
        Some(_) => State::Well(trs!("ok")),
    };
    Row {
        target: Target::Host(node.name.clone()),
        name: node.name.to_string(),
        address: node.address.to_string(),
        is_outside,
        etcd: role,
        api,
        node: readiness(panels::nodes::of(model, node)),
        days: model.days_left(&node.name),
    }
}

fn readiness(node: Option<&NodeSeen>) -> State {
    match node {
        Some(node) if node.ready == Ready::Yes => State::Well("Ready"),
        Some(node) => State::Bad(panels::nodes::readiness(node)),
        None => State::Absent,
    }
}

fn workers(model: &Model, observed: &Observed) -> Vec<Row> {
    // There can be thousands.
    let nodes = model.nodes.last.iter().flat_map(|(seen, _)| &seen.nodes);
    let by_address: HashMap<_, _> = nodes.filter_map(|node| Some((node.address?, node))).collect();
    let seen: HashMap<_, &HostSeen> =
        observed.hosts.iter().filter_map(|host| Some((&host.name, host.seen.as_ref().ok()?))).collect();
    let days = |host: &&Node| seen.get(&host.name)?.days_until_renewal(model.now.epoch);
    let state = |host: &&Node| match by_address.get(&host.address).copied().or_else(|| panels::nodes::of(model, host)) {
        None => State::Bad(trs!("unknown")),
        node => readiness(node),
    };
    let row = |((node, _), same): ((State, bool), Vec<&Node>)| Row {
        target: match same[..] {
            [only] => Target::Host(only.name.clone()),
            _ => Target::Workers(same[0].name.clone()),
        },
        name: ranges(same.iter().map(|host| host.name.as_str())),
        address: match same[..] {
            [only] => only.address.to_string(),
            _ => tr!("{n} worker" | "{n} workers" % same.len()),
        },
        is_outside: false,
        etcd: State::Absent,
        api: State::Absent,
        node,
        days: same.iter().filter_map(days).min(),
    };
    let has_expired = |host: &&Node| days(host).is_some_and(|days| days < 0);
    grouped(&model.cluster.workers, |host| (state(host), has_expired(host))).into_iter().map(row).collect()
}
