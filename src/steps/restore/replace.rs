//! Stops the control plane and etcd on all masters, and starts etcd on the first one with the restored data.

use std::sync::Arc;

use super::external;
use super::parts::{ETCD, count_file, has_api, is_placed, kept, parts, private_dir, stop_all};
use crate::{actions::restore::Part, inspect::CONTROL_PLANE};
use crate::{
    actions::{
        Observer,
        conditions::SETTLES,
        restore::{Launch, RestoredRuns, Starter, Unrestore},
        run::RunOps,
        wait::Wait,
    },
    inspect::{
        POD_PROGRAMS,
        restore::{Chosen, KeyEdit, Place, Record, Recovery, check_lost, read_revision},
    },
    remote::{
        Put,
        op::{Owner, RestoreOp},
        script::processes::Program,
    },
    steps::{kubeadm::join::add_quoting, prelude::*},
};

pub const ABOUT: About = About::new("restore.etcd", Risk::Quorum, EtcdNeed::NotNeeded);

pub struct Replace(pub Arc<Recovery>);

pub enum Progress {
    OldData,
    /// With the reason why etcd does not serve it.
    Placed(String),
    Serves(String),
}

/// Lets a master run as it does now. A unit that is down stays so: without its data, etcd can start empty.
async fn add_restart(cx: &Ctx, host: &HostName, parts: Vec<Part>, plan: &mut Plan) -> Result<()> {
    let mut starts = Vec::new();
    for part in parts {
        let unit = cx.on(host).unit(part.unit()).await?;
        let is_enabled = match &part.starter {
            Starter::Unit(_) => unit.boots(),
            Starter::Pod { manifest, .. } => cx.on(host).stat(manifest).await?.kind == FileKind::File,
        };
        if is_enabled {
            plan.undo_run(host, part.enable_op());
        }
        let start = RestoreOp::LaunchUnit { unit: part.unit().into() };
        if ["active", "activating"].contains(&unit.active.as_str()) && !starts.contains(&start) {
            starts.push(start);
        }
    }
    for start in starts {
        plan.undo_run(host, start.into());
    }
    Ok(())
}

impl Replace {
    fn goal(&self, cx: &Ctx) -> RestoredRuns {
        RestoredRuns { host: self.0.first().host().clone(), record: self.0.record.clone(), count: count_file(cx) }
    }

    fn add_records(&self, cx: &Ctx, plan: &mut Plan) {
        let text = serde_json::to_string_pretty(&self.0.record).unwrap_or_default() + "\n";
        let path = Record::path(&cx.backup_dir());
        let write =
            Put::WriteFile { path, content: Content::Text(text), mode: 0o600, owner: Owner::root(), backup: None };
        let ops = vec![private_dir(cx.backup_dir()).into(), write.into()];
        let title = tr!("record the restore on the masters");
        let all = self.0.survivors.iter().map(|one| RunOps {
            host: one.host().clone(),
            title: title.clone(),
            ops: ops.clone(),
        });
        plan.bookkeeping(|plan| plan.in_parallel(all.collect()));
    }

    /// Writes the keys while the apiservers are stopped, because some reload the file, and would use them on the old data.
    async fn add_keys(&self, cx: &Ctx, plan: &mut Plan) -> Result<()> {
        let edits = &self.0.adjustments.keys;
        for KeyEdit { host, file, content, .. } in edits {
            let content = Content::Secret(content.clone());
            let now = cx.on(host).stat(&file.path).await?;
            if now.sha256.as_ref().is_none_or(|sum| *sum != file.sha256 && *sum != content.sha256()) {
                return fail(tr!(
                    "{host}: {path} has changed since the plan was made; run again",
                    host,
                    path = file.path.display()
                ));
            }
            plan.write(cx.write_like(&ABOUT, host, now, content));
        }
        if let Some(edit) = edits.first() {
            plan.warn(tr!(
                "adds {names} to the encryption config, to read the restored data",
                names = listed(&edit.added)
            ));
        }
        Ok(())
    }

    async fn add_undo(&self, cx: &Ctx, plan: &mut Plan) -> Result<()> {
        let first = self.0.first();
        let host = first.host();
        let data = &cx.layout(host).etcd.data;
        for etcd in parts(cx, first, &ETCD) {
            let api_mark = Record::api_mark(&cx.backup_dir());
            let cluster = self.0.record.cluster;
            let restore = Unrestore {
                host: host.to_string(),
                etcd,
                data: data.clone(),
                wal: cx.layout(host).etcd.wal.clone(),
                kept: kept(cx, host),
                cluster,
                api_mark,
            };
            plan.undo(UndoAction::Unrestore { restore: Box::new(restore) });
        }
        plan.undo_run(host, RestoreOp::DropStaged { data: data.clone() }.into());
        for one in &self.0.survivors {
            add_restart(cx, one.host(), parts(cx, one, &POD_PROGRAMS), plan).await?;
            plan.undo_run(one.host(), Do::RemoveFiles { paths: vec![Record::path(&cx.backup_dir())] });
        }
        for one in &self.0.served {
            add_restart(cx, &one.node.name, external::parts(cx, one, &CONTROL_PLANE), plan).await?;
        }
        for one in
            self.0.survivors.iter().filter(|one| cx.observed.nodes.is_ok() && one.components.runs(Program::Apiserver))
        {
            plan.undo(UndoAction::AwaitApiserver { api: cx.api_at(&one.node) });
        }
        Ok(())
    }

    fn add_warnings(&self, cx: &Ctx, chosen: &Chosen, plan: &mut Plan) {
        let recovery = &self.0;
        if recovery.ends_quorum {
            plan.view.condition = Some(tr!("Overwrite etcd, even if it has quorum?"));
        }
        if !recovery.lost.is_empty() {
            let hosts = listed(recovery.lost.iter().map(|lost| lost.name.plain()));
            let question =
                tr!("Is {hosts} powered off?" | "Are these {n} powered off: {hosts}?" % recovery.lost.len(), hosts);
            plan.view.condition.get_or_insert(question);
            plan.warn(tr!(
                "{hosts} must stay powered off. If you can boot them from their original disks, do that instead",
                hosts
            ));
        }
        plan.warn(&chosen.loss);
        plan.note(tr!("the data comes from {place}", place = chosen.source.place));
        plan.note(tr!("the old data stays in {path}", path = kept(cx, recovery.first().host()).display()));
    }
}

impl StepOn<Cluster> for Replace {
    const ABOUT: &'static About = &ABOUT;
    type State = Progress;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Progress> {
        if !is_placed(cx, &self.0, self.0.first()).await? {
            return Ok(Progress::OldData);
        }
        if has_api(cx, &self.0).await? {
            return Ok(Progress::Serves(tr!("the restored data is in use")));
        }
        let found = self.goal(cx).read(&Observer::silent(&cx.remote, &cx.etcd)).await?;
        Ok(found.map_or_else(Progress::Placed, Progress::Serves))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, progress: &Progress) -> Probe {
        match progress {
            Progress::OldData => Probe::Todo(tr!("etcd does not use the restored data yet")),
            Progress::Placed(why) => Probe::Todo(why.clone()),
            Progress::Serves(found) => Probe::Done(found.clone()),
        }
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, progress: Progress, plan: &mut Plan) -> Result<()> {
        let first = self.0.first();
        let host = first.host();
        if let (Progress::OldData, Some(chosen)) = (progress, &self.0.chosen) {
            self.add_records(cx, plan);
            external::stop_masters(cx, &self.0, plan);
            stop_all(cx, &self.0, &self.0.survivors, plan);
            self.add_keys(cx, plan).await?;
            plan.run(
                host,
                RestoreOp::Place {
                    data: cx.layout(host).etcd.data.clone(),
                    wal: cx.layout(host).etcd.wal.clone(),
                    kept: kept(cx, host),
                },
            );
            self.add_undo(cx, plan).await?;
            self.add_warnings(cx, chosen, plan);
        }
        add_quoting(
            cx,
            &first.node,
            Program::Etcd,
            Launch { host: host.clone(), parts: parts(cx, first, &ETCD) },
            plan,
        );
        add_quoting(cx, &first.node, Program::Etcd, Wait { condition: self.goal(cx), limit: SETTLES }, plan);
        plan.view.word = Some(cluster.name.clone());
        plan.view.unavailable = Some(tr!("the API, until the next step; pods keep running"));
        Ok(())
    }

    fn remarks(&self, _: &Ctx, _: &Progress) -> Vec<Remark> {
        let without_log = self.0.chosen.iter().filter(|chosen| chosen.source.lacks_log);
        let losses = without_log.map(|chosen| format!("{}: {}", chosen.source.place, chosen.loss));
        losses.map(|loss| Remark::Task(tr!("Check whether recent changes are missing. {loss}", loss))).collect()
    }

    /// A lost host can have returned since the plan, and etcd can have had quorum for a while.
    async fn safety_check(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let mut findings = check_lost(cluster, &cx.remote, &self.0).await;
        let Some(source) = self.0.chosen.as_ref().map(|chosen| &chosen.source) else { return Ok(findings) };
        if let Place::Member(host) | Place::Data { host, .. } = &source.place
            && source.is_current
            && !self.0.ends_quorum
            && let Ok(now) = read_revision(&cx.remote, host, &cx.layout(host).etcd.data).await
            && (source.revision() + 1..self.0.record.revision).contains(&now.current)
        {
            findings.push(Finding::block(
                Some(host),
                trs!("its etcd has accepted writes since the plan was made"),
                trs!("the restored data does not include them"),
                trs!("run again, and check the new plan"),
            ));
        }
        Ok(findings)
    }
}
