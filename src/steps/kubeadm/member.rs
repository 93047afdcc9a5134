//! Joins a new master to etcd: adds a learner, starts its static pod, and promotes it when it has caught up. kubeadm has no
//! phase for this that works in all versions.

use crate::{
    formats::etcd_pod::{self, NewMember},
    remote::{
        etcd::{Member, Membership},
        op::Owner,
    },
    steps::{
        context::cannot_edit,
        etcd::members::{initial_cluster, joined_with, joining},
        host::inputs,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("kubeadm.etcd", Risk::Quorum, EtcdNeed::AddsMember);

pub struct JoinEtcd;

fn new_member(cx: &Ctx, node: &Node, seen: &Membership, joined: Vec<&Node>) -> NewMember {
    let peer_url = cx.peer_url(seen, node);
    let mut members = initial_cluster(cx, seen, joined);
    // kubeadm names a member after its node. The preflight check has found the name of the host free.
    let usual = cx.cluster.node_name(node);
    let is_free = members.iter().all(|(name, url)| *name != usual || *url == peer_url);
    let known = cx.member(seen, node).filter(|member| member.started()).map(|member| member.name.clone());
    let name = known.unwrap_or_else(|| if is_free { usual } else { node.name.to_string() });
    for (own, _) in members.iter_mut().filter(|(_, url)| *url == peer_url) {
        own.clone_from(&name);
    }
    NewMember { name, address: node.address, peer_url, client_url: cx.cluster.client_url(node), members }
}

/// The manifest, made from that of the source master. `None` if the host has it, or has started as a member with another.
async fn make_manifest(cx: &Ctx, node: &Node, seen: &Membership, joined: Vec<&Node>) -> Result<Option<Edit>> {
    let host = &node.name;
    let source = cx.etcd_source();
    let theirs = &cx.layout(source).etcd.config;
    let path = &cx.layout(node).etcd.config;
    let (text, file, before) = tokio::try_join!(
        cx.on(&source.name).need_text(theirs),
        cx.on(&source.name).stat(theirs),
        cx.on(host).text(path)
    )?;
    let after = etcd_pod::for_new_member(&text, source.address, &new_member(cx, node, seen, joined))
        .map_err(cannot_edit(&source.name, theirs))?;
    if before.as_ref().is_some_and(|before| *before == after || cx.member(seen, node).is_some_and(Member::started)) {
        return Ok(None);
    }
    let edit = cx.write_like(&ABOUT, host, FileState { path: path.clone(), ..file }, Content::Text(after.clone()));
    Ok(Some(edit.derived_from(&source.name, theirs, &text).with_whole_diff(before, after)))
}

impl StepOn<Node> for JoinEtcd {
    const ABOUT: &'static About = &ABOUT;
    type State = Membership;

    async fn read(&self, cx: &Ctx, _: &Node) -> Result<Membership> {
        cx.members_at_join().await
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Membership) -> Probe {
        match cx.member(seen, node) {
            None => Probe::Todo(trs!("not a member yet").into()),
            Some(m) if !m.started() => Probe::Todo(trs!("added, but not started yet").into()),
            Some(m) if m.learner => Probe::Todo(trs!("still a learner").into()),
            Some(m) if !m.healthy() => Probe::Todo(super::super::safety::unhealthy(m)),
            Some(_) => Probe::Done(trs!("a healthy voter").into()),
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        inputs::check_all(cx, node).await
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Membership, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let etcd = &cx.layout(node).etcd;
        let new = joining(cx, &seen, node);
        if !new.member().is_some_and(Member::started) {
            // kubelet would create it readable for all, and some versions of etcd refuse that.
            plan.run(host, Do::MakeDir { path: etcd.data.clone(), mode: 0o700, owner: Owner::root() });
        }
        let manifest = make_manifest(cx, node, &seen, joined_with(cx, &seen, node, plan)).await?;
        plan.join_member(&new, |plan| {
            if let Some(manifest) = manifest {
                plan.write_without_undo(manifest);
            }
        });
        plan.promote_member(&new);
        crate::steps::etcd::assume_earlier_changes(cx, &seen, node, plan);
        plan.undo_member(&new);
        plan.undo_run(host, Do::RemoveFiles { paths: vec![etcd.config.clone()] });
        plan.undo_run(host, cx.move_etcd_data(node));
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: Membership, found: String) -> Result<Vec<String>> {
        if !cx.member(&seen, node).is_some_and(Member::healthy) {
            return fail(tr!("{name}: not a healthy voter; check its journal", name = node.name));
        }
        Ok(vec![found, seen.voters().sentence()])
    }
}
