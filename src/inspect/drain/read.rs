//! Reads the pods that a drain would evict, with their replicas, disruption budgets and volumes.

use std::collections::{BTreeMap, BTreeSet};

use futures::{TryFutureExt as _, TryStreamExt as _};

use crate::{
    inspect::side_by_side,
    remote::kube::{AppPod, Budget, KubeError, KubeLook, PodName, Volume},
};

#[derive(Debug, Clone, Default)]
pub struct NodePods {
    /// The pods that must leave the node.
    pub leaving: Vec<AppPod>,
    /// All pods in their namespaces, on any node.
    pub(super) neighbors: Vec<AppPod>,
    pub(super) budgets: Vec<Budget>,
    /// The claim of each pod whose volume exists only on this node.
    pub(super) local_claims: BTreeMap<PodName, String>,
}

impl NodePods {
    pub async fn read(api: &KubeLook, node: &str) -> Result<Self, KubeError> {
        Self::of_nodes(api, &[node.to_owned()]).await
    }

    pub async fn of_nodes(api: &KubeLook, nodes: &[String]) -> Result<Self, KubeError> {
        let reads: Vec<_> = nodes.iter().map(|node| AppPod::on_node(api, node)).collect();
        let mut seen = Self { leaving: side_by_side(reads).try_concat().await?, ..Self::default() };
        let namespaces: BTreeSet<_> = seen.leaving.iter().map(|pod| pod.id.namespace.clone()).collect();
        for namespace in &namespaces {
            let (pods, budgets) =
                tokio::try_join!(AppPod::of_namespace(api, namespace), Budget::of_namespace(api, namespace))?;
            seen.neighbors.extend(pods);
            seen.budgets.extend(budgets);
        }
        seen.with_claims(api).await
    }

    /// Finds the leaving pods that have a local volume.
    pub(super) async fn with_claims(mut self, api: &KubeLook) -> Result<Self, KubeError> {
        let mut reads = Vec::new();
        for pod in &self.leaving {
            for volume in &pod.volumes {
                if let Volume::Claim(claim) = volume {
                    let entry = |is_local: bool| is_local.then(|| (pod.id.clone(), claim.clone()));
                    reads.push(pod.has_local_claim(api, claim).map_ok(entry));
                }
            }
        }
        let claims: Vec<_> = side_by_side(reads).try_collect().await?;
        self.local_claims = claims.into_iter().flatten().collect();
        Ok(self)
    }

    /// The other ready pods of the same controller.
    pub fn ready_replicas<'a>(&'a self, pod: &'a AppPod) -> impl Iterator<Item = &'a AppPod> {
        self.neighbors.iter().filter(move |other| other.id != pod.id && other.is_replica_of(pod) && other.is_ready())
    }

    pub fn budgets_of<'a>(&'a self, pod: &'a AppPod) -> impl Iterator<Item = &'a Budget> {
        self.budgets.iter().filter(move |budget| budget.covers(pod))
    }
}
