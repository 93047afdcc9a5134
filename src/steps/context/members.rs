//! Reads etcd's members, and relates them to the masters.

use crate::{
    actions::Etcdctl,
    remote::etcd::{EtcdError, Member, Membership},
    steps::{backup::snapshot::endpoint, prelude::*},
};

impl Ctx {
    /// The hosts of the members that stay, if they answered the preflight check. They are masters unless etcd is external.
    pub fn answering_members(&self) -> impl Iterator<Item = &Node> + Clone {
        self.cluster.etcd().keep.iter().filter(move |node| self.observed.host(&node.name).is_some())
    }

    /// [`Self::answering_members`], then the hosts of the new ones.
    pub fn members_with_new(&self) -> impl Iterator<Item = &Node> + Clone {
        self.answering_members().chain(&self.cluster.etcd().add)
    }

    /// The host that new members get etcd's files from.
    pub fn etcd_source(&self) -> &Node {
        let hosts = &self.cluster.etcd().keep;
        self.observed.source_among(&self.cluster, hosts).or(hosts.first()).unwrap_or_else(|| self.source())
    }

    /// Where an operator would run `etcdctl`: on the host of a member that stays, or else on a master.
    pub fn etcdctl(&self) -> Etcdctl {
        let node = self.etcd_source();
        let mut urls = self
            .observed
            .etcd
            .iter()
            .flat_map(|seen| &seen.members)
            .filter(|member| member.in_quorum())
            .flat_map(|member| &member.client_urls);
        match urls.next() {
            Some(url) if !self.cluster.has_etcd(node) => Etcdctl::on(&self.cluster, node, url.clone()),
            _ => self.etcdctl_on(node),
        }
    }

    /// `etcdctl` for the member on this host.
    pub fn etcdctl_on(&self, node: &Node) -> Etcdctl {
        Etcdctl::on(&self.cluster, node, endpoint(self, node))
    }

    /// [`Self::etcd_source`], under the name that etcd's files use for it.
    pub fn source_in_files(&self) -> Node {
        let source = self.etcd_source();
        Node { name: self.layout(source).name_in_files(&source.name), ..source.clone() }
    }

    /// Whether a new member gets certificates of its own. Copies of a master get those of the others, with more addresses.
    pub fn has_own_certs(&self) -> bool {
        self.cluster.installed() == Installed::Kubeadm || self.cluster.has_external_etcd()
    }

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
