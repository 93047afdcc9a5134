//! What makes a node a master for kubeadm and for the scheduler. Each version has other labels and taints, so they come
//! from a master that runs.

use serde_json::Value;

use crate::{
    actions::{
        bootstrap::{CRI_SOCKET, MarkRole},
        kube::{MarkNode, Marks},
    },
    remote::kube::{self, ApiAt, KubeLook},
    steps::prelude::*,
};

const ROLES: [&str; 2] = ["node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"];
const NO_BALANCER: &str = "node.kubernetes.io/exclude-from-external-load-balancers";

/// Whether a label or taint with this key is part of the role.
pub(in crate::steps) fn is_role(key: &str) -> bool {
    ROLES.contains(&key) || key == NO_BALANCER
}

/// The action that gives a new master's node its role.
pub(super) async fn read(cx: &Ctx, node: &Node, at: &ApiAt, api: &KubeLook) -> Result<MarkRole> {
    Ok(like(&find_model(cx, api).await?, cx.cluster.node_name(node), at))
}

/// The action that gives a node the role of the node `model`.
pub(in crate::steps) fn like(model: &Value, node: String, at: &ApiAt) -> MarkRole {
    let mut marks = Marks::default();
    if let Some(model) = kube::Node::read(model) {
        marks.labels = model.labels.into_iter().filter(|(key, _)| is_role(key)).collect();
        marks.taints = model.taints.into_iter().filter(|taint| is_role(&taint.key)).collect();
    }
    if !ROLES.iter().any(|role| marks.labels.contains_key(*role)) {
        marks.labels.insert(ROLES[0].into(), String::new());
    }
    let socket = model["metadata"]["annotations"][CRI_SOCKET].as_str().map(crate::remote::clean::line);
    MarkRole { mark: MarkNode { at: at.clone(), node, marks }, socket }
}

/// The node of the source master, or else of another one; `null` if none has a node.
async fn find_model(cx: &Ctx, api: &KubeLook) -> Result<Value> {
    for master in [cx.source()].into_iter().chain(cx.answering()) {
        let name = cx.observed.host(&master.name).and_then(|seen| seen.kubelet.clone());
        let name = name.unwrap_or_else(|| cx.cluster.node_name(master));
        if let Some(node) = api.find(&kube::Node::path(&name)).await? {
            return Ok(node);
        }
    }
    Ok(Value::Null)
}
