//! Decides which groups contain the masters, the etcd hosts and the workers.

use std::collections::{BTreeMap, BTreeSet};

use super::{Entry, Inventory, Remark, groups::ALL};

/// The groups of kubespray and kubeasz, in today's and in older inventories.
pub const MASTERS: &[&str] = &["kube_control_plane", "kube-master", "kube_master"];
pub const ETCD: &[&str] = &["etcd"];
pub const WORKERS: &[&str] = &["kube_node", "kube-node"];

/// The number of ignored hosts that a note names.
const MOST_NAMED: usize = 5;

/// The groups that the operator has named. An empty list leaves the choice to banister.
#[derive(Debug, Clone, Default)]
pub struct RoleGroups {
    pub masters: Vec<String>,
    pub etcd: Vec<String>,
    pub workers: Vec<String>,
}

impl Inventory {
    /// Fails if one of the groups does not exist.
    pub fn with_groups(mut self, named: RoleGroups) -> Result<Self, Remark> {
        let mut all = named.masters.iter().chain(&named.etcd).chain(&named.workers);
        if let Some(group) = all.find(|group| !self.groups.contains_key(*group)) {
            let groups = self.groups.keys().cloned().collect::<Vec<_>>().join(", ");
            return Err(self
                .place
                .remark(tr!("there is no group `{group}`", group), tr!("choose from {groups}", groups)));
        }
        self.named = named;
        Ok(self)
    }

    /// Whether it is more than a list of words, which almost any text file is.
    pub fn has_grouped_hosts(&self) -> bool {
        self.groups
            .keys()
            .any(|group| ![ALL, "ungrouped"].contains(&group.as_str()) && !self.members(&[group]).is_empty())
    }

    /// Like [`Self::members`], but [`MASTERS`], [`ETCD`] and [`WORKERS`] stand for this inventory's groups with these roles.
    pub fn role_members(&self, groups: &[&str]) -> Vec<&Entry> {
        self.members(&groups.iter().flat_map(|group| self.equivalents(group)).collect::<Vec<_>>())
    }

    fn equivalents<'a>(&'a self, group: &'a str) -> Vec<&'a str> {
        let (usual, named, words): (_, _, &[&str]) = match group {
            _ if MASTERS.contains(&group) => (MASTERS, &self.named.masters, &["master", "controlplane", "controller"]),
            _ if ETCD.contains(&group) => (ETCD, &self.named.etcd, &["etcd"]),
            _ if WORKERS.contains(&group) => (WORKERS, &self.named.workers, &["worker", "node", "minion"]),
            _ => return vec![group],
        };
        if !named.is_empty() {
            return named.iter().map(String::as_str).collect();
        }
        // Next to a more specific group, `[master]` can just as well contain database servers.
        let candidates =
            [usual.to_vec(), self.spelled(&["kube", "k8s", "kubernetes"], words), self.spelled(&[""], words)];
        candidates.into_iter().find(|groups| !self.members(groups).is_empty()).unwrap_or_default()
    }

    /// The groups whose names consist of a prefix and a word, such as `k8s-masters` or `kube_worker_nodes`.
    fn spelled(&self, prefixes: &[&str], words: &[&str]) -> Vec<&str> {
        let matches = |group: &&str| {
            let name = group.to_lowercase().replace(['-', '_'], "");
            let rests = prefixes.iter().filter_map(|prefix| name.strip_prefix(prefix));
            let mut endings = rests.flat_map(|rest| words.iter().filter_map(move |word| rest.strip_prefix(word)));
            endings.any(|ending| ["", "s", "node", "nodes"].contains(&ending))
        };
        self.groups.keys().map(String::as_str).filter(matches).collect()
    }

    /// One note for each group with hosts that have no role.
    pub(super) fn ignored_hosts(&self) -> Vec<Remark> {
        let members = self.role_members(&[MASTERS, ETCD, WORKERS].concat());
        let used: BTreeSet<_> =
            members.iter().map(|entry| entry.host.as_str()).chain(["bastion", "localhost"]).collect();
        let ignored = self.hosts.keys().filter(|host| !used.contains(host.as_str()));
        let mut by_group = BTreeMap::<&str, Vec<&Entry>>::new();
        for entry in ignored.filter_map(|host| self.entries(host).last()) {
            by_group.entry(&entry.group).or_default().push(entry);
        }
        let note = |(group, entries): (&str, Vec<&Entry>)| {
            let named = entries.iter().take(MOST_NAMED).map(|entry| entry.host.as_str());
            let hosts = named.chain((entries.len() > MOST_NAMED).then_some("…")).collect::<Vec<_>>().join(", ");
            entries[0].place.remark(
                tr!(
                    "ignored {n} host in [{group}]: {hosts}"
                        | "ignored {n} hosts in [{group}]: {hosts}" % entries.len(),
                    group,
                    hosts
                ),
                trs!("to include a group, specify it with --workers-group, --masters-group or --etcd-group"),
            )
        };
        by_group.into_iter().map(note).collect()
    }
}
