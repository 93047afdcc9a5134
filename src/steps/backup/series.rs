//! Relates a new backup to the earlier ones of its cluster.

use std::{collections::BTreeSet, num::NonZeroUsize};

use crate::{
    backups::{self, Listed, Summary},
    guard::Identity,
    inspect::{
        backup::certificates,
        history::{BackupSearch, LiveReader},
    },
    steps::prelude::*,
};

/// How many backups stay in the directory, including the new one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keep {
    All,
    Remembered,
    Newest(NonZeroUsize),
}

/// The backup that this run writes.
#[derive(Clone)]
pub struct NewBackup {
    pub path: PathBuf,
    pub keep: Keep,
    pub accept_new_history: bool,
}

/// The backups of this cluster. Each list has the newest first.
pub(super) struct Series {
    ca: BTreeSet<String>,
    /// The new one, once it is written.
    pub saved: Option<Listed>,
    /// The others, in any directory and under any name of the cluster.
    pub earlier: Vec<Listed>,
    /// Those that retention applies to: they have the same directory, name and CAs as the new one.
    pub beside: Vec<Listed>,
    /// The number of backups that the directory keeps.
    remembered: Option<NonZeroUsize>,
}

impl NewBackup {
    pub(super) async fn series(&self, cx: &Ctx) -> Series {
        let ca = Identity::read(&cx.cluster, &cx.observed, &cx.remote).await.ca;
        let search = BackupSearch { cluster: &cx.cluster, observed: &cx.observed, dir: &cx.local_dir, identity: None };
        let related = search.with_ca(&ca);
        let mut earlier = related.clone();
        // Two clusters can share one of their CAs, whereas a rotation only adds or removes one.
        earlier.retain(|old| old.path != self.path && (old.summary.ca.is_subset(&ca) || ca.is_subset(&old.summary.ca)));
        let mut named = backups::list(&cx.local_dir);
        named.retain(|listed| listed.summary.ca == ca && self.is_beside(listed));
        let beside: Vec<_> =
            earlier.iter().filter(|old| named.iter().any(|own| own.path == old.path)).cloned().collect();
        let mut in_dir: Vec<_> = earlier.iter().filter(|old| self.is_beside(old)).collect();
        in_dir.sort_by_key(|old| old.summary.cluster != cx.cluster.name);
        let remembered = in_dir.iter().find_map(|old| old.summary.keep);
        let remembered = remembered.or_else(|| beside.is_empty().then(|| self.inherited_keep(cx, &related))?);
        Series { saved: named.into_iter().find(|listed| listed.path == self.path), ca, earlier, beside, remembered }
    }

    /// The number that the directory had before the cluster got new CAs, or before this machine first used it.
    fn inherited_keep(&self, cx: &Ctx, related: &[Listed]) -> Option<NonZeroUsize> {
        let is_own =
            |old: &Listed| old.summary.cluster == cx.cluster.name || related.iter().any(|own| own.path == old.path);
        let all = backups::list(self.path.parent()?);
        all.iter().filter(|old| self.is_beside(old) && is_own(old)).find_map(|old| old.summary.keep)
    }

    fn is_beside(&self, other: &Listed) -> bool {
        other.path.parent() == self.path.parent()
    }

    fn number_to_keep(&self, series: &Series) -> Option<NonZeroUsize> {
        match self.keep {
            Keep::All => series.remembered,
            Keep::Remembered => series.remembered.or_else(|| Some(backups::assumed_keep(&series.beside))),
            Keep::Newest(count) => Some(count),
        }
    }

    /// Describes the data of the member on `host`. The caller adds the version of etcd and the CA keys.
    pub(super) async fn summary(&self, cx: &Ctx, series: &Series, host: &HostName) -> Result<Summary> {
        let reader = LiveReader { cluster: &cx.cluster, observed: &cx.observed, remote: &cx.remote, etcd: &cx.etcd };
        let live = reader.read(&cx.membership().await?, host).await;
        let mut lineage = live.lineage(&cx.cluster.name, &series.earlier);
        lineage.masters = cx.cluster.masters.keep.iter().map(|node| node.address).collect();
        if self.accept_new_history {
            live.accept(&mut lineage);
        }
        Ok(Summary {
            cluster: cx.cluster.name.clone(),
            taken: live.point.time,
            revision: live.point.revision,
            ca: series.ca.clone(),
            certificates: certificates(&cx.observed),
            lineage: Some(lineage),
            keep: self.number_to_keep(series),
            ..Summary::default()
        })
    }
}
