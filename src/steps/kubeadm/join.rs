//! Plans phases of `kubeadm join` on a new master.

use serde_json::json;

use super::{endpoint::same_address::bypassing_kubeconfig, files};
use crate::{
    actions::{Action, bootstrap::Quoting, copy::CopyFile, kubeadm::Join},
    inspect::kubeadm::{KubeletSettings, Settings},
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
/// Removes the files of a phase that was interrupted. It comes last in an undo: a host that does not answer must not
/// keep its member or its node.
pub(super) fn undo_join(cx: &Ctx, node: &Node, plan: &mut Plan) {
    plan.undo_run(&node.name, Do::RemoveTree { path: cx.join_dir() });
}

/// Whether etcd's static pod has started as a member on this new master. Then its files are in use.
pub async fn has_joined(cx: &Ctx, node: &Node) -> Result<bool> {
    Ok(cx.layout(node).etcd.is_pod() && cx.member(&cx.members_at_join().await?, node).is_some_and(Member::started))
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
    let kubeconfig = cx.join_dir().join("admin.conf");
    let theirs = cx.on(source).stat(&cx.layout(source).kube.admin_conf).await?;
    let config = join_configuration(cx, node, &settings, &kubeconfig).await?;
    let join = Join {
        host: node.name.clone(),
        phases: phases.to_vec(),
        config,
        bypass: bypassing_kubeconfig(cx).await?,
        kubeconfig: CopyFile {
            to_path: kubeconfig,
            secret: true,
            mode: 0o600,
            owner: Owner::root(),
            backup: None,
            ..cx.copy(&files::ABOUT, source, &theirs, &node.name)
        },
    };
    if phases.contains(&JoinPhase::StartKubelet) {
        add_quoting(cx, node, Program::Kubelet, join, plan);
    } else {
        plan.add(join);
    }
    Ok(())
}

/// Adds an action that needs kubelet or the static pod of `program` on a new master.
pub(in crate::steps) fn add_quoting(
    cx: &Ctx,
    node: &Node,
    program: Program,
    action: impl Action + 'static,
    plan: &mut Plan,
) {
    plan.add(Quoting { action, host: node.name.clone(), layout: cx.layout(node).clone(), program });
}

/// Settings of kubelet on the source master.
pub(super) async fn source_kubelet(cx: &Ctx) -> Result<KubeletSettings> {
    let source = &cx.source().name;
    Ok(KubeletSettings::read(&cx.remote, source, cx.observed.host(source)).await?)
}

/// Text of the configuration for `kubeadm join`. A kubeconfig with credentials takes the place of a token.
async fn join_configuration(cx: &Ctx, node: &Node, settings: &Settings, kubeconfig: &Path) -> Result<String> {
    let kubelet = source_kubelet(cx).await?;
    let mut registration = json!({ "name": cx.cluster.node_name(node), "criSocket": kubelet.socket });
    let mut flags = cx.observed.parity.new.get(&node.name).map(|new| new.kubelet_flags.clone()).unwrap_or_default();
    if kubelet.has_node_ip {
        flags.entry("node-ip".into()).or_insert_with(|| node.address.to_string());
    }
    if !flags.is_empty() {
        // Since v1beta4, the same flag can be there several times.
        let is_map = ["v1beta1", "v1beta2", "v1beta3"].iter().any(|old| settings.api_version.ends_with(old));
        let list: Vec<_> = flags.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
        registration["kubeletExtraArgs"] = if is_map { json!(flags) } else { json!(list) };
    }
    let config = json!({
        "apiVersion": settings.api_version,
        "kind": "JoinConfiguration",
        "caCertPath": cx.layout(node).kube.pki.join("ca.crt"),
        "controlPlane": { "localAPIEndpoint": {
            "advertiseAddress": node.address.to_string(),
            "bindPort": cx.cluster.ports.api,
        } },
        "discovery": { "file": { "kubeConfigPath": kubeconfig } },
        "nodeRegistration": registration,
    });
    serde_yaml::to_string(&config).map_err(|e| ActionError::NotVerified(e.to_string()))
}
