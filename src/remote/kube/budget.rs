//! Pod disruption budgets.

use serde_json::Value;

use super::{AppPod, KubeError, KubeLook, Labels, Selector, encoded};
use crate::remote::clean;

/// A disruption budget with the numbers that its controller has last calculated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Budget {
    pub namespace: String,
    pub name: String,
    selector: Selector,
    /// The number of ready pods that may be evicted now.
    pub allowed: usize,
    pub healthy: usize,
    /// The number of pods that must stay healthy.
    pub desired: usize,
    /// The number of pods that the application has when it is complete.
    pub expected: usize,
    always_allows_unready: bool,
}

impl Budget {
    /// `None` if it has no selector, and so covers no pod.
    fn read(value: &Value) -> Option<Self> {
        let count = |key: &str| value["status"][key].as_u64().and_then(|n| n.try_into().ok()).unwrap_or(0);
        Some(Self {
            namespace: clean::line(value["metadata"]["namespace"].as_str()?),
            name: clean::line(value["metadata"]["name"].as_str()?),
            selector: Selector::read(value["spec"].get("selector").filter(|selector| selector.is_object())?),
            allowed: count("disruptionsAllowed"),
            healthy: count("currentHealthy"),
            desired: count("desiredHealthy"),
            expected: count("expectedPods"),
            always_allows_unready: value["spec"]["unhealthyPodEvictionPolicy"] == "AlwaysAllow",
        })
    }

    pub async fn of_namespace(api: &KubeLook, namespace: &str) -> Result<Vec<Self>, KubeError> {
        Self::list(api, &format!("/namespaces/{}", encoded(namespace))).await
    }

    pub async fn all(api: &KubeLook) -> Result<Vec<Self>, KubeError> {
        Self::list(api, "").await
    }

    async fn list(api: &KubeLook, scope: &str) -> Result<Vec<Self>, KubeError> {
        let path = |version| format!("/apis/policy/{version}{scope}/poddisruptionbudgets");
        match api.list(&path("v1"), Self::read).await {
            // Before Kubernetes 1.21, only the beta version exists, in which an empty selector matches nothing.
            Err(KubeError::Refused { status: 404, .. }) => {
                let all = api.list(&path("v1beta1"), Self::read).await?;
                Ok(all.into_iter().filter(|budget| !budget.selector.is_empty()).collect())
            }
            result => result,
        }
    }

    pub fn selects(&self, namespace: &str, labels: &Labels) -> bool {
        namespace == self.namespace && self.selector.matches(labels)
    }

    /// Whether the API consults it before it evicts this pod.
    pub fn covers(&self, pod: &AppPod) -> bool {
        pod.has_started() && self.selects(&pod.id.namespace, &pod.labels)
    }

    /// Whether evicting this pod needs one of the allowed disruptions.
    pub fn counts(&self, pod: &AppPod) -> bool {
        let spares_unready = self.always_allows_unready || (self.desired > 0 && self.healthy >= self.desired);
        self.covers(pod) && (pod.is_ready() || !spares_unready)
    }
}
