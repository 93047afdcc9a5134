//! Finds the objects that a newer source has created, changed or deleted since a revision.

use std::{collections::BTreeMap, time::Duration};

use tokio::time::Instant;

use super::{
    Source,
    bolt::Order,
    contents::{WRITES, Write},
    sources::{Opened, Search},
};
use crate::remote::clean;

/// A large cluster must not delay its restore.
const PATIENCE: Duration = Duration::from_secs(10);
const MOST: usize = 50_000;
/// The cluster writes these all the time, and writes them again by itself.
const TRANSIENT: [&str; 5] = ["leases/", "events/", "masterleases/", "peerserverleases/", "compact_rev_key"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Created,
    Changed,
    Deleted,
}

#[derive(Debug, Default)]
pub(super) struct Loss {
    /// By names such as `secrets/default/database`.
    pub objects: BTreeMap<String, Fate>,
    /// Whether the newer source was read to its end.
    pub is_whole: bool,
}

impl Loss {
    /// The first write of a key must be its newest one. `created` is 0 for a deletion.
    fn add(&mut self, key: &[u8], created: i64, since: i64) {
        let key = String::from_utf8_lossy(key);
        let name: String = clean::line(key.strip_prefix("/registry/").unwrap_or(&key)).chars().take(160).collect();
        if TRANSIENT.iter().any(|kind| name.starts_with(kind)) {
            return;
        }
        let name = name.strip_prefix("minions/").map_or(name.clone(), |node| format!("nodes/{node}"));
        self.objects.entry(name).or_insert(match created {
            0 => Fate::Deleted,
            _ if created > since => Fate::Created,
            _ => Fate::Changed,
        });
    }
}

impl Search<'_> {
    pub async fn loss(&self, newer: &Source, since: i64) -> Loss {
        let mut loss = Loss::default();
        let began = Instant::now();
        match self.open(&newer.place).await {
            Ok(Opened::File(mut database)) => {
                let add = |entry| {
                    let write = Write::of(&entry);
                    if write.revision > since {
                        loss.add(write.key, write.created, since);
                    }
                    write.revision > since && began.elapsed() < PATIENCE
                };
                loss.is_whole =
                    database.walk(WRITES, Order::Backward, add).await == Ok(true) && began.elapsed() < PATIENCE;
            }
            Ok(Opened::Member(host)) => {
                let mut last = Vec::new();
                while !loss.is_whole && began.elapsed() < PATIENCE && loss.objects.len() < MOST {
                    let Ok(keys) = self.etcd.own_keys_after(host, &last).await else { break };
                    for key in keys.iter().filter(|key| key.mod_revision() > since) {
                        loss.add(key.key(), key.create_revision(), since);
                    }
                    last = keys.last().map(|key| key.key().to_vec()).unwrap_or_default();
                    loss.is_whole = keys.is_empty();
                }
            }
            Err(_) => {}
        }
        loss
    }
}
