//! Waits for the controller of a DaemonSet or a Deployment.

use std::time::Duration;

use super::kubectl::shown;
use crate::{
    actions::{ActionError, Observer, Shown, wait::Condition},
    remote::kube::{ApiAt, KubeLook},
};

/// All pods of a DaemonSet or a Deployment have its current template, and are Ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RolledOut {
    pub at: ApiAt,
    /// Path in the API.
    pub object: String,
    pub name: String,
}

impl Condition for RolledOut {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let title =
            tr!("wait until these pods run: {pods} (at most {seconds} s)", pods = self.name, seconds = limit.as_secs());
        let exact = shown(&self.at, title, [format!("get --raw {}", self.object)]);
        Shown { short: Vec::new(), ..exact }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let set = KubeLook::open(&observer.remote, &self.at).await?.get(&self.object).await?;
        let Rollout { all, done } = Rollout::of(&set);
        Ok(Vec::from_iter((done < all).then(|| tr!("{late} of {all} pods are not Ready yet", late = all - done, all))))
    }
}

/// How many pods a workload should have, and how many of them have its current template and are Ready.
pub struct Rollout {
    pub all: u64,
    pub done: u64,
}

impl Rollout {
    pub fn of(set: &serde_json::Value) -> Self {
        let count = |field: &str| set["status"][field].as_u64().unwrap_or(0);
        let is_seen = Some(count("observedGeneration")) >= set["metadata"]["generation"].as_u64();
        let (all, updated, ready) = match set["spec"]["replicas"].as_u64() {
            Some(wanted) => (wanted.max(count("replicas")), "updatedReplicas", "readyReplicas"),
            None => (count("desiredNumberScheduled"), "updatedNumberScheduled", "numberReady"),
        };
        let done = if is_seen { count(updated).min(count(ready)) } else { 0 };
        Self { all, done }
    }
}
