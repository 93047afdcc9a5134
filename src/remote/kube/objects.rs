//! Nodes, pods, secrets and daemon sets, parsed from the API's JSON.

use std::{collections::BTreeMap, fmt::Write as _};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{KubeApi, KubeError, KubeLook, client::JSON};
use crate::remote::{SecretBytes, clean, tls::Method};

/// A taint without its timestamp.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Taint {
    pub key: String,
    /// Empty if the taint has no value.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub value: String,
    /// `NoSchedule`, `PreferNoSchedule` or `NoExecute`.
    pub effect: String,
}

impl std::fmt::Display for Taint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let sign = if self.value.is_empty() { "" } else { "=" };
        write!(f, "{}{sign}{}:{}", self.key, self.value, self.effect)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    pub labels: BTreeMap<String, String>,
    pub taints: Vec<Taint>,
    /// Set by `kubectl cordon`.
    pub unschedulable: bool,
    /// `Ok` if the node is Ready, else kubelet's reason, cleaned.
    pub ready: Result<(), String>,
    /// Only the internal addresses.
    pub addresses: Vec<String>,
    /// Version of kubelet.
    pub version: String,
}

/// A pod of a daemon set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pod {
    pub name: String,
    /// A new pod with the same name has another uid.
    pub uid: String,
    pub node: String,
    /// Whether the pod is Ready and is not being deleted.
    pub ready: bool,
    /// Whether the pod is being deleted.
    pub ending: bool,
    /// Why a container waits, else the phase of the pod; `ending` if the pod is being deleted. Cleaned.
    pub state: String,
    /// Creation time in seconds since the epoch, by the apiserver's clock; 0 if unknown.
    pub created: i64,
    /// Its `resourceVersion`, which also rises when its status changes; 0 if unknown.
    pub version: u64,
    /// Highest restart count among the containers.
    pub restarts: u64,
    /// Container ids by container name, without the prefix of the runtime (`docker://`).
    pub containers: BTreeMap<String, String>,
}

/// The last change of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastChange {
    /// In seconds since the epoch, by the clock of the apiserver that stored it.
    pub time: i64,
    version: u64,
}

impl LastChange {
    /// `None` if the API does not record it.
    pub fn of(object: &Value) -> Option<Self> {
        Some(Self { time: changed_at(object)?, version: version(object) })
    }

    /// Whether it was made after a pod was created. Different apiservers can have set the two times, so within the `spread`
    /// of their clocks, the order of the writes to etcd decides.
    pub fn follows(self, pod: &Pod, spread: i64) -> bool {
        // Both times and the spread are rounded to seconds.
        if self.time.abs_diff(pod.created) > spread.unsigned_abs() + 2 {
            pod.created < self.time
        } else {
            pod.version < self.version
        }
    }
}

/// A Secret; its values are never shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Secret {
    pub resource_version: String,
    /// `None` if the API does not record it.
    pub changed: Option<LastChange>,
    /// Decoded values.
    pub data: BTreeMap<String, SecretBytes>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DaemonSet {
    /// Label selector in the format of a query.
    pub selector: String,
    /// Number of pods that should run.
    pub desired: u64,
    /// Number of ready pods.
    pub ready: u64,
}

impl Node {
    /// API path of a node.
    pub fn path(name: &str) -> String {
        format!("/api/v1/nodes/{}", encoded(name))
    }

    /// Parses a node from the API's JSON.
    pub fn read(value: &Value) -> Option<Self> {
        let meta = &value["metadata"];
        let spec = &value["spec"];
        let status = &value["status"];
        let ready = list(&status["conditions"]).find(|c| c["type"] == "Ready");
        let internal = list(&status["addresses"]).filter(|a| a["type"] == "InternalIP");
        Some(Self {
            name: meta["name"].as_str()?.to_owned(),
            labels: strings(&meta["labels"]),
            taints: list(&spec["taints"]).filter_map(|t| Taint::deserialize(t).ok()).collect(),
            unschedulable: spec["unschedulable"].as_bool().unwrap_or(false),
            ready: match ready {
                Some(c) if c["status"] == "True" => Ok(()),
                Some(c) => Err(clean::line(c["message"].as_str().unwrap_or(trs!("not Ready")))),
                None => Err(trs!("kubelet has not reported its state yet").into()),
            },
            addresses: internal.map(|a| clean::line(&text(&a["address"]))).collect(),
            version: clean::line(&text(&status["nodeInfo"]["kubeletVersion"])),
        })
    }
}

impl Pod {
    pub(crate) fn read(value: &Value) -> Option<Self> {
        let meta = &value["metadata"];
        let status = &value["status"];
        let leaving = !meta["deletionTimestamp"].is_null();
        let ready = list(&status["conditions"]).any(|c| c["type"] == "Ready" && c["status"] == "True");
        let containers = || list(&status["containerStatuses"]);
        let waiting = containers().find_map(|c| c["state"]["waiting"]["reason"].as_str());
        let id = |c: &Value| {
            let (_, id) = c["containerID"].as_str()?.split_once("://")?;
            // The id becomes part of a command on the host.
            id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-').then(|| (text(&c["name"]), id.to_owned()))
        };
        Some(Self {
            name: meta["name"].as_str()?.to_owned(),
            uid: text(&meta["uid"]),
            node: text(&value["spec"]["nodeName"]),
            ready: ready && !leaving,
            ending: leaving,
            state: clean::line(if leaving {
                "ending"
            } else {
                waiting.or(status["phase"].as_str()).unwrap_or("unknown")
            }),
            created: epoch(&meta["creationTimestamp"]).unwrap_or(0),
            version: version(value),
            restarts: containers().filter_map(|c| c["restartCount"].as_u64()).max().unwrap_or(0),
            containers: containers().filter_map(id).collect(),
        })
    }
}

impl KubeLook {
    pub async fn nodes(&self) -> Result<Vec<Node>, KubeError> {
        self.list("/api/v1/nodes", Node::read).await
    }

    pub async fn node(&self, name: &str) -> Result<Option<Node>, KubeError> {
        Ok(self.find(&Node::path(name)).await?.as_ref().and_then(Node::read))
    }

    pub async fn secret(&self, path: &str) -> Result<Option<Secret>, KubeError> {
        let Some(found) = self.find(path).await? else { return Ok(None) };
        let decode = |(key, value): (String, String)| Some((key, SecretBytes::new(STANDARD.decode(value).ok()?)));
        let data = strings(&found["data"]).into_iter().map(decode).collect::<Option<_>>();
        let data = data.ok_or_else(|| self.unreadable(path, trs!("a value is not valid base64").into()))?;
        let resource_version = text(&found["metadata"]["resourceVersion"]);
        Ok(Some(Secret { resource_version, changed: LastChange::of(&found), data }))
    }

    pub async fn daemon_set(&self, namespace: &str, name: &str) -> Result<Option<DaemonSet>, KubeError> {
        let path = format!("/apis/apps/v1/namespaces/{}/daemonsets/{}", encoded(namespace), encoded(name));
        Ok(self.find(&path).await?.map(|v| DaemonSet {
            selector: strings(&v["spec"]["selector"]["matchLabels"])
                .iter()
                .map(|(k, v)| format!("{k}={v}"))
                .collect::<Vec<_>>()
                .join(","),
            desired: v["status"]["desiredNumberScheduled"].as_u64().unwrap_or(0),
            ready: v["status"]["numberReady"].as_u64().unwrap_or(0),
        }))
    }

    pub async fn pods(&self, namespace: &str, selector: &str) -> Result<Vec<Pod>, KubeError> {
        let path = format!("/api/v1/namespaces/{}/pods?labelSelector={}", encoded(namespace), encoded(selector));
        self.list(&path, Pod::read).await
    }

    /// Returns the pods on one node. The API selects them, because a cluster may have thousands.
    pub async fn pods_on(&self, namespace: &str, selector: &str, node: &str) -> Result<Vec<Pod>, KubeError> {
        let namespace = encoded(namespace);
        let selector = encoded(selector);
        let on = encoded(&format!("spec.nodeName={node}"));
        let path = format!("/api/v1/namespaces/{namespace}/pods?labelSelector={selector}&fieldSelector={on}");
        Ok(list(&self.get(&path).await?["items"]).filter_map(Pod::read).collect())
    }

    /// Returns the last log lines of a pod, even if its container has ended; empty if the pod is gone.
    pub async fn pod_log(&self, namespace: &str, pod: &str, lines: u32) -> Result<String, KubeError> {
        let namespace = encoded(namespace);
        let pod = encoded(pod);
        let path = format!("/api/v1/namespaces/{namespace}/pods/{pod}/log?tailLines={lines}");
        let said = self.raw(&path).await?.unwrap_or_else(|| SecretBytes::new(Vec::new()));
        Ok(clean::text(&String::from_utf8_lossy(said.expose())))
    }

    /// Returns at most `limit` service-account tokens that are stored in Secrets. Since Kubernetes 1.24, clusters do
    /// not create such Secrets.
    pub async fn stored_tokens(&self, namespace: &str, limit: usize) -> Result<Vec<(String, SecretBytes)>, KubeError> {
        let path = format!(
            "/api/v1/namespaces/{}/secrets?fieldSelector=type%3Dkubernetes.io%2Fservice-account-token&limit={limit}",
            encoded(namespace)
        );
        let token = |secret: &Value| {
            let token = STANDARD.decode(secret["data"]["token"].as_str()?).ok()?;
            Some((clean::line(&text(&secret["metadata"]["name"])), SecretBytes::new(token)))
        };
        Ok(list(&self.get(&path).await?["items"]).filter_map(token).take(limit).collect())
    }

    /// Requests a token for a service account. This apiserver signs it, and it is valid for 10 minutes (the minimum).
    /// Returns `None` if the apiserver issues no tokens (before 1.20, it needs extra flags).
    pub async fn fresh_token(&self, namespace: &str, account: &str) -> Result<Option<SecretBytes>, KubeError> {
        let path = format!("/api/v1/namespaces/{}/serviceaccounts/{}/token", encoded(namespace), encoded(account));
        let ask = json!({
            "apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": { "expirationSeconds": 600 }
        });
        let answer = match self.answer(Method::POST, &path, Some((JSON, &bytes(&ask)))).await {
            Err(KubeError::Refused { status: 404 | 405, .. }) => return Ok(None),
            answer => self.read(&path, &answer?)?,
        };
        Ok(Some(SecretBytes::new(text(&answer["status"]["token"]).into_bytes())))
    }
}

impl KubeApi {
    /// Deletes this pod, but not a new one with the same name.
    pub async fn delete_pod(&self, namespace: &str, pod: &Pod) -> Result<(), KubeError> {
        let path = format!("/api/v1/namespaces/{}/pods/{}", encoded(namespace), encoded(&pod.name));
        let only = json!({ "apiVersion": "v1", "kind": "DeleteOptions", "preconditions": { "uid": pod.uid } });
        match self.answer(Method::DELETE, &path, Some((JSON, &bytes(&only)))).await {
            Ok(_) | Err(KubeError::Refused { status: 404 | 409, .. }) => Ok(()),
            Err(e) => Err(e),
        }
    }
}

/// Parses an RFC 3339 time into seconds since the epoch.
fn version(object: &Value) -> u64 {
    object["metadata"]["resourceVersion"].as_str().and_then(|version| version.parse().ok()).unwrap_or(0)
}

fn epoch(value: &Value) -> Option<i64> {
    value.as_str()?.parse::<jiff::Timestamp>().ok().map(jiff::Timestamp::as_second)
}

/// Time of the last change of an object; `None` if the API does not record it (before 1.18).
pub(crate) fn changed_at(object: &Value) -> Option<i64> {
    list(&object["metadata"]["managedFields"]).filter_map(|f| epoch(&f["time"])).max()
}

/// Converts a JSON value to a request body.
pub(crate) fn bytes(value: &Value) -> SecretBytes {
    SecretBytes::new(value.to_string().into_bytes())
}

pub(crate) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

pub(super) fn strings(value: &Value) -> BTreeMap<String, String> {
    let pairs = value.as_object().into_iter().flatten();
    pairs.filter_map(|(k, v)| Some((k.clone(), v.as_str()?.to_owned()))).collect()
}

/// Percent-encodes a part of a path or query (RFC 3986, 2.3).
pub(crate) fn encoded(piece: &str) -> String {
    piece.bytes().fold(String::with_capacity(piece.len()), |mut out, b| {
        if b.is_ascii_alphanumeric() || matches!(b, b'-' | b'.' | b'_' | b'~') {
            out.push(char::from(b));
        } else {
            let _ = write!(out, "%{b:02X}");
        }
        out
    })
}
