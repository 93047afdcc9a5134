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
        draw::{Lines, Tone, span},
        model::{Model, NODES_STALE, Page},
        text,
    },
};

/// Width of the columns for status, roles and version.
const COLUMN: usize = 10;

/// Width of the column for the age.
const AGE: usize = 8;

pub fn status(model: &Model) -> Vec<Span<'static>> {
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
    let is_open = model.page == Page::Nodes;
    let head: String = head
        .into_iter()
        .take(if is_open { 5 } else { 2 })
        .map(|(word, columns)| text::pad(word, columns) + " ")
        .collect();
    lines.line(format!("   {head}"), Tone::Dim);
    // Beside another page, only the first ones are visible.
    let (well, others): (Vec<_>, Vec<_>) = seen.nodes.iter().partition(|node| node.ready == Ready::Yes);
    for node in others.into_iter().chain(well).take(if is_open { usize::MAX } else { lines.height }) {
        add_node(model, node, name, lines);
    }
    // Masters in the cluster file that are not Kubernetes nodes yet.
    for host in model.cluster.masters.target() {
        let known = model.cluster.node_name(host);
        if !seen.nodes.iter().any(|n| n.name == known || n.name == host.name.as_str()) {
            lines.line(format!(" · {} {}", text::pad(&known, name), trs!("not a node yet")), Tone::Dim);
        }
    }
}

/// Width of the name column: as wide as the longest name, if there is room.
fn name_width<'a>(model: &Model, names: impl Iterator<Item = &'a str>, width: usize) -> usize {
    let masters = model.cluster.masters.target().map(|n| text::width(&model.cluster.node_name(n)));
    let needed = names.map(text::width).chain(masters).max().unwrap_or(0);
    let room = width.saturating_sub(if model.page == Page::Nodes { 3 * COLUMN + AGE + 8 } else { 2 * COLUMN });
    needed.clamp(8, room.max(8))
}

fn add_node(model: &Model, node: &NodeSeen, name: usize, lines: &mut Lines) {
    let (sign, status, tone, why) = match &node.ready {
        Ready::Yes if node.problems.is_empty() && !node.unschedulable => ('✓', "Ready", Tone::Good, ""),
        Ready::Yes => ('!', "Ready", Tone::Warn, ""),
        Ready::No(why) => ('✗', trs!("NotReady"), Tone::Bad, why.as_str()),
        Ready::Unknown(why) => ('✗', trs!("Unknown"), Tone::Bad, why.as_str()),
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
    if model.page != Page::Nodes {
        row.spans.truncate(3);
    }
    if node.unschedulable {
        row.push_span(span(format!(" {}", trs!("cordoned")), Tone::Warn));
    }
    lines.push(row);
    lines.labelled("", 5, why, Tone::Warn);
    for (kind, why) in &node.problems {
        lines.labelled("", 5, &format!("{kind}: {why}"), Tone::Warn);
    }
    if model.page == Page::Nodes {
        lines.labelled(trs!("     taints"), 13, &node.taints.join("  "), Tone::Dim);
    }
}

pub fn of<'m>(model: &'m Model, host: &Node) -> Option<&'m NodeSeen> {
    let seen = &model.nodes.last.as_ref()?.0;
    let name = model.cluster.node_name(host);
    seen.nodes.iter().find(|node| node.address == Some(host.address) || node.name == name)
}

/// How many masters and workers are Ready.
pub fn summary(model: &Model) -> Span<'static> {
    let Some((seen, at)) = &model.nodes.last else {
        return span(tr!("workers: {count}; the API does not answer", count = model.cluster.workers.len()), Tone::Warn);
    };
    let masters: Vec<_> = model.cluster.masters.all().filter_map(|host| of(model, host)).collect();
    let ready = seen.nodes.iter().filter(|node| node.ready == Ready::Yes).count();
    let up = masters.iter().filter(|node| node.ready == Ready::Yes).count();
    let workers = format!("{}/{}", ready.saturating_sub(up), seen.nodes.len().saturating_sub(masters.len()));
    let words =
        tr!("Ready: {masters} masters, {workers} workers", masters = format!("{up}/{}", masters.len()), workers);
    super::panel::old(model, *at, NODES_STALE)
        .unwrap_or_else(|| span(words, if ready < seen.nodes.len() { Tone::Warn } else { Tone::Dim }))
}
