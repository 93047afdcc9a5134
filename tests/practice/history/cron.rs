//! Backups as cron takes them, and what can happen to a cluster between them.

use std::{
    fs,
    num::NonZero,
    path::{Path, PathBuf},
    sync::Arc,
};

use banister::{
    backups::{self, PublicKey},
    engine::Outcome,
    inspect::{Code, Severity},
    practice::{
        Fault,
        etcd::{
            database::{bytes_field, number_field},
            model::Cluster,
        },
    },
    procedures::{BackUp, Task},
};
use etcd_client::proto::PbPutRequest;
use serde_json::Value;

use crate::practice::restore::{
    outage::{MASTERS, Outage},
    referee,
};

pub fn keep(count: usize) -> BackUp {
    BackUp { keep: NonZero::new(count), ..without_keep() }
}

pub fn without_keep() -> BackUp {
    BackUp { uses_remembered_keep: true, ..BackUp::default() }
}

pub fn accepting(backup: BackUp) -> BackUp {
    BackUp { accept_new_history: true, ..backup }
}

pub fn encrypted(backup: BackUp) -> BackUp {
    let key = age::pq::Identity::generate().to_public().to_string();
    BackUp { encrypt_to: PublicKey::parse_all(&[key]).unwrap(), ..backup }
}

/// The backups under the current name of the cluster, the oldest first.
pub fn files(outage: &Outage) -> Vec<PathBuf> {
    let dir = outage.desk.home.path().join(outage.machine).join("data").join(&outage.file.name);
    backups::list(&dir).into_iter().rev().map(|listed| listed.path).collect()
}

pub async fn save(outage: &mut Outage, backup: BackUp) -> PathBuf {
    outage.run(Task::whole(backup)).await.ends(Outcome::Done);
    files(outage).pop().unwrap()
}

/// The backup must be saved, delete nothing, and fail for this reason.
pub async fn save_suspect(outage: &mut Outage, backup: BackUp, reason: &str) -> PathBuf {
    let before = files(outage);
    outage.run(Task::whole(backup)).await.ends(Outcome::Refused).says("no backup was deleted").says(reason);
    let mut after = files(outage);
    let new = after.pop().unwrap();
    assert_eq!(after, before);
    new
}

pub async fn finding_of_check(outage: &mut Outage) -> Option<(Code, Severity)> {
    let checked = outage.session().check().await;
    checked.observed.findings.iter().find(|one| one.code.is_of_backup()).map(|one| (one.code, one.severity))
}

pub fn rename(outage: &mut Outage, name: &str) {
    Arc::make_mut(&mut outage.file).name = name.into();
}

pub fn change_etcd<T>(outage: &Outage, change: impl FnOnce(&mut Cluster) -> T) -> T {
    outage.desk.practice.with(|world| {
        let id = referee::current(world).id;
        change(world.etcd.clusters.get_mut(&id).unwrap())
    })
}

/// The new cluster has the old cluster ID and no `kube-system`, and its revision overtakes the old one.
pub fn start_empty(outage: &Outage) {
    let (id, revision) = change_etcd(outage, |etcd| (etcd.id, etcd.store.revision));
    outage.lose_all_data();
    outage.fix(&MASTERS, |host| Fault::DataLost { host });
    (0..revision).for_each(|_| outage.write_map("junk"));
    assert!(change_etcd(outage, |etcd| etcd.id == id && etcd.store.revision > revision));
}

/// Creates the namespace as if an apiserver had restarted this number of days ago.
pub fn create_kube_system(outage: &Outage, days: i64) {
    let created = jiff::Timestamp::now().as_second() - days * 86_400;
    let metadata = [bytes_field(5, b"new"), bytes_field(8, &number_field(1, created))].concat();
    let value = [b"k8s\0".to_vec(), bytes_field(2, &bytes_field(1, &metadata))].concat();
    let request = PbPutRequest { key: "/registry/namespaces/kube-system".into(), value, ..PbPutRequest::default() };
    change_etcd(outage, |etcd| etcd.store.put(&request));
}

/// Removes from the JSON file of a backup what 36ba000f did not write, and makes the backup an hour older.
pub fn make_old(backup: &Path) {
    let path = backup.with_added_extension("json");
    let mut record: Value = fs::read_to_string(&path).unwrap().parse().unwrap();
    record.as_object_mut().unwrap().remove("sha256");
    let summary = record["summary"].as_object_mut().unwrap();
    summary.retain(|key, _| !["lineage", "ca_keys", "keep"].contains(&key.as_str()));
    let taken: jiff::Timestamp = summary["taken"].as_str().unwrap().parse().unwrap();
    summary["taken"] = (taken - jiff::SignedDuration::from_hours(1)).to_string().into();
    fs::write(path, record.to_string()).unwrap();
}

/// Flips a bit in the snapshot.
pub fn damage(backup: &Path) {
    let mut bytes = fs::read(backup).unwrap();
    *bytes.iter_mut().nth_back(2000).unwrap() ^= 1;
    fs::write(backup, bytes).unwrap();
}
