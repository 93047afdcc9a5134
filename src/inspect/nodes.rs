//! Nodes of the cluster, from the Kubernetes API.

use std::{collections::BTreeSet, net::IpAddr, path::Path, time::Duration};

use futures::{StreamExt as _, stream::FuturesUnordered};
use serde_json::Value;

use super::{
    HostSeen,
    kubelet::{api_in, host_in},
};
use crate::{
    cluster::{Cluster, HostName, Node},
    remote::{
        Reader, Route, clean,
        kube::{ApiAt, KubeError, KubeLook, Listing, read_kubeconfig},
        timeout,
    },
};

/// Timeout per apiserver: for reading the kubeconfig, connecting and the answer.
const PATIENCE: Duration = Duration::from_secs(12);

const NODES: &str = "/api/v1/nodes";

/// A node. Its texts contain no control characters.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NodeSeen {
    pub name: String,
    pub ready: Ready,
    /// From its labels: `master`, `worker`, …
    pub roles: Vec<String>,
    /// Version of kubelet.
    pub version: String,
    /// Creation time in seconds since the epoch, by the clock of an apiserver.
    pub created: Option<i64>,
    /// Cordoned: gets no new pods.
    pub unschedulable: bool,
    /// The command that has drained it, and has not released it yet.
    pub maintenance: Option<super::drain::Job>,
    /// In the format of kubectl.
    pub taints: Vec<String>,
    /// Type and reason of each condition that reports a problem, except Ready.
    pub problems: Vec<(String, String)>,
    /// First internal address.
    pub address: Option<IpAddr>,
    /// All internal and external addresses.
    pub addresses: Vec<IpAddr>,
    /// The name under which its host is registered now, if that is another one. Only the preflight check sets it.
    pub superseded_by: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ready {
    Yes,
    /// Reason from kubelet.
    No(String),
    /// kubelet no longer reports its state. The text is the API's reason.
    Unknown(String),
}

impl Default for Ready {
    fn default() -> Self {
        Self::Unknown(trs!("kubelet has not reported its state yet").into())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodesSeen {
    /// Master that answered.
    pub asked: HostName,
    pub nodes: Vec<NodeSeen>,
}

impl NodeSeen {
    pub fn has_address(&self, address: IpAddr) -> bool {
        self.address == Some(address) || self.addresses.contains(&address)
    }

    /// Whether it is the node of this host. kubelet can register with another name, or with the address of another network.
    pub fn is_of(&self, cluster: &Cluster, host: &Node, seen: &HostSeen) -> bool {
        let has_name = || self.name == cluster.node_name(host) || self.name == seen.facts.hostname.to_lowercase();
        self.has_address(host.address) || (seen.facts.addresses.iter().any(|own| self.has_address(*own)) && has_name())
    }

    /// Whether its kubelet reports that only the network plugin is not ready.
    pub fn lacks_network(&self) -> bool {
        matches!(&self.ready, Ready::No(why) if why.contains("NetworkPluginNotReady"))
    }

    /// Whether it has the labels of a master. Before Kubernetes 1.24, kubeadm uses the second one.
    pub fn is_control_plane(&self) -> bool {
        self.roles.iter().any(|role| role == "control-plane" || role == "master")
    }
}

/// The nodes, or the error of each master.
pub type NodesLook = Result<NodesSeen, Vec<(HostName, String)>>;

/// The apiservers of the masters that are part of the cluster, each at the master's own address.
pub fn apiservers(cluster: &Cluster) -> Vec<ApiAt> {
    cluster.masters.keep.iter().map(|master| api_at(cluster, master)).collect()
}

/// The apiserver of a master, with the kubeconfig on that host.
pub fn api_at(cluster: &Cluster, master: &Node) -> ApiAt {
    let kubeconfig = cluster.layout(master).kube.admin_conf.clone();
    ApiAt { host: master.name.to_string(), address: master.address, port: cluster.api_port(master), kubeconfig }
}

fn route(api: &ApiAt) -> Route {
    Route::master(&HostName::new(&api.host), api.address, api.port)
}

/// Asks the apiserver that answered last. If it fails, asks the others in parallel, so that one that hangs costs only its
/// own timeout. The kubeconfig is read on the host that the connection comes from. If no apiserver answers, it is read
/// again next time, because the certificates may have been replaced.
pub async fn read_nodes(remote: &Reader, apiservers: &[ApiAt], last: &mut Option<KubeLook>) -> NodesLook {
    let known = last.take();
    let (first, rest): (Vec<&ApiAt>, Vec<&ApiAt>) =
        apiservers.iter().partition(|api| known.as_ref().is_some_and(|client| *client.route() == route(api)));
    let mut tried = Vec::new();
    for (round, client) in [(first, known.as_ref()), (rest, None)] {
        let mut asking: FuturesUnordered<_> = round.into_iter().map(|api| ask(remote, api, client)).collect();
        while let Some((api, answer)) = asking.next().await {
            match answer {
                Ok((client, listing)) => match listing.finish(&client).await {
                    Ok(nodes) => {
                        *last = Some(client);
                        return Ok(NodesSeen { asked: HostName::new(&api.host), nodes });
                    }
                    Err(why) => tried.push((api, why.to_string())),
                },
                Err(why) => tried.push((api, why)),
            }
        }
    }
    // In the given order, not in that of the answers.
    tried.sort_by_key(|(api, _)| apiservers.iter().position(|listed| listed == *api));
    Err(tried.into_iter().map(|(api, why)| (HostName::new(&api.host), why)).collect())
}

/// Asks the API as kubectl does on this host: at the URL in the kubeconfig, which can be that of a load balancer.
async fn as_kubectl<T, F>(
    remote: &Reader,
    host: &HostName,
    kubeconfig: &Path,
    ask: impl Fn(KubeLook) -> F,
) -> Result<T, String>
where
    F: Future<Output = Result<T, KubeError>>,
{
    let api = api_in(remote, host, kubeconfig).await.map_err(|e| e.to_string())?;
    let api = api.ok_or_else(|| tr!("{path} contains no API server URL", path = kubeconfig.display()))?;
    let (tls, bearer) = read_kubeconfig(remote, host, kubeconfig).await.map_err(|e| e.to_string())?;
    let tls = tls.with_name(&host_in(&api.url));
    let mut reasons = Vec::new();
    for address in &api.addresses {
        let route = Route::master(host, *address, api.port());
        match ask(KubeLook::new(remote.clone(), route, tls.clone(), bearer.clone())).await {
            Ok(answer) => return Ok(answer),
            Err(why) => reasons.push(why.to_string()),
        }
    }
    Err(format!("{}: {}", api.url, reasons.join("; ")))
}

pub async fn read_nodes_as_kubectl(remote: &Reader, host: &HostName, config: &Path) -> Result<Vec<NodeSeen>, String> {
    as_kubectl(remote, host, config, |api| async move { list_nodes(&api).await }).await
}

pub async fn get_as_kubectl(remote: &Reader, host: &HostName, kubeconfig: &Path, path: &str) -> Result<Value, String> {
    as_kubectl(remote, host, kubeconfig, |api| async move { api.get(path).await }).await
}

/// Reads the API's list of nodes.
pub async fn list_nodes(api: &KubeLook) -> Result<Vec<NodeSeen>, KubeError> {
    api.list(NODES, node).await
}

async fn ask<'d>(
    remote: &Reader,
    api: &'d ApiAt,
    client: Option<&KubeLook>,
) -> (&'d ApiAt, Result<(KubeLook, Listing<NodeSeen>), String>) {
    let answer = async {
        let client = match client {
            Some(client) => client.clone(),
            None => {
                let route = route(api);
                let (tls, bearer) =
                    read_kubeconfig(remote, &route.via, &api.kubeconfig).await.map_err(|e| e.to_string())?;
                KubeLook::new(remote.clone(), route, tls, bearer)
            }
        };
        let listing = client.begin_list(NODES, node).await.map_err(|e| e.to_string())?;
        Ok((client, listing))
    };
    let silence = || {
        Err(tr!(
            "no response within {deadline} s; check the kube-apiserver log on that host",
            deadline = PATIENCE.as_secs()
        ))
    };
    (api, timeout(PATIENCE, answer).await.unwrap_or_else(|_| silence()))
}

/// Reads a node from the API's JSON. `None` if it has no name.
fn node(value: &Value) -> Option<NodeSeen> {
    let meta = &value["metadata"];
    let spec = &value["spec"];
    let status = &value["status"];
    let text = |value: &Value| clean::line(value.as_str().unwrap_or_default());
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let labels = meta["labels"].as_object().into_iter().flatten();
    let roles = labels.filter_map(|(label, value)| match label.as_str() {
        "kubernetes.io/role" => value.as_str(),
        label => label.strip_prefix("node-role.kubernetes.io/"),
    });
    let roles: BTreeSet<String> = roles.map(clean::line).filter(|role| !role.is_empty()).collect();
    let mut seen = NodeSeen {
        name: clean::line(meta["name"].as_str()?),
        roles: roles.into_iter().collect(),
        version: text(&status["nodeInfo"]["kubeletVersion"]),
        created: meta["creationTimestamp"].as_str().and_then(|t| t.parse().ok()).map(jiff::Timestamp::as_second),
        unschedulable: spec["unschedulable"].as_bool().unwrap_or(false),
        address: list(&status["addresses"])
            .iter()
            .filter(|a| a["type"] == "InternalIP")
            .find_map(|a| a["address"].as_str()?.parse().ok()),
        addresses: list(&status["addresses"]).iter().filter_map(|a| a["address"].as_str()?.parse().ok()).collect(),
        maintenance: super::drain::Maintenance::of(value).map(|own| own.job),
        ..NodeSeen::default()
    };
    for taint in list(&spec["taints"]) {
        let value = text(&taint["value"]);
        let sign = if value.is_empty() { "" } else { "=" };
        seen.taints.push(format!("{}{sign}{value}:{}", text(&taint["key"]), text(&taint["effect"])));
    }
    for condition in list(&status["conditions"]) {
        let kind = text(&condition["type"]);
        let state = text(&condition["status"]);
        let why = [text(&condition["reason"]), text(&condition["message"])];
        let why = why.into_iter().filter(|w| !w.is_empty()).collect::<Vec<_>>().join(": ");
        match (kind.as_str(), state.as_str()) {
            ("Ready", "True") => seen.ready = Ready::Yes,
            ("Ready", "False") => seen.ready = Ready::No(why),
            ("Ready", _) => seen.ready = Ready::Unknown(why),
            // The other conditions report a problem, unless they are `False`.
            (_, "False") => {}
            _ => seen.problems.push((if state == "True" { kind } else { tr!("{kind} unknown", kind) }, why)),
        }
    }
    Some(seen)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_node_is_read_with_what_is_not_well() {
        let seen = node(&json!({
            "metadata": {
                "name": "m1.example.com",
                "creationTimestamp": "2026-03-14T03:15:00Z",
                "labels": {"node-role.kubernetes.io/master": "", "kubernetes.io/role": "master", "x": "y"}
            },
            "spec": {
                "unschedulable": true,
                "taints": [{"key": "node-role.kubernetes.io/master", "effect": "NoSchedule"}, {"key": "a", "value": "b", "effect": "NoExecute"}]
            },
            "status": {
                "nodeInfo": {"kubeletVersion": "v1.20.2"},
                "conditions": [
                    {"type": "MemoryPressure", "status": "False"},
                    {"type": "DiskPressure", "status": "True", "reason": "KubeletHasDiskPressure", "message": "full\u{1b}[2J"},
                    {"type": "PIDPressure", "status": "Unknown", "reason": "NodeStatusUnknown"},
                    {"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown", "message": "Kubelet stopped posting node status."}
                ]
            }
        }))
        .unwrap();
        assert_eq!(seen.ready, Ready::Unknown("NodeStatusUnknown: Kubelet stopped posting node status.".into()));
        assert_eq!((seen.roles.join(","), seen.created), ("master".into(), Some(1_773_458_100)));
        assert_eq!(seen.taints, ["node-role.kubernetes.io/master:NoSchedule", "a=b:NoExecute"]);
        let problems: Vec<_> = seen.problems.iter().map(|(kind, why)| format!("{kind}, {why}")).collect();
        assert_eq!(problems, ["DiskPressure, KubeletHasDiskPressure: full", "PIDPressure unknown, NodeStatusUnknown"]);
        assert!(seen.unschedulable);
        assert_eq!(node(&json!({"metadata": {"name": "new"}})).unwrap().ready, Ready::default());
        assert_eq!(node(&json!({})), None);
    }
}
