//! Removes a dead master: its etcd member first, so that it no longer counts for quorum, then its node.

use crate::{
    actions::{etcd::RemoveMember, kube::DeleteNode},
    engine::plan::QuorumChange,
    inspect::{
        Leaving, NodeOf, NodeSeen, Ready,
        findings::unclear_nodes,
        nodes::list_nodes,
        ports::{PortState, unknown_power},
    },
    remote::{
        Target,
        etcd::{Member, Membership},
        kube::ApiAt,
    },
    steps::{
        context::no_members,
        kubeadm::{files::Files, status::NewStatus},
        prelude::*,
    },
};
use tokio::{sync::Mutex, time::Instant};

pub const ABOUT: About = About::new("master.remove", Risk::Quorum, EtcdNeed::CanLoseOne);

/// A step repeats its safety check after the approval, and again before the member is removed. Within this time after a
/// complete check, one short request to the dead member is enough.
const JUST_NOW: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Remove {
    /// When the last complete safety check stopped waiting for the member, if that check found nothing.
    passed_at: Mutex<Option<Instant>>,
}

/// A removal cannot be rolled back, so whatever would block the new masters must block it.
async fn check_successors(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    if cx.cluster.installed() == Installed::Kubeadm && !cx.cluster.is_etcd_host(node) {
        for new in cx.cluster.masters.add.iter().filter(|new| !cx.cluster.unfinished.contains(&new.name)) {
            findings.extend(Files.blockers_now(cx, new).await?);
        }
    }
    Ok(findings)
}

/// The parts of a master that the cluster still has.
pub struct Remains {
    pub members: Membership,
    pub member: Option<Member>,
    pub at: ApiAt,
    /// A finding if it is unclear which node is its own.
    pub node: Result<Option<NodeSeen>, Finding>,
    /// The Nodes that it has left behind under former names.
    superseded: Vec<NodeSeen>,
    /// kubeadm's list of masters without it, if it is still there.
    status: Option<NewStatus>,
}

/// Directory for the files of a removed master, on its own host.
pub fn aside(cx: &Ctx) -> PathBuf {
    cx.backup_dir().join("removed")
}

/// Whether a host has the files of a master of this cluster. The address can belong to another machine by now, or to a worker.
pub async fn is_ours(cx: &Ctx, node: &Node) -> Result<bool> {
    if !cx.observed.host(&node.name).is_some_and(|seen| seen.has_master_files) {
        return Ok(false);
    }
    if cx.cluster.is_etcd_host(node) {
        let source = cx.source();
        let ours = cx.on(&source.name).need_cert(&cx.layout(source).etcd.ca()).await?;
        let theirs = cx.on(&node.name).cert(&cx.layout(node).etcd.ca()).await?;
        let has_data = cx.on(&node.name).etcd_data(&cx.layout(node).etcd).await?.is_some();
        return Ok(has_data && theirs.is_some_and(|ca| ca.key_fingerprint == ours.key_fingerprint));
    }
    let kube = &cx.layout(node).kube;
    let source = cx.source();
    let (ours, theirs, dir) = tokio::try_join!(
        cx.on(&source.name).stat(&cx.layout(source).kube.ca_file),
        cx.on(&node.name).stat(&kube.ca_file),
        cx.on(&node.name).tree(&kube.dir)
    )?;
    Ok(theirs.kind == FileKind::File
        && theirs.sha256 == ours.sha256
        && (!kube.pki.starts_with(&kube.dir) || dir.iter().any(|file| file.kind == FileKind::File)))
}

/// Blocks if a member that did not answer the preflight check does now: the steps for a dead master move no clients away.
pub async fn check_still_down(cx: &Ctx, node: &Node) -> Result<Option<Finding>> {
    if !cx.cluster.has_etcd(node) {
        return Ok(check_apiserver_down(cx, node).await);
    }
    let down = cx.observed.member(&cx.cluster, node).filter(|member| !member.healthy());
    let Some(down) = down else { return Ok(None) };
    let members = cx.etcd.look_patiently().await.map_err(|e| no_members(&e))?;
    Ok(members.by_id(down.id).is_some_and(Member::healthy).then(|| {
        let fix = trs!("run again, so that its clients and pods move first");
        Finding { fix: fix.into(), ..not_dead(node) }
    }))
}

/// A master without a member can refuse the login, and still serve.
async fn check_apiserver_down(cx: &Ctx, node: &Node) -> Option<Finding> {
    if cx.observed.host(&node.name).is_some() || cx.cluster.takes_address(node).is_some() {
        return None;
    }
    let via = &cx.source().name;
    match PortState::test(&cx.remote, via, Target { address: node.address, port: cx.cluster.api_port(node) }).await {
        PortState::Closed => return None,
        PortState::Unknown(why) => return Some(unknown_power(&node.name, via, &why)),
        PortState::Open => {}
    }
    Some(Finding::block(
        Some(&node.name),
        trs!("its apiserver still responds, so the host is not dead"),
        trs!("its kubelet would register its node again"),
        trs!("power the host off, then run again"),
    ))
}

fn not_dead(node: &Node) -> Finding {
    Finding::block(
        Some(&node.name),
        trs!("its etcd still responds, so the host is not dead"),
        trs!("its apiserver may still be serving clients, and would fail without etcd"),
        trs!("power the host off, then run again"),
    )
}

/// Whether the preflight check found this to be a former Node of the master, and no kubelet has reported for it since.
fn is_superseded(cx: &Ctx, host: &Node, node: &NodeSeen) -> bool {
    let mut checked = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
    !cx.cluster.is_etcd_host(host)
        && node.address == Some(host.address)
        && matches!(node.ready, Ready::Unknown(_))
        && checked.any(|then| then.name == node.name && then.superseded_by.is_some())
}

impl Remains {
    pub async fn read(cx: &Ctx, host: &Node) -> Result<Self> {
        let cluster = &cx.cluster;
        let (members, (at, api)) = tokio::try_join!(cx.membership(), cx.kube())?;
        let leaving = Leaving {
            cluster,
            host,
            seen: cx.observed.host(&host.name),
            member: cx.observed.member(cluster, host),
            is_succeeded: cluster
                .takes_name(host)
                .is_some_and(|new| cx.is_voter(&members, new) || cluster.unfinished.contains(&new.name)),
        };
        let (superseded, nodes): (Vec<_>, Vec<_>) =
            list_nodes(&api).await?.into_iter().partition(|node| is_superseded(cx, host, node));
        let node = match leaving.node(&nodes) {
            _ if cluster.is_etcd_host(host) => Ok(None),
            NodeOf::Absent => Ok(None),
            NodeOf::Found(node) => Ok(Some(node.clone())),
            NodeOf::Unclear(nodes) => Err(unclear_nodes(host, &nodes)),
        };
        let status = match cluster.installed() {
            Installed::Kubeadm => NewStatus::removing(cx, &api, host).await?,
            Installed::Copies => None,
        };
        Ok(Self { member: cx.member(&members, host).cloned(), members, at, node, superseded, status })
    }

    pub fn probe(&self) -> Probe {
        match (&self.member, &self.node) {
            (_, Err(unclear)) => Probe::Blocked(vec![unclear.clone()]),
            (Some(_), _) => Probe::Todo(trs!("still an etcd member").into()),
            (None, Ok(node)) if node.is_some() || !self.superseded.is_empty() => {
                Probe::Todo(trs!("no longer an etcd member, but its node still exists").into())
            }
            (None, Ok(_)) if self.status.is_some() => Probe::Todo(trs!("kubeadm-config still lists it").into()),
            (None, Ok(_)) => Probe::Done(trs!("neither an etcd member nor a node").into()),
        }
    }

    pub fn remove_member(&self, cx: &Ctx, plan: &mut Plan) {
        let Some(member) = &self.member else { return };
        let mut rest = self.members.clone();
        rest.members.retain(|other| other.id != member.id);
        plan.view.quorum =
            Some(QuorumChange { before: self.members.voters(), during: rest.voters(), after: rest.voters() });
        plan.call_etcd(
            &cx.etcdctl(),
            RemoveMember { id: Some(member.id), name: member.name.clone(), peer_url: member.peer_urls.join(", ") },
        );
        if cx.observed.owner(&cx.cluster, member).is_some_and(|old| cx.cluster.rejoins(old).is_some()) {
            return;
        }
        plan.note(tr!(
            "remove {host} from your installer's inventory, and from all load balancers and DNS records",
            host = member.name
        ));
        if cx.cluster.members().any(|node| cx.layout(node).etcd.is_pod()) && !cx.cluster.restart_etcd {
            plan.note(trs!("etcd's static pods keep the old member in --initial-cluster, which etcd ignores; `restart_etcd: true` in the cluster file removes it"));
        }
    }

    pub fn delete_node(self, plan: &mut Plan) {
        if let Some(status) = &self.status {
            status.write_without_undo(&self.at, plan);
        }
        for node in self.superseded.into_iter().chain(self.node.ok().flatten()) {
            plan.add(DeleteNode { at: self.at.clone(), node: node.name });
        }
    }

    pub fn verify(&self, cx: &Ctx, found: String) -> Result<Vec<String>> {
        let staying = self.members.members.iter().filter(|member| !cx.is_leaving(member));
        let unhealthy = join(staying.filter(|m| !m.healthy()).map(|m| &m.name));
        if !unhealthy.is_empty() {
            return fail(tr!("not healthy: {unhealthy}; check their journals", unhealthy));
        }
        Ok(vec![found, self.members.voters().sentence()])
    }
}

impl StepOn<Node> for Remove {
    const ABOUT: &'static About = &ABOUT;
    type State = Remains;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Remains> {
        Remains::read(cx, node).await
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        if cx.cluster.has_etcd(node) || !cx.observed.is_part(&cx.cluster, node) {
            return Ok(Vec::new());
        }
        Ok(Vec::from_iter(check_apiserver_down(cx, node).await))
    }

    fn probe(&self, _: &Ctx, node: &Node, seen: &Remains) -> Probe {
        if seen.member.as_ref().is_some_and(Member::healthy) {
            Probe::Blocked(vec![not_dead(node)])
        } else {
            seen.probe()
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Remains, plan: &mut Plan) -> Result<()> {
        seen.remove_member(cx, plan);
        super::assume_earlier_changes(cx, &seen.members, node, plan);
        seen.delete_node(plan);
        if let Some(empty) = cx.cluster.rejoins(node) {
            plan.note(tr!("{host} has been wiped, and rejoins as a new member", host = empty.name));
            return Ok(());
        }
        plan.view.condition = Some(tr!("Is {host} powered off?", host = node.name));
        plan.warn(tr!(
            "approve this only if {host} is powered off: an unreachable host may still be running",
            host = node.name
        ));
        plan.note(tr!(
            "if {host} comes back, its etcd exits, but its kubelet and apiserver may start: wipe its disk \
             first, or apply this file again to stop them",
            host = node.name
        ));
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let mut passed_at = self.passed_at.lock().await;
        if passed_at.is_some_and(|at| at.elapsed() < JUST_NOW)
            && cx.member(&cx.membership().await?, node).is_some_and(|member| !member.healthy())
        {
            return Ok(Vec::new());
        }
        *passed_at = None;
        let wait = async { check_still_down(cx, node).await.map(|alive| (alive, Instant::now())) };
        let ((alive, waited_until), blockers) = tokio::try_join!(Box::pin(wait), Box::pin(check_successors(cx, node)))?;
        let findings: Vec<_> = alive.into_iter().chain(blockers).collect();
        *passed_at = findings.is_empty().then_some(waited_until);
        Ok(findings)
    }

    async fn verify(&self, cx: &Ctx, _: &Node, seen: Remains, found: String) -> Result<Vec<String>> {
        seen.verify(cx, found)
    }
}
