//! The Deployments, DaemonSets and StatefulSets, and how they replace their pods.

use serde_json::Value;

use crate::remote::kube::{KubeError, KubeLook, Object, Rollout};

/// The annotation that `kubectl rollout restart` sets. Operators that revert other edits of a template keep this one.
pub const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";

pub struct Controller {
    pub object: Object,
    pub rollout: Rollout,
    pub restarted_at: Option<String>,
    /// The number of pods that an update takes down at once. `None` if a new template does not replace all pods.
    pub(super) max_unavailable: Option<u64>,
}

impl Controller {
    pub async fn all(api: &KubeLook) -> Result<Vec<Self>, KubeError> {
        let lists = tokio::try_join!(
            Box::pin(api.list_any("/apis/apps/v1/daemonsets", |value| Some(Self::read("daemonset", value)))),
            Box::pin(api.list_any("/apis/apps/v1/deployments", |value| Some(Self::read("deployment", value)))),
            Box::pin(api.list_any("/apis/apps/v1/statefulsets", |value| Some(Self::read("statefulset", value)))),
        )?;
        Ok(<[_; 3]>::from(lists).into_iter().flatten().collect())
    }

    fn read(kind: &str, value: &Value) -> Self {
        let spec = &value["spec"];
        let rollout = Rollout::of(value);
        let is_deployment = kind == "deployment";
        let strategy = &spec[if is_deployment { "strategy" } else { "updateStrategy" }];
        let update = &strategy["rollingUpdate"];
        let rolls =
            strategy["type"] != "OnDelete" && spec["paused"] != true && update["partition"].as_u64().unwrap_or(0) == 0;
        let percent = |field: &str| update[field].as_str()?.strip_suffix('%')?.parse::<u64>().ok();
        let share = |percent: u64| percent.saturating_mul(rollout.all);
        let max_unavailable = match (update["maxUnavailable"].as_u64(), percent("maxUnavailable")) {
            _ if strategy["type"] == "Recreate" => rollout.all,
            (Some(count), _) => count,
            // Only a Deployment rounds down. If it may not add a pod either, it replaces one at a time.
            (None, percent_of_all) if is_deployment => {
                let has_no_surge = update["maxSurge"] == 0 || percent("maxSurge") == Some(0);
                (share(percent_of_all.unwrap_or(25)) / 100).max(has_no_surge.into())
            }
            (None, percent_of_all) => percent_of_all.map_or(1, |percent| share(percent).div_ceil(100)),
        };
        Self {
            object: Object::of(kind, value),
            rollout,
            restarted_at: spec["template"]["metadata"]["annotations"][RESTARTED_AT].as_str().map(str::to_owned),
            max_unavailable: rolls.then_some(max_unavailable),
        }
    }
}
