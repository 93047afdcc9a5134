//! Copies the run log and the record of a new backup to the masters, so that every operator's machine can read them.
//!
//! A run never depends on it: the masters may be rebooting, or their disks may be the problem that it repairs.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use tokio::{sync::watch, task::JoinSet, time::timeout};

use crate::{
    backups::{self, Listed},
    cluster::HostName,
    remote::{
        Put, Reader, SharedRemote, run_ok,
        script::history::{BACKUP, LARGEST_LOG},
    },
};

/// The longest time that a run waits for the masters.
const PATIENCE: Duration = Duration::from_secs(5);

/// What a run shares, and with which masters.
#[derive(Clone)]
pub struct Shares {
    pub remote: SharedRemote,
    pub masters: Vec<HostName>,
    /// The name of the run log. `None` for a routine task, whose log stays on its machine.
    pub name: Option<String>,
    /// Earlier run logs, which a master may lack because it was down or has joined since.
    pub earlier: Vec<PathBuf>,
    /// Whether a success ends an interrupted change, even if no step is left to run.
    pub follows_interruption: bool,
    /// The directory with this machine's records of backups.
    pub backups: PathBuf,
    /// As `user@host`.
    pub operator: String,
}

/// The result of the last attempt to update one master.
#[derive(Clone, Copy, Default)]
struct Attempt {
    length: usize,
    has_succeeded: bool,
}

/// The copies of one run. Dropping it stops their updates.
pub struct Sharing {
    shares: Shares,
    backup_before: Option<Listed>,
    /// The run log so far. It is empty until the first approved step.
    text: watch::Sender<Vec<u8>>,
    /// One for each master.
    attempts: watch::Sender<Vec<Attempt>>,
    followers: JoinSet<()>,
    /// The tasks that end by themselves.
    transfers: JoinSet<()>,
}

impl Sharing {
    pub fn new(shares: Shares) -> Self {
        Self {
            backup_before: backups::list(&shares.backups).into_iter().next(),
            text: watch::Sender::default(),
            attempts: watch::Sender::new(vec![Attempt::default(); shares.masters.len()]),
            followers: JoinSet::new(),
            transfers: JoinSet::new(),
            shares,
        }
    }

    /// Sends the run log to all masters in the background.
    pub(super) fn send(&mut self, text: &[u8]) {
        let Some(name) = &self.shares.name else { return };
        self.text.send_modify(|sent| sent.extend(&text[sent.len()..]));
        if !self.followers.is_empty() {
            return;
        }
        let earlier: Arc<[PathBuf]> = self.shares.earlier.as_slice().into();
        for (index, master) in self.masters().enumerate() {
            self.transfers.spawn(master.clone().catch_up(earlier.clone()));
            self.followers.spawn(master.follow(name.clone(), self.text.subscribe(), self.attempts.clone(), index));
        }
    }

    /// Like [`Self::send`], and waits until one master has it or all have failed.
    pub(super) async fn flush(&mut self, text: &[u8]) {
        self.send(text);
        let length = self.text.borrow().len();
        let is_settled = |all: &Vec<Attempt>| {
            let current = || all.iter().filter(|attempt| attempt.length == length);
            current().any(|attempt| attempt.has_succeeded) || current().count() == all.len()
        };
        let _ = timeout(PATIENCE, self.attempts.subscribe().wait_for(is_settled)).await;
    }

    /// Sends the whole run log and the record of a new backup, and waits for all masters. Returns false if none has the log.
    pub(super) async fn finish(&mut self, text: &[u8], has_succeeded: bool) -> bool {
        if !self.followers.is_empty() || (has_succeeded && self.shares.follows_interruption) {
            self.send(text);
        }
        let newest = backups::list(&self.shares.backups).into_iter().next();
        let is_new = |new: &Listed| Some(new) != self.backup_before.as_ref() && new.summary.suspicion().is_none();
        if let Some(record) =
            newest.filter(is_new).map(|new| new.to_shared(&self.shares.operator, &self.shares.backups))
        {
            for master in self.masters() {
                let record = Bytes::from(record.clone());
                self.transfers.spawn(async move {
                    master.keep(BACKUP, 0, record).await;
                });
            }
        }
        let length = self.text.borrow().len();
        let mut attempts = self.attempts.subscribe();
        let all = async {
            let _ = attempts.wait_for(|all| all.iter().all(|attempt| attempt.length == length)).await;
            while self.transfers.join_next().await.is_some() {}
        };
        let _ = timeout(PATIENCE, all).await;
        length == 0 || self.attempts.borrow().iter().any(|attempt| attempt.length == length && attempt.has_succeeded)
    }

    fn masters(&self) -> impl Iterator<Item = Master> + use<> {
        let remote = self.shares.remote.clone();
        self.shares.masters.clone().into_iter().map(move |host| Master { remote: remote.clone(), host })
    }
}

#[derive(Clone)]
struct Master {
    remote: SharedRemote,
    host: HostName,
}

impl Master {
    async fn keep(&self, name: &str, offset: usize, content: Bytes) -> bool {
        let op = Put::KeepHistory { name: name.to_owned(), offset, content }.into();
        run_ok(&*self.remote, &self.host, &op).await.is_ok()
    }

    /// Appends each new part of the run log. After a failure, the master's copy is unknown, so it is replaced.
    async fn follow(
        self,
        name: String,
        mut text: watch::Receiver<Vec<u8>>,
        attempts: watch::Sender<Vec<Attempt>>,
        index: usize,
    ) {
        let mut stored = 0;
        loop {
            let part = Bytes::copy_from_slice(&text.borrow_and_update()[stored..]);
            let length = stored + part.len();
            let has_succeeded = part.is_empty() || self.keep(&name, stored, part).await;
            if !has_succeeded && stored > 0 {
                stored = 0;
                continue;
            }
            stored = if has_succeeded { length } else { 0 };
            attempts.send_modify(|all| all[index] = Attempt { length, has_succeeded });
            if text.changed().await.is_err() {
                return;
            }
        }
    }

    /// Sends the earlier run logs that the master lacks, or has only a part of.
    async fn catch_up(self, earlier: Arc<[PathBuf]>) {
        if earlier.is_empty() {
            return;
        }
        let Ok(sizes) = Reader::new(self.remote.clone()).on(&self.host).history().await else { return };
        for path in earlier.iter().rev() {
            let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
            if (sizes.get(name).map_or(1, |size| size + 1)..=LARGEST_LOG).contains(&size_of_file(path))
                && let Ok(text) = std::fs::read(path)
                && !self.keep(name, 0, text.into()).await
            {
                return;
            }
        }
    }
}

/// The size of a run log on this machine, in bytes. It is 0 if there is no such file.
pub fn size_of_file(path: &Path) -> usize {
    path.metadata().map_or(0, |file| usize::try_from(file.len()).unwrap_or(usize::MAX))
}
