//! Chooses the backup directory. All runs of a procedure share one, so that its backups are from before the first change.

use crate::{
    cluster::{BackupName, Cluster, backup_name},
    remote::Reader,
};

/// The directory that another machine has begun recently for the same work, or else the `new` one.
pub(super) async fn choose(new: BackupName, cluster: &Cluster, remote: &Reader) -> BackupName {
    for master in &cluster.masters.keep {
        let Ok(names) = remote.on(&master.name).names(&cluster.backup_dir).await else { continue };
        let names = names.into_iter().collect();
        // Only a change of masters marks its directory as complete.
        let host = new.hosts.first().filter(|host| cluster.node(host).is_some());
        return match host.and_then(|host| backup_name::latest(&names, host)) {
            Some((begun, false)) if begun.has_same_work(&new) && begun.is_recent(new.at) => begun,
            _ => new,
        };
    }
    new
}
