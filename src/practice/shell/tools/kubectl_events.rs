//! `kubectl get events`. The simulator stores no history of events, so these are the ones that its current faults would repeat.

use serde_json::Value;

use super::{
    kube_client::Client,
    kubectl_get::{Resource, container_of, field, is_ready, namespace, none_found, select},
};
use crate::practice::shell::{
    args::Args,
    context::{Cx, Ran, lines, usage},
    format::{Row, columns, row},
};

pub fn get(cx: &mut Cx<'_>, client: &Client, args: &Args<'_>) -> Ran {
    if ["-l", "--field-selector", "-o"].into_iter().any(|flag| args.has(flag)) {
        return Err(usage());
    }
    let name = |object: &Value| field(object, "/metadata/name").to_owned();
    let mut rows: Vec<Row> = Vec::new();
    if args.has("-A") || namespace(args) == "default" {
        for node in select(cx, client, Resource::Node, &[], args)?.iter().filter(|node| !is_ready(node)).map(name) {
            let message = format!("Node {node} status is now: NodeNotReady");
            rows.push(row!["default", "10s", "Normal", "NodeNotReady", format!("node/{node}"), message]);
        }
    }
    for pod in select(cx, client, Resource::Pod, &[], args)?.iter().filter(|pod| !is_ready(pod)) {
        let (reason, message) = match (field(pod, "/spec/nodeName"), container_of(cx, pod)) {
            ("", _) => ("FailedScheduling", "no nodes are available to schedule this pod".to_owned()),
            (_, Some(container)) if !container.is_running => {
                let container = field(pod, "/spec/containers/0/name");
                ("BackOff", format!("Back-off restarting failed container {container} in pod {}", name(pod)))
            }
            _ => ("Unhealthy", "Readiness probe failed".to_owned()),
        };
        rows.push(row![
            field(pod, "/metadata/namespace"),
            "10s",
            "Warning",
            reason,
            format!("pod/{}", name(pod)),
            message
        ]);
    }
    if rows.is_empty() {
        return Ok(none_found(args.has("-A"), args));
    }
    let mut head = "NAMESPACE, LAST SEEN, TYPE, REASON, OBJECT, MESSAGE";
    if !args.has("-A") {
        head = head.trim_start_matches("NAMESPACE, ");
        rows = rows.into_iter().map(|cells| cells[1..].to_vec()).collect();
    }
    Ok(lines(columns(head, &rows).into_iter().skip(args.has("--no-headers").into())))
}
