//! The workloads of a cluster, and which of them a transition restarts.

use serde_json::Value;

use crate::{actions::kube::Object, inspect::transition::Pods, remote::kube::KubeLook, steps::prelude::*};

/// The annotation of a pod template that holds [`Pods::stamp`].
pub(super) const STAMP: &str = "banister/restarted-for";

/// The namespaces of cluster DNS, kube-proxy and the network plugins.
const SYSTEM: [&str; 5] = ["kube-system", "kube-flannel", "calico-system", "tigera-operator", "cilium"];

pub(super) struct Workload {
    pub object: Object,
    pub replicas: u64,
    /// Whether all of its pods have the current template, and are Ready.
    pub is_ready: bool,
    /// Whether a new template replaces all of its pods, and does not stop an application completely.
    pub rolls: bool,
    pub stamp: i64,
    /// In milliseconds since the epoch.
    pub created: i64,
    account: Account,
    /// The specification of its pods as JSON, if it is in a system namespace.
    system_spec: Option<String>,
}

#[derive(PartialEq, Eq)]
enum Account {
    NotMounted,
    /// It has no rights unless someone has granted some, so its pods rarely use the API.
    Default,
    Own,
}

impl Workload {
    pub async fn all(api: &KubeLook) -> Result<Vec<Self>> {
        let lists = tokio::try_join!(
            Box::pin(api.list_any("/apis/apps/v1/daemonsets", |value| Self::read("daemonset", value))),
            Box::pin(api.list_any("/apis/apps/v1/deployments", |value| Self::read("deployment", value))),
            Box::pin(api.list_any("/apis/apps/v1/statefulsets", |value| Self::read("statefulset", value))),
        )?;
        Ok(<[_; 3]>::from(lists).into_iter().flatten().collect())
    }

    /// `None` if it has no pods.
    fn read(kind: &'static str, value: &Value) -> Option<Self> {
        let object = Object::of(kind, value);
        let spec = &value["spec"];
        let pod = &spec["template"]["spec"];
        let rollout = crate::actions::kube::Rollout::of(value);
        let strategy = &spec["updateStrategy"];
        let text = pod.to_string();
        let account = match pod["serviceAccountName"].as_str() {
            _ if pod["automountServiceAccountToken"] == false && !text.contains("\"serviceAccountToken\"") => {
                Account::NotMounted
            }
            None | Some("" | "default") => Account::Default,
            Some(_) => Account::Own,
        };
        let is_system = SYSTEM.contains(&object.namespace.as_str());
        let created = value["metadata"]["creationTimestamp"].as_str().and_then(|time| time.parse().ok());
        (rollout.all > 0).then(|| Self {
            replicas: rollout.all,
            is_ready: rollout.done >= rollout.all,
            rolls: strategy["type"] != "OnDelete"
                && (spec["strategy"]["type"] != "Recreate" || is_system)
                && spec["paused"] != true
                && strategy["rollingUpdate"]["partition"].as_u64().unwrap_or(0) == 0,
            stamp: spec["template"]["metadata"]["annotations"][STAMP]
                .as_str()
                .and_then(|stamp| stamp.parse().ok())
                .unwrap_or(0),
            created: created.map_or(0, jiff::Timestamp::as_millisecond),
            account,
            system_spec: is_system.then_some(text),
            object,
        })
    }

    /// Whether its pods can hold something that has changed.
    pub fn is_affected(&self, pods: &Pods) -> bool {
        let uses = |name: &String| self.system_spec.as_ref().is_some_and(|spec| spec.contains(&format!("\"{name}\"")));
        (pods.api_clients && self.account != Account::NotMounted) || pods.using.iter().any(uses)
    }

    /// Whether it probably uses the API, and the operator has to restart it.
    pub fn is_left_behind(&self, pods: &Pods) -> bool {
        self.account == Account::Own && self.is_affected(pods) && !self.restarts(pods)
    }

    pub fn restarts(&self, pods: &Pods) -> bool {
        let is_included = self.system_spec.is_some() || (self.account == Account::Own && !pods.only_system);
        self.rolls && is_included && self.is_affected(pods)
    }
}
