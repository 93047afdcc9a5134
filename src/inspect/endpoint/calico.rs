//! The address by which Calico chooses the network of each node.

use std::net::IpAddr;

use serde_json::Value;

use crate::{cluster::CalicoLayout, remote::kube::KubeLook};

/// `None` without Calico, or with another method than `can-reach`.
pub(super) async fn read_can_reach(api: &KubeLook, calico: &CalicoLayout) -> Option<IpAddr> {
    let path = format!("/apis/apps/v1/namespaces/{}/daemonsets/{}", calico.namespace, calico.daemonset);
    let daemonset = api.find(&path).await.ok()??;
    let containers = daemonset["spec"]["template"]["spec"]["containers"].as_array()?;
    let mut variables = containers.iter().filter_map(|container| container["env"].as_array()).flatten();
    variables.find_map(|variable: &Value| variable["value"].as_str()?.strip_prefix("can-reach=")?.parse().ok())
}
