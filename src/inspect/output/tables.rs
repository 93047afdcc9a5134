//! The tables of `check --wide`: hosts, components, certificates and etcd's members.

use std::{collections::BTreeMap, iter::once, net::IpAddr, path::Path};

use super::{
    columns::{self, Rows},
    show::bytes,
};
use crate::{
    cluster::{Cluster, HostName, Node, Ports, Role},
    inspect::{ApiOfNode, CertOnDisk, EtcdOnHost, HostObserved, HostSeen, NodeSeen, Observed, Runs},
    remote::{
        clean,
        etcd::{Member, Membership},
        script::processes::Program,
    },
};

/// From this width on, system names are not shortened.
const WIDE: usize = 110;

/// Each table that has rows, as a paragraph with its title.
pub(super) fn all(cluster: &Cluster, observed: &Observed, now: i64, width: usize) -> Vec<String> {
    let tables = [
        (trs!("Hosts"), hosts(cluster, observed, width)),
        (trs!("Host details"), on_the_hosts(cluster, observed)),
        (trs!("Kubernetes API"), api(cluster, observed)),
        (trs!("Components"), components(observed)),
        (trs!("CA keys"), ca_keys(observed)),
        (trs!("Certificates"), certificates(cluster, observed, now)),
        (trs!("Members"), observed.etcd.as_ref().map(members).unwrap_or_default()),
    ];
    tables.into_iter().filter_map(|(title, rows)| paragraph(title, rows, width)).collect()
}

fn paragraph(title: &str, mut rows: Rows, width: usize) -> Option<String> {
    for cell in rows.iter_mut().flatten() {
        *cell = clean::line(cell);
    }
    let lines = columns::lines_of_whole_words(&rows, width);
    (!lines.is_empty()).then(|| format!("{title}\n{}", lines.join("\n")))
}

/// Lines of a table with the old and the new value of each field.
pub fn old_and_new(fields: &[[String; 3]], width: usize) -> Vec<String> {
    let mut rows = table(["", trs!("OLD"), trs!("NEW")]);
    rows.extend(fields.iter().map(|field| field.iter().map(|text| clean::line(text)).collect()));
    columns::lines(&rows, width)
}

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

/// Those of etcd, too, even if it does not run. A file can occur several times.
pub(super) fn certificates_on(seen: &HostSeen) -> impl Iterator<Item = &CertOnDisk> {
    let of_etcd = seen.etcd.iter().flat_map(|etcd| etcd.ca.iter().chain(etcd.certs.values()));
    of_etcd.chain(seen.all_certificates())
}

pub(super) fn reached(observed: &Observed) -> impl Iterator<Item = (&HostObserved, &HostSeen)> {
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
        let etcd = seen.etcd.as_deref();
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
            _ if api.is_on(node.address) && is_own_apiserver(seen, api) => trs!("own apiserver").to_owned(),
            _ if api.is_on(node.address) => trs!("proxy on the node").into(),
            _ if addresses.is_empty() => trs!("unknown").into(),
            Some(master) if api.addresses.len() == 1 => master.name.to_string(),
            _ => tr!("load balancer {addresses}", addresses),
        };
        // Each master has a URL of its own.
        let url = if api.is_on(node.address) { "" } else { &api.url };
        ways.entry((url, way)).or_default().push(&host.name);
    }
    let mut rows = table([trs!("API ENDPOINT"), trs!("TARGET"), trs!("NODES")]);
    rows.extend(ways.into_iter().map(|((url, way), nodes)| vec![or_dash(url), way, several(&nodes)]));
    rows
}

/// A proxy can have another port, or the apiserver's port at another address.
fn is_own_apiserver(seen: &HostSeen, api: &ApiOfNode) -> bool {
    let Some(apiserver) = seen.components.get(Program::Apiserver) else { return false };
    let port = apiserver.flag("secure-port").and_then(|port| port.parse().ok()).unwrap_or(Ports::default().api);
    let bound = apiserver.flag("bind-address").and_then(|address| address.parse::<IpAddr>().ok());
    port == api.port() && bound.is_none_or(|address| address.is_unspecified() || api.addresses.contains(&address))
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
pub(in crate::inspect) fn several(hosts: &[&HostName]) -> String {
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
        for on_disk in certificates_on(seen) {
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
pub(super) fn called(member: &Member) -> String {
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
        trs!("NO REPLY")
    } else {
        trs!("UNHEALTHY")
    }
    .into()
}
