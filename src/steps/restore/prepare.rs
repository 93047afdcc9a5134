//! Restores the source beside etcd's data, and tests the result. Nothing stops for that, and the source stays as it is.

use std::sync::Arc;

use super::parts::{count_file, data_owner, is_placed, is_restored, private_dir};
use crate::{
    actions::{
        restore::{Measured, RaiseRevision, SendSnapshot},
        run::RunOp,
    },
    inspect::{
        Manifests,
        restore::{Chosen, Place, Recovery, Survivor, read_revision},
    },
    remote::{
        Op, Put,
        op::{FirstMember, Owner, RestoreOp, staged},
        script::{node_setup::is_image, processes::Program},
    },
    steps::{backup::snapshot::etcdctl_access, prelude::*},
};

pub const ABOUT: About = About::new("restore.prepare", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Prepare(pub Arc<Recovery>, pub Chosen);

/// Directory with etcd's programs. Those of a static pod are copied: they are needed when it does not run.
async fn add_tools(cx: &Ctx, first: &Survivor, plan: &mut Plan) -> Result<PathBuf> {
    let host = first.host();
    let layout = cx.layout(host);
    if !layout.etcd.is_pod() {
        return Ok(layout.etcd.bin.clone());
    }
    let manifests = Manifests::read_with_parked(&cx.remote, host, &layout.kube.manifests).await?;
    let Some(image) = manifests.pod(Program::Etcd).map(|pod| pod.image.clone()).filter(|image| is_image(image)) else {
        return fail(tr!(
            "{host}: {path} names no image; restore that file",
            host,
            path = layout.etcd.config.display()
        ));
    };
    let bin = cx.backup_dir().join("bin");
    plan.run(
        host,
        RestoreOp::CopyTools { image, pid: first.etcd.process.as_ref().map(|process| process.pid), bin: bin.clone() },
    );
    Ok(bin)
}

impl Prepare {
    fn measured(&self, op: impl Into<Op>, file: PathBuf) -> Measured {
        Measured {
            action: RunOp { host: self.0.first().host().clone(), op: op.into() },
            file,
            total: self.1.source.size,
        }
    }

    /// Brings the source to the first master as a snapshot, and returns its path.
    async fn add_snapshot(&self, cx: &Ctx, bin: PathBuf, plan: &mut Plan) -> Result<PathBuf> {
        let Chosen { source, sha256, .. } = &self.1;
        let first = self.0.first();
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
                plan.add(self.measured(save, path.with_added_extension("part")));
            }
            Place::Data { dir, .. } => {
                let wal = cx.layout(to).etcd.wal.clone().filter(|_| source.is_current);
                let save = RestoreOp::SnapshotOfData { bin, member: dir.clone(), wal, path: path.clone() };
                plan.add(self.measured(save, path.with_added_extension("part")));
            }
            Place::Here(file) => {
                let sha256 = sha256.clone().unwrap_or_default();
                let op =
                    Put::ReceiveFile { path: path.clone(), mode: 0o600, owner: Owner::root(), sha256, backup: None };
                plan.run(to, private_dir(cx.backup_dir()));
                plan.add(SendSnapshot { file: file.clone(), size: source.size, to: to.clone(), op: op.into() });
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
        let host = self.0.first().host();
        let dir = staged(&cx.layout(host).etcd.data);
        if !is_restored(&self.0, cx.on(host).etcd_data_in(&dir, None).await?) {
            return is_placed(cx, &self.0, self.0.first()).await;
        }
        Ok(read_revision(&cx.remote, host, &dir).await.is_ok_and(|found| found.current >= self.0.record.revision))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, is_ready: &bool) -> Probe {
        let host = self.0.first().host();
        if *is_ready {
            Probe::Done(tr!(
                "the restored data waits on {host}, with revision {revision}",
                host,
                revision = self.0.record.revision
            ))
        } else {
            Probe::Todo(tr!("{host} has no restored data yet", host))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        let first = self.0.first();
        let host = first.host();
        let data = cx.layout(host).etcd.data.clone();
        let revision = self.0.record.revision;
        let bin = add_tools(cx, first, plan).await?;
        let snapshot = self.add_snapshot(cx, bin.clone(), plan).await?;
        let member = FirstMember {
            name: first.member_name().into(),
            peer_urls: first.peer_urls(),
            token: self.0.name.to_string(),
            revision,
            owner: data_owner(cx, first).await?,
        };
        let stage = RestoreOp::Stage { bin, snapshot, data: data.clone(), member, count: count_file(cx) };
        plan.add(self.measured(stage, staged(&data).join("new/member/snap/db")));
        plan.add(RaiseRevision { host: host.clone(), data: data.clone(), revision });
        plan.undo_run(host, RestoreOp::DropStaged { data }.into());
        plan.view.expected += Duration::from_secs(self.1.source.size / (30 << 20));
        Ok(())
    }
}
