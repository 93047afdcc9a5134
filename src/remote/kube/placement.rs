//! The rules of a pod that limit the nodes on which it can be scheduled. Resource requests are not considered.

use serde::Deserialize;
use serde_json::Value;

use super::{Labels, Node, Selector, Taint, objects::list};

const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";

/// The label with the name of a node's host.
pub const HOSTNAME: &str = "kubernetes.io/hostname";

#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(default)]
struct Toleration {
    key: String,
    operator: String,
    value: String,
    effect: String,
}

impl Toleration {
    fn tolerates(&self, taint: &Taint) -> bool {
        (self.key.is_empty() || self.key == taint.key)
            && (self.effect.is_empty() || self.effect == taint.effect)
            && (self.operator == "Exists" || self.value == taint.value)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Placement {
    node_selector: Selector,
    /// The terms of its node affinity, one of which must match.
    terms: Vec<Selector>,
    tolerations: Vec<Toleration>,
    /// The pods with which it must not share a host.
    avoided: Vec<Selector>,
}

impl Placement {
    pub(super) fn read(spec: &Value) -> Self {
        let affinity = &spec["affinity"];
        let avoided = list(&affinity["podAntiAffinity"][REQUIRED]).filter(|term| term["topologyKey"] == HOSTNAME);
        Self {
            node_selector: Selector::of_labels(&spec["nodeSelector"]),
            terms: list(&affinity["nodeAffinity"][REQUIRED]["nodeSelectorTerms"]).map(Selector::read).collect(),
            tolerations: list(&spec["tolerations"]).filter_map(|one| Toleration::deserialize(one).ok()).collect(),
            avoided: avoided.filter_map(|term| term.get("labelSelector")).map(Selector::read).collect(),
        }
    }

    /// Whether the labels and taints of a node admit the pod.
    pub fn fits(&self, node: &Node) -> bool {
        let mut labels = node.labels.clone();
        labels.insert("metadata.name".into(), node.name.clone());
        let is_tolerated = |taint: &Taint| {
            taint.effect == "PreferNoSchedule" || self.tolerations.iter().any(|one| one.tolerates(taint))
        };
        self.node_selector.matches(&labels)
            && (self.terms.is_empty() || self.terms.iter().any(|term| term.matches(&labels)))
            && node.taints.iter().all(is_tolerated)
    }

    /// Whether the pod must not share a host with a pod that has these labels.
    pub fn avoids(&self, labels: &Labels) -> bool {
        self.avoided.iter().any(|selector| selector.matches(labels))
    }
}
