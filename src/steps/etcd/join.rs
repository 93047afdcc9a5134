//! Joins one new master to etcd: writes its etcd.conf, adds the member, starts etcd and waits until it has caught up.

use std::{collections::BTreeSet, net::IpAddr};

use super::members::{initial_cluster, joined_with, joining, learners, verify_served};
use crate::{
    actions::restart::Daemon,
    cluster::EtcdLayout,
    engine::Joining,
    formats::etcd_member::{self, NewMember, Syntax},
    inspect::names::names_in,
    remote::{
        UnitState,
        etcd::{Member, Membership},
        op::{Owner, UnitVerb},
        script::processes::Program,
    },
    steps::{context::cannot_edit, host::inputs, prelude::*},
};

pub const ABOUT: About = About::new("etcd.join", Risk::Quorum, EtcdNeed::AddsMember);

pub struct Join;

/// The texts of etcd.conf on the source master and on the new one.
struct Conf {
    source: String,
    new: String,
}

/// etcd.conf for the new master, made from the source master's file and the current member list.
async fn make_conf(cx: &Ctx, node: &Node, seen: &Membership, joined: Vec<&Node>) -> Result<Conf> {
    let source = cx.etcd_source();
    let theirs = &cx.layout(source).etcd;
    let path = theirs.flags_file();
    let peer_url = cx.peer_url(seen, node);
    let text = cx.on(&source.name).need_text(path).await?;
    let members = initial_cluster(cx, seen, joined);
    let own = members.iter().find(|(_, url)| *url == peer_url);
    let name = own.map_or(node.name.as_str(), |(name, _)| name);
    let files = renamed_files(theirs, &cx.layout(node).etcd);
    let new = NewMember { name, host: &node.name, address: node.address, members: &members, files: &files };
    let syntax = if theirs.config_file.is_some() { Syntax::Yaml } else { Syntax::Words };
    let new = etcd_member::for_new_master(syntax, &text, &cx.source_in_files().name, source.address, &new)
        .map_err(cannot_edit(&source.name, path))?;
    Ok(Conf { source: text, new })
}

/// The flags whose files are named after their host, with the paths of the new master.
fn renamed_files(theirs: &EtcdLayout, own: &EtcdLayout) -> Vec<(&'static str, String)> {
    let (theirs, own) = (&theirs.files, &own.files);
    let all = [
        ("cert-file", &theirs.server.cert, &own.server.cert),
        ("key-file", &theirs.server.key, &own.server.key),
        ("peer-cert-file", &theirs.peer.cert, &own.peer.cert),
        ("peer-key-file", &theirs.peer.key, &own.peer.key),
    ];
    let renamed = all.into_iter().filter(|(_, theirs, own)| theirs.file_name() != own.file_name());
    renamed.map(|(flag, _, own)| (flag, own.display().to_string())).collect()
}

/// Blocks unless the new master can resolve the names by which its etcd and its apiserver will know the members.
async fn check_names(cx: &Ctx, node: &Node, seen: &Membership) -> Result<Option<Finding>> {
    let apiserver = cx.observed.host(&cx.etcd_source().name).and_then(|seen| seen.components.get(Program::Apiserver));
    let peers = seen.members.iter().flat_map(|member| &member.peer_urls).map(String::as_str);
    let used: BTreeSet<_> =
        peers.chain(apiserver.and_then(|found| found.flag("etcd-servers"))).flat_map(names_in).collect();
    let mut lines = Vec::new();
    let leaving = cx.cluster.etcd().remove.iter().filter(|old| cx.observed.works(&cx.cluster, old));
    for master in cx.answering_members().chain(leaving).collect::<Vec<_>>() {
        for name in cx.cluster.dns_names.of(master.address).filter(|name| used.contains(*name)).collect::<Vec<_>>() {
            if cx.on(&node.name).resolve(name).await?.iter().all(IpAddr::is_loopback) {
                lines.push(format!("`{} {name}`", master.address));
            }
        }
    }
    Ok((!lines.is_empty()).then(|| {
        Finding::block(
            Some(&node.name),
            trs!("cannot resolve the names of etcd's members"),
            trs!("its etcd and its apiserver connect to these names"),
            tr!("fix its DNS, or add these lines to its /etc/hosts: {lines}", lines = join(lines)),
        )
    }))
}

fn add_undo(cx: &Ctx, node: &Node, new: &Joining<'_>, plan: &mut Plan) {
    let etcd = &cx.layout(node).etcd;
    let host = &node.name;
    // Remove the member first: a stopped voter that is still listed reduces the failure tolerance.
    plan.undo_member(new);
    plan.undo_run(host, Daemon::unit(host, Program::Etcd, &etcd.unit).stop_op());
    plan.undo_run(host, cx.move_etcd_data(node));
    plan.undo_run(host, cx.restore(&ABOUT, etcd.flags_file()));
    if etcd.flags_file() == etcd.unit_file {
        plan.undo_run(host, Do::DaemonReload);
    }
}

/// etcd as a new master finds it.
pub struct BeforeJoin {
    pub(super) members: Membership,
    /// etcd's unit on the new master.
    pub(super) unit: UnitState,
}

impl BeforeJoin {
    pub(super) async fn read(cx: &Ctx, node: &Node) -> Result<Self> {
        let members = cx.members_at_join().await?;
        let unit = cx.on(&node.name).unit(&cx.layout(node).etcd.unit).await?;
        Ok(Self { members, unit })
    }
}

impl StepOn<Node> for Join {
    const ABOUT: &'static About = &ABOUT;
    type State = BeforeJoin;

    fn risk(&self, cx: &Ctx) -> Risk {
        if learners(cx) { Risk::Reversible } else { Risk::Quorum }
    }

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        BeforeJoin::read(cx, node).await
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let Ok(members) = &cx.observed.etcd else { return Ok(Vec::new()) };
        if cx.member(members, node).is_some_and(Member::healthy) {
            return Ok(Vec::new());
        }
        make_conf(cx, node, members, vec![node]).await?;
        Ok(Vec::from_iter(check_names(cx, node, members).await?))
    }

    fn probe(&self, cx: &Ctx, node: &Node, BeforeJoin { members, unit }: &Self::State) -> Probe {
        match cx.member(members, node) {
            None => Probe::Todo(trs!("not a member yet").into()),
            Some(m) if !m.started() => Probe::Todo(trs!("added, but not started yet").into()),
            Some(m) if !m.healthy() => Probe::Todo(tr!("a member, but not healthy: {why}", why = m.why_unhealthy())),
            Some(_) if !unit.boots() => Probe::Todo(tr!(
                "a running member, but {name}.service is {state}, so it does not start at boot",
                name = cx.layout(node).etcd.unit,
                state = unit.enabled_word()
            )),
            Some(m) => Probe::Done(if m.learner { trs!("a running learner") } else { trs!("a healthy voter") }.into()),
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        inputs::check_before_installation(cx, node).await
    }

    async fn preview(
        &self,
        cx: &Ctx,
        node: &Node,
        BeforeJoin { members, unit }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let etcd = &cx.layout(node).etcd;
        let host = &node.name;
        let new = joining(cx, &members, node);
        let enable = Do::Systemctl { verb: UnitVerb::Enable, unit: etcd.unit.clone() };
        // A healthy member is not restarted, only enabled. There is no undo, so that a failure here cannot remove the
        // member.
        if new.member().is_some_and(Member::healthy) {
            plan.view.quorum = Some(new.quorum_change());
            plan.view.risk = Risk::Reversible;
            plan.show_no_undo(trs!("not needed: this step only enables a unit"));
            plan.run(host, enable);
            plan.note(trs!("the member is healthy, so this step only enables its unit and restarts nothing"));
            return Ok(());
        }
        plan.view.risk = self.risk(cx);
        let Conf { source, new: conf } = make_conf(cx, node, &members, joined_with(cx, &members, node, plan)).await?;
        let before = cx.on(host).text(etcd.flags_file()).await?;
        let theirs = cx.on(&cx.etcd_source().name).stat(cx.layout(cx.etcd_source()).etcd.flags_file()).await?;
        if before.as_ref() != Some(&conf) {
            let edit = cx.write_like(
                &ABOUT,
                host,
                FileState { path: etcd.flags_file().into(), ..theirs },
                Content::Text(conf.clone()),
            );
            let edit =
                edit.derived_from(&cx.etcd_source().name, cx.layout(cx.etcd_source()).etcd.flags_file(), &source);
            plan.write_without_undo(edit.with_whole_diff(before, conf));
        }
        if etcd.flags_file() == etcd.unit_file {
            plan.run(host, Do::DaemonReload);
        }
        plan.run(host, Do::MakeDir { path: etcd.data.clone(), mode: 0o700, owner: Owner::both(&etcd.user) });
        plan.join_member(&new, |plan| {
            plan.run(host, enable);
            let daemon = Daemon::unit(host, Program::Etcd, &etcd.unit);
            if unit.active == "inactive" {
                plan.start(&daemon);
            } else {
                // A running etcd may still use the old file.
                plan.restart_without_wait(&daemon);
            }
        });
        if new.is_learner() {
            plan.note(trs!("a learner has no vote: quorum does not change while it catches up"));
        } else {
            plan.warn(trs!("etcd can lose quorum if another member fails before this one has started"));
        }
        add_undo(cx, node, &new, plan);
        super::assume_earlier_changes(cx, &members, node, plan);
        Ok(())
    }

    async fn verify(
        &self,
        cx: &Ctx,
        node: &Node,
        BeforeJoin { members, .. }: Self::State,
        _: String,
    ) -> Result<Vec<String>> {
        let mut results = verify_served(cx, node).await?;
        if let Some(member) = cx.member(&members, node) {
            let role = if member.learner { "learner" } else { "voter" };
            results.push(tr!("{name} is a {role}", name = member.name, role));
        }
        results.push(members.voters().sentence());
        Ok(results)
    }
}
