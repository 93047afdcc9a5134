//! Joins new masters with kubeadm, phase by phase. kubeadm does its own part; banister adds the files that kubeadm leaves
//! out, the safety checks, the verification and the undo.

use serde_json::{Value, json};

use super::prelude::*;
use crate::{
    actions::{kubeadm::Join, run::CopyFile},
    formats::yaml,
    inspect::Component,
    remote::{
        op::{JoinPhase, Owner},
        processes::Program,
    },
};

pub mod endpoint;
pub mod files;
pub mod kubelet;
pub mod member;
pub mod ready;

const CONFIG_MAP: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";

/// kubeadm's settings of the whole cluster.
pub struct Settings {
    api_version: String,
    /// Address of the API for all nodes.
    endpoint: Option<String>,
}

impl Ctx {
    /// `None` if kubeadm did not create this cluster.
    async fn kubeadm_settings(&self) -> Result<Option<Settings>> {
        let (_, api) = self.kube().await?;
        let Some(found) = api.find(CONFIG_MAP).await? else { return Ok(None) };
        let text = found["data"]["ClusterConfiguration"].as_str().unwrap_or_default();
        let Ok(settings) = yaml::parse::<Value>(text) else { return Ok(None) };
        let value = |key: &str| settings[key].as_str().filter(|v| !v.is_empty()).map(str::to_owned);
        let endpoint = value("controlPlaneEndpoint");
        Ok(value("apiVersion").map(|api_version| Settings { api_version, endpoint }))
    }

    /// Adds an action that runs these phases on a new master.
    async fn kubeadm_join(&self, node: &Node, phases: &[JoinPhase], plan: &mut Plan) -> Result<()> {
        let Some(settings) = self.kubeadm_settings().await? else {
            return fail(trs!("ConfigMap kubeadm-config is missing or unreadable; restore it, then run again"));
        };
        let source = &self.source().name;
        let kubeconfig = self.cluster.backup_dir.join(&self.stamp).join("join/admin.conf");
        let theirs = self.stat_one(source, &self.cluster.kube.admin_conf).await?;
        let config = join_configuration(self, node, &settings, &kubeconfig).await?;
        plan.add(Join {
            host: node.name.clone(),
            phases: phases.to_vec(),
            config,
            kubeconfig: CopyFile {
                to_path: kubeconfig,
                secret: true,
                mode: 0o600,
                owner: Owner::root(),
                backup: None,
                ..self.copy(&files::ABOUT, source, &theirs, &node.name)
            },
        });
        Ok(())
    }

    /// kubelet on the source master.
    fn source_kubelet(&self) -> Option<&Component> {
        let source = self.observed.host(&self.source().name)?;
        source.components.iter().find(|c| c.program == Program::Kubelet)
    }
}

/// Text of the configuration for `kubeadm join`. A kubeconfig with credentials takes the place of a token.
async fn join_configuration(cx: &Ctx, node: &Node, settings: &Settings, kubeconfig: &Path) -> Result<String> {
    let mut registration = json!({ "name": cx.cluster.node_name(node) });
    if let Some(kubelet) = cx.source_kubelet() {
        if kubelet.flags.contains_key("node-ip") {
            let address = node.address.to_string();
            // Since v1beta4, the same flag can be there several times.
            let is_map = ["v1beta1", "v1beta2", "v1beta3"].iter().any(|old| settings.api_version.ends_with(old));
            registration["kubeletExtraArgs"] =
                if is_map { json!({ "node-ip": address }) } else { json!([{ "name": "node-ip", "value": address }]) };
        }
        if let Some(socket) = runtime_socket(cx, kubelet).await? {
            registration["criSocket"] = socket.into();
        }
    }
    let config = json!({
        "apiVersion": settings.api_version,
        "kind": "JoinConfiguration",
        "controlPlane": { "localAPIEndpoint": {
            "advertiseAddress": node.address.to_string(),
            "bindPort": cx.cluster.kube.api_port,
        } },
        "discovery": { "file": { "kubeConfigPath": kubeconfig } },
        "nodeRegistration": registration,
    });
    serde_yaml::to_string(&config).map_err(|e| ActionError::NotVerified(e.to_string()))
}

/// Socket of the container runtime on the source master, from kubelet's flag or configuration file.
async fn runtime_socket(cx: &Ctx, kubelet: &Component) -> Result<Option<String>> {
    if let Some(socket) = kubelet.flags.get("container-runtime-endpoint") {
        return Ok(Some(socket.clone()));
    }
    let Some(path) = kubelet.file("config") else { return Ok(None) };
    let text = cx.read_text(&cx.source().name, &path).await?.unwrap_or_default();
    let config = yaml::parse::<Value>(&text).unwrap_or_default();
    Ok(config["containerRuntimeEndpoint"].as_str().filter(|socket| !socket.is_empty()).map(str::to_owned))
}
