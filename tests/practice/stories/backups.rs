//! Judges the backups on a jump host by their content. It trusts neither their summaries nor banister's idea of a history.

use std::{
    collections::BTreeMap,
    io::Read as _,
    path::{Path, PathBuf},
};

use banister::{
    backups::{self, Backup},
    practice::etcd::database::Database,
};

use super::{events::Which, workload};

/// Length of the checksum at the end of a snapshot.
const CHECKSUM: usize = 32;

#[derive(Debug, Clone, Copy)]
struct Content {
    /// The cluster whose workload it has. A backup of an etcd that has started empty has none.
    workload: Option<Which>,
    has_ca_key: bool,
}

impl Content {
    /// Panics if the backup is damaged: banister must never list such a file.
    fn read(path: &Path) -> Self {
        let backup = Backup::open(path, None).unwrap();
        backup.verify(drop).unwrap();
        let mut snapshot = Vec::new();
        backup.snapshot().unwrap().read_to_end(&mut snapshot).unwrap();
        let keys = Database::parse(&snapshot[..snapshot.len() - CHECKSUM]).unwrap().store;
        let mut files = backup.masters.iter().flat_map(|master| &master.entries);
        Self {
            workload: [Which::First, Which::Second].into_iter().find(|which| workload::is_in(&keys, *which)),
            has_ca_key: files.any(|file| file.path.ends_with("ca.key") || file.path.ends_with("ca-key.pem")),
        }
    }
}

/// The backups in one directory, which both clusters share. Their names sort by time.
#[derive(Debug, Clone, Default)]
pub struct Backups(BTreeMap<PathBuf, Content>);

impl Backups {
    /// Reads the directory again. Only new files are opened.
    pub fn refreshed(&self, dir: &Path) -> Self {
        let content = |path: &Path| self.0.get(path).copied().unwrap_or_else(|| Content::read(path));
        Self(backups::list(dir).iter().map(|listed| (listed.path.clone(), content(&listed.path))).collect())
    }

    /// The backups that have a cluster's workload, the oldest first.
    pub fn restorable(&self, which: Which) -> Vec<PathBuf> {
        self.0.iter().filter(|(_, content)| content.workload == Some(which)).map(|(path, _)| path.clone()).collect()
    }

    pub fn has_new_since(&self, before: &Self) -> bool {
        self.0.keys().any(|path| !before.0.contains_key(path))
    }

    /// A restorable backup that is gone, although no later one can take its place.
    pub fn lost_since<'b>(&self, before: &'b Self) -> Option<&'b PathBuf> {
        let is_covered = |path: &PathBuf, old: &Content| {
            let mut later = self.0.range(path.clone()..).map(|(_, content)| content);
            later.any(|new| new.workload == old.workload && (new.has_ca_key || !old.has_ca_key))
        };
        before.0.iter().find(|(path, old)| old.workload.is_some() && !is_covered(path, old)).map(|(path, _)| path)
    }
}
