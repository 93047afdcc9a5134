//! Records on the masters that a transition has begun, and that it has ended.

use std::sync::Arc;

use futures::future::try_join_all;

use super::{Transition, leftovers, vault, workloads};
use crate::{
    actions::{admin_config::FetchAdminConfig, run::RunOps},
    inspect::{
        transition::{Purpose, Record, Round, Vault, Work},
        workloads::cluster_admins,
    },
    remote::{
        Op, Put, SecretBytes,
        op::{FileWrite, Owner},
    },
    steps::{prelude::*, rollout::changed_since},
};

/// The change counts as unfinished from here on, so an approval that excludes its restarts must not begin it.
pub const BEGIN: About = About::new("change.record", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const FINISH: About = About::new("change.finish", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Begin(pub Arc<Transition>);
pub struct Finish(pub Arc<Transition>);

async fn read_all(cx: &Ctx) -> Result<Vec<Record>> {
    let all = try_join_all(cx.answering().map(|master| Record::read(&cx.remote, &master.name))).await?;
    Ok(all.into_iter().map(|record| *record.and_then(Result::ok).unwrap_or_default()).collect())
}

/// The newest record, or the one that the transition is going to write.
pub(super) async fn current(cx: &Ctx, transition: &Transition) -> Result<Record> {
    let all = read_all(cx).await?.into_iter().chain([transition.record.clone()]);
    Ok(all.max_by_key(|record| record.serial).unwrap_or_default())
}

pub(super) fn to_json(value: &impl serde::Serialize) -> Result<Content> {
    let bytes = serde_json::to_vec_pretty(value).map_err(|why| ActionError::NotVerified(why.to_string()))?;
    Ok(Content::Secret(SecretBytes::new(bytes)))
}

pub(super) fn write(cx: &Ctx, record: &Record, plan: &mut Plan) -> Result<()> {
    let files = vec![FileWrite {
        path: Record::PATH.into(),
        content: to_json(record)?,
        mode: 0o600,
        owner: Owner::root(),
        backup: cx.backup_path(BEGIN.kind, Record::PATH.as_ref()),
    }];
    let ops: Vec<Op> = vec![
        Do::MakeDir { path: Record::DIR.into(), mode: 0o700, owner: Owner::root() }.into(),
        Put::WriteFiles { files }.into(),
    ];
    let title = tr!("record the progress in {dir} on each master", dir = Record::DIR);
    let writes =
        cx.answering().map(|master| RunOps { host: master.name.clone(), title: title.clone(), ops: ops.clone() });
    plan.bookkeeping(|plan| plan.in_parallel(writes.collect()));
    Ok(())
}

impl StepOn<Cluster> for Begin {
    const ABOUT: &'static About = &BEGIN;
    type State = Vec<Record>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        read_all(cx).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, all: &Self::State) -> Probe {
        let wanted = &self.0.record;
        if all.iter().all(|record| record == wanted) {
            Probe::Done(tr!("the masters have recorded the change"))
        } else if all.iter().any(|record| record.serial >= wanted.serial && record != wanted) {
            Probe::Blocked(vec![changed_since(None, Record::PATH.as_ref())])
        } else {
            Probe::Todo(tr!("the change has not begun yet"))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: Self::State, plan: &mut Plan) -> Result<()> {
        let transition = &self.0;
        plan.note(tr!("goal: {result}", result = transition.result));
        for warning in transition.warnings.iter().chain(&transition.leftovers) {
            plan.warn(warning);
        }
        if let Some(parts) = &transition.vaults {
            vault::store(cx, parts, plan).await?;
        }
        write(cx, &transition.record, plan)?;
        for master in cx.answering() {
            plan.undo_run(&master.name, cx.restore(&BEGIN, Record::PATH.as_ref()));
        }
        transition.show_way_back(plan);
        if transition.work == Some(Work::Rotation) && transition.has_dropped() {
            plan.view.word = Some(cx.cluster.name.clone());
        }
        if transition.vaults.is_some() {
            plan.note(tr!(
                "until the rotation ends, {path} holds the old and the new keys, on the hosts that already have the old ones",
                path = Vault::PATH
            ));
        }
        Ok(())
    }
}

fn admin_config(cx: &Ctx) -> PathBuf {
    cx.local_file("admin.conf")
}

fn workload_list(cx: &Ctx) -> PathBuf {
    cx.local_dir.join(&cx.backup_name).join("workloads.txt")
}

impl StepOn<Cluster> for Finish {
    const ABOUT: &'static About = &FINISH;
    type State = Record;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Record> {
        current(cx, &self.0).await
    }

    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, record: &Record) -> Probe {
        if self.0.work.is_some_and(|work| record.pending.contains_key(&work)) {
            Probe::Todo(tr!("the change is not marked as finished yet"))
        } else {
            Probe::Done(self.0.result.clone())
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, mut record: Record, plan: &mut Plan) -> Result<()> {
        let transition = &self.0;
        plan.add(FetchAdminConfig {
            at: cx.api_at(cx.source()),
            to: admin_config(cx),
            encrypt_to: cx.cluster.encrypt_to.clone(),
        });
        if transition.pods.api_clients {
            let (at, pods) = (cx.api_at(cx.source()), transition.pods.clone());
            plan.add(workloads::SaveList { at, pods, to: workload_list(cx) });
        }
        for (host, path) in &transition.obsolete {
            plan.run(host, Do::RemoveFiles { paths: vec![path.clone()] });
        }
        record.serial += 1;
        record.pending.retain(|work, _| Some(*work) != transition.work);
        let mut pods = transition.pods.clone();
        pods.api_clients |= record.pods.api_clients;
        pods.using.append(&mut record.pods.using);
        // The restore of an older backup also has to repeat the restarts of an earlier transition.
        if record.pods.api_clients && !transition.pods.api_clients {
            pods.spares_applications = record.pods.spares_applications;
            pods.only_system = record.pods.only_system;
        }
        record.pods = pods;
        // The record comes last, so that an interrupted run still has these deletions to do.
        match &transition.vaults {
            Some(parts) if record.open_rotation().is_some() => vault::pause(cx, parts, plan).await?,
            Some(parts) => vault::delete(cx, parts, plan).await?,
            None => {}
        }
        write(cx, &record, plan)
    }

    fn remarks(&self, cx: &Ctx, _: &Record) -> Vec<Remark> {
        let transition = &self.0;
        let rotation = transition.record.rotation.as_ref().filter(|_| transition.work == Some(Work::Rotation));
        let next = rotation.map(|rotation| rotation.round).filter(|round| round.trusts_both()).and_then(Round::next);
        let unfinished = next.map(|next| {
            Remark::Provisional(tr!(
                "The rotation is not finished: the old keys still work until the round `drop` has run. The next round is `{command}`.",
                command = format!("banister ca rotate {} --round {}", cx.cluster.argument(), next.name())
            ))
        });
        unfinished.into_iter().chain(transition.leftovers.iter().cloned().map(Remark::Task)).collect()
    }

    async fn remarks_after_change(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Remark>> {
        let transition = &self.0;
        let mut saved = vec![tr!("Use the new admin kubeconfig: {path}", path = admin_config(cx).display())];
        let rotation = transition.record.rotation.as_ref().filter(|_| transition.work == Some(Work::Rotation));
        let rotates = |purpose| rotation.map(|rotation| rotation.purposes().contains(&purpose));
        if rotates(Purpose::Etcd) == Some(true) {
            let source = cx.etcd_source();
            saved.push(tr!(
                "CA bundle for clients of etcd: {path} on {host}",
                path = cx.layout(source).etcd.ca().display(),
                host = source.name
            ));
        }
        if !transition.substitution.bundles.is_empty() && rotates(Purpose::Kubernetes) != Some(false) {
            saved.push(tr!(
                "CA bundle for clients: {path}",
                path = admin_config(cx).with_file_name(FetchAdminConfig::BUNDLE).display()
            ));
        }
        let mut remarks: Vec<_> = saved.into_iter().map(Remark::Provisional).collect();
        remarks.extend(remaining(cx, transition).await.unwrap_or_else(|why| vec![leftovers::not_searched(&why)]));
        if workload_list(cx).metadata().is_ok_and(|list| list.len() > 0) {
            remarks.push(Remark::Provisional(tr!(
                "complete list of the workloads that have not restarted: {path}",
                path = workload_list(cx).display()
            )));
        }
        Ok(remarks)
    }
}

/// What the operator has to update or review in the API.
async fn remaining(cx: &Ctx, transition: &Transition) -> Result<Vec<Remark>> {
    let (_, api) = cx.kube().await?;
    let (objects, workloads) = tokio::join!(
        leftovers::in_objects(cx, &api, &transition.substitution),
        Box::pin(workloads::remaining(&api, transition))
    );
    let mut all = workloads?;
    if transition.work == Some(Work::Rotation) && transition.has_dropped() {
        let admins = cluster_admins(&api).await?;
        all.extend(
            (!admins.is_empty())
                .then(|| tr!("after a leak, review who is bound to cluster-admin: {names}", names = join(&admins))),
        );
    }
    Ok(objects.into_iter().chain(all.into_iter().map(Remark::Task)).collect())
}
