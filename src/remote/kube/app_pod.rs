//! What an eviction needs to know about a pod: its controller, its volumes and where it can run.

use std::{fmt, path::Path};

use serde_json::{Value, json};

use super::{
    KubeApi, KubeError, KubeLook, Labels, Placement, Selector, bytes, encoded,
    objects::{list, strings},
};
use crate::remote::clean;

/// Directories in which a `hostPath` volume gives access to the host, and does not keep an application's data.
const SYSTEM_DIRS: [&str; 9] = ["/dev", "/etc", "/lib", "/proc", "/run", "/sys", "/usr", "/var/log", "/var/run"];

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PodName {
    pub namespace: String,
    pub name: String,
}

impl fmt::Display for PodName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// A volume that can hold an application's data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Volume {
    /// An emptyDir or an ephemeral claim, which is deleted with the pod. Holds its name.
    Temporary(String),
    /// A directory of the node that the pod can write. Holds its path.
    HostPath(String),
    /// Holds the name of the persistent volume claim.
    Claim(String),
}

impl Volume {
    pub fn read(volume: &Value, spec: &Value) -> Option<Self> {
        if volume["emptyDir"].is_object() || volume["ephemeral"].is_object() {
            return Some(Self::Temporary(clean::line(volume["name"].as_str()?)));
        }
        if let Some(claim) = volume["persistentVolumeClaim"]["claimName"].as_str() {
            return Some(Self::Claim(clean::line(claim)));
        }
        let path = volume["hostPath"]["path"].as_str()?;
        let mut mounts = list(&spec["containers"]).flat_map(|container| list(&container["volumeMounts"]));
        let is_written = mounts.any(|mount| mount["name"] == volume["name"] && mount["readOnly"] != true);
        let is_system = SYSTEM_DIRS.iter().any(|dir| Path::new(path).starts_with(dir));
        (is_written && !is_system).then(|| Self::HostPath(clean::line(path)))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodState {
    Pending,
    Unready,
    Ready,
    Terminating,
}

/// A pod that a drain evicts: it has not completed, and is neither a static pod nor part of a DaemonSet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppPod {
    pub id: PodName,
    uid: String,
    pub node: String,
    pub labels: Labels,
    /// The kind and name of the controller that replaces it.
    pub controller: Option<String>,
    pub state: PodState,
    pub volumes: Vec<Volume>,
    pub placement: Placement,
}

impl AppPod {
    fn read(pod: &Value) -> Option<Self> {
        let (meta, spec, status) = (&pod["metadata"], &pod["spec"], &pod["status"]);
        let owner = list(&meta["ownerReferences"]).find(|owner| owner["controller"] == true);
        let is_static = meta["annotations"]["kubernetes.io/config.source"] == "file";
        let is_of_node = list(&meta["ownerReferences"]).any(|owner| owner["kind"] == "DaemonSet");
        let state = match status["phase"].as_str() {
            _ if is_static || is_of_node => return None,
            Some("Succeeded" | "Failed") => return None,
            _ if !meta["deletionTimestamp"].is_null() => PodState::Terminating,
            Some("Pending") => PodState::Pending,
            _ if list(&status["conditions"]).any(|one| one["type"] == "Ready" && one["status"] == "True") => {
                PodState::Ready
            }
            _ => PodState::Unready,
        };
        let text = |value: &Value| clean::line(value.as_str().unwrap_or_default());
        Some(Self {
            id: PodName { namespace: text(&meta["namespace"]), name: text(&meta["name"]) },
            uid: text(&meta["uid"]),
            node: text(&spec["nodeName"]),
            labels: strings(&meta["labels"]),
            controller: owner.map(|owner| format!("{}/{}", text(&owner["kind"]), text(&owner["name"]))),
            state,
            volumes: list(&spec["volumes"]).filter_map(|volume| Volume::read(volume, spec)).collect(),
            placement: Placement::read(spec),
        })
    }

    pub async fn on_node(api: &KubeLook, node: &str) -> Result<Vec<Self>, KubeError> {
        api.list(&format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{}", encoded(node)), Self::read).await
    }

    pub async fn of_namespace(api: &KubeLook, namespace: &str) -> Result<Vec<Self>, KubeError> {
        api.list(&format!("/api/v1/namespaces/{}/pods", encoded(namespace)), Self::read).await
    }

    pub async fn all(api: &KubeLook) -> Result<Vec<Self>, KubeError> {
        api.list("/api/v1/pods", Self::read).await
    }

    /// The namespace, the kind and the name of its controller.
    pub fn workload(&self) -> Option<String> {
        Some(format!("{}/{}", self.id.namespace, self.controller.as_ref()?))
    }

    pub fn is_ready(&self) -> bool {
        self.state == PodState::Ready
    }

    /// Whether it has left the Pending phase, and is not being deleted.
    pub fn has_started(&self) -> bool {
        matches!(self.state, PodState::Ready | PodState::Unready)
    }

    /// Whether both pods belong to the same controller.
    pub fn is_replica_of(&self, other: &Self) -> bool {
        self.controller.is_some() && self.controller == other.controller && self.id.namespace == other.id.namespace
    }

    /// Whether the volume behind one of its claims exists only on its node.
    pub async fn has_local_claim(&self, api: &KubeLook, claim: &str) -> Result<bool, KubeError> {
        let path =
            format!("/api/v1/namespaces/{}/persistentvolumeclaims/{}", encoded(&self.id.namespace), encoded(claim));
        let claim = api.find(&path).await?.unwrap_or_default();
        let Some(name) = claim["spec"]["volumeName"].as_str() else { return Ok(false) };
        let volume = api.find(&format!("/api/v1/persistentvolumes/{}", encoded(name))).await?.unwrap_or_default();
        let spec = &volume["spec"];
        // A CSI driver for local disks ties its volumes to one node.
        let mut terms = list(&spec["nodeAffinity"]["required"]["nodeSelectorTerms"]).map(Selector::read);
        Ok(spec["local"].is_object() || spec["hostPath"].is_object() || terms.any(|term| term.requires(&self.node)))
    }

    /// Asks the API to evict it, but not a newer pod with the same name. Returns the reason if a budget forbids that now.
    pub async fn evict(&self, api: &KubeApi) -> Result<Option<String>, KubeError> {
        let PodName { namespace, name } = &self.id;
        let path = format!("/api/v1/namespaces/{}/pods/{}/eviction", encoded(namespace), encoded(name));
        // Without `apiVersion`, the server takes its own: policy/v1 exists only since Kubernetes 1.22.
        let eviction =
            json!({ "metadata": { "name": name }, "deleteOptions": { "preconditions": { "uid": self.uid } } });
        match api.post(&path, &bytes(&eviction)).await {
            Ok(_) | Err(KubeError::Refused { status: 404 | 409, .. }) => Ok(None),
            Err(KubeError::Refused { status: 429, message, .. }) => Ok(Some(message)),
            Err(error) => Err(error),
        }
    }
}
