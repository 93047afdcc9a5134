//! Backs up the files of the existing masters.

use super::needed::{NOT_NEEDED, all_joined};
use crate::steps::prelude::*;

pub const ABOUT: About = About::new("backup.files", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Copies the etcd and Kubernetes configuration of each existing master into a backup directory on the same host.
pub struct Files;

/// The name of the copy in a backup directory. No undo reads it.
pub(super) const DIR: &str = "files";

fn files_dir(cx: &Ctx) -> PathBuf {
    cx.backup_dir().join(DIR)
}

impl StepOn<Cluster> for Files {
    const ABOUT: &'static About = &ABOUT;
    /// Existing masters without a complete backup; `None` if none is needed.
    type State = Option<Vec<HostName>>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        if !cx.cluster.masters.add.is_empty() && all_joined(cx, &cx.membership().await?) {
            return Ok(None);
        }
        // Only a complete backup contains this file.
        let sums = files_dir(cx).join("SHA256SUMS");
        let states = futures::future::try_join_all(cx.answering().map(|m| cx.on(&m.name).stat(&sums))).await?;
        let missing = cx.answering().zip(states).filter(|(_, s)| s.kind != FileKind::File);
        Ok(Some(missing.map(|(m, _)| m.name.clone()).collect()))
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, missing: &Self::State) -> Probe {
        match missing {
            None => Probe::Done(crate::lang::words(NOT_NEEDED).into()),
            Some(hosts) if hosts.is_empty() => {
                let hosts = join(cx.answering().map(|m| &m.name));
                let to = files_dir(cx);
                Probe::Done(tr!("{hosts}: all files in {to} match their sources", hosts, to = to.display()))
            }
            Some(hosts) => Probe::Todo(tr!(
                "{missing} of {of} existing masters have no rollback copies yet",
                missing = hosts.len(),
                of = cx.answering().count()
            )),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, missing: Self::State, plan: &mut Plan) -> Result<()> {
        let to = files_dir(cx);
        for host in missing.unwrap_or_default() {
            let layout = cx.layout(&host);
            let found = cx.on(&host).stat_any_mode(layout.configuration()).await?;
            let from = found.into_iter().filter(|file| file.kind != FileKind::Absent).map(|file| file.path).collect();
            plan.run(&host, Do::BackupTrees { from, except: layout.etcd.data.clone(), to: to.clone() });
            plan.undo_run(&host, Do::RemoveTree { path: to.clone() });
        }
        plan.note(tr!(
            "the rollback copies are kept in {to} on each master; only root can read them, because they \
             contain private keys",
            to = to.display()
        ));
        Ok(())
    }

    fn etcd_need(&self, cx: &Ctx) -> EtcdNeed {
        if cx.cluster.masters.add.is_empty() { EtcdNeed::NotNeeded } else { ABOUT.etcd }
    }
}
