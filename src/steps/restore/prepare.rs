//! Restores the source beside etcd's data, and tests the result. Nothing stops for that, and the source stays as it is.

use std::sync::Arc;

use super::{
    parts::{data_owner, is_placed, is_restored, private_dir},
    trial::{Trial, add_tools, add_upload, check_tools},
};
use crate::{
    actions::{
        restore::{Measured, SnapshotOfData},
        run::RunOp,
    },
    backups::Blob,
    inspect::restore::{Chosen, Place, Recovery, read_revision},
    remote::op::{FirstMember, RestoreOp, staged},
    steps::{backup::snapshot::etcdctl_access, prelude::*},
};

pub const ABOUT: About = About::new("restore.prepare", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Prepare {
    pub recovery: Arc<Recovery>,
    pub chosen: Chosen,
}

impl Prepare {
    /// Brings the source to the first master as a snapshot, and returns its path.
    async fn add_snapshot(&self, cx: &Ctx, bin: PathBuf, plan: &mut Plan) -> Result<PathBuf> {
        let Chosen { source, sha256, .. } = &self.chosen;
        let first = self.recovery.first();
        let to = first.host();
        let path = cx.backup_dir().join(format!("source-{}.db", source.revision()));
        match &source.place {
            Place::Snapshot { host, path } if host == to => return Ok(path.clone()),
            Place::Snapshot { host, path: from } => {
                let file = cx.on(host).stat_large(from, Some(source.size)).await?;
                let file = FileState { mode: 0o600, user: "root".into(), group: "root".into(), ..file };
                plan.run(to, private_dir(cx.backup_dir()));
                plan.add(cx.copy_as(&ABOUT, host, &file, to, &path));
            }
            Place::Member(_) => {
                let save = Do::SnapshotSave { access: etcdctl_access(cx, &first.node, bin), path: path.clone() };
                let action = RunOp { host: to.clone(), op: save.into() };
                plan.add(Measured { action, file: path.with_added_extension("part"), total: source.size });
            }
            Place::Data { dir, .. } => {
                let wal = cx.layout(to).etcd.wal.clone().filter(|_| source.is_current);
                plan.add(SnapshotOfData {
                    host: to.clone(),
                    bin,
                    member: dir.clone(),
                    wal,
                    path: path.clone(),
                    size: source.size,
                    skips_log: source.lacks_log,
                });
            }
            Place::Here(file) => {
                let blob = Blob { size: source.size, sha256: sha256.clone().unwrap_or_default() };
                add_upload(cx, file, blob, to, &path, plan);
            }
        }
        Ok(path)
    }
}

impl StepOn<Cluster> for Prepare {
    const ABOUT: &'static About = &ABOUT;
    /// Whether the data of this run is there. That of an earlier one has a lower revision.
    type State = bool;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<bool> {
        let host = self.recovery.first().host();
        let dir = staged(&cx.layout(host).etcd.data);
        if !is_restored(&self.recovery, cx.on(host).etcd_data_in(&dir, None).await?) {
            return is_placed(cx, &self.recovery, self.recovery.first()).await;
        }
        let is_tested = Trial::counted_keys(cx, host).await?.is_some();
        Ok(is_tested
            && read_revision(&cx.remote, host, &dir)
                .await
                .is_ok_and(|found| found.current >= self.recovery.record.revision))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, is_ready: &bool) -> Probe {
        let host = self.recovery.first().host();
        if *is_ready {
            Probe::Done(tr!(
                "the restored data is staged on {host}, at revision {revision}",
                host,
                revision = self.recovery.record.revision
            ))
        } else {
            Probe::Todo(tr!("{host} has no restored data yet", host))
        }
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        check_tools(cx, self.recovery.first().host()).await.map(Vec::from_iter)
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        let first = self.recovery.first();
        let host = first.host();
        let data = cx.layout(host).etcd.data.clone();
        let revision = self.recovery.record.revision;
        let bin = add_tools(cx, host, first.etcd.process.as_ref().map(|process| process.pid), plan).await?;
        let snapshot = self.add_snapshot(cx, bin.clone(), plan).await?;
        let member = FirstMember {
            name: first.member_name().into(),
            peer_urls: first.peer_urls(),
            token: self.recovery.name.to_string(),
            revision,
            owner: data_owner(cx, first).await?,
        };
        let trial = Trial {
            host: host.clone(),
            bin,
            snapshot,
            size: self.chosen.source.size,
            data: data.clone(),
            member,
            quota: self.recovery.quota(),
            clears_corrupt: self.recovery.adjustments.clears_corrupt,
        };
        trial.add_to(cx, plan);
        plan.undo_run(host, RestoreOp::DropStaged { data }.into());
        Ok(())
    }
}
