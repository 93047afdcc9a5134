//! Deletes the temporary snapshots that killed runs of `banister backup` have left on the hosts.

use crate::{
    actions::{archive::WhenIdle, run::RunOp},
    cluster::BackupName,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("backup.clean", Risk::Reversible, EtcdNeed::NotNeeded);

/// The procedure whose directories on the hosts are temporary.
pub const PROCEDURE: &str = "backup";

pub struct Clean;

/// The directories of other runs. While this one has the cluster lock, none of them is in use.
pub(super) async fn find_leftovers(cx: &Ctx) -> Result<Vec<RunOp>> {
    let is_temporary = |name: &BackupName| name.procedure == PROCEDURE && name.hosts.is_empty();
    let mut all = Vec::new();
    for node in cx.cluster.members().filter(|node| cx.observed.host(&node.name).is_some()) {
        let names = cx.on(&node.name).names(&cx.cluster.backup_dir).await?;
        for name in names.iter().filter_map(|name| BackupName::parse(name)).filter(is_temporary) {
            let path = cx.cluster.backup_dir.join(name.to_string());
            all.push(RunOp { host: node.name.clone(), op: Do::RemoveTree { path }.into() });
        }
    }
    Ok(all)
}

impl StepOn<Cluster> for Clean {
    const ABOUT: &'static About = &ABOUT;
    const SKIPPABLE: bool = true;
    type State = Vec<RunOp>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        find_leftovers(cx).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, removals: &Self::State) -> Probe {
        if removals.is_empty() {
            return Probe::Done(tr!("no host has a temporary snapshot"));
        }
        let hosts = join(removals.iter().map(|removal| &removal.host));
        Probe::Todo(tr!("a temporary snapshot is left on {hosts}", hosts))
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, removals: Self::State, plan: &mut Plan) -> Result<()> {
        for removal in removals {
            plan.add(WhenIdle(removal));
        }
        Ok(())
    }
}
