//! `etcdctl member` and `etcdctl endpoint`.

use serde_json::json;

use super::etcd_client::{Client, TIMEOUT, error, print, version};
use crate::{
    practice::{
        etcd::{
            model::{Alarm, Cluster, Member},
            rules,
            space::NOSPACE,
        },
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, unsupported},
            format::{Row, decimal_size, row},
        },
    },
    remote::etcd::Version,
};

pub fn member_id(text: &str) -> Ran<u64> {
    u64::from_str_radix(text, 16).map_err(|_| {
        let why =
            format!("bad member ID arg (strconv.ParseUint: parsing {text:?}: invalid syntax), expecting ID in Hex");
        Done { status: 128, ..error(why) }
    })
}

fn alarm_name(kind: i32) -> &'static str {
    if kind == NOSPACE { "NOSPACE" } else { "CORRUPT" }
}

pub fn alarm_line((member, kind): &Alarm) -> String {
    format!("memberID:{member} alarm:{} ", alarm_name(*kind))
}

pub fn list(cx: &Cx<'_>, client: &Client, args: &Args<'_>) -> Ran {
    let cluster = client.for_member_list(cx)?;
    let has_learners = version(cx).has_learners();
    let mut rows = Vec::new();
    let mut members = Vec::new();
    for Member { id, name, peer_urls, client_urls, learner } in cluster.members.values() {
        let status = if name.is_empty() { "unstarted" } else { "started" };
        let mut cells = row![format!("{id:x}"), status, name, peer_urls.join(","), client_urls.join(",")];
        cells.extend(has_learners.then(|| learner.to_string()));
        rows.push(cells);
        members.push(json!({ "ID": id, "name": name, "peerURLs": peer_urls, "clientURLs": client_urls }));
    }
    let head = format!("ID, STATUS, NAME, PEER ADDRS, CLIENT ADDRS{}", if has_learners { ", IS LEARNER" } else { "" });
    let header =
        json!({ "cluster_id": cluster.id, "member_id": client.any(cx, false)?.member, "raft_term": cluster.term });
    let json = json!({ "header": header, "members": members });
    Ok(print(args, &head, &rows, &json))
}

fn peer_urls(args: &Args<'_>) -> Ran<Vec<String>> {
    let urls = args.value("--peer-urls").ok_or_else(|| error("member peer urls not provided"))?;
    Ok(urls.split(',').map(str::to_owned).collect())
}

pub fn add(cx: &mut Cx<'_>, client: &Client, name: &str, args: &Args<'_>) -> Ran {
    let (cluster, asked) = client.through_leader(cx)?;
    let urls = peer_urls(args)?;
    let added = rules::add(cluster, &urls, args.has("--learner"), asked, asked.now.as_secs().cast_signed());
    let added = added.map_err(|status| error(status.message()))?;
    let entry =
        |one: &Member| format!("{}={}", if one.id == added.id { name } else { &one.name }, one.peer_urls.join(","));
    let initial: Vec<_> = cluster.members.values().map(entry).collect();
    let role = if added.learner && asked.version >= Version(3, 6, 0) { " as learner" } else { "" };
    Ok(lines([
        format!("Member {:16x} added{role} to cluster {:16x}\n", added.id, cluster.id),
        format!("ETCD_NAME={name:?}"),
        format!("ETCD_INITIAL_CLUSTER={:?}", initial.join(",")),
        format!("ETCD_INITIAL_ADVERTISE_PEER_URLS={:?}", urls.join(",")),
        "ETCD_INITIAL_CLUSTER_STATE=\"existing\"".to_owned(),
    ]))
}

pub fn change(cx: &mut Cx<'_>, client: &Client, verb: &str, id: u64, args: &Args<'_>) -> Ran {
    let seen = &cx.world.etcd.clusters[&client.any(cx, true)?.cluster];
    let progress = cx.world.etcd.of_member(seen.id, id).map_or(0.0, |own| own.progress(seen, cx.world.clock.now()));
    let (cluster, asked) = client.through_leader(cx)?;
    let done = match verb {
        "remove" => rules::remove(cluster, id, asked).map(|()| "removed from"),
        "promote" => rules::promote(cluster, id, progress, asked).map(|()| "promoted in"),
        "update" => rules::update(cluster, id, &peer_urls(args)?).map(|()| "updated in"),
        _ => return Err(unsupported(verb)),
    };
    let done = done.map_err(|status| error(status.message()))?;
    Ok(lines([format!("Member {id:16x} {done} cluster {:16x}", cluster.id)]))
}

pub fn health(cx: &Cx<'_>, client: &Client, args: &Args<'_>) -> Done {
    let mut rows = Vec::new();
    let mut entries = Vec::new();
    let mut healthy = Vec::new();
    let mut errors = Vec::new();
    for endpoint in &client.endpoints {
        let (took, problem) = match client.dial_with_quorum(cx, endpoint) {
            Ok(process) => {
                let alarm = cx.world.etcd.clusters[&process.cluster]
                    .alarms
                    .first()
                    .filter(|_| process.version >= Version(3, 5, 0));
                (
                    format!("9.{}ms", process.pid),
                    alarm.map(|(_, kind)| format!("Active Alarm(s): {} ", alarm_name(*kind))),
                )
            }
            Err(logged) => {
                errors.push(logged);
                ("5.001s".to_owned(), Some(TIMEOUT.to_owned()))
            }
        };
        match &problem {
            None => healthy.push(format!("{endpoint} is healthy: successfully committed proposal: took = {took}")),
            Some(why) => errors.extend(
                (!args.has("-w")).then(|| format!("{endpoint} is unhealthy: failed to commit proposal: {why}")),
            ),
        }
        entries.push(json!({ "endpoint": endpoint, "health": problem.is_none(), "took": took }));
        rows.push(row![endpoint, problem.is_none(), took, problem.unwrap_or_default()]);
    }
    errors.extend((healthy.len() < rows.len()).then(|| "Error: unhealthy cluster".to_owned()));
    let done = if args.has("-w") {
        print(args, "ENDPOINT, HEALTH, TOOK, ERROR", &rows, &entries.into())
    } else {
        lines(healthy)
    };
    with_errors(done, &errors)
}

pub fn hashes(cx: &Cx<'_>, client: &Client, args: &Args<'_>) -> Done {
    let has_revision = version(cx) >= Version(3, 6, 0);
    let mut rows = Vec::new();
    let mut entries = Vec::new();
    let mut errors = Vec::new();
    for endpoint in &client.endpoints {
        match client.dial(cx, endpoint) {
            Ok(process) => {
                let Cluster { store, diverged, .. } = &cx.world.etcd.clusters[&process.cluster];
                let hash = store.hash(store.revision) ^ if diverged.contains(&process.member) { u32::MAX } else { 0 };
                rows.push(if has_revision { row![endpoint, hash, store.revision] } else { row![endpoint, hash] });
                entries.push(json!({ "Endpoint": endpoint, "HashKV": { "hash": hash } }));
            }
            Err(logged) => {
                errors.extend([logged, format!("Failed to get the hash of endpoint {endpoint} ({TIMEOUT})")]);
            }
        }
    }
    let head = if has_revision { "ENDPOINT, HASH, HASH REVISION" } else { "ENDPOINT, HASH" };
    with_errors(print(args, head, &rows, &entries.into()), &errors)
}

fn with_errors(done: Done, errors: &[String]) -> Done {
    if errors.is_empty() { done } else { Done { stdout: done.stdout, ..fail(errors.join("\n")) } }
}

/// The columns of `endpoint status`, each with the minor version of etcd 3 that introduced it.
const STATUS: [(&str, u8); 16] = [
    ("ENDPOINT", 0),
    ("ID", 0),
    ("VERSION", 0),
    ("STORAGE VERSION", 6),
    ("DB SIZE", 0),
    ("IN USE", 6),
    ("PERCENTAGE NOT IN USE", 6),
    ("QUOTA", 6),
    ("IS LEADER", 0),
    ("IS LEARNER", 4),
    ("RAFT TERM", 0),
    ("RAFT INDEX", 0),
    ("RAFT APPLIED INDEX", 4),
    ("ERRORS", 4),
    ("DOWNGRADE TARGET VERSION", 6),
    ("DOWNGRADE ENABLED", 6),
];

fn problems(cluster: &Cluster, member: u64) -> String {
    let no_leader = (cluster.leader_seen_by(member) == 0).then(|| "etcdserver: no leader".to_owned());
    no_leader.into_iter().chain(cluster.alarms.iter().map(alarm_line)).collect::<Vec<_>>().join(", ")
}

pub fn status(cx: &Cx<'_>, client: &Client, args: &Args<'_>) -> Done {
    let of_version = |cells: Row| -> Row {
        let known = cells.into_iter().zip(STATUS).filter(|(_, (_, since))| version(cx).1 >= (*since).into());
        known.map(|(cell, _)| cell).collect()
    };
    let mut rows = Vec::new();
    let mut entries = Vec::new();
    let mut errors = Vec::new();
    for endpoint in &client.endpoints {
        let process = match client.dial(cx, endpoint) {
            Ok(process) => process,
            Err(logged) => {
                errors.extend([logged, format!("Failed to get the status of endpoint {endpoint} ({TIMEOUT})")]);
                continue;
            }
        };
        let cluster = &cx.world.etcd.clusters[&process.cluster];
        let id = process.member;
        let so_far = |all| process.share_of(all, cluster, cx.world.clock.now());
        let size = so_far(cluster.file_size(id));
        let in_use = so_far(cluster.size_in_use());
        let index = so_far(cluster.index.cast_signed());
        rows.push(of_version(row![
            endpoint,
            format!("{id:x}"),
            process.version,
            format!("3.{}.0", process.version.1),
            decimal_size(size),
            decimal_size(in_use),
            format!("{}%", 100 - in_use * 100 / size.max(1)),
            decimal_size(process.config.quota),
            cluster.leader == Some(id),
            cluster.members.get(&id).is_some_and(|member| member.learner),
            cluster.term,
            index,
            index,
            problems(cluster, id),
            "",
            false,
        ]));
        let revision = so_far(cluster.database(id).store.revision);
        let status = json!({
            "header": { "cluster_id": cluster.id, "member_id": id, "revision": revision, "raft_term": cluster.term },
            "version": process.version.to_string(),
            "dbSize": size,
            "leader": cluster.leader_seen_by(id),
            "raftIndex": index,
            "raftTerm": cluster.term,
            "dbSizeInUse": in_use,
        });
        entries.push(json!({ "Endpoint": endpoint, "Status": status }));
    }
    let head = of_version(STATUS.map(|(title, _)| title.to_owned()).into()).join(", ");
    with_errors(print(args, &head, &rows, &entries.into()), &errors)
}
