//! Compares the objects in etcd with those in a backup. It keeps only a checksum of each.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    path::{Path, PathBuf},
};

use jiff::Timestamp;
use serde::Serialize;

use super::{
    Blocked, Id, Search, essence,
    item::{has_selector, is_derived},
    sources::{Keys, Source},
    texts::blocked,
};
use crate::inspect::restore::Write;

/// The names of the variants are part of the JSON output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    Deleted,
    Changed,
    Added,
}

impl Change {
    pub fn word(self) -> &'static str {
        match self {
            Self::Deleted => trs!("deleted"),
            Self::Changed => trs!("changed"),
            Self::Added => trs!("added"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Difference {
    pub change: Change,
    pub id: Id,
    /// Whether etcd's history still has the deleted object.
    pub is_recent: bool,
    /// Whether it was already deleted when the backup was taken, so that only the history has it.
    pub predates_backup: bool,
}

#[derive(Debug)]
pub struct Comparison {
    /// The path of the backup and its time, or why there is none. Without one, only the recent deletions are known.
    pub backup: Result<(PathBuf, Option<Timestamp>), Blocked>,
    /// Without the objects that controllers create.
    pub differences: Vec<Difference>,
}

/// The last version of an object in a snapshot.
#[derive(Default)]
struct Last {
    revision: i64,
    /// The revision of its last deletion.
    deleted: i64,
    checksum: u64,
    is_ending: bool,
    is_derived: bool,
    has_selector: bool,
}

#[derive(Default)]
struct Index(BTreeMap<Id, Last>);

impl Index {
    fn add(&mut self, keys: &Keys, id: Id, write: &Write<'_>) {
        let old = self.0.remove(&id).unwrap_or_default();
        let last = if write.created == 0 {
            Last { deleted: old.deleted.max(write.revision), ..old }
        } else if write.revision > old.revision {
            let mut last = Last { revision: write.revision, deleted: old.deleted, ..Last::default() };
            let mut checksum = DefaultHasher::new();
            if let Ok(object) = keys.read(write.value) {
                let mut content = essence(&object.json);
                content.sort_all_objects();
                content.to_string().hash(&mut checksum);
                last.is_ending = object.json["metadata"]["deletionTimestamp"].is_string();
                (last.is_derived, last.has_selector) = (is_derived(&id, &object), has_selector(&object));
            } else {
                write.value.hash(&mut checksum);
            }
            Last { checksum: checksum.finish(), ..last }
        } else {
            old
        };
        self.0.insert(id, last);
    }

    async fn read(search: &Search<'_>, source: &Source) -> Result<Self, Blocked> {
        Ok(search.fold(source, |index: &mut Self, keys, id, write| index.add(keys, id, &write)).await?.0)
    }

    fn alive(&self, id: &Id) -> Option<&Last> {
        self.0.get(id).filter(|last| last.revision > last.deleted && !last.is_ending)
    }

    fn is_derived(&self, id: &Id) -> bool {
        self.0.get(id).is_some_and(|last| last.is_derived)
            || id.service().and_then(|service| self.0.get(&service)).is_some_and(|service| service.has_selector)
    }
}

impl Comparison {
    /// Compares with the `named` backup, or else with the newest one.
    pub async fn read(search: &Search<'_>, named: Option<&Path>) -> Result<Self, Blocked> {
        let new = search.save_history().await?;
        let now = Index::read(search, &new).await;
        let backup = named.map(|path| search.named(path));
        let backup = backup.or_else(|| search.backups().into_iter().next().map(Source::of_backup));
        let (old, backup) = match backup {
            Some(source) => match Index::read(search, &source).await {
                Ok(old) => (Some(old), Ok((source.path, source.taken))),
                Err(why) => (None, Err(why)),
            },
            None => (None, Err(no_backup())),
        };
        let differences = now.map(|now| differences(old.as_ref(), &now));
        search.tidy(&new, differences.iter().flatten().any(|difference| difference.is_recent));
        Ok(Self { backup, differences: differences? })
    }
}

fn no_backup() -> Blocked {
    blocked(
        trs!("this machine has no backup of the cluster"),
        trs!("Only the objects that were deleted in the last five to ten minutes are known."),
        trs!("Name a backup or an etcd snapshot after --diff."),
    )
}

fn differences(old: Option<&Index>, now: &Index) -> Vec<Difference> {
    let only_old = old.into_iter().flat_map(|old| old.0.keys()).filter(|id| !now.0.contains_key(id));
    let difference = |id: &Id| {
        let is_known = now.0.get(id).is_some_and(|last| last.revision > 0);
        let change = match (old.and_then(|old| old.alive(id)), now.alive(id)) {
            _ if now.is_derived(id) || old.is_some_and(|old| old.is_derived(id)) => return None,
            (Some(_), None) => Change::Deleted,
            (None, None) if is_known => Change::Deleted,
            (Some(then), Some(now)) if then.checksum != now.checksum => Change::Changed,
            (None, Some(_)) if old.is_some() => Change::Added,
            _ => return None,
        };
        let is_recent = change == Change::Deleted && is_known;
        let [then, current] = [old, Some(now)].map(|index| Some(index?.0.get(id)?.revision));
        let predates_backup = is_recent && then == current && old.is_some_and(|old| old.alive(id).is_none());
        Some(Difference { change, id: id.clone(), is_recent, predates_backup })
    };
    let mut all: Vec<_> = now.0.keys().chain(only_old).filter_map(difference).collect();
    all.sort();
    all
}
