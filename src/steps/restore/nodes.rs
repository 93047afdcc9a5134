//! Makes the restored Nodes describe the masters that exist now.

use std::sync::Arc;

use super::{parts::has_api, roles::find_unregistered};
use crate::{
    actions::{
        kube::DeleteNode,
        restore::{RegisterEarly, RegisterMaster},
    },
    inspect::{
        leases::{Lease, OF_NODES},
        restore::{NodesByName, Recovery, nodes_by_name},
    },
    remote::{
        clean,
        kube::{self, ApiAt, KubeLook},
    },
    steps::{
        kubeadm::{kubelet_access::KubeletAccess, status::NewStatus},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("restore.nodes", Risk::Disruptive, EtcdNeed::NotNeeded);

/// Earlier versions had this step for a rebuilt master, so their run logs can name it.
pub const REBUILT_ROLE: About = About::new("rebuild.role", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct UpdateNodes(pub Arc<Recovery>);

pub struct Outdated {
    at: ApiAt,
    unregistered: Vec<RegisterMaster>,
    obsolete: Vec<kube::Node>,
    /// kubeadm's list of masters, if it has to change.
    status: Option<NewStatus>,
    access: Option<KubeletAccess>,
}

/// The action that registers the missing masters before the scheduler starts. It is empty until the API runs.
pub(super) async fn register_early(cx: &Ctx, recovery: &Recovery) -> Result<RegisterEarly> {
    if !has_api(cx, recovery).await? {
        return Ok(RegisterEarly(Vec::new()));
    }
    let at = cx.api_at(&recovery.first().node);
    let api = KubeLook::open(&cx.remote, &at).await?;
    find_unregistered(cx, recovery, &at, &api, &nodes_by_name(&api).await?).await.map(RegisterEarly)
}

/// The Nodes of masters that no longer exist. A Node whose kubelet has reported since the restore is in use.
pub(super) async fn find_obsolete(
    cx: &Ctx,
    recovery: &Recovery,
    api: &KubeLook,
    nodes: &NodesByName,
) -> Result<Vec<kube::Node>> {
    let mut obsolete: Vec<_> = nodes
        .values()
        .filter(|node| recovery.obsolete_nodes().include(&cx.cluster, &cx.observed, node))
        .cloned()
        .collect();
    if obsolete.is_empty() {
        return Ok(obsolete);
    }
    let names: Vec<_> = obsolete.iter().map(|node| node.name.clone()).collect();
    for lease in Lease::list(api, OF_NODES, &names).await? {
        obsolete.retain(|node| node.name != lease.name || !lease.is_newer_than(recovery.record.revision));
    }
    Ok(obsolete)
}

impl StepOn<Cluster> for UpdateNodes {
    const ABOUT: &'static About = &ABOUT;
    const SKIPPABLE: bool = true;
    type State = Outdated;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<Outdated> {
        let (at, api) = cx.kube().await?;
        let nodes = nodes_by_name(&api).await?;
        let unregistered = find_unregistered(cx, &self.0, &at, &api, &nodes).await?;
        let obsolete = find_obsolete(cx, &self.0, &api, &nodes).await?;
        let status = match cluster.installed() {
            Installed::Kubeadm => NewStatus::after_restore(cx, &api, &self.0).await?,
            Installed::Copies => None,
        };
        let masters: Vec<_> = self.0.survivors.iter().filter(|one| one.has_apiserver()).map(|one| &one.node).collect();
        let access = KubeletAccess::read(cx, &masters, &at, &api).await?;
        Ok(Outdated { at, unregistered, obsolete, status, access })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Outdated) -> Probe {
        let unregistered = seen.unregistered.iter().map(|master| &master.role.mark.node);
        let nodes = unregistered.chain(seen.obsolete.iter().map(|node| &node.name)).map(|name| format!("node/{name}"));
        let objects = clean::line(&join(nodes.chain(seen.status.iter().map(|_| "kubeadm-config".to_owned()))));
        if objects.is_empty() && seen.access.is_some() {
            return KubeletAccess::todo();
        }
        if objects.is_empty() {
            return Probe::Done(tr!("the Nodes match the current masters"));
        }
        Probe::Todo(tr!("these objects do not match the current masters: {objects}", objects))
    }

    /// The plans of later steps name the pods on these Nodes.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, seen: Outdated, plan: &mut Plan) -> Result<()> {
        // The old Nodes go last, because the new ones get their labels and taints.
        for master in seen.unregistered {
            plan.add(master);
        }
        if let Some(status) = &seen.status {
            status.write_without_undo(&seen.at, plan);
        }
        for node in seen.obsolete {
            plan.add(DeleteNode { at: seen.at.clone(), node: node.name });
        }
        if let Some(access) = seen.access {
            access.plan(plan);
        }
        Ok(())
    }
}
