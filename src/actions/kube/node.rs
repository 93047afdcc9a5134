//! Sets labels, taints and the cordon state of a node.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Map, Value, json};

use super::kubectl::shown;
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown, fail,
        wait::{Check, Timer, poll},
    },
    guard::Impact,
    remote::{
        clean,
        etcd::Version,
        kube::{ApiAt, KubeApi, KubeError, Node, Taint, bytes},
        script::shell::q,
    },
};

/// Maximum time to retry a change while other clients keep changing the node.
const DEADLINE: Duration = Duration::from_secs(30);

/// Maximum time to wait for the controller-manager. If none runs, none can delete a taint.
const CONTROLLER: Duration = Duration::from_secs(20);

/// Since 1.26, the controller-manager overwrites no taints (kubernetes#113136). It can be one version behind a kubelet.
const KEEPS_TAINTS: Version = Version(1, 27, 0);

/// Labels, taints and cordon state that a node needs.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Marks {
    pub labels: BTreeMap<String, String>,
    pub taints: Vec<Taint>,
    /// `None` keeps the current state.
    pub unschedulable: Option<bool>,
}

impl Marks {
    /// Returns the part that the node does not have yet.
    #[must_use]
    pub fn missing(&self, node: &Node) -> Self {
        let labels = self.labels.iter().filter(|(k, v)| node.labels.get(*k) != Some(v));
        Self {
            labels: labels.map(|(k, v)| (k.clone(), v.clone())).collect(),
            taints: self.taints.iter().filter(|t| !node.taints.contains(t)).cloned().collect(),
            unschedulable: self.unschedulable.filter(|u| *u != node.unschedulable),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.labels.is_empty() && self.taints.is_empty() && self.unschedulable.is_none()
    }

    /// Short description.
    pub fn words(&self) -> String {
        let labels = self.labels.iter().map(|(k, v)| format!("label {k}={v}"));
        let taints = self.taints.iter().map(|t| format!("taint {t}"));
        let cordon = self.unschedulable.map(|u| if u { trs!("cordoned") } else { trs!("not cordoned") }.to_owned());
        clean::line(&labels.chain(taints).chain(cordon).collect::<Vec<_>>().join(", "))
    }

    /// Creates the merge patch; `None` if there is nothing to change.
    fn patch(&self, raw: &Value) -> Option<Value> {
        let labels = self.labels.iter().map(|(k, v)| (k.clone(), json!(v))).collect();
        let taints = (!self.taints.is_empty()).then(|| {
            let own = self.taints.iter().map(|t| json!(t));
            taints_without(raw, &self.taints).into_iter().chain(own).collect()
        });
        patch(raw, labels, taints, self.unschedulable)
    }
}

/// Returns the taints of a node that are not in `taints`. A merge patch needs them, because it replaces the whole list.
pub(super) fn taints_without(raw: &Value, taints: &[Taint]) -> Vec<Value> {
    let mut kept = raw["spec"]["taints"].as_array().cloned().unwrap_or_default();
    kept.retain(|t| !taints.iter().any(|m| t["key"] == m.key && t["effect"] == m.effect));
    kept
}

/// Creates a merge patch for a node; `None` if there is nothing to change. With the version of `raw`, a change by
/// another client leads to a conflict and is not overwritten.
pub(super) fn patch(
    raw: &Value,
    labels: Map<String, Value>,
    taints: Option<Vec<Value>>,
    unschedulable: Option<bool>,
) -> Option<Value> {
    if labels.is_empty() && taints.is_none() && unschedulable.is_none() {
        return None;
    }
    let mut patch = json!({ "metadata": { "resourceVersion": raw["metadata"]["resourceVersion"] } });
    if !labels.is_empty() {
        patch["metadata"]["labels"] = labels.into();
    }
    if let Some(taints) = taints {
        patch["spec"]["taints"] = taints.into();
    }
    if let Some(unschedulable) = unschedulable {
        patch["spec"]["unschedulable"] = unschedulable.into();
    }
    Some(patch)
}

/// Adds labels and taints to a node, and sets its cordon state. Keeps its other labels and taints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MarkNode {
    pub at: ApiAt,
    pub node: String,
    pub marks: Marks,
}

impl Action for MarkNode {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesNode { at: self.at.clone(), node: self.node.clone() }]
    }

    fn shown(&self) -> Shown {
        let node = q(&self.node);
        let marks = &self.marks;
        let labels: Vec<_> = marks.labels.iter().map(|(k, v)| q(&format!("{k}={v}"))).collect();
        let taints: Vec<_> = marks.taints.iter().map(|t| q(&t.to_string())).collect();
        let mut commands = Vec::new();
        for (kind, values) in [("label", labels), ("taint", taints)] {
            if !values.is_empty() {
                commands.push(format!("{kind} --overwrite node {node} {}", values.join(" ")));
            }
        }
        let cordon = marks.unschedulable.map(|u| format!("{} {node}", if u { "cordon" } else { "uncordon" }));
        commands.extend(cordon);
        shown(&self.at, tr!("node {node}: {words}", node = self.node, words = marks.words()), commands)
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let timer = Timer::start(DEADLINE, Duration::from_millis(500));
        let name = &self.node;
        poll(cx, timer, || async {
            if !change(cx, &api, name, |node, raw| self.marks.missing(node).patch(raw)).await? {
                return fail(tr!("node {node} is not registered; start its kubelet first", node = name));
            }
            let node = api.node(name).await?;
            let lasts = node.is_some_and(|node| self.marks.missing(&node).is_empty() && !awaits_controller(&node));
            if lasts || timer.elapsed() > CONTROLLER {
                return Ok(Check::Done(()));
            }
            Ok(Check::NotYet(tr!("node {node}: the controller-manager has not updated its taints yet", node = name)))
        })
        .await
    }
}

/// Whether an old controller-manager will still add or remove a taint. It then writes the whole list as it has read it,
/// which can delete a taint that was added a moment ago.
fn awaits_controller(node: &Node) -> bool {
    if Version::parse(&node.version).is_some_and(|kubelet| kubelet >= KEEPS_TAINTS) {
        return false;
    }
    let has = |key: &str| node.taints.iter().any(|taint| taint.key == key);
    has("node.kubernetes.io/unschedulable") != node.unschedulable
        || (has("node.kubernetes.io/not-ready") && node.ready.is_ok())
}

/// Changes a node with the result of `patch`. After a conflict with another client, reads the node again and retries.
/// Returns `false` if the node does not exist.
pub(in crate::actions) async fn change<F>(
    cx: &ActionContext,
    api: &KubeApi,
    name: &str,
    patch: F,
) -> Result<bool, ActionError>
where
    F: Fn(&Node, &Value) -> Option<Value>,
{
    poll(cx, Timer::start(DEADLINE, Duration::from_millis(100)), || async {
        let Some(raw) = api.find(&Node::path(name)).await? else { return Ok(Check::Done(false)) };
        let Some(patch) = Node::read(&raw).and_then(|node| patch(&node, &raw)) else { return Ok(Check::Done(true)) };
        match api.merge(&Node::path(name), &bytes(&patch)).await {
            Ok(_) => Ok(Check::Done(true)),
            Err(e) if e.is_conflict() || e.outcome_unknown() => Ok(Check::NotYet(e.to_string())),
            Err(e) => Err(e.into()),
        }
    })
    .await
}

pub(super) async fn cordon(api: &KubeApi, name: &str) -> Result<(), KubeError> {
    api.merge(&Node::path(name), &bytes(&json!({ "spec": { "unschedulable": true } }))).await.map(drop)
}

/// Deletes a node, if it exists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeleteNode {
    /// API of another master, never of the node itself.
    pub at: ApiAt,
    pub node: String,
}

impl Action for DeleteNode {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::DeletesNode { at: self.at.clone(), node: self.node.clone() }]
    }

    fn shown(&self) -> Shown {
        shown(
            &self.at,
            tr!("delete node {node}", node = self.node),
            [format!("delete node {} --ignore-not-found", q(&self.node))],
        )
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        Ok(cx.api(&self.at).await?.delete(&Node::path(&self.node)).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn taint(key: &str, effect: &str) -> Taint {
        Taint { key: key.into(), value: String::new(), effect: effect.into() }
    }

    fn node() -> Value {
        json!({
            "metadata": { "name": "m4", "resourceVersion": "7", "labels": { "a": "1" } },
            "spec": { "taints": [{ "key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule", "timeAdded": "t" }] }
        })
    }

    #[test]
    fn only_what_is_missing_is_patched_and_other_taints_are_kept() {
        let master = taint("node-role.kubernetes.io/master", "NoSchedule");
        let marks = Marks {
            labels: [("a".into(), "1".into()), ("role".into(), String::new())].into(),
            taints: vec![master],
            unschedulable: Some(true),
        };
        let raw = node();
        let missing = marks.missing(&Node::read(&raw).unwrap());
        assert_eq!(missing.labels.keys().collect::<Vec<_>>(), ["role"]);
        let patch = missing.patch(&raw).unwrap();
        assert_eq!(patch["metadata"], json!({ "resourceVersion": "7", "labels": { "role": "" } }));
        assert_eq!(patch["spec"]["taints"].as_array().unwrap().len(), 2);
        assert_eq!(patch["spec"]["taints"][0]["timeAdded"], "t");
        assert_eq!(patch["spec"]["unschedulable"], true);
    }

    #[test]
    fn only_a_controller_manager_that_can_overwrite_taints_is_awaited() {
        for (kubelet, awaits) in
            [("v1.20.1", true), ("v1.26.15", true), ("", true), ("v1.27.0", false), ("v1.36.1+k", false)]
        {
            let uncordoned = Node { version: kubelet.into(), ..Node::read(&node()).unwrap() };
            assert_eq!(awaits_controller(&uncordoned), awaits, "{kubelet}");
        }
    }

    #[test]
    fn a_node_that_has_all_of_it_is_left_alone() {
        let marks = Marks { labels: [("a".into(), "1".into())].into(), taints: vec![], unschedulable: Some(false) };
        assert_eq!(marks.missing(&Node::read(&node()).unwrap()).patch(&node()), None);
    }
}
