//! Evicts the pods of a node, as `kubectl drain` does. The API enforces their disruption budgets.

use std::time::Duration;

use serde_json::json;

use super::{kubectl::shown, node::cordon};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        wait::{Check, Timer, poll},
    },
    guard::Impact,
    remote::{
        kube::{ApiAt, Evictable, KubeApi, KubeError, bytes, encoded},
        script::shell::q,
    },
};

const DEADLINE: Duration = Duration::from_mins(5);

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
        let mut state = tr!("pod {name} is still running", name = first.name);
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
