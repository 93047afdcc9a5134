//! The progress of a rolling update.

use serde_json::Value;

/// The numbers of pods of a Deployment, DaemonSet or StatefulSet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rollout {
    /// The pods that it should have, or that it has if those are more.
    pub all: u64,
    /// The pods with its current template.
    pub updated: u64,
    pub ready: u64,
}

impl Rollout {
    pub fn of(set: &Value) -> Self {
        let count = |field: &str| set["status"][field].as_u64().unwrap_or(0);
        let is_seen = Some(count("observedGeneration")) >= set["metadata"]["generation"].as_u64();
        let (all, updated, ready) = match set["spec"]["replicas"].as_u64() {
            Some(wanted) => (wanted.max(count("replicas")), "updatedReplicas", "readyReplicas"),
            None => (count("desiredNumberScheduled"), "updatedNumberScheduled", "numberReady"),
        };
        Self { all, updated: if is_seen { count(updated) } else { 0 }, ready: count(ready) }
    }

    /// The number of pods that lack the current template or are not Ready.
    pub fn late(self) -> u64 {
        self.all.saturating_sub(self.updated.min(self.ready))
    }
}
