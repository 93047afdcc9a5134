//! Restarts the pods of kube-proxy that use an old endpoint, or an old address of its name.

use futures::TryStreamExt as _;

use super::is_pending;
use crate::{
    actions::kube::{OldProxy, ProxyPods, RestartProxies},
    inspect::{
        endpoint::{ApiMap, Requests, proxy_has_old_hosts},
        nodes::list_nodes,
        side_by_side,
    },
    remote::kube::{ApiAt, Pod},
    steps::{clients::offline::Offline, prelude::*},
};

pub const ABOUT: About = About::new("kubeadm.kube-proxy", Risk::Disruptive, EtcdNeed::CanLoseOne);

pub struct RestartProxy {
    pub offline: Offline,
    /// The start of a procedure that can change the endpoint, even if the cluster file names none.
    pub may_change_since: Option<jiff::Timestamp>,
}

pub struct Proxies {
    at: ApiAt,
    /// Whether an earlier step sets another endpoint.
    follows: bool,
    /// Those on nodes that are Ready.
    pods: Vec<Checked>,
}

struct Checked {
    proxy: OldProxy,
    is_stale: bool,
    is_answered: bool,
}

/// The seconds that a time can lose by rounding, and by the measurement of a clock.
const ROUNDING: i64 = 5;

/// Whether this procedure sets kube-proxy's endpoint.
fn has_new_endpoint(cx: &Ctx, step: &RestartProxy, all: &ProxyPods) -> bool {
    match step.may_change_since {
        Some(start) => {
            // Any master can have stored the change, so the slowest clock counts.
            let slowest = cx.answering().map(|master| cx.observed.clock_offset(&master.name)).min().unwrap_or(0);
            all.config.changed.is_some_and(|change| change.time + ROUNDING >= start.as_second() + slowest)
        }
        None => cx.cluster.endpoint.is_some(),
    }
}

/// Asks the process. Where that is not possible, a new endpoint needs a pod that is younger than the ConfigMap.
async fn check(cx: &Ctx, step: &RestartProxy, all: &ProxyPods, pod: &Pod) -> Result<Checked> {
    let node = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes).find(|node| node.name == pod.node);
    let host = node.and_then(|node| cx.host_of(node)).map(|host| &host.name);
    let mut requests = Requests::Unknown;
    let mut has_old_hosts = false;
    if let Some((host, endpoint)) = host.zip(all.config.endpoint.as_ref()) {
        requests = Requests::of_proxy(&cx.remote, host, endpoint).await;
        has_old_hosts = endpoint.address().is_none() && proxy_has_old_hosts(&cx.remote, host, &endpoint.host).await?;
    }
    let is_stale = match requests {
        Requests::Elsewhere => true,
        Requests::Unknown | Requests::Unanswered => {
            has_new_endpoint(cx, step, all) && all.is_older(pod, cx.observed.clock_spread(&cx.cluster))
        }
        Requests::Answered => false,
    };
    Ok(Checked {
        proxy: OldProxy { pod: pod.clone(), host: host.filter(|_| requests != Requests::Unknown).cloned() },
        is_stale: is_stale || has_old_hosts,
        is_answered: requests == Requests::Answered,
    })
}

impl StepOn<Cluster> for RestartProxy {
    const ABOUT: &'static About = &ABOUT;
    /// A node that keeps its old kube-proxy must not keep a dead master in the cluster.
    const SKIPPABLE: bool = true;
    type State = Proxies;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Proxies> {
        let (at, api) = cx.kube().await?;
        let Some(mut all) = ProxyPods::read(&api).await?.filter(|all| !all.config.is_local()) else {
            return Ok(Proxies { at, follows: false, pods: Vec::new() });
        };
        let offline = &self.offline.addresses;
        if !offline.is_empty() {
            let mut nodes = list_nodes(&api).await?;
            nodes.retain(|node| offline.iter().any(|address| node.has_address(*address)));
            all.pods.retain(|pod| nodes.iter().all(|node| node.name != pod.node));
        }
        let follows = is_pending(cx, &ApiMap::read_all(&api).await?);
        let checks = all.pods.iter().filter(|_| !follows).map(|pod| check(cx, self, &all, pod));
        let pods = side_by_side(checks).try_collect().await?;
        Ok(Proxies { at, follows, pods })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, Proxies { pods, .. }: &Proxies) -> Probe {
        let nodes = join(pods.iter().filter(|pod| pod.is_stale).map(|pod| &pod.proxy.pod.node));
        if !nodes.is_empty() {
            return Probe::Todo(tr!("kube-proxy still uses an old API address on {nodes}", nodes));
        }
        if pods.is_empty() {
            return Probe::Done(tr!("no kube-proxy pod needs a restart"));
        }
        let answered = pods.iter().filter(|pod| pod.is_answered).count();
        Probe::Done(tr!(
            "{answered} of {all} kube-proxy pods report responses from the endpoint",
            answered,
            all = pods.len()
        ))
    }

    fn follows(&self, _: &Ctx, seen: &Proxies) -> bool {
        seen.follows
    }

    async fn preview(
        &self,
        _: &Ctx,
        cluster: &Cluster,
        Proxies { at, pods, .. }: Proxies,
        plan: &mut Plan,
    ) -> Result<()> {
        plan.add(RestartProxies {
            at,
            limit: cluster.max_unavailable.unwrap_or_default(),
            old: pods.into_iter().filter(|pod| pod.is_stale).map(|pod| pod.proxy).collect(),
        });
        plan.view.unavailable = Some(trs!("Service changes reach each node a few seconds late").into());
        Ok(())
    }
}
