//! Nodes of the cluster as Kubernetes reports them, with the age of the data.
//!
//! ```text
//!    node                    status     roles    version    age    
//!  ✓ master01.example.com    Ready      master   v1.20.2    412 d
//!  ! node01.example.com      Ready      -        v1.20.2    3 h    cordoned
//!  ✗ node02.example.com      NotReady   -        v1.20.2    412 d
//!      KubeletNotReady: container runtime is down
//! ```

use ratatui::text::{Line, Span};

use crate::{
    cluster::Node,
    inspect::{NodeSeen, Ready},
    ui::{
        brief::grouped,
        draw::{Lines, Tone, span},
        hosts::ranges,
        model::{Model, NODES_STALE},
        text,
    },
};

/// Width of the columns for status, roles and version.
const COLUMN: usize = 10;

/// Width of the column for the age.
const AGE: usize = 7;

pub fn status(model: &Model) -> Span<'static> {
    let (asked, at) = model.nodes.last.as_ref().map(|(seen, at)| (&seen.asked, *at)).unzip();
    super::panel::status(model, asked, at, NODES_STALE)
}

pub fn lines(model: &Model, lines: &mut Lines) {
    let shown = &model.nodes;
    for (host, why) in &shown.tried {
        // Most errors start with the host name already.
        let label = tr!(" ✗ {host}: ", host);
        let why = why.strip_prefix(&format!("{host}: ")).unwrap_or(why);
        lines.labelled(&label, text::width(&label), why, Tone::Bad);
    }
    let Some((seen, _)) = &shown.last else { return };
    if !shown.tried.is_empty() {
        lines.line(trs!(" last known state:"), Tone::Dim);
    }
    let name = name_width(model, seen.nodes.iter().map(|n| n.name.as_str()), lines.width);
    let head = [
        (trs!("node"), name),
        (trs!("status"), COLUMN),
        (trs!("roles"), COLUMN),
        (trs!("version"), COLUMN),
        (trs!("age"), AGE),
    ];
    let head: String = head.into_iter().map(|(word, columns)| text::pad(word, columns) + " ").collect();
    lines.line(format!("   {head}"), Tone::Dim);
    let (well, others): (Vec<_>, Vec<_>) = seen.nodes.iter().partition(|node| node.ready == Ready::Yes);
    for node in others.into_iter().chain(well) {
        add_node(model, node, name, lines);
    }
    for host in without_node(model) {
        let known = model.cluster.node_name(host);
        lines.line(format!(" · {} {}", text::pad(&known, name), trs!("not a node yet")), Tone::Dim);
    }
}

/// Masters in the cluster file that are not Kubernetes nodes yet.
fn without_node(model: &Model) -> impl Iterator<Item = &Node> {
    model.cluster.masters.target().filter(|host| of(model, host).is_none())
}

/// The worst first. Without room for each node, those in the same state share a line.
pub fn brief(model: &Model, lines: &mut Lines) {
    let Some((seen, _)) = &model.nodes.last else {
        return lines.prose(model.nodes.tried.first().map_or("", |(_, why)| why), Tone::Warn);
    };
    let mut groups = grouped(&seen.nodes, |node| describe(node));
    groups.sort_by_key(|((.., tone), _)| (*tone != Tone::Bad, *tone == Tone::Good));
    for ((sign, state, tone), nodes) in groups {
        if seen.nodes.len() < lines.height {
            for node in nodes {
                let name = text::pad(without_domain(&node.name), lines.width.saturating_sub(text::width(state) + 3));
                let state = span(state, if tone == Tone::Good { Tone::Dim } else { tone });
                lines.push(vec![span(sign, tone), span(format!(" {name} "), Tone::Plain), state]);
            }
            continue;
        }
        let names = ranges(nodes.iter().map(|node| without_domain(&node.name)));
        let words = if tone == Tone::Good { names } else { format!("{state}: {names}") };
        let before = lines.all.len();
        lines.marked(span(sign, tone), 2, &words, Tone::Plain);
        lines.shorten(before + 3);
    }
    let missing = ranges(without_node(model).map(|host| host.name.as_str()));
    if !missing.is_empty() {
        lines.labelled("·", 2, &format!("{}: {missing}", trs!("not a node yet")), Tone::Dim);
    }
}

/// Some installers name a node by its address.
fn without_domain(name: &str) -> &str {
    match name.split_once('.') {
        Some((host, _)) if name.parse::<std::net::IpAddr>().is_err() => host,
        _ => name,
    }
}

/// Sign, word and tone for the state of a node. Many clusters keep their masters cordoned.
fn describe(node: &NodeSeen) -> (char, &str, Tone) {
    let is_master = node.roles.iter().any(|role| role == "master" || role == "control-plane");
    match (&node.ready, node.problems.first()) {
        (Ready::No(_), _) => ('✗', trs!("NotReady"), Tone::Bad),
        (Ready::Unknown(_), _) => ('✗', trs!("Unknown"), Tone::Bad),
        (_, Some((problem, _))) => ('!', problem, Tone::Warn),
        _ if node.unschedulable && !is_master => ('!', trs!("cordoned"), Tone::Warn),
        _ => ('✓', "Ready", Tone::Good),
    }
}

/// Width of the name column: as wide as the longest name, if there is room.
fn name_width<'a>(model: &Model, names: impl Iterator<Item = &'a str>, width: usize) -> usize {
    let masters = model.cluster.masters.target().map(|n| text::width(&model.cluster.node_name(n)));
    let needed = names.map(text::width).chain(masters).max().unwrap_or(0);
    let room = width.saturating_sub(3 * COLUMN + AGE + 16);
    needed.clamp(8, room.max(8))
}

fn add_node(model: &Model, node: &NodeSeen, name: usize, lines: &mut Lines) {
    let (sign, state, tone) = describe(node);
    let (status, why) = match &node.ready {
        Ready::Yes => ("Ready", ""),
        Ready::No(why) | Ready::Unknown(why) => (state, why.as_str()),
    };
    let roles = if node.roles.is_empty() { "-".to_owned() } else { node.roles.join(",") };
    let mut row = Line::from(vec![
        span(format!(" {sign} "), tone),
        span(format!("{} ", text::pad(&node.name, name)), Tone::Plain),
        span(format!("{} ", text::pad(status, COLUMN)), tone),
        span(format!("{} ", text::pad(&roles, COLUMN)), Tone::Plain),
        span(format!("{} ", text::pad(&node.version, COLUMN)), Tone::Plain),
        span(
            text::pad(&node.created.map(|at| text::age(model.now.epoch.abs_diff(at))).unwrap_or_default(), AGE),
            Tone::Plain,
        ),
    ]);
    if node.unschedulable {
        row.push_span(span(format!(" {}", trs!("cordoned")), if tone == Tone::Good { Tone::Dim } else { Tone::Warn }));
    }
    lines.push(row);
    lines.labelled("", 5, why, Tone::Warn);
    for (kind, why) in &node.problems {
        lines.labelled("", 5, &format!("{kind}: {why}"), Tone::Warn);
    }
    lines.labelled(trs!("     taints"), 13, &node.taints.join("  "), Tone::Dim);
}

pub fn of<'m>(model: &'m Model, host: &Node) -> Option<&'m NodeSeen> {
    let seen = &model.nodes.last.as_ref()?.0;
    let name = model.cluster.node_name(host);
    seen.nodes
        .iter()
        .find(|node| node.address == Some(host.address) || node.name == name || node.name == host.name.as_str())
}

/// How many nodes are Ready.
pub fn summary(model: &Model) -> Span<'static> {
    let Some((seen, at)) = &model.nodes.last else { return span(trs!("no answer from the API"), Tone::Warn) };
    let ready = model.nodes.ready();
    let all = seen.nodes.len();
    let tone = if ready < all { Tone::Warn } else { Tone::Dim };
    super::panel::old(model, *at, NODES_STALE)
        .unwrap_or_else(|| span(tr!("{ready}/{all} nodes Ready", ready, all), tone))
}
