//! Starts the control plane of a master on the restored etcd.

use std::sync::Arc;

use super::parts::{edit_stopped, has_api, is_placed, kubelets, parts, private_dir};
use crate::{
    actions::{
        conditions::{ApiserverHealthy, SETTLES},
        restore::{AwaitKubelets, Launch, Part, StopUnreadyApi, TestWrite},
        wait::Wait,
    },
    inspect::{
        FlagSource,
        restore::{Record, Recovery, Survivor},
    },
    remote::script::processes::Program,
    steps::{
        control_plane::{flag_file::FlagFile, rollout::edit_flags},
        kubeadm::join::add_quoting,
        prelude::*,
    },
};

/// On the first master. Once its apiserver has been ready, the restore cannot be undone.
pub const API: About = About::new("restore.api", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const FURTHER_API: About = API.renamed("restore.further-api");
pub const CONTROLLERS: About = About::new("restore.controllers", Risk::Disruptive, EtcdNeed::NotNeeded);

const WITH_LEASES: [Program; 2] = [Program::ControllerManager, Program::Scheduler];

pub struct StartApi {
    pub recovery: Arc<Recovery>,
    pub master: Survivor,
}

impl StartApi {
    fn is_first(&self) -> bool {
        self.recovery.first() == &self.master
    }

    /// Whether this is the first apiserver, and banister has not seen it ready yet.
    async fn is_on_trial(&self, cx: &Ctx) -> Result<bool> {
        if !self.is_first() || !self.recovery.has_kubernetes() {
            return Ok(false);
        }
        let mark = Record::unready_mark(&Record::api_mark(&cx.backup_dir()));
        Ok(!has_api(cx, &self.recovery).await? || cx.on(self.master.host()).stat(&mark).await?.kind != FileKind::Absent)
    }

    /// Leaves only members of the restored cluster in `--etcd-servers`: the apiserver would also use an old one that returns.
    async fn edit_servers(&self, cx: &Ctx, file: &FlagFile) -> Result<Option<Edit>> {
        let mut list = MasterList::of(&cx.cluster);
        list.serving.retain(|node| self.recovery.serves(node));
        if self.is_first() {
            list.gone.extend(list.serving.drain(1..));
        }
        let change = |text: &str| Ok(edit_flags(&cx.cluster, &list, &file.source, text)?.0);
        edit_stopped(cx, self.master.host(), file.path(), change).await
    }
}

impl StepOn<Node> for StartApi {
    const ABOUT: &'static About = &API;
    /// Why it does not serve.
    type State = Option<String>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        if !has_api(cx, &self.recovery).await? || !is_placed(cx, &self.recovery, &self.master).await? {
            return Ok(Some(tr!(
                "{host}: {name} has not started yet",
                host = node.name,
                name = Program::Apiserver.name()
            )));
        }
        if !self.recovery.has_kubernetes() {
            return Ok(None);
        }
        if self.is_on_trial(cx).await? {
            return Ok(Some(tr!("the apiserver has not become ready with the restored data yet")));
        }
        Ok(cx.missing(&ApiserverHealthy(cx.api_at(node))).await?.pop())
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        if self.recovery.has_kubernetes() {
            self.edit_servers(cx, &FlagFile::read(cx, &node.name).await?).await?;
        }
        Ok(Vec::new())
    }

    fn probe(&self, _: &Ctx, node: &Node, missing: &Self::State) -> Probe {
        match missing {
            Some(why) => Probe::Todo(why.clone()),
            None if self.recovery.has_kubernetes() => Probe::Done(tr!("the API responds on {host}", host = node.name)),
            None => Probe::Done(tr!("the restored data is in use")),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, _: Self::State, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let api_mark = Record::api_mark(&cx.backup_dir());
        let is_on_trial = self.is_on_trial(cx).await?;
        if self.is_first() {
            plan.warn(trs!("once the API is ready, you cannot roll back the restore"));
        }
        if is_on_trial {
            plan.bookkeeping(|plan| plan.run(host, private_dir(Record::unready_mark(&api_mark))));
            let stop = StopUnreadyApi {
                host: host.to_string(),
                parts: parts(cx, &self.master, &[Program::Apiserver]),
                cluster: self.recovery.record.cluster,
                api_mark: api_mark.clone(),
            };
            plan.undo(UndoAction::StopUnreadyApi { stop: Box::new(stop) });
        }
        plan.bookkeeping(|plan| plan.run(host, private_dir(api_mark.clone())));
        if !self.recovery.has_kubernetes() {
            return Ok(());
        }
        if self.is_first() {
            plan.view.unavailable.clone_from(&crate::engine::texts::text(API.kind).interrupts);
        }
        let file = FlagFile::read(cx, host).await?;
        match self.edit_servers(cx, &file).await? {
            Some(edit) if is_on_trial => plan.write(edit),
            Some(edit) => plan.write_without_undo(edit),
            None => {}
        }
        if !matches!(file.source, FlagSource::Manifest(_)) {
            plan.run(host, Do::DaemonReload);
            if is_on_trial {
                plan.undo_run(host, Do::DaemonReload);
            }
        }
        let launch = Launch { host: host.clone(), parts: parts(cx, &self.master, &[Program::Apiserver]) };
        add_quoting(cx, node, Program::Apiserver, launch, plan);
        add_quoting(
            cx,
            node,
            Program::Apiserver,
            Wait { condition: ApiserverHealthy(cx.api_at(node)), limit: SETTLES },
            plan,
        );
        if is_on_trial {
            plan.bookkeeping(|plan| plan.run(host, Do::RemoveEmptyDir { path: Record::unready_mark(&api_mark) }));
            plan.undo_run(host, Do::RemoveEmptyDir { path: api_mark });
        }
        plan.add(TestWrite(cx.api_at(node)));
        Ok(())
    }
}

pub struct StartControllers {
    pub recovery: Arc<Recovery>,
    pub master: Survivor,
}

impl StepOn<Node> for StartControllers {
    const ABOUT: &'static About = &CONTROLLERS;
    /// Whether they run.
    type State = bool;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<bool> {
        let parts = parts(cx, &self.master, &WITH_LEASES);
        Ok(is_placed(cx, &self.recovery, &self.master).await?
            && Part::running(&cx.remote, &node.name, &parts).await?.len() >= parts.len())
    }

    fn probe(&self, _: &Ctx, _: &Node, run: &bool) -> Probe {
        if *run {
            Probe::Done(tr!("controller-manager and scheduler are running"))
        } else {
            Probe::Todo(tr!("controller-manager and scheduler are not running on the restored data yet"))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, _: bool, plan: &mut Plan) -> Result<()> {
        if self.recovery.first() == &self.master {
            plan.add(super::nodes::register_early(cx, &self.recovery).await?);
        }
        if let Some(report) = kubelets(cx, &self.recovery, &self.recovery.survivors[..1])
            .filter(|_| self.recovery.first() == &self.master)
        {
            plan.add(AwaitKubelets(report));
        }
        plan.add(Launch { host: node.name.clone(), parts: parts(cx, &self.master, &WITH_LEASES) });
        Ok(())
    }
}
