//! Removes a dead master: its etcd member first, so that it no longer counts for quorum, then its node.

use crate::{
    actions::{etcd::RemoveMember, kube::DeleteNode},
    cluster::Voters,
    engine::plan::QuorumChange,
    remote::{
        etcd::{Member, Membership},
        kube::ApiAt,
    },
    steps::{kubeadm::files::Files, prelude::*},
};

pub const ABOUT: About = About::new("master.remove", Phase::Etcd, Risk::Quorum);

pub struct Remove;

pub struct Seen {
    members: Membership,
    at: ApiAt,
    has_node: bool,
}

#[async_trait]
impl HostStep for Remove {
    const ABOUT: &'static About = &ABOUT;
    type Seen = Seen;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Seen> {
        let (members, (at, api)) = tokio::try_join!(cx.membership(), cx.kube())?;
        let has_node = api.node(&cx.cluster.node_name(node)).await?.is_some();
        Ok(Seen { members, at, has_node })
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Seen) -> Probe {
        match seen.members.by_peer_url(&cx.cluster.peer_url(node)) {
            Some(member) if member.healthy() => Probe::Blocked(vec![Finding::block(
                Some(&node.name),
                trs!("its etcd answers, so it is not dead"),
                trs!("its apiserver can still serve clients, and would fail without etcd"),
                trs!("power the host off, then run again"),
            )]),
            Some(_) => Probe::Todo(trs!("still a member of etcd").into()),
            None if seen.has_node => Probe::Todo(trs!("no member of etcd any more, but its node exists").into()),
            None => Probe::Done(trs!("neither a member of etcd nor a node").into()),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Seen, plan: &mut Plan) -> Result<()> {
        let peer_url = cx.cluster.peer_url(node);
        if let Some(member) = seen.members.by_peer_url(&peer_url) {
            let before = seen.members.voters();
            let learner = usize::from(member.learner);
            let after = Voters { total: before.total + learner - 1, learners: before.learners - learner, ..before };
            plan.view.quorum = Some(QuorumChange { before, during: after, after });
            plan.act(RemoveMember { name: member.name.clone(), peer_url });
        }
        if seen.has_node {
            plan.act(DeleteNode { at: seen.at, node: cx.cluster.node_name(node) });
        }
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
        let leaving: Vec<_> = cx.cluster.masters.remove.iter().map(|node| cx.cluster.peer_url(node)).collect();
        let staying = seen.members.members.iter().filter(|m| !m.peer_urls.iter().any(|url| leaving.contains(url)));
        let unhealthy: Vec<_> = staying.filter(|m| !Member::healthy(m)).map(|m| &m.name).collect();
        if !unhealthy.is_empty() {
            return fail(tr!("not healthy: {unhealthy}; check their journals", unhealthy = join(unhealthy)));
        }
        Ok(vec![found, seen.members.voters().sentence()])
    }
}
