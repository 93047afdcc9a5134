//! Finds the users of an old endpoint that banister does not change.

use futures::{StreamExt as _, stream};
use serde_json::Value;

use crate::{
    cluster::ApiEndpoint,
    inspect::{
        NodeSeen, Ready, SIDE_BY_SIDE,
        endpoint::{ApiMap, Requests},
        findings::by_hand,
        nodes::list_nodes,
    },
    remote::{clean, kube::KubeLook},
    steps::prelude::*,
};

/// Namespaces of network plugins. They can have their own setting for the API, because they start before its Service works.
const NAMESPACES: [&str; 5] = ["kube-system", "tigera-operator", "calico-system", "kube-flannel", "cilium"];

/// Kind of an object, with the start and the end of its path, and the field with its settings.
const KINDS: [[&str; 4]; 3] = [
    ["ConfigMap", "/api/v1", "configmaps", "data"],
    ["DaemonSet", "/apis/apps/v1", "daemonsets", "spec"],
    ["Deployment", "/apis/apps/v1", "deployments", "spec"],
];

/// Whether a text in this value has the host as a whole word.
fn mentions(value: &Value, host: &str) -> bool {
    let is_inside = |c: char| c.is_ascii_alphanumeric() || c == '.' || c == '-';
    match value {
        Value::String(text) => text
            .match_indices(host)
            .any(|(at, _)| !text[..at].ends_with(is_inside) && !text[at + host.len()..].starts_with(is_inside)),
        Value::Array(all) => all.iter().any(|value| mentions(value, host)),
        Value::Object(all) => all.values().any(|value| mentions(value, host)),
        _ => false,
    }
}

/// One remark for each object that names an old endpoint.
pub(in crate::steps) async fn other_objects(api: &KubeLook, old: &[ApiEndpoint], except: &[ApiMap]) -> Vec<String> {
    let hosts: Vec<_> = old.iter().filter(|one| !one.address().is_some_and(|at| at.is_loopback())).collect();
    let mut searches = Vec::new();
    for namespace in NAMESPACES.into_iter().filter(|_| !hosts.is_empty()) {
        searches.extend(KINDS.map(|kind| search(api, namespace, kind, &hosts, except)));
    }
    stream::iter(searches).buffered(KINDS.len()).concat().await
}

async fn search(
    api: &KubeLook,
    namespace: &str,
    kind: [&str; 4],
    old: &[&ApiEndpoint],
    except: &[ApiMap],
) -> Vec<String> {
    let [kind, group, plural, field] = kind;
    let list = match api.find(&format!("{group}/namespaces/{namespace}/{plural}")).await {
        Ok(list) => list.unwrap_or_default(),
        Err(why) => return vec![tr!("could not search for the old endpoint: {why}", why)],
    };
    let remark = |object: &Value| {
        let name = object["metadata"]["name"].as_str()?;
        let is_ours = kind == "ConfigMap" && except.iter().any(|map| map.name == name);
        let host = &old.iter().find(|one| !is_ours && mentions(&object[field], &one.host))?.host;
        let object = clean::line(&format!("{kind} {namespace}/{name}"));
        Some(tr!("not changed: {object} refers to {host}; edit it, and restart its pods", object, host))
    };
    list["items"].as_array().into_iter().flatten().filter_map(remark).collect()
}

/// The nodes without a login whose kubelets are not known to use this endpoint.
pub(super) async fn nodes_without_login(cx: &Ctx, api: &KubeLook, endpoint: &ApiEndpoint) -> Result<Vec<NodeSeen>> {
    let is_master = |node: &NodeSeen| cx.cluster.masters.all().any(|master| node.has_address(master.address));
    let mut checks = Vec::new();
    for node in list_nodes(api).await? {
        if cx.host_of(&node).is_none() && !is_master(&node) && !node.is_control_plane() {
            checks.push(async move {
                let is_ready = node.ready == Ready::Yes;
                let has_it = is_ready && Requests::of_kubelet(api, &node.name, endpoint).await == Requests::Answered;
                (!has_it).then_some(node)
            });
        }
    }
    let left: Vec<_> = stream::iter(checks).buffered(SIDE_BY_SIDE).collect().await;
    Ok(left.into_iter().flatten().collect())
}

pub(super) fn advice_for(nodes: &[NodeSeen], endpoint: &ApiEndpoint) -> Option<String> {
    let nodes = join(nodes.iter().map(|node| &node.name));
    let command = by_hand(endpoint);
    (!nodes.is_empty()).then(|| {
        tr!(
            "not changed, because banister cannot log in: {nodes}; run this on each of them: `{command}`",
            nodes,
            command
        )
    })
}

/// Blocks the removal of a master that works while a node can still depend on it.
pub(in crate::steps) async fn check_nodes_without_login(cx: &Ctx, api: &KubeLook) -> Result<Option<Finding>> {
    let Some(endpoint) = cx.cluster.endpoint.as_ref().filter(|_| cx.living().next().is_some()) else { return Ok(None) };
    let left = nodes_without_login(cx, api, endpoint).await?;
    let nodes = join(left.iter().filter(|node| node.ready == Ready::Yes).map(|node| &node.name));
    Ok((!nodes.is_empty()).then(|| {
        Finding::block(
            None,
            tr!("cannot confirm that these nodes use {endpoint}: {nodes}", endpoint, nodes),
            trs!("they may lose API access when the master is removed"),
            tr!(
                "run `{command}` on each of them, then run again; if they do not need that master, remove `endpoint` from the cluster file",
                command = by_hand(endpoint)
            ),
        )
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_host_counts_only_as_a_whole_word() {
        assert!(mentions(&json!({ "env": [{ "value": "10.0.0.1" }] }), "10.0.0.1"));
        assert!(mentions(&json!("server: https://10.0.0.1:6443"), "10.0.0.1"));
        assert!(!mentions(&json!(["10.0.0.11", "110.0.0.1"]), "10.0.0.1"));
    }
}
