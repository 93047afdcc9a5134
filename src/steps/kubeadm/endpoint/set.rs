//! Sets `controlPlaneEndpoint`: first in the apiservers' certificates, then in everything that names the API. kubeadm's own
//! settings come last, so they show that all is done.

use super::{
    certificates::plan_certificates,
    files::{Move, NodeFiles, rollout},
    leftovers::{advice_for, nodes_without_login, other_objects},
    maps::Maps,
    nodes::{count_ready, test_from},
    same_address::returning,
};
use crate::{
    actions::kube::KubeUndo,
    cluster::ApiEndpoint,
    inspect::endpoint::{ApiMap, MapSeen, SingleEndpoint, reach_from},
    steps::{prelude::*, rollout::Progress},
};

pub const ABOUT: About = About::new("kubeadm.endpoint", Risk::Disruptive, EtcdNeed::CanLoseOne);

/// The ConfigMaps that are no leftovers.
const CHANGED: [ApiMap; 2] = [ApiMap::SETTINGS, ApiMap::PROXY];

pub struct SetEndpoint(pub ApiEndpoint);

pub struct Configured {
    /// The ConfigMaps with another endpoint. `None` if kubeadm's own is missing.
    maps: Option<Vec<MapSeen>>,
    nodes: Vec<NodeFiles>,
    /// The hosts that have another endpoint, in a file or in a process.
    unfinished: Vec<HostName>,
}

/// Whether the endpoint of the cluster file is not set yet.
pub fn is_pending(cx: &Ctx, maps: &[MapSeen]) -> bool {
    let settings = ApiMap::SETTINGS.among(maps);
    cx.cluster.endpoint.as_ref().zip(settings).is_some_and(|(wanted, settings)| !settings.names(wanted))
}

/// The hosts with a login, masters first. One that leaves needs its kubelet until it is drained.
fn hosts(cx: &Ctx) -> Vec<&Node> {
    let all = cx.with_new().chain(cx.living()).chain(&cx.cluster.workers);
    all.filter(|node| cx.observed.host(&node.name).is_some()).collect()
}

impl SetEndpoint {
    fn change(&self, maps: &[MapSeen]) -> Move<'_> {
        Move { to: &self.0, old: maps.iter().filter_map(|seen| seen.endpoint.clone()).collect() }
    }

    async fn plan_clients(
        &self,
        cx: &Ctx,
        maps: &Maps<'_>,
        stale: &[MapSeen],
        mut nodes: Vec<NodeFiles>,
        plan: &mut Plan,
    ) -> Result<()> {
        let endpoint = &self.0;
        let change = self.change(stale);
        let is_outage = SingleEndpoint::lost(&cx.cluster, &cx.observed).is_some_and(|lost| !lost.answers);
        // An undo replaces kube-proxy while the kubelets still have the API. The old endpoint of an outage would not help it.
        if ApiMap::PROXY.among(stale).is_some() && !is_outage {
            plan.undo(UndoAction::Kube(KubeUndo::RestartProxies { at: maps.at.clone() }));
        }
        plan.add(test_from(cx, endpoint, &hosts(cx)));
        // When the first node is Ready again, Kubernetes begins to count the time until it evicts the pods of the others.
        let batches = if is_outage { cx.cluster.batches_in_outage() } else { cx.cluster.worker_batches() };
        let left = change.add_copies(cx, &mut nodes).await?;
        Progress::read(cx, &ABOUT, rollout(&nodes)).await?.plan(cx, &ABOUT, batches, plan).await?;
        plan.view.notes.extend(left);
        for seen in [ApiMap::INFO, ApiMap::PROXY].into_iter().filter_map(|map| map.among(stale)) {
            maps.set(seen, endpoint, plan).await?;
        }
        if is_outage {
            plan.view.unavailable = None;
        }
        plan.view.notes.extend(other_objects(&maps.api, &change.old, &CHANGED).await);
        plan.view.notes.extend(advice_for(&nodes_without_login(cx, &maps.api, endpoint).await?, endpoint));
        plan.note(trs!("kubeconfigs on other machines, such as yours, keep the old endpoint"));
        Ok(())
    }
}

impl StepOn<Cluster> for SetEndpoint {
    const ABOUT: &'static About = &ABOUT;
    type State = Configured;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Configured> {
        let mut maps = ApiMap::read_all(&cx.kube().await?.1).await?;
        if ApiMap::SETTINGS.among(&maps).is_none() {
            return Ok(Configured { maps: None, nodes: Vec::new(), unfinished: Vec::new() });
        }
        maps.retain(|seen| !seen.names(&self.0) && !seen.is_local());
        if returning(cx).is_some() {
            // Until then, cluster-info and the new masters name another master on purpose.
            maps.retain(|seen| seen.map == ApiMap::SETTINGS);
            return Ok(Configured { maps: Some(maps), nodes: Vec::new(), unfinished: Vec::new() });
        }
        let nodes = self.change(&maps).read(cx, &hosts(cx)).await?;
        let unfinished = Progress::read(cx, &ABOUT, rollout(&nodes)).await?.hosts().cloned().collect();
        Ok(Configured { maps: Some(maps), nodes, unfinished })
    }

    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        self.blockers_now(cx, cluster).await
    }

    /// Later steps read the files and ConfigMaps that it changes.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Configured) -> Probe {
        let Some(maps) = &seen.maps else {
            return Probe::Blocked(vec![Finding::block(
                None,
                trs!("this cluster has no kubeadm-config ConfigMap"),
                trs!("banister can only set an endpoint in a kubeadm cluster."),
                trs!("Remove `endpoint` from the cluster file."),
            )]);
        };
        let nodes = seen.unfinished.iter().map(HostName::as_str);
        let stale = join(maps.iter().map(|seen| seen.map.name).chain(nodes));
        if stale.is_empty() {
            return Probe::Done(format!("controlPlaneEndpoint: {}", self.0));
        }
        Probe::Todo(tr!("not using the endpoint {endpoint} yet: {stale}", endpoint = self.0, stale))
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        if returning(cx).is_some() {
            return Ok(Vec::new());
        }
        let ca = cx.on(&cx.source().name).need_bytes(&cx.layout(cx.source()).kube.ca()).await?;
        let reached = reach_from(&cx.remote, &hosts(cx), &cx.client().await?, &ca, &self.0).await;
        let blocker = |host: &HostName| {
            Finding::block(
                Some(host),
                tr!("from {host}, {endpoint} does not reach any apiserver of this cluster", host, endpoint = self.0),
                trs!("this node would lose API access"),
                trs!("set up the DNS name, virtual IP or load balancer first, then run again"),
            )
        };
        Ok(reached.iter().filter(|one| one.addresses.is_empty()).map(|one| blocker(&one.from)).collect())
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Configured, plan: &mut Plan) -> Result<()> {
        let stale = seen.maps.unwrap_or_default();
        let maps = Maps::open(cx, &ABOUT).await?;
        for seen in &stale {
            plan.undo(maps.restore(seen.map));
        }
        plan_certificates(cx, &ABOUT, &self.0, plan).await?;
        if returning(cx).is_none() {
            self.plan_clients(cx, &maps, &stale, seen.nodes, plan).await?;
        }
        if let Some(settings) = ApiMap::SETTINGS.among(&stale) {
            maps.set(settings, &self.0, plan).await?;
        }
        Ok(())
    }

    async fn remarks_after_change(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Remark>> {
        let (_, api) = cx.kube().await?;
        let mut remarks = vec![count_ready(cx, &api).await?];
        if returning(cx).is_none() {
            let mut old: Vec<_> =
                cx.observed.endpoints.all_maps().iter().filter_map(|seen| seen.endpoint.clone()).collect();
            old.retain(|one| one.host != self.0.host);
            remarks.extend(other_objects(&api, &old, &CHANGED).await.into_iter().map(Remark::Task));
            remarks.extend(advice_for(&nodes_without_login(cx, &api, &self.0).await?, &self.0).map(Remark::Task));
        }
        Ok(remarks)
    }
}
