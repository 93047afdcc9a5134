//! Starts kubelet on a new master, which registers its node.

use super::JoinPhase;
use crate::{actions::kube::KubeUndo, inspect::UnitState, remote::op::UnitVerb, steps::prelude::*};

pub const ABOUT: About = About::new("kubeadm.kubelet", Phase::Start, Risk::Reversible);

/// Files that kubeadm and kubelet write.
const FILES: [&str; 3] = ["config.yaml", "instance-config.yaml", "kubeadm-flags.env"];
const DIR: &str = "/var/lib/kubelet";

pub struct Kubelet;

impl HostStep for Kubelet {
    const ABOUT: &'static About = &ABOUT;
    /// kubelet's unit, and its kubeconfig.
    type Seen = (UnitState, FileState);

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::Seen> {
        let kube = &cx.cluster.kube;
        let (host, unit, config) = (&node.name, kube.kubelet_unit(), kube.dir.join("kubelet.conf"));
        tokio::try_join!(cx.unit(host, &unit), cx.stat_one(host, &config))
    }

    fn probe(&self, _: &Ctx, _: &Node, (unit, config): &Self::Seen) -> Probe {
        if config.kind != FileKind::File {
            return Probe::Todo(tr!("{path} is missing", path = config.path.display()));
        }
        if unit.active != "active" || !unit.boots() {
            return Probe::Todo(trs!("kubelet does not run, or does not start at boot").into());
        }
        Probe::Done(trs!("kubelet runs").into())
    }

    async fn preview(&self, cx: &Ctx, node: &Node, (unit, _): Self::Seen, plan: &mut Plan) -> Result<()> {
        let (host, kube) = (&node.name, &cx.cluster.kube);
        let name = kube.kubelet_unit();
        if !unit.boots() {
            plan.run(host, Do::Systemctl { verb: UnitVerb::Enable, unit: name.clone() });
        }
        if unit.restarts > 0 {
            // Without a configuration, kubelet ends at once, and systemd has started it again and again.
            plan.run(host, Do::Systemctl { verb: UnitVerb::ResetFailed, unit: name.clone() });
        }
        cx.kubeadm_join(node, &[JoinPhase::StartKubelet], plan).await?;
        let (at, _) = cx.kube().await?;
        plan.undo_run(host, Do::StopUnit { unit: name });
        plan.undo(UndoAction::Kube(KubeUndo::StopPods { host: host.to_string() }));
        plan.undo(UndoAction::Kube(KubeUndo::DeleteNode { at, node: cx.cluster.node_name(node) }));
        let configs = ["kubelet.conf", "bootstrap-kubelet.conf"].map(|name| kube.dir.join(name));
        let own = FILES.map(|name| Path::new(DIR).join(name));
        plan.undo_run(host, Do::RemoveFiles { paths: configs.into_iter().chain(own).collect() });
        plan.undo_run(host, Do::RemoveTree { path: Path::new(DIR).join("pki") });
        // Again, because kubelet can have restarted etcd during the undo of the member.
        plan.undo_run(host, Do::RemoveTree { path: cx.cluster.etcd.data.join("member") });
        Ok(())
    }
}
