//! The size of the database files. Old revisions and free pages are only numbers, so a full database needs no memory.

use std::{collections::BTreeMap, time::Duration};

use etcd_client::proto::PbPutRequest;

use super::model::Cluster;

pub const DEFAULT_QUOTA: i64 = 2 << 30;

/// `AlarmType::NOSPACE`.
pub const NOSPACE: i32 = 1;

/// Objects of a cluster with a faulty controller: prefix, number and size.
const OBJECTS: [(&str, usize, usize); 4] = [
    ("/registry/reports.example.com/scans/shop/scan", 40, 6000),
    ("/registry/events/shop/web", 230, 400),
    ("/registry/pods/shop/web", 12, 3000),
    ("/registry/configmaps/shop/settings", 5, 900),
];

#[derive(Debug, Clone)]
pub struct Space {
    /// Bytes of old revisions.
    pub history: i64,
    /// Bytes of free pages, by member.
    pub free: BTreeMap<u64, i64>,
    /// Time that a defragmentation takes.
    pub pause: Duration,
    /// All that have begun, in their order.
    pub defragmentations: Vec<Defragmentation>,
}

impl Default for Space {
    fn default() -> Self {
        Self { history: 0, free: BTreeMap::new(), pause: Duration::from_secs(2), defragmentations: Vec::new() }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Defragmentation {
    pub member: u64,
    pub was_leader: bool,
    ends: Duration,
}

impl Space {
    /// Whether a member is being defragmented, and so answers no request.
    pub fn is_paused(&self, member: u64, now: Duration) -> bool {
        self.defragmentations.iter().any(|one| one.member == member && now < one.ends)
    }
}

impl Cluster {
    pub fn file_size(&self, member: u64) -> i64 {
        self.store.size().0 + self.space.history + self.space.free.get(&member).unwrap_or(&0)
    }

    pub fn size_in_use(&self) -> i64 {
        self.store.size().1 + self.space.history
    }

    /// The history becomes free pages. No file gets smaller.
    pub fn compact(&mut self, revision: i64) {
        self.store.compacted = revision;
        let freed = std::mem::take(&mut self.space.history);
        for member in self.members.keys() {
            *self.space.free.entry(*member).or_default() += freed;
        }
    }

    pub fn defragment(&mut self, member: u64, now: Duration) {
        self.space.free.remove(&member);
        let was_leader = self.leader == Some(member);
        self.space.defragmentations.push(Defragmentation { member, was_leader, ends: now + self.space.pause });
    }

    /// A controller has rewritten its objects until the alarm came.
    pub fn fill(&mut self, quota: i64) {
        for (prefix, count, size) in OBJECTS {
            for number in 0..count {
                let key = format!("{prefix}-{number}").into();
                self.store.put(&PbPutRequest { key, value: vec![b'x'; size], ..PbPutRequest::default() });
            }
        }
        self.space.free.clear();
        self.space.history = quota;
        self.alarms.extend(self.members.keys().next().map(|member| (*member, NOSPACE)));
    }
}
