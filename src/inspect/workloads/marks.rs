//! Which containers were running when a transition had published its changes. Any other container has started later,
//! whatever the clocks say.
//!
//! They are kept in a ConfigMap, so that a restore of older data also brings back marks that no longer match the record
//! on the masters.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::pod::RunningPods;
use crate::{
    inspect::transition::Pods,
    remote::kube::{KubeError, KubeLook, Object},
};

/// The first ten digits of the ID of a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ContainerId(u64);

impl ContainerId {
    pub fn of(status: &Value) -> Option<Self> {
        Self::parse(status["containerID"].as_str()?.split_once("://")?.1.get(..10)?)
    }

    fn parse(digits: &str) -> Option<Self> {
        u64::from_str_radix(digits, 16).ok().map(Self)
    }
}

/// When the oldest container of a workload has started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Age {
    Current,
    /// It trusts the new CAs, but the latest change has replaced its token or its settings.
    BeforeChange,
    /// It has started before the new CAs were published.
    BeforeKeys,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Marks {
    /// The [`Pods::stamp`] of the transition that has written them.
    stamp: i64,
    /// The ID of its [`Pods::keys`].
    keys: String,
    before_keys: BTreeSet<ContainerId>,
    before_change: BTreeSet<ContainerId>,
}

fn keys_of(pods: &Pods) -> &str {
    pods.keys.as_ref().map_or("", |keys| &keys.id)
}

impl Marks {
    /// The number of containers that fit into a ConfigMap.
    pub const MOST: usize = 90_000;

    pub fn object() -> Object {
        Object::new("configmap", "kube-system", "banister-restarts")
    }

    pub(super) async fn read(api: &KubeLook) -> Result<Self, KubeError> {
        let map = api.find(&Self::object().path()).await?.unwrap_or_default();
        let entry = |name: &str| map["data"][name].as_str().unwrap_or_default();
        let containers = |name| entry(name).split_whitespace().filter_map(ContainerId::parse).collect();
        Ok(Self {
            stamp: entry("stamp").parse().unwrap_or(0),
            keys: entry("keys").into(),
            before_keys: containers("before-keys"),
            before_change: containers("before-change"),
        })
    }

    /// The entries of the ConfigMap.
    pub fn data(&self) -> Value {
        let text =
            |all: &BTreeSet<ContainerId>| all.iter().map(|id| format!("{:x}", id.0)).collect::<Vec<_>>().join(" ");
        json!({
            "stamp": self.stamp.to_string(),
            "keys": self.keys,
            "before-keys": text(&self.before_keys),
            "before-change": text(&self.before_change),
        })
    }

    pub fn count(&self) -> usize {
        self.before_keys.len() + self.before_change.len()
    }

    /// Whether they tell which containers lack the keys of this transition.
    pub(super) fn have_keys_of(&self, pods: &Pods) -> bool {
        self.keys == keys_of(pods)
    }

    /// The marks that a transition has to write; `None` if it has done so.
    pub(super) fn successor(
        &self,
        pods: &Pods,
        running: &[RunningPods],
        is_affected: impl Fn(&RunningPods) -> bool,
    ) -> Option<Self> {
        if self.stamp == pods.stamp && self.have_keys_of(pods) {
            return None;
        }
        let mut new = Self { stamp: pods.stamp, keys: keys_of(pods).into(), ..Self::default() };
        for one in running {
            let is_affected = is_affected(one);
            for id in &one.containers {
                let lacks_keys = if self.have_keys_of(pods) { self.before_keys.contains(id) } else { is_affected };
                if lacks_keys {
                    new.before_keys.insert(*id);
                } else if is_affected {
                    new.before_change.insert(*id);
                }
            }
        }
        Some(new)
    }

    pub(super) fn age_of(&self, pods: &RunningPods) -> Age {
        let has_any = |marked: &BTreeSet<ContainerId>| pods.containers.iter().any(|id| marked.contains(id));
        if has_any(&self.before_keys) {
            Age::BeforeKeys
        } else if has_any(&self.before_change) {
            Age::BeforeChange
        } else {
            Age::Current
        }
    }
}
