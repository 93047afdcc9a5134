//! The identity of a history of etcd's data. Revisions and times can only be compared within one history.

use std::{collections::BTreeSet, fmt, net::IpAddr};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// Identifies one uninterrupted sequence of writes. Neither part is enough alone: an etcd that starts empty can get its old
/// cluster ID again, and a restored copy keeps the namespace.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct History {
    pub kube_system: KubeSystem,
    /// The cluster ID of etcd in hex. A snapshot does not contain it.
    pub etcd: Option<String>,
}

/// The namespace `kube-system`. The first apiserver creates it, and it cannot be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KubeSystem {
    #[default]
    Unknown,
    /// No apiserver has used the data.
    Absent,
    Present {
        uid: String,
        /// In seconds since the epoch.
        created: i64,
    },
}

/// The state of the data at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Point {
    pub history: History,
    pub revision: i64,
    pub time: Timestamp,
}

/// A reason to doubt that data is the continuation of earlier data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suspicion {
    OtherCluster,
    OtherEtcd,
    LowerRevision,
    HashesDiffer,
    Unreadable,
}

/// What a backup records about its history, and about its relation to the backups before it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Lineage {
    pub history: History,
    /// Numbers the backups of a cluster, so that a wrong clock cannot change their order.
    pub sequence: u64,
    pub masters: BTreeSet<IpAddr>,
    pub suspicion: Option<Suspicion>,
    /// The revision at which `banister restore` began this history.
    pub restored: Option<i64>,
    /// The sequence number of the backup with which the operator accepted this history.
    pub accepted: Option<u64>,
}

impl History {
    pub fn new(kube_system: KubeSystem, etcd: Option<u64>) -> Self {
        Self { kube_system, etcd: etcd.map(|id| format!("{id:x}")) }
    }

    /// Whether the data is known to come from the etcd cluster with this ID.
    pub fn is_of_etcd(&self, id: u64) -> bool {
        self.etcd == Some(format!("{id:x}"))
    }

    /// Whether the namespace is missing here, and is not known to be missing in the `earlier` data as well.
    pub fn may_have_lost_kube_system(&self, earlier: &Self) -> bool {
        self.kube_system == KubeSystem::Absent && earlier.kube_system != KubeSystem::Absent
    }

    /// Whether this data comes from an empty start after the cluster of `earlier` was created.
    pub fn has_started_after(&self, earlier: &Self) -> bool {
        let Some(then) = earlier.created() else { return false };
        match self.kube_system {
            KubeSystem::Unknown => false,
            KubeSystem::Absent => true,
            KubeSystem::Present { created, .. } => created > then,
        }
    }

    /// When Kubernetes was first started on the data, in seconds since the epoch.
    pub fn created(&self) -> Option<i64> {
        if let KubeSystem::Present { created, .. } = self.kube_system { Some(created) } else { None }
    }
}

impl Point {
    /// Returns the reason why this data cannot have developed from `earlier` through ordinary writes.
    pub fn break_since(&self, earlier: &Self) -> Option<Suspicion> {
        let is_other_cluster = match (&earlier.history.kube_system, &self.history.kube_system) {
            (KubeSystem::Present { .. }, KubeSystem::Absent) => true,
            (then @ KubeSystem::Present { .. }, now @ KubeSystem::Present { .. }) => then != now,
            (KubeSystem::Unknown, KubeSystem::Present { created, .. }) => earlier.time.as_second() < *created,
            _ => false,
        };
        let ids = earlier.history.etcd.as_ref().zip(self.history.etcd.as_ref());
        if is_other_cluster {
            Some(Suspicion::OtherCluster)
        } else if ids.is_some_and(|(then, now)| then != now) {
            Some(Suspicion::OtherEtcd)
        } else {
            (self.revision < earlier.revision).then_some(Suspicion::LowerRevision)
        }
    }

    pub fn continues(&self, earlier: &Self) -> bool {
        self.break_since(earlier).is_none()
    }
}

impl fmt::Display for Suspicion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OtherCluster => {
                trs!("the kube-system namespace is missing or has a new UID, so etcd has probably started empty")
            }
            Self::OtherEtcd => trs!("etcd has a new cluster ID, and the masters have no record of a restore"),
            Self::LowerRevision => trs!("the revision of etcd has gone backward"),
            Self::HashesDiffer => trs!("the etcd members have reported different hashes"),
            Self::Unreadable => trs!("the kube-system namespace could not be read"),
        })
    }
}
