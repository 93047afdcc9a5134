//! Stops and removes a member whose data is lost or damaged. With its old ID, it could vote twice or forget committed writes.

use std::sync::Arc;

use crate::{
    actions::{etcd::RemoveMember, restore::Part},
    engine::plan::QuorumChange,
    inspect::{
        POD_PROGRAMS,
        restore::{Recovery, Survivor},
    },
    remote::{
        etcd::{Member, Membership},
        op::UnitVerb,
    },
    steps::{
        prelude::*,
        restore::{
            parts::{ETCD, halt, parts},
            rejoin,
        },
    },
};

/// The guard checks that the other voters keep quorum.
pub const REMOVE: About = About::new("repair.remove-member", Risk::Quorum, EtcdNeed::NotNeeded);
pub const REJOIN: About = rejoin::ABOUT.renamed("repair.rejoin");

pub struct RemoveBroken {
    pub recovery: Arc<Recovery>,
    pub master: Survivor,
}

pub struct Found {
    members: Membership,
    /// Whether components still run on the data of a different etcd cluster.
    serves_other_data: bool,
    /// Whether kubelet still starts the etcd of a member that someone else has removed.
    has_stale_pod: bool,
}

impl RemoveBroken {
    /// A learner, or a member that has not started, comes from an interrupted rejoin.
    fn old<'m>(&self, members: &'m Membership) -> Option<&'m Member> {
        members.by_peer_url(&self.master.peer_urls()[0]).filter(|member| member.started() && !member.learner)
    }
}

impl StepOn<Node> for RemoveBroken {
    const ABOUT: &'static About = &REMOVE;
    type State = Found;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Found> {
        let is_foreign = self.master.stored.is_some_and(|id| id != self.recovery.record.cluster);
        let running = Part::running(&cx.remote, &node.name, &parts(cx, &self.master, &POD_PROGRAMS)).await?;
        let members = cx.membership().await?;
        let is_removed = members.by_peer_url(&self.master.peer_urls()[0]).is_none();
        let has_stale_pod = match cx.layout(node).etcd.manifest().filter(|_| is_removed) {
            Some(manifest) => cx.on(&node.name).stat(manifest).await?.kind != FileKind::Absent,
            None => false,
        };
        Ok(Found { members, serves_other_data: is_foreign && !running.is_empty(), has_stale_pod })
    }

    fn probe(&self, _: &Ctx, _: &Node, found: &Found) -> Probe {
        if self.old(&found.members).is_some() || found.serves_other_data || found.has_stale_pod {
            Probe::Todo(tr!("its member has no usable data"))
        } else {
            Probe::Done(tr!("its old member is removed"))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, found: Found, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        // A removed member exits. Nothing may start it again, because without data it can form a new cluster.
        for part in parts(cx, &self.master, &ETCD) {
            plan.run(host, Do::Systemctl { verb: UnitVerb::Stop, unit: part.unit().into() });
        }
        plan.stops_etcd.push(host.clone());
        if let Some(old) = self.old(&found.members) {
            let mut rest = found.members.clone();
            rest.members.retain(|member| member.id != old.id);
            plan.view.quorum =
                Some(QuorumChange { before: found.members.voters(), during: rest.voters(), after: rest.voters() });
            let removal = RemoveMember { id: Some(old.id), name: old.name.clone(), peer_url: old.peer_urls.join(", ") };
            plan.call_etcd(&cx.etcdctl_on(&self.recovery.first().node), removal);
        }
        if found.serves_other_data {
            plan.warn(tr!(
                "{hosts} formed a separate quorum: data written there will not be merged into the cluster",
                hosts = host
            ));
        }
        let programs = if found.serves_other_data { &POD_PROGRAMS[..] } else { &ETCD };
        plan.in_parallel(vec![halt(cx, &self.recovery, &self.master, programs)]);
        plan.view.unavailable = Some(tr!("the API on {host}; its clients connect to the other masters", host));
        Ok(())
    }
}
