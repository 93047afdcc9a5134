//! kubeadm's settings of a cluster, from its ConfigMap.

use std::net::SocketAddr;

use serde_json::{Value, json};

use super::kubelet::CONTAINERD;
use crate::{
    formats::{secrets::Masking, yaml},
    inspect::endpoint::ApiMap,
    remote::etcd::Version,
    remote::{
        Reader,
        kube::{Definition, KubeError, KubeLook},
    },
};

const CONFIG_MAP: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";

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

    pub fn parse(configuration: &str) -> Option<Self> {
        let all: Value = yaml::parse(configuration).ok()?;
        let value = |key: &str| text(&all[key]).map(str::to_owned);
        Some(Self { api_version: value("apiVersion")?, endpoint: value("controlPlaneEndpoint"), all })
    }

    pub(super) fn minor(&self) -> Option<u32> {
        self.version().split('.').nth(1)?.parse().ok()
    }

    /// The names that the ConfigMap for kubelet can have. Before 1.24, it has the version in its name.
    pub(in crate::inspect) fn kubelet_maps(&self) -> [String; 2] {
        ["kubelet-config".to_owned(), format!("kubelet-config-1.{}", self.minor().unwrap_or_default())]
    }

    /// The configuration from which kubeadm generates its add-ons on the master with this API address. It has no flags, which
    /// could contain secrets.
    fn for_addons(&self, api: SocketAddr) -> String {
        const KEYS: [&str; 8] = [
            "apiVersion",
            "kind",
            "kubernetesVersion",
            "imageRepository",
            "controlPlaneEndpoint",
            "networking",
            "dns",
            "featureGates",
        ];
        let own: Value = KEYS.into_iter().filter_map(|key| Some((key, self.all.get(key)?.clone()))).collect();
        self.with_init(own, api, None)
    }

    /// The same for the manifests of the master with this Node name. `None` if it has a secret, because commands are logged.
    pub(in crate::inspect) fn for_manifests(&self, api: SocketAddr, node: &str) -> Option<String> {
        let config = self.with_init(self.all.clone(), api, Some(node));
        let as_flags = config.replace("\n    value: ", "=").replace("- name: ", "--");
        [&config, &as_flags].iter().all(|text| Masking::Objects.apply(text) == **text).then_some(config)
    }

    /// The configuration from which any kubeadm generates its defaults for a version. It has none of the operator's additions,
    /// which could contain secrets.
    pub fn defaults_for(&self, version: Version, api: SocketAddr) -> String {
        let mut cluster = self.in_version(version, None);
        for section in ["/apiServer", "/controllerManager", "/scheduler", "/etcd/local"] {
            if let Some(fields) = cluster.pointer_mut(section).and_then(Value::as_object_mut) {
                fields.retain(|name, _| !name.starts_with("extra"));
            }
        }
        self.with_init(cluster, api, Some("master"))
    }

    /// The whole configuration in a different version, as a file for the master with this Node name and runtime.
    pub fn file_for(
        &self,
        version: Version,
        etcd_tag: Option<&str>,
        api: SocketAddr,
        [node, socket]: [&str; 2],
    ) -> String {
        self.with_init(self.in_version(version, etcd_tag), api, Some(node)).replacen(CONTAINERD, socket, 1)
    }

    fn in_version(&self, version: Version, etcd_tag: Option<&str>) -> Value {
        let mut cluster = self.all.clone();
        cluster["kubernetesVersion"] = format!("v{version}").into();
        if let Some(tag) = etcd_tag {
            cluster["etcd"]["local"]["imageTag"] = tag.into();
        }
        cluster
    }

    /// The tag that the operator has chosen for etcd's image, in place of kubeadm's.
    pub fn etcd_tag(&self) -> Option<&str> {
        text(&self.all["etcd"]["local"]["imageTag"])
    }

    fn with_init(&self, cluster: Value, api: SocketAddr, node: Option<&str>) -> String {
        let init = json!({
            "apiVersion": self.api_version, "kind": "InitConfiguration",
            "localAPIEndpoint": { "advertiseAddress": api.ip(), "bindPort": api.port() },
            // Without a socket, kubeadm fails on a host with several container runtimes.
            "nodeRegistration": { "criSocket": CONTAINERD, "name": node.unwrap_or_default() },
        });
        [init, cluster].map(|one| serde_yaml::to_string(&one).unwrap_or_default()).join("---\n")
    }

    /// Version of the control plane, such as `v1.36.3`.
    pub fn version(&self) -> &str {
        text(&self.all["kubernetesVersion"]).unwrap_or_default()
    }
}

/// Text of the configuration file that kubeadm gives to each kubelet.
pub async fn kubelet_config(api: &KubeLook, settings: &Settings) -> Result<Option<String>, KubeError> {
    Ok(ApiMap::of_kubelet(api, settings).await?.map(|seen| seen.text))
}

/// The objects that kubeadm generates for `coredns` or `kube-proxy`. `None` if it cannot.
pub(in crate::inspect) async fn addon_objects(
    remote: &Reader,
    api: &KubeLook,
    name: &'static str,
) -> Option<Vec<Definition>> {
    let route = api.route();
    let config = Settings::read(api).await.ok()??.for_addons(SocketAddr::new(route.target.address, route.target.port));
    let all = yaml::documents::<Value>(&remote.on(&route.via).kubeadm_addon(name, config).await.ok()??).ok()?;
    Some(all.iter().filter_map(|one| Some(Definition::of(one["kind"].as_str()?, one))).collect())
}

/// For kubeadm, an empty text is the same as none.
pub(super) fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.is_empty())
}
