//! How many masters the cluster can lose, on the whole path from the nodes through the API endpoint to etcd.

use std::{collections::BTreeSet, net::IpAddr};

use super::balancer;
use crate::{actions::balancer::Behind, cluster::tolerated, steps::prelude::*};

/// The masters that the nodes reach. `None` if each node has a way to all of them, which other checks verify.
async fn read_behind(cx: &Ctx) -> Option<Behind> {
    let endpoint = balancer::endpoint(cx);
    if !endpoint.from.is_empty() {
        return Some(endpoint.behind(&cx.remote).await.unwrap_or_default());
    }
    // The kubeconfigs have changed since the preflight check.
    if cx.cluster.endpoint.is_some() {
        return None;
    }
    let is_master = |address: &IpAddr| cx.cluster.masters.target().any(|master| master.address == *address);
    let apis = cx.cluster.workers.iter().filter_map(|worker| cx.observed.host(&worker.name)?.api.as_ref());
    let direct = apis.filter(|api| !api.addresses.is_empty() && api.addresses.iter().all(is_master));
    let fewest = direct.map(|api| api.addresses.iter().copied().collect()).min_by_key(BTreeSet::len)?;
    Some(Behind { masters: fewest, is_direct: true })
}

pub struct Tolerance {
    pub result: String,
    /// What the operator must do so that the endpoint tolerates as much as etcd.
    pub task: Option<String>,
}

impl Tolerance {
    pub async fn read(cx: &Ctx) -> Self {
        let masters = cx.cluster.masters.target().count();
        let margin = if cx.cluster.has_external_etcd() { masters - 1 } else { tolerated(masters) };
        let whole = |margin: usize| {
            tr!(
                "can lose {margin} of {masters} masters and still serve reads and writes (calculated, not tested)",
                margin,
                masters
            )
        };
        let Some(behind) = read_behind(cx).await.filter(|_| masters > 1) else {
            return Self { result: whole(margin), task: None };
        };
        let (reached, others): (Vec<_>, Vec<_>) =
            cx.cluster.masters.target().partition(|master| behind.masters.contains(&master.address));
        let result = match reached[..] {
            [] => tr!("the fault tolerance is unknown, because no master responded through the API endpoint"),
            [only] if behind.is_direct => {
                tr!(
                    "{host} is a single point of failure, because nodes reach the API only through it",
                    host = only.name
                )
            }
            [only] => tr!(
                "{host} is a single point of failure unless the API endpoint fails over, because no other master \
                 responded through it",
                host = only.name
            ),
            _ => whole(margin.min(reached.len() - 1)),
        };
        let addresses = listed(others.iter().map(|master| crate::actions::apiserver::own(&cx.cluster, master)));
        let task =
            tr!("Make sure that the API's load balancer, virtual IP or DNS name includes {addresses}.", addresses);
        Self { result, task: (!others.is_empty()).then_some(task) }
    }
}
