//! Restarts Calico's pods, so that they use the new Secret and ConfigMap.

use crate::{
    actions::kube::{Pods, RollPods, stale_pods},
    inspect::HostSeen,
    remote::kube::{ApiAt, KubeLook, Pod},
    steps::{clients::offline::Offline, prelude::*},
};

pub const ABOUT: About = About::new("calico.pods", Risk::Disruptive, EtcdNeed::CanLoseOne);

/// Time limit for one pod to become Ready.
const POD: Duration = Duration::from_mins(3);

pub struct RestartPods {
    pub list: MasterList,
    pub offline: Offline,
}

/// Unless the masters change, the pods restart for a renewed certificate. The old one can be why they are not Ready.
fn repairs(cx: &Ctx) -> bool {
    cx.cluster.masters.add.is_empty() && cx.cluster.masters.remove.is_empty()
}

/// Note about pods that could not be checked on their hosts.
fn describe_unseen(pods: &Pods) -> Option<String> {
    (!pods.unseen.is_empty())
        .then(|| tr!("{unseen}: no access to the host, so only pod age was checked", unseen = listed(&pods.unseen)))
}

pub struct CalicoPods {
    at: ApiAt,
    api: KubeLook,
    /// `None` if there is no Calico that stores its data in etcd.
    pods: Option<Pods>,
}

impl StepOn<Cluster> for RestartPods {
    const ABOUT: &'static About = &ABOUT;
    /// Its action finds the pods with old settings when it runs.
    const HAS_FIXED_PLAN: bool = true;
    type State = CalicoPods;

    fn relies_on(&self) -> &[Node] {
        &self.list.serving
    }

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let (at, api) = cx.kube().await?;
        let spread = cx.observed.clock_spread(&cx.cluster);
        let pods =
            stale_pods(&cx.remote, &api, &cx.calico(), &cx.node_hosts(), &self.offline.addresses, spread).await?;
        Ok(CalicoPods { at, api, pods })
    }

    fn follows(&self, _: &Ctx, CalicoPods { pods, .. }: &Self::State) -> bool {
        pods.is_some()
    }

    fn probe(&self, _: &Ctx, _: &Cluster, CalicoPods { pods, .. }: &Self::State) -> Probe {
        let Some(pods) = pods else { return Probe::Done(crate::lang::words(super::endpoints::NONE).into()) };
        let all = pods.stale.len() + pods.fresh.len();
        if !pods.stale.is_empty() {
            return Probe::Todo(tr!("{stale} of {all} pods still use the old settings", stale = pods.stale.len(), all));
        }
        let late = pods.fresh.iter().filter(|p| !p.ready).count();
        if late > 0 {
            return Probe::Todo(tr!("{late} of {all} pods are not Ready yet", late, all));
        }
        let remark = describe_unseen(pods).map(|unseen| format!(" ({unseen})")).unwrap_or_default();
        Probe::Done(tr!("all {fresh} pods use the endpoints in the ConfigMap{remark}", fresh = all, remark))
    }

    async fn preview(
        &self,
        cx: &Ctx,
        _: &Cluster,
        CalicoPods { at, pods, .. }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let pods = pods.unwrap_or_default();
        let limit = cx.cluster.max_unavailable.unwrap_or_default();
        // Before the earlier steps have run, no pod may be out of date yet. Then the usual time is the better estimate.
        if !pods.stale.is_empty() {
            plan.view.expected = Duration::from_secs(5 * pods.batches(limit).len() as u64);
        }
        plan.view.unavailable = Some(tr!(
            "Calico on at most {limit} of the nodes at a time: running pods keep their network, new pods there wait",
            limit
        ));
        plan.view.notes.extend(describe_unseen(&pods));
        plan.add(RollPods {
            at,
            calico: cx.calico(),
            hosts: cx.node_hosts(),
            off: self.offline.addresses.clone(),
            repairs: repairs(cx),
            limit,
            deadline: POD,
        });
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let CalicoPods { pods, .. } = self.read(cx, cluster).await?;
        // If no pod needs a restart, the step only waits.
        let Some(pods) = pods.filter(|p| !p.stale.is_empty()) else { return Ok(Vec::new()) };
        // These do not block: pods of new masters, and pods that are terminating or starting after an interrupted run.
        // The step waits for them before it restarts another pod.
        let new: Vec<_> = self.list.new.iter().map(|n| cx.cluster.node_name(n)).collect();
        // Any master can have dated a pod, so the slowest clock counts.
        let now =
            cx.answering().filter_map(|master| cx.observed.host(&master.name)).map(HostSeen::now).min().unwrap_or(0);
        let patience = i64::try_from(POD.as_secs()).unwrap_or(i64::MAX);
        let coming = |p: &Pod| p.ending || now.saturating_sub(p.created) < patience;
        let stale = if repairs(cx) { &[] } else { pods.stale.as_slice() };
        let broken = stale.iter().chain(&pods.fresh).filter(|p| !p.ready && !new.contains(&p.node) && !coming(p));
        let finding = |pod: &Pod| {
            Finding::block(
                None,
                tr!("{name} on {node} is not Ready ({state})", name = pod.name, node = pod.node, state = pod.state),
                trs!("restarting more pods now would affect the network on more nodes"),
                tr!(
                    "check it with `kubectl -n {namespace} describe pod {name}`, fix it, then run again",
                    namespace = cx.cluster.usual_layout().kube.calico.namespace,
                    name = pod.name
                ),
            )
        };
        Ok(broken.map(finding).collect())
    }

    async fn verify(
        &self,
        cx: &Ctx,
        _: &Cluster,
        CalicoPods { api, pods, .. }: Self::State,
        _: String,
    ) -> Result<Vec<String>> {
        let pods = pods.unwrap_or_default();
        let calico = &cx.cluster.usual_layout().kube.calico;
        let set = api.daemon_set(&calico.namespace, &calico.daemonset).await?;
        let (desired, ready) = set.map(|s| (s.desired, s.ready)).unwrap_or_default();
        let here = pods.fresh.iter().filter(|p| p.ready).count() as u64;
        if here < desired.saturating_sub(pods.off.len() as u64) {
            return fail(tr!(
                "only {here} of {desired} pods are Ready; check the others with `kubectl describe pod`",
                here,
                desired
            ));
        }
        Ok(vec![tr!(
            "{here} of {desired} pods are Ready and use the endpoints in the ConfigMap (the DaemonSet reports {ready})",
            here,
            desired,
            ready
        )])
    }

    fn remarks(&self, _: &Ctx, CalicoPods { pods, .. }: &Self::State) -> Vec<Remark> {
        let unseen = pods.as_ref().and_then(describe_unseen);
        Vec::from_iter(unseen.map(|unseen| Remark::NotTested(tr!("Calico's settings on {unseen}", unseen))))
    }
}
