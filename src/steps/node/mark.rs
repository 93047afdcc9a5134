//! Gives a new master's node the labels, taints and cordon of the existing masters.

use std::collections::BTreeMap;

use crate::{
    actions::kube::{KubeUndo, MarkNode, Marks},
    remote::kube::{self, ApiAt, Taint},
    steps::{kubeadm::role::is_role, prelude::*},
};

pub const ABOUT: About = About::new("kube.node", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Prefixes of labels that each node gets by itself, for example from kubelet or the cloud provider.
const OWN_LABELS: [&str; 7] = [
    "kube-vip.io/",
    "kubernetes.io/",
    "beta.kubernetes.io/",
    "node.kubernetes.io/",
    "topology.kubernetes.io/",
    "failure-domain.beta.kubernetes.io/",
    "projectcalico.org/",
];

/// Labels with such a prefix that only an operator sets.
const SET_BY_HAND: [&str; 3] =
    ["kubernetes.io/role", "node.kubernetes.io/role", "node.kubernetes.io/exclude-from-external-load-balancers"];

/// Labels, taints and cordon that all existing masters share, and a note if only some are cordoned.
pub(in crate::steps) fn shared(peers: &[kube::Node]) -> (Marks, Option<String>) {
    let Some((first, rest)) = peers.split_first() else { return (Marks::default(), None) };
    let own = |key: &str| OWN_LABELS.iter().any(|prefix| key.starts_with(prefix)) && !SET_BY_HAND.contains(&key);
    let on_all = |k: &String, v: &String| rest.iter().all(|p| p.labels.get(k) == Some(v));
    let labels: BTreeMap<_, _> =
        first.labels.iter().filter(|(k, v)| !own(k) && on_all(k, v)).map(|(k, v)| (k.clone(), v.clone())).collect();
    // Kubernetes sets node.kubernetes.io/… taints from the state of a node, for example when it is cordoned.
    let lasting = |t: &&Taint| !t.key.starts_with("node.kubernetes.io/");
    let taints = first.taints.iter().filter(lasting).filter(|t| rest.iter().all(|p| p.taints.contains(t))).cloned();
    let alike = rest.iter().all(|p| p.unschedulable == first.unschedulable);
    let remark = (!alike).then(|| {
        trs!("only some existing masters are cordoned, so this node's cordon state is left unchanged").to_owned()
    });
    let marks = Marks { labels, taints: taints.collect(), unschedulable: alike.then_some(first.unschedulable) };
    (marks, remark)
}

pub struct Mark;

pub struct NodeMarks {
    at: ApiAt,
    /// Marks that the node needs, and a remark.
    marks: Marks,
    remark: Option<String>,
    node: Option<kube::Node>,
}

impl NodeMarks {
    /// The marks that this step adds. They are known before the node exists, if it registers without any. With kubeadm, an
    /// earlier step gives it the role.
    fn added(&self, cx: &Ctx, master: &Node) -> Marks {
        let mut added = match &self.node {
            Some(node) => self.marks.missing(node),
            None => Marks { unschedulable: self.marks.unschedulable.filter(|is_on| *is_on), ..self.marks.clone() },
        };
        if cx.cluster.installed() == Installed::Kubeadm {
            added.labels.retain(|key, _| !is_role(key));
            added.taints.retain(|taint| !is_role(&taint.key));
        }
        if self.node.is_none() || cx.node_of(master).is_none() {
            // The start cordons a new node, unless it is Ready too soon. In both cases, the undo leaves it cordoned, because
            // it can remove taints.
            added.unschedulable = self.marks.unschedulable.filter(|is_on| !is_on);
        }
        added
    }
}

impl StepOn<Node> for Mark {
    const ABOUT: &'static About = &ABOUT;
    type State = NodeMarks;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<NodeMarks> {
        let (at, api) = cx.kube().await?;
        let nodes = api.nodes().await?;
        let find = |node: &Node| nodes.iter().find(|n| n.name == cx.cluster.node_name(node)).cloned();
        let by_address =
            |master: &Node| nodes.iter().find(|n| n.addresses.contains(&master.address.to_string())).cloned();
        // The new master serves by now, so a node that was deleted must not fail its run.
        let peers: Vec<_> = cx.cluster.masters.keep.iter().filter_map(|m| find(m).or_else(|| by_address(m))).collect();
        if peers.is_empty() {
            return fail(tr!(
                "{host}: node {name} does not exist; compare `domain` in the cluster file with `kubectl get nodes`",
                host = cx.source().name,
                name = cx.cluster.node_name(cx.source())
            ));
        }
        let (marks, remark) = shared(&peers);
        Ok(NodeMarks { at, marks, remark, node: find(node) })
    }

    /// An earlier step can replace the Node that a host had before it was reset.
    fn follows(&self, _: &Ctx, _: &NodeMarks) -> bool {
        true
    }

    fn probe(&self, cx: &Ctx, node: &Node, NodeMarks { marks, node: seen, .. }: &NodeMarks) -> Probe {
        let Some(seen) = seen else {
            return Probe::Todo(tr!("{name} is not registered yet", name = cx.cluster.node_name(node)));
        };
        let missing = marks.missing(seen);
        if missing.is_empty() {
            return Probe::Done(tr!("same as on the existing masters: {words}", words = marks.words()));
        }
        Probe::Todo(tr!("missing: {words}", words = missing.words()))
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: NodeMarks, plan: &mut Plan) -> Result<()> {
        let added = seen.added(cx, node);
        let at = seen.at;
        let name = cx.cluster.node_name(node);
        if !added.is_empty() {
            plan.undo(UndoAction::Kube(KubeUndo::Unmark {
                at: at.clone(),
                node: name.clone(),
                labels: added.labels.into_keys().collect(),
                taints: added.taints,
                cordon: added.unschedulable.map(|is_cordoned| !is_cordoned),
            }));
        }
        plan.add(MarkNode { at, node: name, marks: seen.marks });
        plan.view.notes.extend(seen.remark);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(labels: &[(&str, &str)], taints: &[&str], unschedulable: bool) -> kube::Node {
        let taint = |key: &&str| Taint { key: (*key).into(), value: String::new(), effect: "NoSchedule".into() };
        kube::Node {
            name: "n".into(),
            labels: labels.iter().map(|(k, v)| ((*k).into(), (*v).into())).collect(),
            taints: taints.iter().map(taint).collect(),
            unschedulable,
            ready: Ok(()),
            addresses: vec![],
            version: String::new(),
        }
    }

    #[test]
    fn only_what_all_existing_masters_share_is_given() {
        let role = "node-role.kubernetes.io/master";
        let one = peer(
            &[(role, ""), ("kubernetes.io/hostname", "m1"), ("rack", "a"), ("kubernetes.io/os", "linux")],
            &[role, "node.kubernetes.io/unschedulable"],
            true,
        );
        let two = peer(&[(role, ""), ("rack", "b")], &[role], true);
        let (marks, remark) = shared(&[one.clone(), two]);
        assert_eq!(marks.labels, [(role.to_owned(), String::new())].into());
        assert_eq!(marks.taints.iter().map(|t| t.key.as_str()).collect::<Vec<_>>(), [role]);
        assert_eq!((marks.unschedulable, remark), (Some(true), None));
        let (mixed, remark) = shared(&[one, peer(&[], &[], false)]);
        assert!(mixed.labels.is_empty() && mixed.unschedulable.is_none() && remark.is_some());
    }
}
