//! `etcdctl`: its commands for keys and maintenance, and the way to the others.

use etcd_client::proto::{PbDeleteRequest, PbPutRequest};

use super::{
    Tool,
    etcd_client::{Client, TIMEOUT, error, version},
    etcd_members::{self, alarm_line, member_id},
    etcd_snapshots,
};
use crate::{
    practice::{
        etcd::{
            model::{Cluster, Process},
            rules,
        },
        kube::registry,
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, unsupported, usage},
        },
    },
    remote::etcd::Version,
};

const FLAGS: &str = "--endpoints= --cacert= --cert= --key= -w|--write-out= --cluster --command-timeout= --dial-timeout= \
    --peer-urls= --learner --prefix --keys-only --limit= --consistency= --physical --data-dir= --name= --initial-cluster= \
    --initial-advertise-peer-urls= --initial-cluster-token= --skip-hash-check --bump-revision= --mark-compacted";

pub const TOOLS: &[Tool] = &[
    Tool::new(
        "etcdctl",
        "[--endpoints URL,...] [--cacert FILE --cert FILE --key FILE] [-w table|json] ...
         endpoint health|status|hashkv [--cluster]
         member list
         member add NAME --peer-urls URL [--learner]
         member remove|promote|update ID
         move-leader ID
         alarm list|disarm
         compact REVISION
         defrag [--cluster]
         get|del KEY [--prefix] [--keys-only] [--limit N]
         put KEY VALUE
         snapshot save FILE
         version",
        FLAGS,
        etcdctl,
    ),
    Tool::new(
        "etcdutl",
        "snapshot status FILE [-w table]
         snapshot restore FILE --data-dir DIRECTORY [--skip-hash-check] [--name NAME --initial-cluster NAME=URL,... \
         --initial-advertise-peer-urls URL]",
        FLAGS,
        etcd_snapshots::offline,
    ),
];

fn etcdctl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if let Some(format) = args.value("-w").filter(|format| !["table", "json", "simple"].contains(format)) {
        return Err(unsupported(format!("-w {format}")));
    }
    let version = version(cx);
    match args.operands[..] {
        ["version"] => Ok(lines([format!("etcdctl version: {version}"), format!("API version: 3.{}", version.1)])),
        ["snapshot", "status" | "restore", ..] if version < Version(3, 6, 0) => etcd_snapshots::offline(cx, args),
        ["snapshot", "status" | "restore", ..] => Err(fail(tr!("Since etcd 3.6, only `etcdutl` has this command."))),
        _ => online(cx, &Client::new(cx, args)?, args),
    }
}

fn online(cx: &mut Cx<'_>, client: &Client, args: &Args<'_>) -> Ran {
    match args.operands[..] {
        ["endpoint", "health"] => Ok(etcd_members::health(cx, client, args)),
        ["endpoint", "status"] => Ok(etcd_members::status(cx, client, args)),
        ["endpoint", "hashkv"] => Ok(etcd_members::hashes(cx, client, args)),
        ["member", "list"] => etcd_members::list(cx, client, args),
        ["member", "add", name] => etcd_members::add(cx, client, name, args),
        ["member", "remove" | "promote" | "update"] => Err(error("member ID is not provided")),
        ["member", verb, id] => etcd_members::change(cx, client, verb, member_id(id)?, args),
        ["move-leader", id] => {
            let (cluster, asked) = client.through_leader(cx)?;
            rules::move_leader(cluster, member_id(id)?, asked).map_err(|status| error(status.message()))?;
            Ok(lines([format!("Leadership transferred from {:x} to {id}", asked.at)]))
        }
        ["alarm", "list"] => Ok(lines(client.through_leader(cx)?.0.alarms.iter().map(alarm_line))),
        ["alarm", "disarm"] => {
            Ok(lines(std::mem::take(&mut client.through_leader(cx)?.0.alarms).iter().map(alarm_line)))
        }
        ["compact" | "compaction", revision] => compact(client.through_leader(cx)?.0, revision),
        ["defrag"] => Done::of_all(client.endpoints.iter().map(|endpoint| defragment(cx, client, endpoint))),
        ["snapshot", "save", file] => etcd_snapshots::save(cx, client, file),
        ["get", key] => {
            let process = client.any(cx, args.value("--consistency") != Some("s"))?;
            get(&cx.world.etcd.clusters[&process.cluster], key, args)
        }
        ["put", key, value] => {
            let (cluster, _) = client.through_leader(cx)?;
            if !cluster.alarms.is_empty() {
                return Err(error("etcdserver: mvcc: database space exceeded"));
            }
            cluster.store.put(&PbPutRequest { key: key.into(), value: value.into(), ..PbPutRequest::default() });
            Ok(lines(["OK"]))
        }
        ["del", key] => {
            let (cluster, _) = client.through_leader(cx)?;
            let id = cluster.id;
            let keys: Vec<_> =
                cluster.store.all().filter(|kv| selects(key, &kv.key, args)).map(|kv| kv.key.clone()).collect();
            for key in &keys {
                cluster.store.delete(&PbDeleteRequest { key: key.clone(), ..PbDeleteRequest::default() });
            }
            if keys.iter().any(|key| key.starts_with(b"/registry/")) {
                registry::load(cx.world, id);
            }
            Ok(lines([keys.len()]))
        }
        _ => Err(usage()),
    }
}

fn selects(typed: &str, key: &[u8], args: &Args<'_>) -> bool {
    if args.has("--prefix") { key.starts_with(typed.as_bytes()) } else { key == typed.as_bytes() }
}

fn get(cluster: &Cluster, typed: &str, args: &Args<'_>) -> Ran {
    let found = cluster.store.all().filter(|kv| selects(typed, &kv.key, args));
    Ok(lines(found.take(args.number("--limit")?.unwrap_or(usize::MAX)).map(|kv| {
        let key = String::from_utf8_lossy(&kv.key);
        match String::from_utf8_lossy(&kv.value) {
            _ if args.has("--keys-only") => format!("{key}\n"),
            _ if key.starts_with("/registry/secrets/") => format!("{key}\n(secret)"),
            value => format!("{key}\n{value}"),
        }
    })))
}

fn compact(cluster: &mut Cluster, typed: &str) -> Ran {
    let revision = typed.parse().map_err(|_| error(format!("strconv.ParseInt: parsing {typed:?}: invalid syntax")))?;
    cluster.store.check_revision(revision).map_err(|status| error(status.message()))?;
    // The history after that revision stays.
    let kept = cluster.space.history / cluster.store.revision.max(1) * (cluster.store.revision - revision);
    cluster.space.history -= kept;
    cluster.compact(revision);
    cluster.space.history = kept;
    Ok(lines([format!("compacted revision {revision}")]))
}

fn defragment(cx: &mut Cx<'_>, client: &Client, endpoint: &str) -> Ran {
    let failed = |logged| fail(format!("{logged}\nFailed to defragment etcd member[{endpoint}] ({TIMEOUT})"));
    let Process { cluster, member, version, .. } = *client.dial(cx, endpoint).map_err(failed)?;
    let now = cx.world.clock.now();
    let cluster = cx.world.etcd.clusters.get_mut(&cluster).ok_or_else(|| error(TIMEOUT))?;
    cluster.defragment(member, now);
    let pause = cluster.space.pause;
    cx.world.pass(pause);
    let took = if version >= Version(3, 6, 0) { format!(". took {pause:.3?}") } else { String::new() };
    Ok(lines([format!("Finished defragmenting etcd member[{endpoint}]{took}")]))
}
