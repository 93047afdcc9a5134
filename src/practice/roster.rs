//! The hosts of a scenario, before its change.

use serde::Deserialize;

use super::{Options, Scenario, ScenarioError, cluster_of};
use crate::cluster::{Cluster, Node, Role};

/// Hosts that a layout can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Group {
    Host,
    Master,
    /// All masters but the first.
    LaterMasters,
    /// Existing and new masters.
    Planned,
    /// Hosts that run etcd.
    Member,
    FirstMember,
    Worker,
}

pub struct Roster {
    /// The hosts that the scenario removes are still part of it.
    pub cluster: Cluster,
    members: Vec<Node>,
}

impl Roster {
    pub fn of(scenario: &Scenario, options: Options) -> Result<Self, ScenarioError> {
        let mut before = scenario.clone();
        let etcd = before.cluster.get_mut("etcd").and_then(serde_yaml::Value::as_sequence_mut);
        for host in etcd.into_iter().flatten().filter_map(serde_yaml::Value::as_mapping_mut) {
            host.remove("remove");
            before.new.retain(|new| host.get("name").is_none_or(|name| name != new));
        }
        let mut cluster = cluster_of(&before, options)?;
        let removed = std::mem::take(&mut cluster.masters.remove);
        cluster.masters.keep.extend(removed.into_iter().map(|node| Node { role: Role::Existing, ..node }));
        for master in &mut cluster.masters.keep {
            let differs = scenario.hosts.get(master.name.as_str());
            master.address = differs.and_then(|differs| differs.former_address).unwrap_or(master.address);
        }
        if scenario.layout.is_some() {
            // For installers, the first master is special, also if it leaves.
            cluster.masters.keep.sort_by_key(|master| master.address);
        }
        let is_old = |node: &&Node| scenario.new.iter().all(|new| new != node.name.as_str());
        let members = cluster.members().filter(|node| node.role == Role::Existing || is_old(node)).cloned().collect();
        Ok(Self { cluster, members })
    }

    pub fn group(&self, group: Group) -> Vec<&Node> {
        let masters = &self.cluster.masters;
        match group {
            Group::Host => self.cluster.hosts().collect(),
            Group::Master => masters.keep.iter().collect(),
            Group::LaterMasters => masters.keep.iter().skip(1).collect(),
            Group::Planned => masters.target().collect(),
            Group::Member => self.members.iter().collect(),
            Group::FirstMember => self.members.iter().take(1).collect(),
            Group::Worker => self.cluster.workers.iter().collect(),
        }
    }

    /// Also true for a new master in the role that it has after its join.
    pub fn runs_etcd(&self, node: &Node) -> bool {
        let is_stacked = self.members.iter().all(|member| member.role == Role::Existing);
        self.members.contains(node) || (is_stacked && node.role == Role::Existing)
    }
}
