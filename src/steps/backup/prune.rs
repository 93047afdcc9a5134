//! Deletes the oldest backups of this cluster, in the directory of the new one.

use std::num::NonZeroUsize;

use super::save::own_backups;
use crate::{actions::archive::DeleteBackups, steps::prelude::*};

pub const ABOUT: About = About::new("backup.prune", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Prune {
    /// It stays, even if a wrong clock makes others look newer.
    pub new: PathBuf,
    /// With the new one.
    pub keep: NonZeroUsize,
}

impl StepOn<Cluster> for Prune {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<PathBuf>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let all = own_backups(cx).await.into_iter().map(|listed| listed.path);
        Ok(all
            .filter(|path| path.parent() == self.new.parent() && *path != self.new)
            .skip(self.keep.get() - 1)
            .collect())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, old: &Self::State) -> Probe {
        if old.is_empty() {
            return Probe::Done(tr!("no more backups than --keep {keep}", keep = self.keep));
        }
        Probe::Todo(tr!("more backups than --keep {keep}", keep = self.keep))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, old: Self::State, plan: &mut Plan) -> Result<()> {
        let names = join(old.iter().filter_map(|path| Some(path.file_name()?.display())));
        plan.warn(tr!("deletes for good: {names}", names));
        plan.add(DeleteBackups { old, new: self.new.clone(), listed_in: cx.local_dir.clone() });
        Ok(())
    }
}
