//! Joins a stopped master to the restored etcd. It keeps its certificates and settings, and gets the data from the leader.

use std::sync::Arc;

use super::parts::{ETCD, data_owner, edit_stopped, halt, is_placed, kept, parts};
use crate::{
    actions::restore::Launch,
    engine::Joining,
    formats::{etcd_conf, etcd_member::Syntax},
    inspect::{
        FlagSource,
        restore::{Recovery, Survivor},
    },
    remote::{
        etcd::{Member, Membership, Version},
        script::{container::parked, processes::Program},
    },
    steps::{
        kubeadm::join::add_quoting,
        prelude::*,
        safety::{check_healthy_voter, check_quorum, unhealthy},
    },
};

/// Its safety check is that of [`EtcdNeed::AddsMember`].
pub const ABOUT: About = About::new("restore.rejoin", Risk::Quorum, EtcdNeed::NotNeeded);

pub struct Rejoin {
    pub recovery: Arc<Recovery>,
    pub master: Survivor,
}

impl Rejoin {
    fn peer_url(&self) -> String {
        self.master.peer_urls().join(",")
    }

    fn member<'m>(&self, seen: &'m Membership) -> Option<&'m Member> {
        seen.by_peer_url(&self.peer_url())
    }

    /// The members that the restored etcd will have when this master joins.
    fn expected_members(&self) -> Membership {
        let member = |one: &Survivor| Member {
            id: 0,
            name: one.member_name().into(),
            peer_urls: one.peer_urls(),
            client_urls: Vec::new(),
            learner: false,
            host: Some(one.host().clone()),
            status: Err(String::new()),
        };
        Membership {
            cluster_id: self.recovery.record.cluster,
            asked: self.recovery.first().host().clone(),
            members: self
                .recovery
                .survivors
                .iter()
                .take_while(|one| one.host() != self.master.host())
                .map(member)
                .collect(),
            alarms: Vec::new(),
            differing: Vec::new(),
        }
    }

    async fn edit_flags(&self, cx: &Ctx, mut members: Vec<(String, String)>) -> Result<Option<Edit>> {
        members.retain(|(_, url)| *url != self.peer_url());
        members.push((self.master.member_name().into(), self.peer_url()));
        members.sort();
        let source = FlagSource::of_etcd(&cx.layout(self.master.host()).etcd);
        let change = |text: &str| {
            let text = source.with_flag(text, "initial-cluster", &etcd_conf::join(&members))?;
            match source {
                FlagSource::Manifest(_) => source.with_flag(&text, "initial-cluster-state", "existing"),
                FlagSource::ConfigFile(_) => Syntax::Yaml.set_state(&text, "existing"),
                FlagSource::EnvFile(_) | FlagSource::UnitFile(_) => Syntax::Words.set_state(&text, "existing"),
            }
        };
        edit_stopped(cx, self.master.host(), source.path(), change).await
    }

    /// Fails if the peer URL was edited after etcd started. The member would be added with one URL and start with another.
    async fn check_peer_url(&self, cx: &Ctx) -> Result<()> {
        let host = self.master.host();
        let source = FlagSource::of_etcd(&cx.layout(host).etcd);
        let text = cx.on(host).text(source.path()).await?;
        let configured = text.and_then(|text| source.flag(&text, "initial-advertise-peer-urls").ok().flatten());
        let running = self.peer_url();
        // A value with variables cannot be compared.
        if self.master.etcd.is_running()
            && configured.is_some_and(|url| !url.contains(['$', '%']) && url.trim() != running)
        {
            return fail(tr!(
                "{host}: etcd runs with the peer URL {running}, but {path} has a different one; change it back, or stop etcd on this host to use the new URL",
                host,
                running,
                path = source.path().display()
            ));
        }
        Ok(())
    }

    /// Gives the host an empty data directory, and the flags of a member that joins.
    async fn add_reset(&self, cx: &Ctx, seen: &Membership, plan: &mut Plan) -> Result<()> {
        let host = self.master.host();
        let etcd = &cx.layout(host).etcd;
        let mut edit = self.edit_flags(cx, seen.initial_cluster()).await?;
        // After a failed attempt, it still runs.
        plan.in_parallel(vec![halt(cx, &self.recovery, &self.master, &ETCD)]);
        if let Some(edit) = edit.as_mut().filter(|edit| Some(&edit.file.path) == etcd.manifest()) {
            edit.file.path = parked(&edit.file.path);
        }
        plan.run(host, Do::MoveToBackup { path: etcd.data.join("member"), backup: kept(cx, host) });
        if let Some(path) = etcd.wal.clone() {
            plan.run(host, Do::MoveToBackup { path, backup: kept(cx, host).join("wal") });
        }
        if cx.on(host).stat(&etcd.data).await?.kind == FileKind::Absent {
            plan.run(
                host,
                Do::MakeDir { path: etcd.data.clone(), mode: 0o700, owner: data_owner(cx, &self.master).await? },
            );
        }
        if let Some(edit) = edit {
            plan.write_without_undo(edit);
        }
        if etcd.flags_file() == etcd.unit_file {
            plan.run(host, Do::DaemonReload);
        }
        Ok(())
    }
}

impl StepOn<Node> for Rejoin {
    const ABOUT: &'static About = &ABOUT;
    /// `None` before the restored etcd runs.
    type State = Option<Membership>;

    async fn read(&self, cx: &Ctx, _: &Node) -> Result<Self::State> {
        if is_placed(cx, &self.recovery, self.recovery.first()).await? {
            cx.membership().await.map(Some)
        } else {
            Ok(None)
        }
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        if self.master.peer_urls().len() > 1 {
            return fail(tr!(
                "{host}: etcd has several peer URLs; leave one in --initial-advertise-peer-urls",
                host = node.name
            ));
        }
        self.check_peer_url(cx).await?;
        self.edit_flags(cx, Vec::new()).await.map(|_| Vec::new())
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &Self::State) -> Probe {
        match seen.as_ref().and_then(|seen| self.member(seen)) {
            None => Probe::Todo(trs!("not a member yet").into()),
            Some(member) if member.learner => Probe::Todo(trs!("still a learner").into()),
            Some(member) if !member.healthy() => Probe::Todo(unhealthy(member)),
            Some(_) => Probe::Done(trs!("a healthy voter").into()),
        }
    }

    /// Once the member is added, only its start can help, also if it has taken the quorum.
    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let mut seen = cx.membership().await?;
        if self.member(&seen).is_none() {
            return check_quorum(cx, EtcdNeed::AddsMember, Some(node), &[]).await;
        }
        let is_learner = self.member(&seen).is_some_and(|member| member.learner);
        seen.members.retain(|other| is_learner && !other.peer_urls.contains(&self.peer_url()));
        Ok(seen.members.iter().filter_map(check_healthy_voter).collect())
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Self::State, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let is_expected = seen.is_none();
        let installed = || Version::parse(cx.observed.host(host)?.etcd.as_ref()?.version.as_ref()?);
        let version = seen.as_ref().map_or_else(installed, Membership::lowest_version);
        let Some(mut seen) = seen.or_else(|| (plan.is_forecast && version.is_some()).then(|| self.expected_members()))
        else {
            return fail(tr!("etcd does not use the restored data yet"));
        };
        // In a repair, an earlier step removes the old member.
        seen.members.retain(|one| {
            !plan.is_forecast || one.learner || !one.started() || one.peer_urls != self.master.peer_urls()
        });
        let has_learners = version.is_some_and(Version::has_learners);
        let etcdctl = cx.etcdctl_on(&self.recovery.first().node);
        let new = Joining { members: &seen, host, peer_url: self.peer_url(), has_learners, etcdctl };
        if new.member().is_none() {
            self.add_reset(cx, &seen, plan).await?;
            if !has_learners && seen.members.len() == 1 {
                plan.view.unavailable = Some(tr!("the API, until etcd runs on {host}", host));
            }
        }
        let launch = Launch { host: host.clone(), parts: parts(cx, &self.master, &ETCD) };
        plan.join_member(&new, |plan| add_quoting(cx, node, Program::Etcd, launch, plan));
        plan.promote_member(&new);
        if is_expected {
            // The health of those members is not known yet.
            plan.view.quorum = None;
        }
        Ok(())
    }
}
