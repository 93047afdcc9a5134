//! The snapshot commands of `etcdctl` and `etcdutl`.

use serde_json::Value;

use super::etcd_client::{Client, error, print, version};
use crate::{
    practice::{
        etcd::{
            database::{self, Database},
            disk,
            model::Cluster,
        },
        ops::{Done, complain},
        shell::{
            args::Args,
            context::{Cx, Ran, lines, usage},
            format::{decimal_size, row, time},
        },
    },
    remote::{
        etcd::{Version, ids::member_id, wal::StoredMember},
        op::Owner,
    },
};

const DEFAULT_PEER: &str = "http://localhost:2380";

pub fn save(cx: &mut Cx<'_>, client: &Client, file: &str) -> Ran {
    if client.endpoints.len() > 1 {
        return Err(error(format!(
            "snapshot must be requested to one selected node, not multiple [{}]",
            client.endpoints.join(" ")
        )));
    }
    let process = client.any(cx, false)?;
    let snapshot = cx.world.etcd.clusters[&process.cluster].database(process.member).snapshot();
    cx.write("Error", file, snapshot)?;
    Ok(lines([format!("Snapshot saved at {file}")]))
}

/// The commands that need no running etcd.
pub fn offline(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let ["snapshot", verb @ ("status" | "restore"), file] = args.operands[..] else { return Err(usage()) };
    let bytes = cx.bytes(file).map_err(|why| error(format!("stat {file}: {}", why.words().to_lowercase())))?;
    let status = database::status(&bytes, verb == "restore" && !args.has("--skip-hash-check")).map_err(error)?;
    if verb == "restore" {
        return restore(cx, Database::parse(&bytes).unwrap_or_default(), args);
    }
    let status: Value = serde_json::from_str(&status).map_err(error)?;
    let number = |name: &str| status[name].as_i64().unwrap_or(0);
    let mut head = "HASH, REVISION, TOTAL KEYS, TOTAL SIZE".to_owned();
    let mut cells = row![
        format!("{:x}", number("hash")),
        number("revision"),
        number("totalKey"),
        decimal_size(number("totalSize"))
    ];
    if version(cx) >= Version(3, 6, 0) {
        head += ", VERSION";
        cells.push(format!("3.{}.0", version(cx).1));
    }
    Ok(print(args, &head, &[cells], &status))
}

fn restore(cx: &mut Cx<'_>, mut database: Database, args: &Args<'_>) -> Ran {
    let name = args.value("--name").unwrap_or("default");
    let dir = args.value("--data-dir").map_or_else(|| format!("{name}.etcd"), str::to_owned);
    let own = args.value("--initial-advertise-peer-urls").unwrap_or(DEFAULT_PEER).to_owned();
    let initial = args.value("--initial-cluster").map_or_else(|| format!("default={DEFAULT_PEER}"), str::to_owned);
    let members = initial.split(',').filter_map(|entry| entry.split_once('='));
    let members: Vec<_> = members.map(|(name, url)| (name.to_owned(), url.to_owned())).collect();
    if !members.contains(&(name.to_owned(), own.clone())) {
        return Err(error(format!(
            "--initial-cluster must include {name}={own} given --initial-advertise-peer-urls={own}"
        )));
    }
    let data = cx.path(&dir);
    if !cx.host().files.children(&data).is_empty() {
        return Err(error(format!("data-dir {dir:?} not empty or could not be read")));
    }
    if let Some(bump) = args.number::<u32>("--bump-revision")? {
        database.store.compacted = database.store.revision + i64::from(bump);
    }
    let token = args.value("--initial-cluster-token").unwrap_or("etcd-cluster");
    let cluster = Cluster::new(token, &members);
    let ids = StoredMember { cluster: cluster.id, member: member_id(&[own], token, None) };
    database.members = cluster.members.into_values().collect();
    disk::create(cx.files()?, &data, ids, Some(&database), &Owner::root())
        .map_err(complain(format!("Error: mkdir {dir}")))?;
    let now = time(cx.now(), "%Y-%m-%dT%H:%M:%SZ");
    let stderr = format!("{now}\tinfo\tsnapshot/v3_snapshot.go:333\trestored snapshot\t{{\"data-dir\": {dir:?}}}\n");
    Ok(Done { stderr, ..Done::default() })
}
