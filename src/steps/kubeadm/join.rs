//! Runs phases of `kubeadm join` on a new master.

use serde_json::{Value, json};

use super::files;
use crate::{
    actions::{copy::CopyFile, kubeadm::Join},
    formats::yaml,
    inspect::{Component, kubeadm::Settings},
    remote::{
        etcd::Member,
        op::{JoinPhase, Owner},
        script::processes::Program,
    },
    steps::prelude::*,
};

impl Ctx {
    /// `None` if kubeadm did not create this cluster.
    pub async fn kubeadm_settings(&self) -> Result<Option<Settings>> {
        let (_, api) = self.kube().await?;
        Ok(Settings::read(&api).await?)
    }

    /// Directory for kubeadm's configuration and the administrator's kubeconfig, while a phase runs.
    pub fn join_dir(&self) -> PathBuf {
        self.cluster.backup_dir.join(&self.backup_name).join("join")
    }

    /// Removes the files of a phase that was interrupted. It comes last in an undo: a host that does not answer must not
    /// keep its member or its node.
    pub fn undo_join(&self, node: &Node, plan: &mut Plan) {
        plan.undo_run(&node.name, Do::RemoveTree { path: self.join_dir() });
    }

    /// Whether etcd has started as a member on this new master. Then its files are in use.
    pub async fn has_joined(&self, node: &Node) -> Result<bool> {
        Ok(self.member(&self.members_at_join().await?, node).is_some_and(Member::started))
    }

    /// Those of these paths that do not exist. An undo may remove only them.
    pub async fn absent(&self, host: &HostName, paths: Vec<PathBuf>) -> Result<Vec<PathBuf>> {
        let states = self.on(host).stat_all(paths).await?.into_iter();
        Ok(states.filter(|state| state.kind == FileKind::Absent).map(|state| state.path).collect())
    }

    /// Adds an action that runs these phases on a new master.
    pub async fn kubeadm_join(&self, node: &Node, phases: &[JoinPhase], plan: &mut Plan) -> Result<()> {
        let Some(settings) = self.kubeadm_settings().await? else {
            return fail(trs!("ConfigMap kubeadm-config is missing or unreadable; restore it, then run again"));
        };
        let source = &self.source().name;
        let kubeconfig = self.join_dir().join("admin.conf");
        let theirs = self.on(source).stat(&self.layout(source).kube.admin_conf).await?;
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
    pub fn source_kubelet(&self) -> Option<&Component> {
        let source = self.observed.host(&self.source().name)?;
        source.components.running().find(|c| c.program == Program::Kubelet)
    }
}

/// Text of the configuration for `kubeadm join`. A kubeconfig with credentials takes the place of a token.
pub async fn join_configuration(cx: &Ctx, node: &Node, settings: &Settings, kubeconfig: &Path) -> Result<String> {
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
            "bindPort": cx.cluster.ports.api,
        } },
        "discovery": { "file": { "kubeConfigPath": kubeconfig } },
        "nodeRegistration": registration,
    });
    serde_yaml::to_string(&config).map_err(|e| ActionError::NotVerified(e.to_string()))
}

/// Socket of the container runtime on the source master, from kubelet's flag or configuration file.
pub async fn runtime_socket(cx: &Ctx, kubelet: &Component) -> Result<Option<String>> {
    if let Some(socket) = kubelet.flags.get("container-runtime-endpoint") {
        return Ok(Some(socket.clone()));
    }
    let Some(path) = kubelet.file("config") else { return Ok(None) };
    let text = cx.on(&cx.source().name).text(&path).await?.unwrap_or_default();
    let config = yaml::parse::<Value>(&text).unwrap_or_default();
    Ok(config["containerRuntimeEndpoint"].as_str().filter(|socket| !socket.is_empty()).map(str::to_owned))
}
