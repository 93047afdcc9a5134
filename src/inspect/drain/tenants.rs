//! The drain of a node that returns. A pod stays on it if an eviction would lose something, or would gain nothing.

use std::collections::{BTreeMap, BTreeSet};

use super::{Destinations, NodePods, Obstacle, Refusal};
use crate::{
    cluster::Evictions,
    remote::kube::{AppPod, Budget, KubeError, KubeLook, PodName, PodState},
};

impl Destinations {
    /// The nodes that accept pods now, apart from the `departing` ones.
    pub async fn besides(api: &KubeLook, departing: &[String]) -> Result<Self, KubeError> {
        let mut nodes = api.nodes().await?;
        let names: BTreeSet<_> = departing.iter().collect();
        nodes.retain(|node| node.ready.is_ok() && !node.unschedulable && !names.contains(&node.name));
        Ok(Self { nodes, departing: departing.to_vec() })
    }
}

impl NodePods {
    /// Whether a pod stays on its node, and restarts with it.
    pub fn stays(&self, pod: &AppPod, to: &Destinations, chosen: &Evictions) -> bool {
        let is_chosen = *chosen != Evictions::Prompted && chosen.allow(&pod.id.to_string());
        pod.state != PodState::Terminating
            && !is_chosen
            && (self.lasting_harm(pod).is_some() || !self.can_move(pod, to))
    }

    /// The budgets that these `pods` would exceed. The `staying` ones among them all stop at the same time.
    pub fn exceeded(&self, pods: &[&AppPod], staying: &[&AppPod]) -> Vec<Obstacle> {
        let judge = |budget: &Budget| {
            let pod = pods.iter().find(|pod| budget.counts(pod))?;
            let stopping = staying.iter().filter(|pod| pod.is_ready() && budget.counts(pod)).count();
            let other = self.budgets_of(pod).find(|other| *other != budget).filter(|_| !staying.contains(pod));
            let spare = budget.expected.saturating_sub(budget.desired);
            let refusal = match other {
                Some(other) => Refusal::Overlaps(other.name.clone()),
                None if spare == 0 => Refusal::AllowsNone,
                None if stopping > spare => Refusal::StopTogether(stopping),
                None if stopping.max(1) > budget.allowed => Refusal::Exhausted,
                None => return None,
            };
            Some(Obstacle { budget: budget.clone(), pod: pod.id.clone(), refusal })
        };
        self.budgets.iter().filter_map(judge).collect()
    }
}

/// What draining one node would do to its pods.
#[derive(Debug, Default)]
pub struct Tenants {
    pub obstacles: Vec<Obstacle>,
    pub staying: Vec<PodName>,
    pub evicted: Vec<PodName>,
    /// The evicted pods that are the only ready one of their workload.
    pub interrupted: Vec<PodName>,
    /// The workloads and the budgets of the staying pods. Two nodes that share one must not be down together.
    pub groups: BTreeSet<String>,
}

impl Tenants {
    /// Judges each node as if it were drained alone, with a single list of the cluster's pods.
    pub async fn of_nodes(api: &KubeLook, chosen: &Evictions) -> Result<BTreeMap<String, Self>, KubeError> {
        let (pods, budgets, to) =
            tokio::try_join!(AppPod::all(api), Budget::all(api), Destinations::besides(api, &[]))?;
        let mut namespaces = BTreeMap::<_, Vec<_>>::new();
        for pod in pods {
            namespaces.entry(pod.id.namespace.clone()).or_default().push(pod);
        }
        let mut all = BTreeMap::<_, Self>::new();
        for (namespace, neighbors) in namespaces {
            let budgets = budgets.iter().filter(|budget| budget.namespace == namespace).cloned().collect();
            let mut leaving = neighbors.clone();
            leaving.sort_by(|a, b| a.node.cmp(&b.node));
            let pods = NodePods { leaving, neighbors, budgets, ..NodePods::default() }.with_claims(api).await?;
            for own in pods.leaving.chunk_by(|a, b| a.node == b.node) {
                all.entry(own[0].node.clone()).or_default().add(&pods, own, &to, chosen);
            }
        }
        Ok(all)
    }

    fn add(&mut self, pods: &NodePods, own: &[AppPod], to: &Destinations, chosen: &Evictions) {
        let (staying, evicted): (Vec<_>, Vec<_>) = own.iter().partition(|pod| pods.stays(pod, to, chosen));
        self.obstacles.extend(pods.exceeded(&Vec::from_iter(own), &staying));
        self.evicted.extend(evicted.iter().map(|pod| pod.id.clone()));
        self.interrupted.extend(evicted.iter().filter(|pod| pods.is_alone(pod)).map(|pod| pod.id.clone()));
        for pod in staying.iter().filter(|pod| pod.has_started()) {
            self.staying.push(pod.id.clone());
            let budgets = pods.budgets_of(pod).map(|budget| format!("{}/{}", budget.namespace, budget.name));
            self.groups.extend(budgets.chain(pod.workload()));
        }
    }
}
