//! The result of `banister restore` on the only master that is left, for the fix of a drill.

use super::{
    etcd::disk,
    kube::process,
    ops::{self, Done},
    world::World,
};
use crate::{
    cluster::{BackupName, Cluster, Node},
    remote::op::{Content, Do, FirstMember, Op, Owner, Put, RestoreOp},
};

const REVISION: i64 = 1_000_000_000;

/// Its etcd must be a static pod.
pub(super) fn restore(world: &mut World, cluster: &Cluster, node: &Node) -> Result<(), String> {
    let run = |world: &mut World, op: Op| match ops::run(world, &node.name, &op, &[]) {
        Done { status: 0, .. } => Ok(()),
        failure => Err(failure.stderr),
    };
    let etcd = world.etcd.of_unit(&node.name, process::ETCD_POD).cloned().ok_or("etcd does not run")?;
    let token = BackupName { at: jiff::Timestamp::now(), procedure: "restore".into(), hosts: Vec::new() }.to_string();
    let dir = cluster.backup_dir.join(&token);
    let marks = [dir.join("api-started"), cluster.backup_dir.join(BackupName::complete(&token))];
    let [bin, snapshot, count] = ["bin", "source.db", "keys"].map(|name| dir.join(name));
    let data = &etcd.config.data;
    let kept = data.join(format!("member.before-{token}"));
    let member = FirstMember {
        name: etcd.config.name,
        peer_urls: etcd.config.advertise_peer,
        token,
        revision: REVISION,
        owner: Owner::root(),
    };
    process::killed(world, &node.name);
    for op in [
        RestoreOp::CopyTools { image: format!("etcd:{}", etcd.version), pid: None, bin: bin.clone() },
        RestoreOp::SnapshotOfData {
            bin: bin.clone(),
            member: data.join("member"),
            wal: None,
            path: snapshot.clone(),
            commit: None,
        },
        RestoreOp::Stage { bin, snapshot, data: data.clone(), member, count, quota: None, clears_corrupt: false },
        RestoreOp::Place { data: data.clone(), wal: None, kept },
    ] {
        run(world, op.into())?;
    }
    let ids = world.hosts.get(&node.name).and_then(|host| disk::stored_in(host, data));
    let lost: Vec<_> = cluster.masters.keep.iter().filter(|other| *other != node).map(|other| other.address).collect();
    let record = serde_json::json!({
        "format": 1,
        "cluster": ids.map(|ids| ids.cluster),
        "revision": REVISION,
        "source": format!("{}:etcd", node.name),
        "members": cluster.masters.keep.len(),
        "stopped": [node.address],
        "lost": lost,
    });
    let content = Content::Text(record.to_string());
    run(
        world,
        Put::WriteFile { path: dir.join("restore.json"), content, mode: 0o600, owner: Owner::root(), backup: None }
            .into(),
    )?;
    marks.into_iter().try_for_each(|path| run(world, Do::MakeDir { path, mode: 0o700, owner: Owner::root() }.into()))
}
