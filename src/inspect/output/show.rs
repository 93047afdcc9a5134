//! Formats the result of the preflight check as plain text without colors: tables, then findings with reason and
//! advice. Wide characters count as two columns. If a table does not fit, its widest column is wrapped.

use std::{collections::BTreeMap, iter::once, path::Path};

use unicode_width::UnicodeWidthStr;

use crate::{
    cluster::{Cluster, HostName, Node, Role},
    inspect::{EtcdOnHost, HostObserved, HostSeen, NodeSeen, Observed, Runs, Severity},
    lang::wrap_options,
    remote::{
        clean,
        etcd::{Member, Membership},
        script::processes::Program,
    },
};

/// Width if the terminal's is unknown.
pub const DEFAULT_WIDTH: usize = 80;

/// From this width on, system names are not shortened.
const WIDE: usize = 110;

/// The whole result, at most `width` columns wide. `now` is in seconds since the epoch; the remaining days of
/// certificates depend on it. The last line is `N blockers, M warnings`.
pub fn show(cluster: &Cluster, observed: &Observed, now: i64, width: usize) -> String {
    let width = width.max(40);
    let mut lines = Vec::new();
    add_table(&mut lines, trs!("Hosts"), &hosts(cluster, observed, width), width);
    add_table(&mut lines, trs!("Host details"), &on_the_hosts(cluster, observed), width);
    add_table(&mut lines, trs!("Kubernetes API"), &api(cluster, observed), width);
    add_table(&mut lines, trs!("Components"), &components(observed), width);
    add_table(&mut lines, trs!("CA keys"), &ca_keys(observed), width);
    add_table(&mut lines, trs!("Certificates"), &certificates(cluster, observed, now), width);
    match &observed.etcd {
        Ok(etcd) => add_table(&mut lines, trs!("Members"), &members(etcd), width),
        Err(why) => {
            let why = wrapped(&tr!("no answer: {why}", why = clean::line(why)), "  ", "  ", width);
            lines.extend([trs!("Members").to_owned(), why, String::new()]);
        }
    }
    for finding in &observed.findings {
        let word = match finding.severity {
            Severity::Block => trs!("BLOCK"),
            Severity::Warn => trs!("WARN "),
            Severity::Info => trs!("info "),
        };
        let what = finding.headline();
        let indent = "            ";
        let details = |text: &str, label: &str| {
            let labels = once(label).chain(std::iter::repeat(indent));
            let parts =
                text.split('\n').zip(labels).map(|(part, label)| wrapped(&clean::line(part), label, indent, width));
            parts.collect::<Vec<_>>().join("\n")
        };
        lines.push(wrapped(&what, &format!("{word}  "), "       ", width));
        if !finding.causes.is_empty() {
            lines.push(details(&finding.consequences(), trs!("       then ")));
        }
        lines.extend([
            details(&finding.why, trs!("       why  ")),
            details(&finding.fix, trs!("       fix  ")),
            String::new(),
        ]);
    }
    let count = |severity| observed.findings.iter().filter(|f| f.severity == severity).count();
    let blockers = tr!("{n} blocker" | "{n} blockers" % count(Severity::Block));
    let warnings = tr!("{n} warning" | "{n} warnings" % count(Severity::Warn));
    lines.push(tr!("{blockers}, {warnings}", blockers, warnings));
    lines.join("\n") + "\n"
}

/// Formats a size in bytes, rounded down: `331 MiB`. Up to 10 GiB in MiB.
pub fn bytes(n: u64) -> String {
    match n {
        0..1024 => format!("{n} B"),
        1024..1_048_576 => format!("{} KiB", n >> 10),
        1_048_576..10_737_418_240 => format!("{} MiB", n >> 20),
        _ => format!("{} GiB", n >> 30),
    }
}

type Rows = Vec<Vec<String>>;

/// A table with its head only.
fn table<const N: usize>(head: [&str; N]) -> Rows {
    vec![head.map(str::to_owned).into()]
}

fn dash() -> String {
    "-".to_owned()
}

fn or_dash(text: &str) -> String {
    let text = clean::line(text);
    if text.is_empty() { dash() } else { text }
}

fn hosts(cluster: &Cluster, observed: &Observed, width: usize) -> Rows {
    let head = [trs!("HOST"), trs!("ROLE"), trs!("ADDRESS"), "SSH", trs!("CLOCK"), trs!("HOSTNAME"), trs!("SYSTEM")];
    let mut rows = table(head);
    for host in &observed.hosts {
        let node = cluster.node(&host.name);
        let comment = node.and_then(|n| n.comment.as_deref()).map_or(String::new(), |c| format!(" {}", clean::line(c)));
        let role = match host.role {
            Role::Existing => trs!("existing"),
            Role::New => trs!("new"),
            Role::Removed => trs!("removed"),
            Role::Etcd => "etcd",
            Role::Worker => trs!("worker"),
        };
        let facts = host.seen.as_ref().ok().map(|seen| &seen.facts);
        rows.push(vec![
            format!("{}{comment}", host.name),
            role.into(),
            node.map_or_else(dash, |n| n.address.to_string()),
            if facts.is_some() { trs!("ok") } else { trs!("NO") }.into(),
            facts.map_or_else(dash, |f| offset(f.clock_offset_ms)),
            facts.map_or_else(dash, |f| or_dash(&f.hostname)),
            facts.map_or_else(dash, |f| or_dash(system(&f.os, width))),
        ]);
    }
    rows
}

/// Name of the operating system. On narrow terminals, without the release name in parentheses.
fn system(os: &str, width: usize) -> &str {
    let short = os.split(" (").next().unwrap_or(os);
    if width < WIDE { short } else { os }
}

/// Formats a clock difference: `+12 ms`, `-31.0 s`.
fn offset(ms: i64) -> String {
    if ms.abs() < 1000 {
        return format!("{ms:+} ms");
    }
    let sign = if ms < 0 { '-' } else { '+' };
    format!("{sign}{}.{} s", ms.unsigned_abs() / 1000, ms.unsigned_abs() % 1000 / 100)
}

fn reached(observed: &Observed) -> impl Iterator<Item = (&HostObserved, &HostSeen)> {
    observed.hosts.iter().filter_map(|host| Some((host, host.seen.as_ref().ok()?)))
}

fn on_the_hosts(cluster: &Cluster, observed: &Observed) -> Rows {
    let mut rows = table([trs!("HOST"), "KUBELET", "ETCD", "UNIT", trs!("DATA"), "FIREWALLD", "UFW", "SELINUX"]);
    let nodes = observed.nodes.iter().flat_map(|seen| &seen.nodes);
    let kubelet = |node: &Node| {
        let is_it = |n: &&NodeSeen| n.address == Some(node.address) || n.name == cluster.node_name(node);
        nodes.clone().find(is_it).map(|n| n.version.trim_start_matches('v').to_owned())
    };
    let unit = |etcd: &EtcdOnHost| match etcd.unit.load.as_str() {
        _ if etcd.layout.is_pod() => trs!("static pod").to_owned(),
        "not-found" => trs!("none").to_owned(),
        _ => or_dash(format!("{} {}", etcd.unit.active, etcd.unit.enabled).trim()),
    };
    let data = |etcd: &EtcdOnHost| match etcd.data_entries {
        None => trs!("absent").to_owned(),
        Some(0) => trs!("empty").into(),
        Some(n) => tr!("{n} entry" | "{n} entries" % n),
    };
    for (host, seen) in reached(observed) {
        let etcd = seen.etcd.as_ref();
        rows.push(vec![
            host.name.to_string(),
            cluster.node(&host.name).and_then(kubelet).unwrap_or_else(dash),
            etcd.map_or_else(dash, |e| or_dash(e.version.as_deref().unwrap_or_default())),
            etcd.map_or_else(dash, unit),
            etcd.map_or_else(dash, data),
            or_dash(&seen.facts.firewalld),
            or_dash(&seen.facts.ufw),
            or_dash(&seen.facts.selinux),
        ]);
    }
    rows
}

/// How the nodes reach the API.
fn api(cluster: &Cluster, observed: &Observed) -> Rows {
    let mut ways: BTreeMap<(&str, String), Vec<&HostName>> = BTreeMap::new();
    for (host, seen) in reached(observed) {
        let (Some(api), Some(node)) = (&seen.api, cluster.node(&host.name)) else { continue };
        let addresses = api.addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let way = match cluster.masters.keep.iter().find(|m| api.addresses.contains(&m.address)) {
            _ if api.is_on(node.address) && host.role == Role::Worker => trs!("proxy on the node").to_owned(),
            _ if api.is_on(node.address) => trs!("own apiserver").into(),
            _ if addresses.is_empty() => trs!("unknown").into(),
            Some(master) if api.addresses.len() == 1 => master.name.to_string(),
            _ => tr!("load balancer {addresses}", addresses),
        };
        // Each master has a URL of its own.
        let url = if api.is_on(node.address) { "" } else { &api.url };
        ways.entry((url, way)).or_default().push(&host.name);
    }
    let mut rows = table([trs!("API OF THE NODES"), trs!("LEADS TO"), trs!("NODES")]);
    rows.extend(ways.into_iter().map(|((url, way), nodes)| vec![or_dash(url), way, several(&nodes)]));
    rows
}

fn components(observed: &Observed) -> Rows {
    let mut found: BTreeMap<(Program, String), Vec<&HostName>> = BTreeMap::new();
    for (host, seen) in reached(observed) {
        for component in seen.components.running() {
            let runs = match &component.runs {
                Runs::StaticPod(file) => {
                    tr!("static pod {file}", file = file.file_name().unwrap_or_default().display())
                }
                other => other.to_string(),
            };
            let hosts = found.entry((component.program, runs)).or_default();
            if hosts.last() != Some(&&host.name) {
                hosts.push(&host.name);
            }
        }
    }
    let mut rows = table([trs!("COMPONENT"), trs!("STARTED BY"), trs!("HOSTS")]);
    rows.extend(found.iter().map(|((program, runs), hosts)| vec![program.name().into(), runs.clone(), several(hosts)]));
    rows
}

fn ca_keys(observed: &Observed) -> Rows {
    let mut found: BTreeMap<&Path, Vec<&HostName>> = BTreeMap::new();
    for (host, seen) in reached(observed) {
        for path in &seen.ca_keys {
            found.entry(path).or_default().push(&host.name);
        }
    }
    let mut rows = table([trs!("CA KEY"), trs!("HOSTS")]);
    rows.extend(found.iter().map(|(path, hosts)| vec![path.display().to_string(), several(hosts)]));
    rows
}

/// Names of up to five hosts, or the first ones and the number of the others.
fn several(hosts: &[&HostName]) -> String {
    let names = |some: &[&HostName]| some.iter().map(|host| host.as_str()).collect::<Vec<_>>().join(", ");
    match hosts.len() {
        0..=5 => names(hosts),
        n => tr!("{names} and {more} more", names = names(&hosts[..3]), more = n - 3),
    }
}

/// Days left for each certificate: a column per master, and one for all workers. The first to expire comes first.
fn certificates(cluster: &Cluster, observed: &Observed, now: i64) -> Rows {
    let masters: Vec<_> = observed.hosts.iter().filter(|host| host.role != Role::Worker).collect();
    let column = |host: &HostObserved| masters.iter().position(|m| m.name == host.name).unwrap_or(masters.len());
    let mut found: BTreeMap<String, Vec<Option<i64>>> = BTreeMap::new();
    for (host, seen) in reached(observed) {
        let own = seen.etcd.iter().flat_map(|etcd| etcd.ca.iter().chain(etcd.certs.values()));
        for on_disk in own.chain(&seen.certificates).chain(&seen.other_certificates) {
            let Ok(cert) = &on_disk.cert else { continue };
            // Some files are named after their host.
            let path = on_disk.path.strip_prefix(&cluster.usual_layout().kube.dir).unwrap_or(&on_disk.path);
            let path = path.to_string_lossy().replace(host.name.as_str(), "HOST");
            let days =
                &mut found.entry(clean::line(&path)).or_insert_with(|| vec![None; masters.len() + 1])[column(host)];
            *days = Some(days.map_or(cert.days_left(now), |least| least.min(cert.days_left(now))));
        }
    }
    let mut sorted: Vec<_> = found.into_iter().collect();
    sorted.sort_by_key(|(_, days)| days.iter().flatten().min().copied());
    let has_workers = sorted.iter().any(|(_, days)| days[masters.len()].is_some());
    let columns = masters.len() + usize::from(has_workers);
    let head = masters.iter().map(|m| m.name.to_string()).chain([trs!("WORKERS").to_owned()]).take(columns);
    let mut rows: Rows = vec![once(trs!("DAYS LEFT").to_owned()).chain(head).collect()];
    let days = |days: &Option<i64>| days.map_or_else(dash, |days| days.to_string());
    rows.extend(
        sorted.iter().map(|(path, all)| once(path.clone()).chain(all.iter().take(columns).map(days)).collect()),
    );
    rows
}

fn members(etcd: &Membership) -> Rows {
    let head =
        [trs!("MEMBER"), trs!("ROLE"), trs!("HEALTH"), trs!("VERSION"), "REVISION", trs!("DATABASE"), trs!("LATENCY")];
    let mut rows = table(head);
    let leader = etcd.leader();
    for member in &etcd.members {
        let role = match member.learner {
            true => trs!("learner"),
            false if leader == Some(member.id) => trs!("leader"),
            false => trs!("voter"),
        };
        let status = member.status.as_ref().ok();
        rows.push(vec![
            clean::line(&called(member)),
            role.into(),
            health(member),
            status.map_or_else(dash, |s| or_dash(&s.version)),
            status.map_or_else(dash, |s| s.revision.to_string()),
            status.map_or_else(dash, |s| bytes(u64::try_from(s.db_size).unwrap_or(0))),
            status.map_or_else(dash, |s| format!("{} ms", s.latency.as_millis())),
        ]);
    }
    rows
}

/// Name of a member. Before it has started, the name of its host or its peer URLs.
fn called(member: &Member) -> String {
    match &member.host {
        _ if member.started() => member.name.clone(),
        Some(host) => host.to_string(),
        None => member.peer_urls.join(", "),
    }
}

fn health(member: &Member) -> String {
    if member.healthy() {
        trs!("healthy")
    } else if !member.started() {
        trs!("NOT STARTED")
    } else if member.status.is_err() {
        trs!("NO ANSWER")
    } else {
        trs!("UNHEALTHY")
    }
    .into()
}

fn wrapped(text: &str, first: &str, rest: &str, width: usize) -> String {
    textwrap::wrap(text, wrap_options(width).initial_indent(first).subsequent_indent(rest)).join("\n")
}

/// Adds a title and a table; nothing if the table has only its head.
fn add_table(lines: &mut Vec<String>, title: &str, rows: &Rows, width: usize) {
    let table = table_lines(rows, width);
    if !table.is_empty() {
        lines.extend(once(title.to_owned()).chain(table).chain([String::new()]));
    }
}

fn table_lines(rows: &Rows, width: usize) -> Vec<String> {
    if rows.len() < 2 {
        return Vec::new();
    }
    let widths = column_widths(rows, width.saturating_sub(2));
    rows.iter().flat_map(|row| row_lines(row, &widths)).map(|line| format!("  {line}")).collect()
}

/// Lines of a table with the old and the new value of each field.
pub fn old_and_new(fields: &[[String; 3]], width: usize) -> Vec<String> {
    let mut rows = table(["", trs!("OLD"), trs!("NEW")]);
    rows.extend(fields.iter().map(|field| field.iter().map(|text| clean::line(text)).collect()));
    table_lines(&rows, width)
}

/// Lines of the table with the days left for each certificate.
pub fn days_left(cluster: &Cluster, observed: &Observed, now: i64, width: usize) -> Vec<String> {
    table_lines(&certificates(cluster, observed, now), width)
}

/// Width of each column. The widest one shrinks until all fit.
fn column_widths(rows: &Rows, width: usize) -> Vec<usize> {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let widest = |i: usize| rows.iter().filter_map(|r| r.get(i)).map(|cell| cell.width()).max().unwrap_or(0);
    let mut widths: Vec<usize> = (0..columns).map(widest).collect();
    let gaps = 2 * columns.saturating_sub(1);
    while widths.iter().sum::<usize>() + gaps > width {
        let Some(widest) = widths.iter_mut().max().filter(|w| **w > 4) else { break };
        *widest -= 1;
    }
    widths
}

/// Lines of a row after its cells are wrapped.
fn row_lines(row: &[String], widths: &[usize]) -> Vec<String> {
    let cells: Vec<Vec<String>> = row
        .iter()
        .zip(widths)
        .map(|(cell, width)| textwrap::wrap(cell, wrap_options((*width).max(1))).into_iter().map(Into::into).collect())
        .collect();
    let height = cells.iter().map(Vec::len).max().unwrap_or(0);
    (0..height)
        .map(|i| {
            let mut line = String::new();
            for (cell, width) in cells.iter().zip(widths) {
                let text = cell.get(i).map_or("", String::as_str);
                line += text;
                line += &" ".repeat(width.saturating_sub(text.width()) + 2);
            }
            line.trim_end().to_owned()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::findings::fixture::{Base, DAY, NOW};

    /// A cluster with many different problems.
    fn troubled() -> Base {
        let mut base = Base::healthy();
        base.cluster.masters.keep[0].comment = Some("上海机房 一号".into());
        base.down("master03");
        base.facts("master02").clock_offset_ms = -31_000;
        base.facts("master04").firewalld = "active".into();
        base.on("master02").ca.as_mut().unwrap().cert.as_mut().unwrap().not_after = NOW + 12 * DAY;
        base.member("master02").status = Err("connection refused".into());
        let joined = base.joined("master04");
        joined.name.clear();
        joined.learner = true;
        joined.status = Err("connection refused".into());
        base
    }

    macro_rules! assert_shown {
        ($name:expr, $text:expr) => {{
            let mut settings = insta::Settings::clone_current();
            settings.set_snapshot_path(concat!(env!("CARGO_MANIFEST_DIR"), "/snapshots"));
            settings.set_prepend_module_to_snapshot(false);
            settings.bind(|| insta::assert_snapshot!($name, $text));
        }};
    }

    #[test]
    fn a_healthy_cluster_as_text() {
        let base = Base::healthy();
        assert_shown!("preflight_healthy_80", show(&base.cluster, &base.observed(), NOW, DEFAULT_WIDTH));
    }

    #[test]
    fn a_troubled_cluster_as_text() {
        let base = troubled();
        assert_shown!("preflight_troubled_80", show(&base.cluster, &base.observed(), NOW, DEFAULT_WIDTH));
        assert_shown!("preflight_troubled_120", show(&base.cluster, &base.observed(), NOW, 120));
    }

    #[test]
    fn no_line_is_wider_than_asked_for() {
        let base = troubled();
        for width in [60, 80, 100, 120, 200] {
            for line in show(&base.cluster, &base.observed(), NOW, width).lines() {
                assert!(line.width() <= width, "{} > {width}: {line}", line.width());
            }
        }
    }

    #[test]
    fn silence_of_etcd_is_shown_in_place_of_the_members() {
        let mut base = Base::healthy();
        base.etcd = Err("\u{1b}[2Jno route".into());
        let text = show(&base.cluster, &base.observed(), NOW, 80);
        assert!(text.contains("Members\n  no answer: no route"), "{text}");
        assert!(!text.contains('\u{1b}'));
        assert!(text.ends_with("1 blocker, 0 warnings\n"), "{text}");
    }

    #[test]
    fn bytes_and_offsets_read_well() {
        assert_eq!(bytes(512), "512 B");
        assert_eq!(bytes((331 << 20) - 1), "330 MiB");
        assert_eq!(bytes(40 << 30), "40 GiB");
        assert_eq!((offset(12), offset(-31_040), offset(0)), ("+12 ms".into(), "-31.0 s".into(), "+0 ms".into()));
    }
}
