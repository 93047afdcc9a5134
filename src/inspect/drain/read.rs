//! Reads the pods that a drain would evict, with their replicas, disruption budgets and volumes.

use std::collections::{BTreeMap, BTreeSet};

use crate::remote::kube::{AppPod, Budget, KubeError, KubeLook, PodName, Volume};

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
        let mut seen = Self { leaving: AppPod::on_node(api, node).await?, ..Self::default() };
        let namespaces: BTreeSet<_> = seen.leaving.iter().map(|pod| pod.id.namespace.clone()).collect();
        for namespace in &namespaces {
            let (pods, budgets) =
                tokio::try_join!(AppPod::of_namespace(api, namespace), Budget::of_namespace(api, namespace))?;
            seen.neighbors.extend(pods);
            seen.budgets.extend(budgets);
        }
        for pod in &seen.leaving {
            for volume in &pod.volumes {
                if let Volume::Claim(claim) = volume
                    && pod.has_local_claim(api, claim).await?
                {
                    seen.local_claims.insert(pod.id.clone(), claim.clone());
                }
            }
        }
        Ok(seen)
    }

    /// The other ready pods of the same controller.
    pub fn ready_replicas<'a>(&'a self, pod: &'a AppPod) -> impl Iterator<Item = &'a AppPod> {
        self.neighbors.iter().filter(move |other| other.id != pod.id && other.is_replica_of(pod) && other.is_ready())
    }

    pub fn budgets_of<'a>(&'a self, pod: &'a AppPod) -> impl Iterator<Item = &'a Budget> {
        self.budgets.iter().filter(move |budget| budget.covers(pod))
    }
}
