//! Decides which evictions would harm an application, and which ones the API would refuse.

use super::NodePods;
use crate::remote::kube::{AppPod, Budget, Node, PodName, PodState, Volume};

/// The namespace of the cluster's own add-ons. They are made to be restarted, and use host paths to configure the node.
const SYSTEM: &str = "kube-system";

/// Where evicted pods can go.
#[derive(Debug, Clone, Default)]
pub struct Destinations {
    /// The nodes that accept pods, including those that will have joined by then.
    pub nodes: Vec<Node>,
    /// The names of all nodes that are drained and do not return.
    pub departing: Vec<String>,
}

/// What an eviction costs the owner of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Harm {
    NoController,
    /// Holds the name of the volume.
    DeletesData(String),
    /// Holds the claim or the path.
    LeavesData(String),
    /// It is the only ready pod of its controller.
    Interrupts,
    /// All ready pods of its controller are evicted, and no other node admits them.
    Ends,
}

/// An eviction that needs the operator's choice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    pub pod: PodName,
    pub harm: Harm,
}

/// Why a disruption budget stops a drain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// The API never evicts a pod with several budgets. Holds the name of another one.
    Overlaps(String),
    /// It allows no eviction even if all of its pods are healthy.
    AllowsNone,
    /// It allows none until more of its pods are healthy.
    Exhausted,
    /// It waits for the replacement of this pod, which cannot run on any other node.
    NoReplacement(PodName),
    /// This number of its pods stay on one node, and so stop at the same time.
    StopTogether(usize),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Obstacle {
    pub budget: Budget,
    pub pod: PodName,
    pub refusal: Refusal,
}

impl NodePods {
    /// What is lost for good with this pod, whatever the other nodes and replicas do.
    pub fn lasting_harm(&self, pod: &AppPod) -> Option<Harm> {
        if pod.state == PodState::Terminating {
            return None;
        }
        if pod.controller.is_none() {
            return Some(Harm::NoController);
        }
        let of_volume = |volume: &Volume| match volume {
            Volume::Temporary(name) => Some(Harm::DeletesData(name.clone())),
            Volume::HostPath(path) if pod.id.namespace != SYSTEM => Some(Harm::LeavesData(path.clone())),
            Volume::HostPath(_) | Volume::Claim(_) => None,
        };
        let of_claim = self.local_claims.get(&pod.id).cloned().map(Harm::LeavesData);
        of_claim.or_else(|| pod.volumes.iter().find_map(of_volume))
    }

    /// Whether a replacement of this pod can start on another node.
    pub fn can_move(&self, pod: &AppPod, to: &Destinations) -> bool {
        let has_avoided = |node: &Node| {
            let mut others = self.neighbors.iter().filter(|other| other.id.namespace == pod.id.namespace);
            others.any(|other| other.node == node.name && pod.placement.avoids(&other.labels))
        };
        pod.controller.is_some()
            && !self.local_claims.contains_key(&pod.id)
            && to.nodes.iter().any(|node| node.name != pod.node && pod.placement.fits(node) && !has_avoided(node))
    }

    /// Whether it is the only ready pod of its controller.
    pub fn is_alone(&self, pod: &AppPod) -> bool {
        pod.is_ready() && self.ready_replicas(pod).next().is_none()
    }

    fn outage(&self, pod: &AppPod, to: &Destinations) -> Option<Harm> {
        if !pod.is_ready() || self.ready_replicas(pod).any(|other| !to.departing.contains(&other.node)) {
            None
        } else if self.can_move(pod, to) {
            (self.is_alone(pod) && pod.id.namespace != SYSTEM).then_some(Harm::Interrupts)
        } else {
            Some(Harm::Ends)
        }
    }

    pub fn losses(&self, to: &Destinations) -> Vec<Loss> {
        let loss = |pod: &AppPod| {
            let harm = self.lasting_harm(pod).or_else(|| self.outage(pod, to))?;
            Some(Loss { pod: pod.id.clone(), harm })
        };
        self.leaving.iter().filter_map(loss).collect()
    }

    /// Each budget that would stop the drain, with the first pod that it would keep on the node.
    pub fn obstacles(&self, to: &Destinations) -> Vec<Obstacle> {
        let mut all: Vec<Obstacle> = Vec::new();
        for pod in &self.leaving {
            let mut budgets = self.budgets_of(pod);
            let Some(budget) = budgets.next() else { continue };
            let overlap = budgets.next().map(|other| Refusal::Overlaps(other.name.clone()));
            if let Some(refusal) = overlap.or_else(|| self.refusal(budget, pod, to))
                && all.iter().all(|known| known.budget != *budget)
            {
                all.push(Obstacle { budget: budget.clone(), pod: pod.id.clone(), refusal });
            }
        }
        all
    }

    fn refusal(&self, budget: &Budget, pod: &AppPod, to: &Destinations) -> Option<Refusal> {
        if !budget.counts(pod) {
            return None;
        }
        if budget.allowed == 0 {
            return Some(if budget.expected > budget.desired { Refusal::Exhausted } else { Refusal::AllowsNone });
        }
        // Each pod without a replacement uses up one of the allowed disruptions for good.
        let evicted = self.neighbors.iter().filter(|other| to.departing.contains(&other.node) && budget.counts(other));
        let stuck: Vec<_> = evicted.clone().filter(|other| !self.can_move(other, to)).collect();
        let first = stuck.first().filter(|_| stuck.len() >= budget.allowed && evicted.count() > budget.allowed)?;
        Some(Refusal::NoReplacement(first.id.clone()))
    }
}
