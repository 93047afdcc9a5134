//! kubeadm's settings of a cluster, from its ConfigMap.

use serde_json::Value;

use crate::{
    formats::yaml,
    remote::kube::{KubeError, KubeLook},
};

const CONFIG_MAP: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";

/// Files in the certificate directory that all masters share. If one of them is missing, kubeadm creates a new CA without
/// a warning.
pub const SHARED: [&str; 8] =
    ["ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key", "etcd/ca.crt", "etcd/ca.key"];

/// kubeadm's settings of the whole cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub api_version: String,
    /// Address of the API for all nodes.
    pub endpoint: Option<String>,
    /// The whole `ClusterConfiguration`.
    pub(super) all: Value,
}

impl Settings {
    /// `None` if kubeadm did not create this cluster.
    pub async fn read(api: &KubeLook) -> Result<Option<Self>, KubeError> {
        let found = api.find(CONFIG_MAP).await?.unwrap_or_default();
        Ok(found["data"]["ClusterConfiguration"].as_str().and_then(Self::parse))
    }

    pub(super) fn parse(configuration: &str) -> Option<Self> {
        let all: Value = yaml::parse(configuration).ok()?;
        let value = |key: &str| text(&all[key]).map(str::to_owned);
        Some(Self { api_version: value("apiVersion")?, endpoint: value("controlPlaneEndpoint"), all })
    }

    /// Version of the control plane, such as `v1.36.3`.
    pub fn version(&self) -> &str {
        text(&self.all["kubernetesVersion"]).unwrap_or_default()
    }
}

/// For kubeadm, an empty text is the same as none.
pub(super) fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.is_empty())
}
