//! The operations of a restore, on a data directory that no etcd uses. They need the files of [`super::snapshots`].

use banister::{
    cluster::HostName,
    inspect::restore::read_revision,
    remote::{
        Look,
        op::{FirstMember, Owner, RestoreOp, staged},
    },
};

use super::{
    files::at,
    twin::{DIR, Side, Twin},
};

const HOST: &str = "master01";
const BIN: &str = "/usr/local/bin";
const REVISION: i64 = 1_000_000_000;

fn member() -> FirstMember {
    let peer_urls = vec!["https://127.0.0.1:23800".into()];
    FirstMember { name: "one".into(), peer_urls, token: "twin".into(), revision: REVISION, owner: Owner::both("etcd") }
}

fn stage(snapshot: &str) -> RestoreOp {
    RestoreOp::Stage {
        bin: BIN.into(),
        snapshot: at(snapshot),
        data: at("data"),
        member: member(),
        count: at("snap/keys"),
        quota: None,
        clears_corrupt: false,
    }
}

/// Tells whether etcd's tool has raised the revision, and what a write makes of it.
async fn raise(side: Side) -> String {
    let read =
        async || read_revision(&side.reader(), &HostName::new(HOST), &staged(&at("data"))).await.expect("a database");
    let found = read().await;
    let write = RestoreOp::WriteRevision {
        data: at("data"),
        offset: found.compaction_at.expect("a compaction"),
        revision: 2 * REVISION,
    };
    let written = side.run(HOST, write, None, &[]).await;
    format!("{} {written} {}", found.current == REVISION, read().await.current)
}

async fn find(side: Side) -> String {
    let host = HostName::new(HOST);
    let found = side.reader().on(&host).databases(&at("data"), &at("snap"), vec![at("none")]).await.expect("a list");
    assert!(found.unsearched.is_empty(), "{found:?}");
    let mut paths: Vec<_> = found.files.iter().map(|file| &file.path).filter(|path| path.starts_with(DIR)).collect();
    paths.sort();
    let ids = side.reader().on(&host).etcd_data_in(&at("data"), None).await.expect("an answer").map(|data| data.member);
    format!("{paths:?} {ids:?}")
}

pub async fn all(twin: &mut Twin) {
    for (name, parts) in
        [("one.db", vec![16..28, 4112..4124]), ("garbage.db", vec![5..7, 15..99]), ("none.db", vec![0..1, 2..3])]
    {
        twin.op(name, HOST, Look::ReadParts { path: at("snap").join(name), parts }).await;
    }
    let place = RestoreOp::Place { data: at("data"), wal: None, kept: at("data/old") };
    twin.op("garbage is not staged", HOST, stage("snap/garbage.db")).await;
    twin.op("nothing to place", HOST, place.clone()).await;
    twin.op("staged", HOST, stage("snap/one.db")).await;
    twin.both("master01: the revision is raised", raise).await;
    let member = FirstMember { revision: 2 * REVISION, ..member() };
    twin.op(
        "tested",
        HOST,
        RestoreOp::TestStaged { bin: BIN.into(), data: at("data"), member, count: at("snap/keys") },
    )
    .await;
    twin.tried(Look::FindDatabases { data: at("data"), backups: at("snap"), named: Vec::new() });
    let unplace = RestoreOp::Unplace { data: at("data"), wal: None, kept: at("data/old") };
    for (case, op) in
        [("placed", place), ("taken back", unplace), ("dropped", RestoreOp::DropStaged { data: at("data") })]
    {
        twin.op(case, HOST, op).await;
        twin.op(case, HOST, Look::ListDir { dir: at("data") }).await;
        twin.both(&format!("master01: databases, {case}"), find).await;
    }
    twin.op("no unit to kill", HOST, RestoreOp::KillUnit { unit: "none".into() }).await;
    twin.op("no unit to launch", HOST, RestoreOp::LaunchUnit { unit: "none".into() }).await;
}
