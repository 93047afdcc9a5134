//! Nodes of the cluster as Kubernetes reports them, with the age of the data.
//!
//! ```text
//!   node                  status    roles   version  age    pods
//! ✗ node02.example.com    NotReady  -       v1.20.2  412 d  0/2   KubeletNotReady: …
//! ✓ master01.example.com  Ready     master  v1.20.2  412 d  6/6   master:NoSchedule
//! ! node01.example.com    Ready     -       v1.20.2  3 h    2/2   cordoned
//! ```

use ratatui::text::{Line, Span};

use crate::{
    cluster::{HostName, Node},
    inspect::{NodeSeen, Ready},
    lang::ranges,
    remote::kube::Pod,
    ui::{
        brief::grouped,
        draw::{Lines, Tone, span},
        journal::contains,
        model::{Model, NODES_STALE, Target},
        pages::Sheet,
        text,
    },
};

/// Width of the column for the status.
const STATUS: usize = 8;

/// Width of the column for the age.
const AGE: usize = 6;

/// Width of the column for the system pods.
const PODS: usize = 5;

/// The lines for the selected node below the list.
const PREVIEW: usize = 4;

/// The widths that depend on the nodes.
struct Columns {
    name: usize,
    roles: usize,
    version: usize,
}

impl Columns {
    fn new(nodes: &[NodeSeen], width: usize) -> Self {
        // These values are ASCII, and bytes are fast to count.
        let widest = |length: fn(&NodeSeen) -> usize| nodes.iter().map(length).max().unwrap_or(0);
        let roles = widest(|node| node.roles.iter().map(|role| role.len() + 1).sum()).clamp(6, 14) - 1;
        let version = widest(|node| node.version.len()).clamp(7, 12);
        let room = width.saturating_sub(STATUS + roles + version + AGE + PODS + 20);
        Self { name: widest(|node| node.name.len()).min(room).max(8), roles, version }
    }

    fn row(&self, cells: [&str; 6]) -> String {
        let widths = [self.name + 1, STATUS, self.roles, self.version, AGE, PODS];
        cells.into_iter().zip(widths).map(|(cell, width)| text::pad(cell, width) + " ").collect()
    }
}

pub fn status(model: &Model) -> Span<'static> {
    let (asked, at) = model.nodes.last.as_ref().map(|(seen, at)| (&seen.asked, *at)).unzip();
    super::panel::status(model, asked, at, NODES_STALE)
}

/// Each node has one line, but only the visible ones are formatted.
pub fn fill(model: &Model, width: usize, sheet: &mut Sheet<'_>) {
    sheet.summary = summary(model);
    // Most errors start with the host name already.
    let errors = model
        .nodes
        .tried
        .iter()
        .map(|(host, why)| format!("✗ {host}: {}", why.strip_prefix(&format!("{host}: ")).unwrap_or(why)));
    let Some((seen, _)) = &model.nodes.last else {
        return errors.for_each(|error| sheet.body.prose(&error, Tone::Bad));
    };
    errors.for_each(|error| sheet.head.prose(&error, Tone::Bad));
    sheet.head.shorten(4);
    let source =
        if model.nodes.tried.is_empty() { tr!("from {host}", host = seen.asked) } else { tr!("last known state") };
    sheet.label = span(source, Tone::Dim);
    let columns = Columns::new(&seen.nodes, width);
    let head = columns.row([trs!("node"), trs!("status"), trs!("roles"), trs!("version"), trs!("age"), trs!("pods")]);
    sheet.head.line(format!("  {head}"), Tone::Dim);

    let lines = &mut sheet.body;
    for (at, node) in seen.nodes.iter().enumerate() {
        lines.blank();
        lines.selectable(at, Target::Node(node.name.clone()));
    }
    for host in without_node(model) {
        let start = lines.all.len();
        let name = text::pad(&model.cluster.node_name(host), columns.name);
        lines.line(format!("· {name}  {}", trs!("not a node yet")), Tone::Dim);
        lines.selectable(start, Target::Host(host.name.clone()));
    }
    if let Some(node) = sheet.cursor(model).and_then(|at| seen.nodes.get(at)) {
        add_preview(model, node, &mut sheet.foot);
    }
    sheet.foot.all.resize(PREVIEW, Line::default());
    for (at, node) in seen.nodes.iter().enumerate().skip(sheet.first(model)).take(sheet.room()) {
        sheet.body.all[at] = row(model, node, &columns);
    }
}

/// The conditions, taints and system pods of a node, for which its row has no room.
fn add_preview(model: &Model, node: &NodeSeen, lines: &mut Lines) {
    let mut add = |label: &str, content: &str, tone: Tone, rows: usize| {
        let before = lines.all.len();
        lines.fact(label, content, tone);
        lines.shorten(before + rows);
    };
    add(trs!("conditions"), &remarks(node), Tone::Warn, 1);
    add(trs!("taints"), &node.taints.join(" "), Tone::Plain, 1);
    let Some(pods) = pods_of(model, node) else {
        return add(trs!("system pods"), trs!("cannot be read"), Tone::Dim, 1);
    };
    let describe = |pod: &&Pod| {
        let name = pod.name.strip_suffix(&format!("-{}", node.name)).unwrap_or(&pod.name);
        if pod.ready { name.to_owned() } else { format!("✗{name}") }
    };
    let tone = if pods.iter().all(|pod| pod.ready) { Tone::Plain } else { Tone::Warn };
    add(trs!("system pods"), &pods.iter().map(describe).collect::<Vec<_>>().join(" "), tone, 2);
}

/// The system pods of a node, with those that are not Ready first. `None` if they cannot be read.
pub fn pods_of<'m>(model: &'m Model, node: &NodeSeen) -> Option<Vec<&'m Pod>> {
    let mut pods: Vec<_> = model.system_pods.as_ref()?.get(&node.name).into_iter().flatten().collect();
    pods.sort_by_key(|pod| pod.ready);
    Some(pods)
}

/// The lines of the nodes that contain all words.
pub fn matches(model: &Model, words: &[String]) -> Vec<usize> {
    let has = |node: &NodeSeen, word: &str| {
        let own = [node.name.as_str(), &node.version, readiness(node), &remarks(node)].map(|text| contains(text, word));
        own.contains(&true) || node.roles.iter().chain(&node.taints).any(|text| contains(text, word))
    };
    let nodes = model.nodes.last.iter().flat_map(|(seen, _)| &seen.nodes).enumerate();
    nodes.filter(|(_, node)| words.iter().all(|word| has(node, word))).map(|(at, _)| at).collect()
}

/// Masters in the cluster file that are not Kubernetes nodes yet.
fn without_node(model: &Model) -> impl Iterator<Item = &Node> {
    model.cluster.masters.target().filter(|host| of(model, host).is_none())
}

/// The worst first. Without room for each node, those in the same state share a line. While the kubelets' versions differ, a
/// Ready node shows its version as its state.
pub fn brief(model: &Model, lines: &mut Lines) {
    let Some((seen, _)) = &model.nodes.last else {
        return lines.prose(model.nodes.tried.first().map_or("", |(_, why)| why), Tone::Warn);
    };
    let is_mixed = seen.nodes.windows(2).any(|pair| pair[0].version != pair[1].version);
    let mut groups = grouped(&seen.nodes, |&node| match describe(node) {
        (sign, _, Tone::Good) if is_mixed => (sign, node.version.as_str(), Tone::Good),
        state => state,
    });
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
        let words = if tone == Tone::Good && !is_mixed { names } else { format!("{state}: {names}") };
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
pub fn describe(node: &NodeSeen) -> (char, &str, Tone) {
    match (&node.ready, node.problems.first()) {
        (Ready::No(_) | Ready::Unknown(_), _) => ('✗', readiness(node), Tone::Bad),
        (_, Some((problem, _))) => ('!', problem, Tone::Warn),
        _ if node.unschedulable && !node.is_control_plane() => ('!', trs!("cordoned"), Tone::Warn),
        _ => ('✓', "Ready", Tone::Good),
    }
}

pub fn readiness(node: &NodeSeen) -> &'static str {
    match node.ready {
        Ready::Yes => "Ready",
        Ready::No(_) => trs!("NotReady"),
        Ready::Unknown(_) => trs!("Unknown"),
    }
}

/// Whether the node is cordoned, and the conditions that report a problem.
pub fn remarks(node: &NodeSeen) -> String {
    let mut remarks = Vec::new();
    if let Ready::No(why) | Ready::Unknown(why) = &node.ready {
        remarks.push(why.clone());
    }
    remarks.extend(node.problems.iter().map(|(kind, why)| format!("{kind}: {why}")));
    remarks.extend(node.unschedulable.then(|| tr!("cordoned")));
    remarks.join(" · ")
}

fn row(model: &Model, node: &NodeSeen, columns: &Columns) -> Line<'static> {
    let (sign, _, tone) = describe(node);
    let roles = if node.roles.is_empty() { "-".to_owned() } else { node.roles.join(",") };
    let age = node.created.map(|at| text::age(model.now.epoch.abs_diff(at))).unwrap_or_default();
    let count = |pods: Vec<&Pod>| format!("{}/{}", pods.iter().filter(|pod| pod.ready).count(), pods.len());
    let pods = pods_of(model, node).map_or_else(|| "-".into(), count);
    let cells = columns.row([node.name.as_str(), readiness(node), &roles, &node.version, &age, &pods]);
    let taints = node.taints.iter().filter_map(|taint| taint.rsplit('/').next()).map(str::to_owned);
    let remarks: Vec<_> = std::iter::once(remarks(node)).chain(taints).filter(|text| !text.is_empty()).collect();
    let rest = span(format!(" {cells}{}", remarks.join(" · ")), if tone == Tone::Good { Tone::Plain } else { tone });
    Line::from(vec![span(sign, tone), rest])
}

/// The host in the cluster file that a node runs on.
pub fn host_of<'m>(model: &'m Model, node: &NodeSeen) -> Option<&'m Node> {
    let by_name = || model.cluster.node(&HostName::new(without_domain(&node.name)));
    model.cluster.hosts().find(|host| node.has_address(host.address)).or_else(by_name)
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
    let Some((seen, at)) = &model.nodes.last else { return span(trs!("API is not responding"), Tone::Warn) };
    let ready = model.nodes.ready();
    let all = seen.nodes.len();
    let tone = if ready < all { Tone::Warn } else { Tone::Dim };
    super::panel::old(model, *at, NODES_STALE)
        .unwrap_or_else(|| span(tr!("{ready}/{all} nodes Ready", ready, all), tone))
}
