//! Removes a dead master: its etcd member first, so that it no longer counts for quorum, then its node.

use crate::{
    actions::{etcd::RemoveMember, kube::DeleteNode},
    engine::plan::QuorumChange,
    remote::{
        etcd::{Member, Membership},
        kube::ApiAt,
    },
    steps::{kubeadm::files::Files, prelude::*},
};

pub const ABOUT: About = About::new("master.remove", Phase::Etcd, Risk::Quorum);

pub struct Remove;

/// The parts of a master that the cluster still has.
pub struct Seen {
    members: Membership,
    peer_url: String,
    at: ApiAt,
    node: Option<String>,
}

impl Seen {
    pub(super) async fn read(cx: &Ctx, node: &Node) -> Result<Self> {
        let (members, (at, api)) = tokio::try_join!(cx.membership(), cx.kube())?;
        let found = api.node(&cx.cluster.node_name(node)).await?.map(|node| node.name);
        Ok(Self { members, peer_url: cx.cluster.peer_url(node), at, node: found })
    }

    pub(super) fn member(&self) -> Option<&Member> {
        self.members.by_peer_url(&self.peer_url)
    }

    pub(super) fn probe(&self) -> Probe {
        match (self.member(), &self.node) {
            (Some(_), _) => Probe::Todo(trs!("still a member of etcd").into()),
            (None, Some(_)) => Probe::Todo(trs!("no member of etcd any more, but its node exists").into()),
            (None, None) => Probe::Done(trs!("neither a member of etcd nor a node").into()),
        }
    }

    pub(super) fn remove_member(&self, plan: &mut Plan) {
        let Some(member) = self.member() else { return };
        let mut rest = self.members.clone();
        rest.members.retain(|other| other.id != member.id);
        plan.view.quorum =
            Some(QuorumChange { before: self.members.voters(), during: rest.voters(), after: rest.voters() });
        plan.act(RemoveMember { name: member.name.clone(), peer_url: self.peer_url.clone() });
    }

    pub(super) fn delete_node(self, plan: &mut Plan) {
        if let Some(node) = self.node {
            plan.act(DeleteNode { at: self.at, node });
        }
    }

    pub(super) fn verify(&self, cx: &Ctx, found: String) -> Result<Vec<String>> {
        let leaving: Vec<_> = cx.cluster.masters.remove.iter().map(|node| cx.cluster.peer_url(node)).collect();
        let staying = self.members.members.iter().filter(|m| !m.peer_urls.iter().any(|url| leaving.contains(url)));
        let unhealthy = join(staying.filter(|m| !m.healthy()).map(|m| &m.name));
        if !unhealthy.is_empty() {
            return fail(tr!("not healthy: {unhealthy}; check their journals", unhealthy));
        }
        Ok(vec![found, self.members.voters().sentence()])
    }
}

#[async_trait]
impl HostStep for Remove {
    const ABOUT: &'static About = &ABOUT;
    type Seen = Seen;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Seen> {
        Seen::read(cx, node).await
    }

    fn probe(&self, _: &Ctx, node: &Node, seen: &Seen) -> Probe {
        if !seen.member().is_some_and(Member::healthy) {
            return seen.probe();
        }
        Probe::Blocked(vec![Finding::block(
            Some(&node.name),
            trs!("its etcd answers, so it is not dead"),
            trs!("its apiserver can still serve clients, and would fail without etcd"),
            trs!("power the host off, then run again"),
        )])
    }

    async fn preview(&self, _: &Ctx, node: &Node, seen: Seen, plan: &mut Plan) -> Result<()> {
        seen.remove_member(plan);
        seen.delete_node(plan);
        plan.note(tr!(
            "approve this only if {host} is powered off: a host that does not answer can still run",
            host = node.name
        ));
        plan.note(tr!(
            "if {host} returns, its etcd ends by itself, but its kubelet adds its node again: run `kubeadm reset` there before it gets a network",
            host = node.name
        ));
        Ok(())
    }

    /// The removal has no undo, so the reasons against its successors count now.
    async fn gate(&self, cx: &Ctx, _: &Node) -> Result<Vec<Finding>> {
        let mut findings = Vec::new();
        for new in &cx.cluster.masters.add {
            if let Probe::Blocked(reasons) = Files.probe(cx, new, &Files.read(cx, new).await?) {
                findings.extend(reasons);
            }
        }
        Ok(findings)
    }

    async fn verify(&self, cx: &Ctx, _: &Node, seen: Seen, found: String) -> Result<Vec<String>> {
        seen.verify(cx, found)
    }
}
