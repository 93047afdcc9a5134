//! Deletes the oldest backups of the same history in the directory of the new one, or fails if the new one is suspect.

use std::{
    collections::BTreeMap,
    num::NonZeroUsize,
    sync::{Arc, Mutex},
};

use super::series::{Keep, NewBackup, Series};
use crate::{
    actions::archive::{DeleteBackups, on_disk},
    backups::{Listed, Retention, Suspicion},
    inspect::backup::broken_history,
    remote::locked,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("backup.prune", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Prune {
    new: NewBackup,
    /// Whether each backup is intact. The step is probed several times, but reads a large file only once.
    verified: Arc<Mutex<BTreeMap<PathBuf, bool>>>,
}

pub enum State {
    Suspect(Suspicion),
    /// Describes the objects for which the new backup has no key.
    Undecryptable(String),
    KeepsAll,
    Decided {
        keep: NonZeroUsize,
        retention: Retention,
    },
}

impl Prune {
    pub fn after(new: NewBackup) -> Self {
        Self { new, verified: Arc::default() }
    }

    /// The backup that the previous step is expected to write, so that a plan can name the files to delete.
    async fn expected(&self, cx: &Ctx, series: &Series) -> Result<Listed> {
        let members = cx.membership().await?;
        let Some(host) = members.members.iter().filter(|one| one.in_quorum()).find_map(|one| one.host.as_ref()) else {
            return fail(trs!("none of the hosts that are reachable over SSH runs a voter with quorum"));
        };
        let mut summary = self.new.summary(cx, series, host).await?;
        let last_keys = series.beside.first().and_then(|last| last.summary.ca_keys.clone());
        summary.ca_keys = last_keys.or_else(|| Some(summary.ca.clone()));
        Ok(Listed::new(self.new.path.clone(), summary, None))
    }
}

fn names(backups: &[Listed]) -> String {
    join(backups.iter().filter_map(|listed| Some(listed.path.file_name()?.display())))
}

fn lacks_keys(objects: &str) -> Finding {
    Finding::block(
        None,
        tr!("the backup was saved, but it has no encryption key for {objects}, so no backup was deleted", objects),
        trs!("Neither a restore nor a restarted apiserver could read these objects."),
        trs!(
            "Put the key back into the encryption config on the masters; an earlier backup may have it. If it is lost, replace or delete these objects. Then take a new backup."
        ),
    )
}

/// Explains why more backups stay than the operator asked for.
fn exceptions(Retention { of_other_history, with_ca_keys, damaged, .. }: &Retention) -> Vec<String> {
    let mut lines = Vec::new();
    if !of_other_history.is_empty() {
        lines.push(tr!("{n} backup from a different etcd history is kept"
            | "{n} backups from a different etcd history are kept" % of_other_history.len()));
    }
    if !with_ca_keys.is_empty() {
        lines.push(tr!("kept because the newer backups are missing a CA key: {names}", names = names(with_ca_keys)));
    }
    if !damaged.is_empty() {
        lines.push(tr!("damaged, and therefore not counted: {names}", names = names(damaged)));
    }
    lines
}

impl StepOn<Cluster> for Prune {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let series = self.new.series(cx).await;
        let is_saved = series.saved.is_some();
        let new = match &series.saved {
            Some(saved) => saved.clone(),
            None => self.expected(cx, &series).await?,
        };
        if let Some(suspicion) = new.summary.suspicion() {
            return Ok(State::Suspect(suspicion));
        }
        if let Some(objects) = new.summary.undecryptable {
            return Ok(State::Undecryptable(objects));
        }
        let Some(keep) = new.summary.keep.filter(|_| self.new.keep != Keep::All) else { return Ok(State::KeepsAll) };
        let verified = self.verified.clone();
        let is_intact = move |old: &Listed| {
            !is_saved || *locked(&verified).entry(old.path.clone()).or_insert_with(|| old.is_intact())
        };
        let retention = on_disk(move || Ok(Retention::decide(&new, series.beside, keep, is_intact))).await?;
        Ok(State::Decided { keep, retention })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        match state {
            // A blocked probe would also prevent the backup. The safety check refuses after it is saved.
            State::Suspect(suspicion) => Probe::Todo(suspicion.to_string()),
            State::Undecryptable(objects) => Probe::Blocked(vec![lacks_keys(objects)]),
            State::KeepsAll => Probe::Done(tr!("a backup started from the menu does not delete older backups")),
            State::Decided { keep, retention } if retention.expired.is_empty() => {
                let mut lines = exceptions(retention);
                lines.insert(0, tr!("the number of backups is within --keep {keep}", keep));
                Probe::Done(lines.join("; "))
            }
            State::Decided { keep, .. } => Probe::Todo(tr!("the number of backups exceeds --keep {keep}", keep)),
        }
    }

    async fn safety_check(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let series = self.new.series(cx).await;
        let Some(why) = series.saved.and_then(|saved| saved.summary.suspicion()) else { return Ok(Vec::new()) };
        let what = tr!("the backup was saved, but it is suspect, and no backup was deleted: {why}", why);
        Ok(vec![Finding { what, ..broken_history(cluster, why, &series.earlier) }])
    }

    async fn blockers_at_end(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let State::Suspect(why) = self.read(cx, cluster).await? else { return Ok(Vec::new()) };
        Ok(vec![broken_history(cluster, why, &self.new.series(cx).await.earlier)])
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, state: State, plan: &mut Plan) -> Result<()> {
        let State::Decided { retention, .. } = state else { return Ok(()) };
        plan.warn(tr!("permanently deletes: {names}", names = names(&retention.expired)));
        for line in exceptions(&retention) {
            plan.note(line);
        }
        let old = retention.expired.into_iter().map(|listed| listed.path).collect();
        plan.add(DeleteBackups { old, new: self.new.path.clone(), listed_in: cx.local_dir.clone() });
        Ok(())
    }
}
