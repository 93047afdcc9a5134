//! Removes a dead master: its etcd member first, so that it no longer counts for quorum, then its node.

use crate::{
    actions::{etcd::RemoveMember, kube::DeleteNode},
    engine::plan::QuorumChange,
    remote::{
        etcd::{Member, Membership},
        kube::{self, ApiAt},
    },
    steps::{kubeadm::files::Files, prelude::*},
};

pub mod drain;
pub mod etcd_pod;
pub mod kubeconfigs;
pub mod lists;
pub mod retire;
pub mod stop;

pub const ABOUT: About = About::new("master.remove", Phase::Etcd, Risk::Quorum);

pub struct Remove;

/// The parts of a master that the cluster still has.
pub struct Seen {
    members: Membership,
    /// Its ID, because its replacement can have the same URL.
    member: Option<u64>,
    peer_url: String,
    at: ApiAt,
    node: Option<kube::Node>,
}

/// Directory for the files of a removed master, on its own host.
fn aside(cx: &Ctx) -> PathBuf {
    cx.cluster.backup_dir.join(&cx.stamp).join("removed")
}

/// Whether a host has this cluster's files. The address can belong to another machine by now.
async fn is_ours(cx: &Ctx, node: &Node) -> Result<bool> {
    let (kube, ca) = (&cx.cluster.kube, cx.cluster.kube.ca());
    let (ours, theirs, dir) = tokio::try_join!(
        cx.stat_one(&cx.source().name, &ca),
        cx.stat_one(&node.name, &ca),
        cx.list_tree(&node.name, &kube.dir)
    )?;
    Ok(theirs.kind == FileKind::File
        && theirs.sha256 == ours.sha256
        && dir.iter().any(|file| file.kind == FileKind::File))
}

impl Seen {
    async fn read(cx: &Ctx, node: &Node) -> Result<Self> {
        let (cluster, (members, (at, api))) = (&cx.cluster, tokio::try_join!(cx.membership(), cx.kube())?);
        let is_own = |found: &kube::Node| {
            cluster
                .takes_name(node)
                .is_none_or(|new| !cx.is_voter(&members, new) && found.addresses.contains(&node.address.to_string()))
        };
        let found = api.node(&cluster.node_name(node)).await?.filter(is_own);
        let member = cx.observed.member(cluster, node).map(|member| member.id);
        Ok(Self { members, member, peer_url: cluster.peer_url(node), at, node: found })
    }

    fn member(&self) -> Option<&Member> {
        self.members.members.iter().find(|member| Some(member.id) == self.member)
    }

    fn probe(&self) -> Probe {
        match (self.member(), &self.node) {
            (Some(_), _) => Probe::Todo(trs!("still a member of etcd").into()),
            (None, Some(_)) => Probe::Todo(trs!("no member of etcd any more, but its node exists").into()),
            (None, None) => Probe::Done(trs!("neither a member of etcd nor a node").into()),
        }
    }

    fn remove_member(&self, cx: &Ctx, plan: &mut Plan) {
        let Some(member) = self.member() else { return };
        let mut rest = self.members.clone();
        rest.members.retain(|other| other.id != member.id);
        plan.view.quorum =
            Some(QuorumChange { before: self.members.voters(), during: rest.voters(), after: rest.voters() });
        plan.add(RemoveMember { name: member.name.clone(), peer_url: self.peer_url.clone() });
        plan.note(tr!(
            "take {host} out of the inventory of your installer, and out of each load balancer and DNS name",
            host = member.name
        ));
        if cx.cluster.etcd.manifest.is_some() && !cx.cluster.restart_etcd {
            plan.note(trs!("etcd's static pods keep the old member in --initial-cluster, which etcd ignores; `restart_etcd: true` in the cluster file removes it"));
        }
    }

    fn delete_node(self, plan: &mut Plan) {
        if let Some(node) = self.node {
            plan.add(DeleteNode { at: self.at, node: node.name });
        }
    }

    fn verify(&self, cx: &Ctx, found: String) -> Result<Vec<String>> {
        let leaving: Vec<_> = cx.cluster.masters.remove.iter().map(|node| cx.cluster.peer_url(node)).collect();
        let staying = self.members.members.iter().filter(|m| !m.peer_urls.iter().any(|url| leaving.contains(url)));
        let unhealthy = join(staying.filter(|m| !m.healthy()).map(|m| &m.name));
        if !unhealthy.is_empty() {
            return fail(tr!("not healthy: {unhealthy}; check their journals", unhealthy));
        }
        Ok(vec![found, self.members.voters().sentence()])
    }
}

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

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Seen, plan: &mut Plan) -> Result<()> {
        seen.remove_member(cx, plan);
        seen.delete_node(plan);
        plan.note(tr!(
            "approve this only if {host} is powered off: a host that does not answer can still run",
            host = node.name
        ));
        plan.note(tr!(
            "if {host} returns, its etcd ends by itself, but its kubelet and apiserver can start: erase its disk first, or apply this file again, which stops them",
            host = node.name
        ));
        Ok(())
    }

    /// The removal has no undo, so the reasons against its successors count now.
    async fn safety_check(&self, cx: &Ctx, _: &Node) -> Result<Vec<Finding>> {
        let mut findings = Vec::new();
        for new in cx.cluster.masters.add.iter().filter(|_| cx.cluster.etcd.manifest.is_some()) {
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
