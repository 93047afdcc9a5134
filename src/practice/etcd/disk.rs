//! Data directories. Once an etcd has started on one, its files have only the member's IDs, and the data is in the model. The
//! database file is made when something reads its pages.

use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::{
    database::Database,
    model::{self, Cluster},
    store::Store,
};
use crate::{
    cluster::HostName,
    practice::{
        files::{Entry, Errno, Files, Kind},
        host::Host,
        kube::registry,
        world::World,
    },
    remote::{etcd::wal::StoredMember, op::Owner},
};

pub const DATABASE: &str = "member/snap/db";
pub const WAL: &str = "member/wal/0000000000000000-0000000000000000.wal";

pub fn stored_in(host: &Host, data: &Path) -> Option<StoredMember> {
    serde_json::Deserializer::from_str(&host.files.text(data.join(WAL))?).into_iter().next()?.ok()
}

/// Fails like etcd if the write-ahead log has anything but the member's IDs, which stands for a damaged record.
pub(super) fn check_log(host: &Host, data: &Path) -> Result<(), String> {
    match host.files.read(&data.join(WAL)) {
        Ok(log) if serde_json::from_slice::<StoredMember>(&log).is_err() => {
            Err("failed to read WAL, cannot be repaired: walpb: crc mismatch".into())
        }
        _ => Ok(()),
    }
}

/// Creates the directory `member`. Without a `database`, the model has the data.
pub fn create(
    files: &mut Files,
    data: &Path,
    ids: StoredMember,
    database: Option<&Database>,
    owner: &Owner,
) -> Result<(), Errno> {
    for dir in ["member", "member/snap", "member/wal"] {
        files.make_dirs(&data.join(dir), 0o700)?;
        files.set(&data.join(dir), 0o700, owner)?;
    }
    let text = serde_json::to_vec(&ids).unwrap_or_default();
    files.put(&data.join(WAL), text.clone().into(), 0o600, owner.clone())?;
    files.put(&data.join(DATABASE), database.map_or(text, Database::file).into(), 0o600, owner.clone())
}

/// The data for which a database file stands.
pub fn modeled(world: &World, host: &Host, path: &Path) -> Option<Database> {
    let bytes = path.ends_with("db").then(|| host.files.read(path).ok())??;
    let ids: StoredMember = serde_json::from_slice(&bytes).ok()?;
    Some(world.etcd.clusters.get(&ids.cluster)?.database(ids.member))
}

/// An entry as a real host has it.
pub fn entry(world: &World, host: &Host, path: &Path) -> Option<Entry> {
    let entry = host.files.followed(path)?.clone();
    Some(match modeled(world, host, path) {
        Some(database) => {
            let mtime = jiff::Timestamp::from_second(database.changed).unwrap_or_default();
            Entry { kind: Kind::File(database.file().into()), mtime, ..entry }
        }
        None => entry,
    })
}

pub fn read(world: &World, host: &Host, path: &Path) -> Option<Bytes> {
    if let Kind::File(bytes) = entry(world, host, path)?.kind { Some(bytes) } else { None }
}

/// Takes a database that no etcd has opened yet into the model, for example a restored one.
pub(super) fn open(world: &mut World, name: &HostName, data: &Path, ids: StoredMember) -> Result<(), String> {
    let Some(files) = world.hosts.get_mut(name).map(|host| &mut host.files) else { return Ok(()) };
    let Some(Entry { kind: Kind::File(bytes), owner, .. }) = files.followed(&data.join(DATABASE)).cloned() else {
        return Ok(());
    };
    if serde_json::from_slice::<StoredMember>(&bytes).is_ok() {
        return Ok(());
    }
    let Database { store, members, .. } = Database::parse(&bytes).ok_or("failed to open database: invalid database")?;
    create(files, data, ids, None, &owner).map_err(|e| e.words().to_lowercase())?;
    if model::running(world, ids.cluster).is_empty() {
        let members = members.into_iter().map(|member| (member.id, member)).collect();
        let token = format!("{:x}", ids.cluster);
        world
            .etcd
            .clusters
            .insert(ids.cluster, Cluster { id: ids.cluster, members, store, ..Cluster::new(&token, &[]) });
        registry::load(world, ids.cluster);
    }
    Ok(())
}

/// A member that has lost its data gets its old IDs from its flags, and starts empty. A peer that knows it prevents that.
pub(super) fn start_empty(world: &mut World, name: &HostName, ids: StoredMember) -> Result<(), String> {
    let has_run = |cluster: &&Cluster| cluster.members.get(&ids.member).is_some_and(|member| !member.name.is_empty());
    let Some(cluster) = world.etcd.clusters.get(&ids.cluster).filter(has_run) else { return Ok(()) };
    if model::running(world, ids.cluster).iter().any(|peer| !cluster.emptied.contains(peer)) {
        return Err(format!("member {:x} has already been bootstrapped", ids.member));
    }
    write_out_copies(world, name);
    if let Some(cluster) = world.etcd.clusters.get_mut(&ids.cluster) {
        cluster.behind.insert(ids.member, Database { store: Store::default(), ..cluster.database(ids.member) });
        cluster.emptied.insert(ids.member);
    }
    Ok(())
}

/// A member that joins gets no data if all its running peers have started empty.
pub(super) fn join_empty(world: &mut World, ids: StoredMember) {
    let peers = model::running(world, ids.cluster);
    if let Some(cluster) = world.etcd.clusters.get_mut(&ids.cluster)
        && peers.iter().all(|peer| cluster.emptied.contains(peer))
    {
        cluster.behind.insert(ids.member, Database { store: Store::default(), ..cluster.database(ids.member) });
        cluster.emptied.insert(ids.member);
    }
}

/// Data that was moved aside must not follow the new member with the same IDs.
fn write_out_copies(world: &mut World, name: &HostName) {
    let Some(host) = world.hosts.get(name) else { return };
    let paths = host.files.below("/".as_ref()).map(|(path, _)| path).filter(|path| path.ends_with("snap/db"));
    let copies: Vec<(PathBuf, Entry)> =
        paths.filter_map(|path| Some((path.clone(), entry(world, host, path)?))).collect();
    let Some(host) = world.hosts.get_mut(name) else { return };
    for (path, entry) in copies {
        host.files.lay(&path, entry);
    }
}

/// A member that gets no writes keeps the data that it has. If only empty members have elected the leader, the cluster is empty.
pub(super) fn settle(world: &mut World, id: u64) {
    let Some(cluster) = world.etcd.clusters.get_mut(&id) else { return };
    let known = cluster.members.keys().chain(&cluster.removed);
    let (following, others): (Vec<u64>, Vec<u64>) = known.partition(|member| cluster.leader_seen_by(**member) != 0);
    for member in others {
        if !cluster.behind.contains_key(&member) {
            cluster.behind.insert(member, cluster.database(member));
        }
    }
    if !following.is_empty() && following.iter().all(|member| cluster.emptied.contains(member)) {
        cluster.store = Store::default();
        world.kube.stores.insert(id, crate::practice::kube::objects::Store::default());
    }
    for member in following {
        cluster.behind.remove(&member);
        cluster.emptied.remove(&member);
    }
}
