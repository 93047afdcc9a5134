//! What the running pods of one owner hold.

use std::collections::BTreeSet;

use serde_json::Value;

use super::marks::ContainerId;
use crate::remote::kube::{KubeError, KubeLook, Labels, Object, Volume, list};

/// The namespaces of cluster DNS, kube-proxy and the network plugins.
const SYSTEM: [&str; 5] = ["kube-system", "kube-flannel", "calico-system", "tigera-operator", "cilium"];

/// The service account token in a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Token {
    None,
    /// kubelet requests it, and refreshes it.
    Projected,
    /// It comes from a Secret, as is usual up to Kubernetes 1.20.
    Stored,
}

/// What a pod loses or interrupts when it is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Storage {
    None,
    /// The pod writes to its node, and its replacement can start on a different one.
    HostPath,
    /// Restarting a CSI node plugin can break the volumes that it has mounted for other pods.
    CsiPlugin,
    /// An emptyDir or an ephemeral volume is deleted with the pod.
    Ephemeral,
}

/// The running pods of one controller, or one pod without a controller.
pub(super) struct RunningPods {
    pub owner: Object,
    pub containers: Vec<ContainerId>,
    pub token: Token,
    pub has_own_account: bool,
    pub storage: Storage,
    /// The labels of one of the pods.
    pub labels: Labels,
    /// The ConfigMaps and Secrets that the pods use. They are only read in the system namespaces.
    pub settings: BTreeSet<String>,
}

impl RunningPods {
    pub async fn all(api: &KubeLook) -> Result<Vec<Self>, KubeError> {
        let mut all = api.list("/api/v1/pods?fieldSelector=status.phase%3DRunning", Self::read).await?;
        all.sort_by(|one, other| one.owner.cmp(&other.owner));
        all.dedup_by(|pod, first| {
            let is_same = pod.owner == first.owner;
            if is_same {
                first.containers.append(&mut pod.containers);
                first.settings.append(&mut pod.settings);
                first.token = first.token.max(pod.token);
                first.storage = first.storage.max(pod.storage);
                first.has_own_account |= pod.has_own_account;
            }
            is_same
        });
        Ok(all)
    }

    pub fn is_system(&self) -> bool {
        SYSTEM.contains(&self.owner.namespace.as_str())
    }

    /// `None` for a static pod, and for one that does not run or is terminating.
    fn read(pod: &Value) -> Option<Self> {
        let (meta, spec) = (&pod["metadata"], &pod["spec"]);
        let is_static = meta["annotations"]["kubernetes.io/config.source"] == "file";
        if is_static || pod["status"]["phase"] != "Running" || !meta["deletionTimestamp"].is_null() {
            return None;
        }
        let mut pods = Self {
            owner: owner(pod),
            containers: list(&pod["status"]["containerStatuses"]).filter_map(ContainerId::of).collect(),
            token: token(spec),
            has_own_account: !matches!(spec["serviceAccountName"].as_str(), None | Some("" | "default")),
            storage: list(&spec["volumes"]).map(|volume| storage(volume, spec)).max().unwrap_or(Storage::None),
            labels: serde_json::from_value(meta["labels"].clone()).unwrap_or_default(),
            settings: BTreeSet::new(),
        };
        if pods.is_system() {
            add_settings(spec, &mut pods.settings);
        }
        Some(pods)
    }
}

/// A Deployment names each of its ReplicaSets after itself and the hash of the template.
fn owner(pod: &Value) -> Object {
    let own = Object::of("pod", pod);
    let Some(owner) = list(&pod["metadata"]["ownerReferences"]).find(|owner| owner["controller"] == true) else {
        return own;
    };
    let [kind, name] = ["kind", "name"].map(|field| owner[field].as_str().unwrap_or_default());
    let hash = pod["metadata"]["labels"]["pod-template-hash"].as_str().filter(|_| kind == "ReplicaSet");
    match hash.and_then(|hash| name.strip_suffix(hash)?.strip_suffix('-')) {
        Some(deployment) => Object::new("deployment", &own.namespace, deployment),
        None => Object::new(kind, &own.namespace, name),
    }
}

fn token(spec: &Value) -> Token {
    let mut sources = list(&spec["volumes"]).flat_map(|volume| list(&volume["projected"]["sources"]));
    let mut mounts = list(&spec["containers"]).flat_map(|container| list(&container["volumeMounts"]));
    let is_token = |mount: &Value| mount["mountPath"] == "/var/run/secrets/kubernetes.io/serviceaccount";
    if sources.any(|source| source["serviceAccountToken"].is_object()) {
        Token::Projected
    } else if mounts.any(is_token) {
        Token::Stored
    } else {
        Token::None
    }
}

fn storage(volume: &Value, spec: &Value) -> Storage {
    match Volume::read(volume, spec) {
        _ if volume["hostPath"]["path"].as_str().is_some_and(|path| path.contains("plugins_registry")) => {
            Storage::CsiPlugin
        }
        Some(Volume::Temporary(_)) => Storage::Ephemeral,
        Some(Volume::HostPath(_)) => Storage::HostPath,
        Some(Volume::Claim(_)) | None => Storage::None,
    }
}

/// Finds the references to ConfigMaps and Secrets in volumes and in the environment.
fn add_settings(value: &Value, names: &mut BTreeSet<String>) {
    for (key, field) in value.as_object().into_iter().flatten() {
        if key.starts_with("configMap") || key.starts_with("secret") {
            names.extend(field["name"].as_str().or(field["secretName"].as_str()).map(str::to_owned));
        }
        add_settings(field, names);
    }
    list(value).for_each(|item| add_settings(item, names));
}
