//! The snapshots in which deleted objects are searched: a new one with etcd's history, earlier such ones, and the backups.

use std::{
    cmp::Reverse,
    fs,
    io::{Seek as _, SeekFrom},
    path::{Path, PathBuf},
};

use futures::future::join_all;
use jiff::Timestamp;

use super::{
    Id,
    texts::{Blocked, blocked},
};
use crate::{
    backups::{self, Backup, Listed, Note, SavedSnapshot},
    cluster::Cluster,
    formats::encryption::{EncryptionConfig, Sample},
    inspect::{
        Observed,
        history::{BackupSearch, kube_system_key},
        restore::{LocalSnapshot, Write, configs_in, running_config, scan_writes},
        snapshot,
    },
    lang::bytes,
    remote::{
        Program, Reader,
        etcd::EtcdLook,
        kube::{KubeLook, StoredObject},
        script::databases::has_sum,
    },
};

/// The directory for snapshots of the history, below that of the backups.
const HISTORY: &str = "history";
const NAME: &str = "%Y%m%dT%H%M%S%.3f";
/// The number of such snapshots that stay however old they are.
const KEPT: usize = 5;
/// A younger one always stays: it can be the only copy of an object, and a plan may have named it.
const KEPT_SECONDS: i64 = 24 * 3600;
/// Bytes that must stay free beside a new one.
const RESERVE: u64 = 32 << 20;

pub struct Search<'a> {
    pub cluster: &'a Cluster,
    pub observed: &'a Observed,
    pub remote: &'a Reader,
    pub etcd: &'a EtcdLook,
    pub api: KubeLook,
    /// The cluster's directory for backups on this machine.
    pub dir: &'a Path,
    pub identity: Option<&'a Path>,
    pub now: Timestamp,
}

/// Which of a snapshot's objects count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// Those that were deleted since etcd's last compaction.
    Deleted,
    /// Those that existed when it was taken.
    Alive,
    Both,
}

pub(super) struct Source {
    pub path: PathBuf,
    pub taken: Option<Timestamp>,
    pub reach: Reach,
    /// `None` unless this process has saved it.
    new: Option<SavedSnapshot>,
}

/// An object, or the provider that has encrypted it, if banister cannot read it.
pub(super) type Version = Result<StoredObject, String>;

/// The encryption configs of the masters and of a backup.
#[derive(Clone)]
pub(super) struct Keys(Vec<EncryptionConfig>);

impl Keys {
    pub fn read(&self, value: &[u8]) -> Version {
        let sample = Sample::of(value);
        let object = if sample.is_encrypted() {
            self.0.iter().find_map(|config| StoredObject::decode(&config.decrypt(value)?))
        } else {
            StoredObject::decode(value)
        };
        object.ok_or_else(|| sample.provider())
    }
}

impl Source {
    pub fn of_backup(listed: Listed) -> Self {
        Self { path: listed.path, taken: Some(listed.summary.taken), reach: Reach::Alive, new: None }
    }

    pub fn is_new(&self) -> bool {
        self.new.is_some()
    }
}

/// The snapshots of the history in a directory, the newest first.
fn saved_in(dir: &Path) -> Vec<Source> {
    let files = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let source = |path: PathBuf| {
        let (time, _) = path.file_name()?.to_str()?.split_once("Z.db").filter(|_| backups::is_snapshot(&path))?;
        let taken = jiff::civil::DateTime::strptime(NAME, time).ok()?.to_zoned(jiff::tz::TimeZone::UTC).ok()?;
        Some(Source { path, taken: Some(taken.timestamp()), reach: Reach::Deleted, new: None })
    };
    let mut all: Vec<_> = files.filter_map(source).collect();
    all.sort_by_key(|source| Reverse(source.taken));
    all
}

impl Search<'_> {
    /// Saves etcd's history at once, because the next compaction ends it.
    pub(super) async fn save_history(&self) -> Result<Source, Blocked> {
        let failed = |why: String| {
            blocked(
                &tr!("cannot save a snapshot of etcd: {why}", why),
                trs!("banister reads the current objects and the recent deletions from it."),
                trs!("Fix this, then run again. To recover from a backup instead, name it with --snapshot."),
            )
        };
        let seen = self.etcd.look().await.map_err(|error| failed(error.to_string()))?;
        let voters = seen.members.iter().filter(|member| member.in_quorum() && !member.learner);
        let member = voters.min_by_key(|member| Some(member.id) == seen.leader());
        let member = member.ok_or_else(|| failed(tr!("etcd has no quorum")))?;
        let dir = self.dir.join(HISTORY);
        let needed = member.status.as_ref().map_or(0, |status| status.db_size.unsigned_abs()) + RESERVE;
        if backups::free_space(&dir).map_err(|error| failed(error.to_string()))? < needed {
            return Err(failed(tr!("{dir} needs {size} of free space", dir = dir.display(), size = bytes(needed))));
        }
        let recipients = &self.cluster.encrypt_to;
        let path = backups::name_for(dir.join(format!("{}Z.db", self.now.strftime(NAME))), recipients);
        let saved = snapshot::save(self.etcd, &seen, member, &path, recipients, drop).await;
        let new = Some(saved.map_err(|error| failed(error.to_string()))?);
        Ok(Source { path, taken: Some(self.now), reach: Reach::Deleted, new })
    }

    /// Deletes a new snapshot of the history unless it `is_needed`, and otherwise the oldest ones.
    pub(super) fn tidy(&self, new: &Source, is_needed: bool) {
        let is_old =
            |source: &Source| source.taken.is_some_and(|at| self.now.duration_since(at).as_secs() > KEPT_SECONDS);
        let outdated =
            saved_in(&self.dir.join(HISTORY)).into_iter().skip(KEPT).filter(is_old).map(|source| source.path);
        for path in if is_needed { outdated.collect() } else { vec![new.path.clone()] } {
            // One that stays does no harm.
            let _ = (fs::remove_file(Note::path(&path)), fs::remove_file(&path));
        }
    }

    /// The trusted backups of this cluster, the newest first.
    pub(super) fn backups(&self) -> Vec<Listed> {
        let Self { cluster, observed, dir, identity, .. } = *self;
        let mut all = BackupSearch { cluster, observed, dir, identity }.of_own_masters();
        all.retain(|listed| listed.summary.suspicion().is_none());
        all
    }

    /// The backups and the earlier snapshots of the history, the newest first.
    pub(super) fn stored(&self, new: &Source) -> Vec<Source> {
        let mut all = saved_in(&self.dir.join(HISTORY));
        all.retain(|source| source.path != new.path);
        all.extend(self.backups().into_iter().map(Source::of_backup));
        all.sort_by_key(|source| Reverse(source.taken));
        all
    }

    /// The file that the operator has named.
    pub(super) fn named(&self, path: &Path) -> Source {
        let is_it = |source: &Source| source.path.file_name() == path.file_name();
        let own = saved_in(&self.dir.join(HISTORY)).into_iter().find(is_it);
        let reach = if own.is_some() { Reach::Both } else { Reach::Alive };
        let known = own.or_else(|| self.backups().into_iter().map(Source::of_backup).find(is_it));
        Source { path: path.into(), taken: known.and_then(|source| source.taken), reach, new: None }
    }

    /// Passes each write of an object to `add`, in no particular order.
    pub(super) async fn fold<T: Default + Send + 'static>(
        &self,
        source: &Source,
        mut add: impl FnMut(&mut T, &Keys, Id, Write<'_>) + Send + 'static,
    ) -> Result<(T, Keys), Blocked> {
        let unusable = |why: String| {
            let fix = if backups::is_encrypted(&source.path) && self.identity.is_none() {
                trs!("Add --identity with the file that has your age private key.")
            } else {
                trs!("Fix this, or name a different backup.")
            };
            let place = source.path.display().to_string();
            let what = if why.contains(&place) { why } else { format!("{place}: {why}") };
            blocked(&what, trs!("banister cannot tell which objects it has."), fix)
        };
        let (file, keys) = self.open(source).await.map_err(unusable)?;
        let key = kube_system_key(self.observed);
        let scan = move || {
            let prefix = key.strip_suffix("/namespaces/kube-system").unwrap_or_default();
            let mut all = T::default();
            let visit = |write: Write<'_>| {
                let id = str::from_utf8(write.key).ok().and_then(|key| Id::of_key(key, prefix));
                if let Some(id) = id.filter(|id| !id.is_transient()) {
                    add(&mut all, &keys, id, write);
                }
            };
            scan_writes(file, visit).map(|()| (all, keys))
        };
        tokio::task::spawn_blocking(scan).await.map_err(|error| error.to_string()).flatten().map_err(unusable)
    }

    async fn open(&self, source: &Source) -> Result<(Box<dyn backups::Source>, Keys), String> {
        let apiservers = self.cluster.masters.keep.iter().filter_map(|master| {
            let apiserver = self.observed.host(&master.name)?.components.get(Program::Apiserver)?;
            Some(running_config(self.remote, &master.name, apiserver))
        });
        let mut configs: Vec<_> = join_all(apiservers.collect::<Vec<_>>()).await.into_iter().flatten().collect();
        if let Some(new) = &source.new {
            return Ok((new.open().map_err(|error| error.to_string())?, Keys(configs)));
        }
        let local = LocalSnapshot { path: source.path.clone(), identity: self.identity.map(Path::to_owned) };
        let mut file = local.open()?;
        let size = file.seek(SeekFrom::End(0)).map_err(|error| error.to_string())?;
        if has_sum(size) {
            local.verify(size).await?;
        }
        if backups::is_backup(&source.path) {
            let backup = Backup::open(&source.path, self.identity).map_err(|error| error.to_string())?;
            configs.extend(configs_in(&backup.contents));
        }
        Ok((file, Keys(configs)))
    }
}
