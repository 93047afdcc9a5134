//! Derives findings from the observed state without I/O, so that every rule has a test. A new master that an earlier
//! run left unfinished (not started, or still a learner) does not block, because the steps continue from there. On any
//! other host the same state blocks.

use std::{cell::RefCell, cmp::Reverse, collections::HashMap, path::Path};

mod causes;
mod certs;
mod codes;
#[cfg(test)]
pub(crate) mod fixture;
mod hosts;
mod identity;
mod joining;
mod layout;
mod members;
mod mistakes;
mod nodes;

pub use codes::Code;
pub use layout::can_change_members;
pub use members::differing_lists;
pub use nodes::unclear_nodes;

use super::{
    Finding, HostObserved, HostSeen, NodesLook, Observed, Severity,
    owner::{dns_urls, member_of, owner},
};
use crate::{
    cluster::{Cluster, EtcdRuns, HostName, Node, Role},
    remote::etcd::{Member, Membership},
};

/// All findings, the worst first. Then come those that can explain others, and then the order of the cluster file,
/// starting with those for the whole cluster. A finding that another one explains is in its `causes`. Ignores those in
/// `observed`. `now` is the operator's clock in seconds since the epoch.
pub fn findings(cluster: &Cluster, observed: &Observed, now: i64) -> Vec<Finding> {
    let Observed { hosts, etcd, nodes, .. } = observed;
    let reached: HashMap<_, _> = hosts.iter().filter_map(|h| Some((&h.name, h.seen.as_ref().ok()?))).collect();
    // A problem of a master that leaves is no reason to keep it.
    let staying = cluster.hosts().filter(|node| node.role != Role::Removed);
    let seen = staying.filter_map(|node| Some((node, *reached.get(&node.name)?))).collect();
    let mut view = View {
        cluster,
        hosts,
        seen,
        etcd: etcd.as_ref().ok(),
        nodes,
        now,
        found: RefCell::default(),
        due: RefCell::default(),
    };
    // Certificates are checked by the hosts' clocks, not by the operator's, because the hosts use them.
    view.now = now.saturating_add(view.median_offset_ms().unwrap_or(0) / 1000);
    if let Some(only) = members::last_to_leave(&view, observed) {
        members::block_last_master(&view, only);
    } else if let Err(why) = etcd {
        let none_reached = view.current().next().is_none();
        let why = if none_reached { trs!("no existing master could be checked.") } else { why };
        view.on(None).block(
            Code::EtcdNoAnswer,
            trs!("etcd does not answer"),
            tr!("It is unknown whether the cluster has quorum: {why}", why),
            view.etcd_advice(trs!("On the existing masters, check `systemctl status etcd` and `journalctl -u etcd`. In the cluster file, check the addresses, ports and certificate paths.")),
        );
    }
    hosts::check(&view);
    identity::check(&view);
    joining::check(&view, &observed.joining);
    layout::check(&view);
    certs::check(&view);
    members::check(&view);
    mistakes::check(&view);
    nodes::check(&view);
    let mut found = view.found.into_inner();
    let position = |f: &Finding| f.host.as_ref().map(|name| cluster.hosts().position(|n| &n.name == name));
    found.sort_by_key(|f| (Reverse(f.severity), causes::rank(f.code), position(f)));
    causes::sort_out(found)
}

/// Input of all rules, and their findings.
struct View<'a> {
    cluster: &'a Cluster,
    hosts: &'a [HostObserved],
    /// Hosts that were reached, in the order of the cluster file.
    seen: Vec<(&'a Node, &'a HostSeen)>,
    etcd: Option<&'a Membership>,
    nodes: &'a NodesLook,
    /// Seconds since the epoch by the hosts' clocks.
    now: i64,
    found: RefCell<Vec<Finding>>,
    due: RefCell<Vec<certs::Due<'a>>>,
}

/// Adds findings for one host, or for the whole cluster.
struct Place<'v> {
    found: &'v RefCell<Vec<Finding>>,
    host: Option<HostName>,
}

impl Place<'_> {
    fn add(
        &self,
        code: Code,
        severity: Severity,
        what: impl Into<String>,
        why: impl Into<String>,
        fix: impl Into<String>,
    ) {
        let host = self.host.clone();
        let what = what.into();
        let why = why.into();
        let fix = fix.into();
        self.found.borrow_mut().push(Finding { code, severity, host, what, why, fix, causes: Vec::new() });
    }

    fn block(&self, code: Code, what: impl Into<String>, why: impl Into<String>, fix: impl Into<String>) {
        self.add(code, Severity::Block, what, why, fix);
    }

    fn warn(&self, code: Code, what: impl Into<String>, why: impl Into<String>, fix: impl Into<String>) {
        self.add(code, Severity::Warn, what, why, fix);
    }

    fn info(&self, code: Code, what: impl Into<String>, why: impl Into<String>, fix: impl Into<String>) {
        self.add(code, Severity::Info, what, why, fix);
    }
}

impl<'a> View<'a> {
    /// Place of findings: `node`, or the whole cluster if it is `None`.
    fn on<'n>(&self, node: impl Into<Option<&'n Node>>) -> Place<'_> {
        let node: Option<&Node> = node.into();
        Place { found: &self.found, host: node.map(|node| node.name.clone()) }
    }

    /// Hosts of one role that were reached.
    fn of(&self, role: Role) -> impl Iterator<Item = (&'a Node, &'a HostSeen)> {
        self.seen.iter().copied().filter(move |(node, _)| node.role == role)
    }

    /// Existing masters and etcd hosts that were reached.
    fn current(&self) -> impl Iterator<Item = (&'a Node, &'a HostSeen)> {
        self.masters().filter(|(node, _)| node.role != Role::New)
    }

    /// Existing and new masters and etcd hosts that were reached.
    fn masters(&self) -> impl Iterator<Item = (&'a Node, &'a HostSeen)> {
        self.seen.iter().copied().filter(|(node, _)| node.role != Role::Worker)
    }

    fn member(&self, node: &Node) -> Option<&'a Member> {
        member_of(self.cluster, self.etcd?, node)
    }

    /// Whether etcd on this host is in use: on an existing master, or on a new one that has started as a member.
    fn serves(&self, node: &Node) -> bool {
        matches!(node.role, Role::Existing | Role::Etcd) || self.member(node).is_some_and(Member::started)
    }

    /// How to find out why etcd fails. A static pod has no journal.
    fn etcd_advice(&self, for_a_unit: &'static str) -> &'static str {
        match self.cluster.etcd_runs() {
            EtcdRuns::StaticPod => {
                trs!("On the master, check `crictl ps -a --name etcd`, `crictl logs ID`, the disk and the network.")
            }
            EtcdRuns::Unit => for_a_unit,
        }
    }

    /// Whether a certificate belongs to etcd on a host.
    fn etcd_uses(&self, node: &Node, path: &Path) -> bool {
        let etcd = self.seen.iter().find(|(n, _)| n.name == node.name).and_then(|(_, seen)| seen.etcd.as_ref());
        etcd.is_some_and(|etcd| etcd.ca.iter().chain(etcd.certs.values()).any(|cert| cert.path == path))
    }

    /// [`Severity::Block`] if etcd is in use there, or else [`Severity::Warn`], because the steps replace its files.
    fn where_it_serves(&self, node: &Node) -> Severity {
        if self.serves(node) { Severity::Block } else { Severity::Warn }
    }

    /// Median difference between the hosts' clocks and the operator's, in milliseconds.
    fn median_offset_ms(&self) -> Option<i64> {
        let mut offsets: Vec<i64> = self.seen.iter().copied().map(|(_, seen)| seen.facts.clock_offset_ms).collect();
        offsets.sort_unstable();
        let low = offsets.get(offsets.len().checked_sub(1)? / 2)?;
        let high = offsets.get(offsets.len() / 2)?;
        Some(low.midpoint(*high))
    }
}

fn names<'a>(nodes: impl IntoIterator<Item = &'a HostName>) -> String {
    nodes.into_iter().map(HostName::as_str).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::{fixture::Base, *};

    #[test]
    fn a_healthy_cluster_has_nothing_to_warn_of() {
        let found = Base::healthy().findings();
        let loud: Vec<_> = found.iter().filter(|f| f.severity > Severity::Info).collect();
        assert!(loud.is_empty(), "{loud:#?}");
    }

    #[test]
    fn everything_is_reported_at_once_worst_first_then_in_the_files_order() {
        let mut base = Base::healthy();
        base.down("node01");
        base.down("master05");
        base.down("master02");
        base.etcd = Err("no member answered".into());
        let found = base.findings();
        let order: Vec<_> = found.iter().map(|f| (f.severity, f.host.as_ref().map_or("", HostName::as_str))).collect();
        assert!(order.is_sorted_by_key(|(severity, _)| Reverse(*severity)), "{order:?}");
        let blocked: Vec<_> = order.iter().filter(|(s, _)| *s == Severity::Block).map(|(_, h)| *h).collect();
        assert_eq!(blocked, ["master02", "master05", ""], "dead hosts can be why etcd does not answer");
        let warned: Vec<_> = order.iter().filter(|(s, _)| *s == Severity::Warn).map(|(_, h)| *h).collect();
        assert_eq!(warned, ["node01"]);
    }

    #[test]
    fn silence_of_etcd_blocks_with_its_reason() {
        let mut base = Base::healthy();
        base.etcd = Err("10.10.33.37:2379: connection refused".into());
        let found = base.only(Severity::Block, "etcd does not answer");
        assert!(found.why.contains("connection refused") && found.fix.contains("systemctl status etcd"));
    }
}
