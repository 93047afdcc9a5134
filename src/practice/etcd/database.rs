//! The data of one member, and its form in a database file or a snapshot.

use etcd_client::proto::PbKeyValue;
use ring::digest::{SHA256, digest};
use serde_json::json;

use super::{
    bolt::{self, Bucket, Buckets},
    model::{Alarm, Cluster, Member},
    store::Store,
};
use crate::{
    practice::clock::epoch_ms,
    remote::{
        etcd::{Version, protobuf},
        script::databases::has_sum,
    },
};

pub use crate::remote::etcd::protobuf::{bytes_field, number_field};

const COMPACTION: &[u8] = b"finishedCompactRev";
const VERSION: &[u8] = b"clusterVersion";

#[derive(Debug, Clone, Default)]
pub struct Database {
    pub store: Store,
    pub members: Vec<Member>,
    pub version: Option<Version>,
    pub alarms: Vec<Alarm>,
    /// In seconds since the epoch.
    pub changed: i64,
}

impl Cluster {
    /// The data that a member has now.
    pub fn database(&self, member: u64) -> Database {
        self.behind.get(&member).cloned().unwrap_or_else(|| Database {
            store: self.store.clone(),
            members: self.members.values().cloned().collect(),
            version: self.version,
            alarms: self.alarms.iter().copied().collect(),
            changed: epoch_ms() / 1000,
        })
    }
}

/// `sub` counts the writes of one revision.
fn revision_key(main: i64, sub: usize) -> Vec<u8> {
    [&main.to_be_bytes()[..], b"_", &(sub as u64).to_be_bytes()].concat()
}

fn revision_in(key: &[u8]) -> Option<i64> {
    key.first_chunk().copied().map(i64::from_be_bytes)
}

fn writes(store: &Store) -> Bucket {
    let mut writes = Bucket::new();
    let recent = store.deleted.iter().filter(|(_, (revision, _))| *revision > store.compacted);
    for kv in recent.clone().filter_map(|(_, (_, last))| last.as_ref()).chain(store.all()) {
        let fields = [
            bytes_field(1, &kv.key),
            number_field(2, kv.create_revision),
            number_field(3, kv.mod_revision),
            number_field(4, kv.version),
            bytes_field(5, &kv.value),
        ];
        writes.insert(revision_key(kv.mod_revision, 0), fields.concat());
    }
    for (sub, (key, (revision, _))) in recent.enumerate() {
        writes.insert([revision_key(*revision, sub), b"t".into()].concat(), bytes_field(1, key));
    }
    writes
}

impl Database {
    /// The content of `member/snap/db`.
    pub fn file(&self) -> Vec<u8> {
        let member = |member: &Member| {
            let Member { id, name, peer_urls, client_urls, learner } = member;
            let value = json!({ "id": id, "peerURLs": peer_urls, "isLearner": learner, "name": name, "clientURLs": client_urls });
            (format!("{id:x}").into(), value.to_string().into())
        };
        let compaction = (self.store.compacted > 0).then(|| (COMPACTION.into(), revision_key(self.store.compacted, 0)));
        let version =
            self.version.map(|Version(major, minor, _)| (VERSION.into(), format!("{major}.{minor}.0").into()));
        let alarm = |(member, kind): &Alarm| {
            ([number_field(1, member.cast_signed()), number_field(2, (*kind).into())].concat(), Vec::new())
        };
        bolt::write(&Buckets::from([
            ("alarm".into(), self.alarms.iter().map(alarm).collect()),
            ("cluster".into(), Bucket::from_iter(version)),
            ("key".into(), writes(&self.store)),
            ("members".into(), self.members.iter().map(member).collect()),
            ("meta".into(), Bucket::from_iter(compaction)),
        ]))
    }

    pub fn snapshot(&self) -> Vec<u8> {
        with_sum(self.file())
    }

    /// Reads a database file or a snapshot. `None` if it is damaged.
    pub fn parse(file: &[u8]) -> Option<Self> {
        let buckets = bolt::read(file)?;
        let mut store = Store::default();
        store.compacted = buckets.get("meta")?.get(COMPACTION).map_or(Some(0), |key| revision_in(key))?;
        store.revision = store.compacted.max(1);
        for (at, write) in buckets.get("key")? {
            let mod_revision = revision_in(at)?;
            let key = protobuf::bytes(write, 1)?.to_vec();
            let number = |field| protobuf::number(write, field).map(u64::cast_signed);
            store.revision = store.revision.max(mod_revision);
            if let Some(value) = protobuf::bytes(write, 5).map(Vec::from) {
                store.insert(PbKeyValue {
                    key,
                    value,
                    create_revision: number(2)?,
                    mod_revision,
                    version: number(4)?,
                    lease: 0,
                });
            } else {
                store.remove(&key, mod_revision);
            }
        }
        let members = buckets.get("members")?.values().map(|value| serde_json::from_slice(value).ok());
        let version = buckets.get("cluster")?.get(VERSION).and_then(|text| Version::parse(str::from_utf8(text).ok()?));
        let alarm = |key: &Vec<u8>| Some((protobuf::number(key, 1)?, protobuf::number(key, 2)?.try_into().ok()?));
        let alarms = buckets.get("alarm").into_iter().flat_map(Bucket::keys).filter_map(alarm).collect();
        Some(Self { store, members: members.collect::<Option<_>>()?, version, alarms, changed: epoch_ms() / 1000 })
    }
}

/// Makes a snapshot of a database file.
pub fn with_sum(mut file: Vec<u8>) -> Vec<u8> {
    file.extend_from_slice(digest(&SHA256, &file).as_ref());
    file
}

/// Output of `snapshot status -w json`. If `summed` is set, the file must be a snapshot with a correct SHA-256.
pub fn status(bytes: &[u8], summed: bool) -> Result<String, String> {
    let (db, sum) = bytes.split_at(bytes.len() - if has_sum(bytes.len() as u64) { SHA256.output_len() } else { 0 });
    let found = digest(&SHA256, db);
    let found = found.as_ref();
    if summed && sum.is_empty() {
        return Err("snapshot missing hash but --skip-hash-check=false".into());
    }
    if summed && sum != found {
        return Err(format!("expected sha256 {sum:?}, got {found:?}"));
    }
    let store = Database::parse(db).ok_or("invalid database")?.store;
    let hash = u32::from_be_bytes([found[0], found[1], found[2], found[3]]);
    let keys = store.all().count();
    Ok(format!("{}\n", json!({ "hash": hash, "revision": store.revision, "totalKey": keys, "totalSize": db.len() })))
}
