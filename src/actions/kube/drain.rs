//! Evicts the pods of a node, as `kubectl drain` does. The API enforces their disruption budgets.

use std::time::Duration;

use serde_json::{Value, json};

use super::{kubectl::shown, node::cordon};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        wait::{Check, Timer, poll},
    },
    guard::Impact,
    remote::{
        clean,
        kube::{ApiAt, KubeApi, KubeError, KubeLook, bytes, encoded},
        script::shell::q,
    },
};

const DEADLINE: Duration = Duration::from_mins(5);

/// A pod that must leave its node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evictable {
    pub namespace: String,
    pub name: String,
    /// Whether a controller starts it again on another node.
    pub has_owner: bool,
}

impl Evictable {
    fn read(pod: &Value) -> Option<Self> {
        let meta = &pod["metadata"];
        let owner = meta["ownerReferences"][0]["kind"].as_str();
        let is_static = meta["annotations"]["kubernetes.io/config.source"] == "file";
        let stays = is_static
            || owner == Some("DaemonSet")
            || matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
        let namespace = clean::line(meta["namespace"].as_str()?);
        let name = clean::line(meta["name"].as_str()?);
        (!stays).then_some(Self { namespace, name, has_owner: owner.is_some() })
    }

    pub async fn on(api: &KubeLook, node: &str) -> Result<Vec<Self>, KubeError> {
        let path = format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{}", encoded(node));
        let list = api.find(&path).await?.unwrap_or_default();
        Ok(list["items"].as_array().into_iter().flatten().filter_map(Self::read).collect())
    }
}

#[derive(Debug, Clone)]
pub struct DrainNode {
    pub at: ApiAt,
    pub node: String,
}

impl Action for DrainNode {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesNode { at: self.at.clone(), node: self.node.clone() }]
    }

    fn shown(&self) -> Shown {
        let title = tr!("cordon node {node} and evict its pods", node = self.node);
        shown(&self.at, title, [format!("drain {} --ignore-daemonsets --delete-emptydir-data", q(&self.node))])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        cordon(&api, &self.node).await?;
        poll(cx, Timer::start(DEADLINE, Duration::from_secs(2)), || self.evict(&api)).await
    }
}

impl DrainNode {
    /// Asks the API to evict each pod that is still there.
    async fn evict(&self, api: &KubeApi) -> Result<Check, ActionError> {
        let pods = Evictable::on(api, &self.node).await?;
        let Some(first) = pods.first() else { return Ok(Check::Done(())) };
        let mut state = tr!("pod {name} still runs", name = first.name);
        for Evictable { namespace, name, .. } in pods.iter().filter(|pod| pod.has_owner) {
            let path = format!("/api/v1/namespaces/{}/pods/{}/eviction", encoded(namespace), encoded(name));
            // Without `apiVersion`, the server takes its own: policy/v1 exists only since Kubernetes 1.22.
            let eviction = json!({ "metadata": { "name": name } });
            match api.post(&path, &bytes(&eviction)).await {
                Ok(_) | Err(KubeError::Refused { status: 404, .. }) => {}
                Err(KubeError::Refused { status: 429, message, .. }) => state = format!("{name}: {message}"),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Check::NotYet(state))
    }
}
