//! Starts kubelet on a new master, which registers its node.

use super::{
    join::{absent, has_joined, kubeadm_join, undo_join},
    role,
};
use crate::{
    actions::{bootstrap::KubeletStarted, conditions::SETTLES, kube::KubeUndo},
    remote::{
        UnitState,
        op::{JoinPhase, UnitVerb},
    },
    steps::{host::inputs, prelude::*},
};

pub const ABOUT: About = About::new("kubeadm.kubelet", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Files that kubeadm and kubelet write.
const FILES: [&str; 6] = [
    "config.yaml",
    "instance-config.yaml",
    "kubeadm-flags.env",
    "pki/kubelet.crt",
    "pki/kubelet.key",
    "pki/kubelet-client-current.pem",
];
const DIR: &str = "/var/lib/kubelet";

pub struct Kubelet;

/// Before 1.33, kubeadm's phase ends when the node is registered, so it needs its taint at once. Later versions only start
/// kubelet, which then waits for the apiserver on its own host.
async fn plan_join(cx: &Ctx, node: &Node, kubeconfig: PathBuf, plan: &mut Plan) -> Result<()> {
    kubeadm_join(cx, node, &[JoinPhase::StartKubelet], plan).await?;
    let started = KubeletStarted { host: node.name.clone(), unit: cx.layout(node).kube.kubelet_unit(), kubeconfig };
    plan.wait(started, SETTLES);
    let (at, api) = cx.kube().await?;
    plan.add(role::read(cx, node, &at, &api).await?);
    Ok(())
}

/// Adds the undo of kubeadm's phase: it removes the node and the files, unless they exist already.
async fn plan_undo(cx: &Ctx, node: &Node, plan: &mut Plan) -> Result<()> {
    let host = &node.name;
    let kube = &cx.layout(node).kube;
    let name = cx.cluster.node_name(node);
    plan.undo_run(host, cx.kubelet(host).stop_op());
    plan.undo(UndoAction::Kube(KubeUndo::StopPods { host: host.to_string() }));
    let (at, api) = cx.kube().await?;
    // The node of a master that this one replaces is gone when this step runs.
    let replaces = cx.cluster.masters.remove.iter().any(|old| cx.cluster.node_name(old) == name);
    if replaces || api.node(&name).await?.is_none() {
        plan.undo(UndoAction::Kube(KubeUndo::DeleteNode { at, node: name }));
    }
    let configs = ["kubelet.conf", "bootstrap-kubelet.conf"].map(|name| kube.dir.join(name));
    let own = FILES.map(|name| Path::new(DIR).join(name));
    let paths = absent(cx, host, configs.into_iter().chain(own).collect()).await?;
    if !paths.is_empty() {
        plan.undo_run(host, Do::RemoveFiles { paths });
    }
    for path in absent(cx, host, vec![Path::new(DIR).join("pki")]).await? {
        plan.undo_run(host, Do::RemoveTree { path });
    }
    // Again, because kubelet can have restarted etcd during the undo of the member.
    if cx.layout(node).etcd.is_pod()
        && !absent(cx, host, vec![cx.layout(node).etcd.data.join("member")]).await?.is_empty()
    {
        plan.undo_run(host, cx.move_etcd_data(node));
    }
    Ok(())
}

pub struct KubeletState {
    unit: UnitState,
    /// kubelet's kubeconfig.
    config: FileState,
}

impl StepOn<Node> for Kubelet {
    const ABOUT: &'static About = &ABOUT;
    type State = KubeletState;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let kube = &cx.layout(node).kube;
        let host = &node.name;
        let unit = kube.kubelet_unit();
        let config = kube.dir.join("kubelet.conf");
        let (unit, config) = tokio::try_join!(cx.on(host).unit(&unit), cx.on(host).stat(&config))?;
        Ok(KubeletState { unit, config })
    }

    fn probe(&self, _: &Ctx, _: &Node, KubeletState { unit, config }: &Self::State) -> Probe {
        if config.kind != FileKind::File {
            return Probe::Todo(tr!("{path} is missing", path = config.path.display()));
        }
        if unit.active != "active" || !unit.boots() {
            return Probe::Todo(trs!("kubelet is not running, or is not enabled at boot").into());
        }
        Probe::Done(trs!("kubelet is running").into())
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        inputs::check_all(cx, node).await
    }

    async fn preview(
        &self,
        cx: &Ctx,
        node: &Node,
        KubeletState { unit, config }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let host = &node.name;
        let runs = unit.active == "active";
        let systemctl = |verb| Do::Systemctl { verb, unit: cx.layout(node).kube.kubelet_unit() };
        if !unit.boots() {
            plan.run(host, systemctl(UnitVerb::Enable));
        }
        if unit.restarts > 0 {
            // Without a configuration, kubelet ends at once, and systemd has started it again and again.
            plan.run(host, systemctl(UnitVerb::ResetFailed));
        }
        let has_joined = has_joined(cx, node).await?;
        // kubeadm refuses a node that is Ready.
        let is_node = config.kind == FileKind::File && (runs || has_joined);
        if !is_node {
            plan_join(cx, node, config.path, plan).await?;
        } else if !runs {
            plan.start(&cx.kubelet(host));
        }
        // A member's etcd needs its kubelet, so that has no undo.
        if is_node && !has_joined {
            // Its pods, its node and its files were in use before this step.
            if !runs {
                plan.undo_run(host, systemctl(UnitVerb::Stop));
            }
            if !unit.boots() {
                plan.undo_run(host, systemctl(UnitVerb::Disable));
            }
        } else if !has_joined {
            plan_undo(cx, node, plan).await?;
        }
        undo_join(cx, node, plan);
        Ok(())
    }
}
