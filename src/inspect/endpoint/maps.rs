//! The ConfigMaps in which kubeadm keeps the endpoint and its other settings.

use futures::future::try_join_all;

use crate::{
    cluster::ApiEndpoint,
    formats::kubeadm_config::value_of,
    inspect::kubeadm::Settings,
    remote::kube::{KubeError, KubeLook, LastChange},
};

/// A ConfigMap, its entry with a YAML text, and the key there that has the endpoint, if any does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ApiMap {
    pub namespace: &'static str,
    pub name: &'static str,
    pub entry: &'static str,
    pub key: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MapSeen {
    pub map: ApiMap,
    /// Text of the entry.
    pub text: String,
    pub endpoint: Option<ApiEndpoint>,
    pub changed: Option<LastChange>,
}

impl ApiMap {
    /// kubeadm writes this endpoint to the certificates and kubeconfigs that it creates.
    pub const SETTINGS: Self = Self {
        namespace: "kube-system",
        name: "kubeadm-config",
        entry: "ClusterConfiguration",
        key: "controlPlaneEndpoint",
    };
    pub const PROXY: Self =
        Self { namespace: "kube-system", name: "kube-proxy", entry: "kubeconfig.conf", key: "server" };
    /// `kubeadm join` connects to this endpoint, whatever address it was given.
    pub const INFO: Self = Self { namespace: "kube-public", name: "cluster-info", entry: "kubeconfig", key: "server" };

    pub const PROXY_SETTINGS: Self = Self { entry: "config.conf", key: "", ..Self::PROXY };

    /// The ConfigMap from which kubeadm writes kubelet's configuration. Before 1.24, it has the version in its name.
    pub async fn of_kubelet(api: &KubeLook, settings: &Settings) -> Result<Option<MapSeen>, KubeError> {
        const NAMES: [&str; 8] = [
            "kubelet-config",
            "kubelet-config-1.23",
            "kubelet-config-1.22",
            "kubelet-config-1.21",
            "kubelet-config-1.20",
            "kubelet-config-1.19",
            "kubelet-config-1.18",
            "kubelet-config-1.17",
        ];
        for name in NAMES.into_iter().filter(|name| settings.kubelet_maps().iter().any(|own| own == name)) {
            if let Some(seen) = (Self { name, entry: "kubelet", key: "", ..Self::SETTINGS }).read(api).await? {
                return Ok(Some(seen));
            }
        }
        Ok(None)
    }

    /// Path in the API.
    pub fn path(self) -> String {
        format!("/api/v1/namespaces/{}/configmaps/{}", self.namespace, self.name)
    }

    /// `None` if there is no such ConfigMap or entry.
    pub async fn read(self, api: &KubeLook) -> Result<Option<MapSeen>, KubeError> {
        let found = api.find(&self.path()).await?.unwrap_or_default();
        let Some(text) = found["data"][self.entry].as_str() else { return Ok(None) };
        // For kubeadm, an endpoint without a port has that of the apiserver.
        let endpoint = value_of(text, self.key).and_then(|value| ApiEndpoint::read(value, api.route().target.port));
        Ok(Some(MapSeen { map: self, text: text.to_owned(), endpoint, changed: LastChange::of(&found) }))
    }

    /// Those that exist, kubeadm's settings first.
    pub async fn read_all(api: &KubeLook) -> Result<Vec<MapSeen>, KubeError> {
        let all = try_join_all([Self::SETTINGS, Self::PROXY, Self::INFO].map(|map| map.read(api))).await?;
        Ok(all.into_iter().flatten().collect())
    }

    pub fn among(self, all: &[MapSeen]) -> Option<&MapSeen> {
        all.iter().find(|seen| seen.map == self)
    }
}

impl MapSeen {
    /// Whether kube-proxy uses the apiserver or the proxy on each node. Any other endpoint would be worse.
    pub fn is_local(&self) -> bool {
        let is_loopback = |endpoint: &ApiEndpoint| endpoint.is_local(std::net::Ipv4Addr::LOCALHOST.into());
        self.map == ApiMap::PROXY && self.endpoint.as_ref().is_some_and(is_loopback)
    }

    pub fn names(&self, endpoint: &ApiEndpoint) -> bool {
        self.endpoint.as_ref() == Some(endpoint)
    }
}
