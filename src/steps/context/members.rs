//! Reads etcd's members, and relates them to the masters.

use crate::{
    remote::etcd::{EtcdError, Member, Membership},
    steps::prelude::*,
};

impl Ctx {
    /// Reads etcd's current member list and health.
    pub async fn membership(&self) -> Result<Membership> {
        self.etcd.look().await.map_err(|e| no_members(&e))
    }

    /// The members that a new master will find. The dead ones have left by then, and one of them can have its address.
    pub async fn members_at_join(&self) -> Result<Membership> {
        let mut seen = self.membership().await?;
        seen.members.retain(|member| !self.etcd.access().dead.contains(&member.id));
        Ok(seen)
    }

    /// Whether a member runs on this host.
    pub fn runs_on(&self, member: &Member, node: &Node) -> bool {
        self.observed.owner(&self.cluster, member).is_some_and(|owner| owner.name == node.name)
    }

    /// The member of a host.
    pub fn member<'m>(&self, seen: &'m Membership, node: &Node) -> Option<&'m Member> {
        seen.members.iter().find(|member| self.runs_on(member, node))
    }

    /// Peer URL of a host's member, or the one that it gets when it joins.
    pub fn peer_url(&self, seen: &Membership, node: &Node) -> String {
        let known = self.member(seen, node).and_then(|member| member.peer_urls.first());
        known.cloned().unwrap_or_else(|| self.cluster.peer_url(node))
    }

    /// Whether a member is that of a new master.
    pub fn is_joining(&self, member: &Member) -> bool {
        self.cluster.etcd().add.iter().any(|new| self.runs_on(member, new))
    }

    /// Whether a member is that of a master to remove.
    pub fn is_leaving(&self, member: &Member) -> bool {
        self.cluster.etcd().remove.iter().any(|old| self.runs_on(member, old))
    }

    /// Whether etcd has no quorum only because new masters were added as voters and do not run yet.
    pub fn waits_for_new_masters(&self, seen: &Membership) -> bool {
        seen.waits_for(|member| self.is_joining(member))
    }

    /// Whether etcd on this node is a voter that has started.
    pub fn is_voter(&self, seen: &Membership, node: &Node) -> bool {
        self.member(seen, node).is_some_and(|m| m.started() && !m.learner)
    }
}

pub fn no_members(error: &EtcdError) -> ActionError {
    ActionError::Etcd { host: HostName::new("cluster"), why: error.to_string() }
}
