//! Plans phases of `kubeadm join` on a new master.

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

/// `None` if kubeadm did not create this cluster.
pub(super) async fn kubeadm_settings(cx: &Ctx) -> Result<Option<Settings>> {
    let (_, api) = cx.kube().await?;
    Ok(Settings::read(&api).await?)
}

/// Directory for kubeadm's configuration and the administrator's kubeconfig, while a phase runs.
pub(super) fn join_dir(cx: &Ctx) -> PathBuf {
    cx.backup_dir().join("join")
}

/// Removes the files of a phase that was interrupted. It comes last in an undo: a host that does not answer must not
/// keep its member or its node.
pub(super) fn undo_join(cx: &Ctx, node: &Node, plan: &mut Plan) {
    plan.undo_run(&node.name, Do::RemoveTree { path: join_dir(cx) });
}

/// Whether etcd has started as a member on this new master. Then its files are in use.
pub async fn has_joined(cx: &Ctx, node: &Node) -> Result<bool> {
    Ok(cx.member(&cx.members_at_join().await?, node).is_some_and(Member::started))
}

/// Those of these paths that do not exist. An undo may remove only them.
pub async fn absent(cx: &Ctx, host: &HostName, paths: Vec<PathBuf>) -> Result<Vec<PathBuf>> {
    let states = cx.on(host).stat_all(paths).await?.into_iter();
    Ok(states.filter(|state| state.kind == FileKind::Absent).map(|state| state.path).collect())
}

/// Adds an action that runs these phases on a new master.
pub(super) async fn kubeadm_join(cx: &Ctx, node: &Node, phases: &[JoinPhase], plan: &mut Plan) -> Result<()> {
    let Some(settings) = kubeadm_settings(cx).await? else {
        return fail(trs!("ConfigMap kubeadm-config is missing or unreadable; restore it, then run again"));
    };
    let source = &cx.source().name;
    let kubeconfig = join_dir(cx).join("admin.conf");
    let theirs = cx.on(source).stat(&cx.layout(source).kube.admin_conf).await?;
    let config = join_configuration(cx, node, &settings, &kubeconfig).await?;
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
            ..cx.copy(&files::ABOUT, source, &theirs, &node.name)
        },
    });
    Ok(())
}

/// kubelet on the source master.
fn source_kubelet(cx: &Ctx) -> Option<&Component> {
    let source = cx.observed.host(&cx.source().name)?;
    source.components.running().find(|c| c.program == Program::Kubelet)
}

/// Text of the configuration for `kubeadm join`. A kubeconfig with credentials takes the place of a token.
async fn join_configuration(cx: &Ctx, node: &Node, settings: &Settings, kubeconfig: &Path) -> Result<String> {
    let mut registration = json!({ "name": cx.cluster.node_name(node) });
    if let Some(kubelet) = source_kubelet(cx) {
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
async fn runtime_socket(cx: &Ctx, kubelet: &Component) -> Result<Option<String>> {
    if let Some(socket) = kubelet.flags.get("container-runtime-endpoint") {
        return Ok(Some(socket.clone()));
    }
    let Some(path) = kubelet.file("config") else { return Ok(None) };
    let text = cx.on(&cx.source().name).text(&path).await?.unwrap_or_default();
    let config = yaml::parse::<Value>(&text).unwrap_or_default();
    Ok(config["containerRuntimeEndpoint"].as_str().filter(|socket| !socket.is_empty()).map(str::to_owned))
}
