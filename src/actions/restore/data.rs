//! Brings a snapshot to a host, and completes the data that was restored from it.

use std::{path::PathBuf, time::Duration};

use tokio::io::AsyncWriteExt;

use crate::{
    actions::{
        Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown,
        copy::pipe,
        fail,
        run::{RunOp, run_op},
    },
    cluster::HostName,
    guard::Impact,
    inspect::restore::{LocalSnapshot, read_revision, read_size},
    lang::bytes,
    remote::{
        Do, Io, Op,
        etcd::wal_end::CommitRecord,
        op::{RestoreOp, staged},
        script::restore::write_revision,
        short::{file, over_ssh},
    },
};

/// Sends a snapshot piece by piece. An encrypted one is decrypted only in memory.
#[derive(Debug, Clone)]
pub struct SendSnapshot {
    pub file: LocalSnapshot,
    pub size: u64,
    pub to: HostName,
    /// Receives it, and compares its checksum.
    pub op: Op,
}

impl Action for SendSnapshot {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.to, [self.op.clone()])
    }

    fn shown(&self) -> Shown {
        let title = tr!("send the snapshot in {path}", path = self.file.path.display());
        let send = tr!(
            "# pipe the snapshot in {path} into: {command}",
            path = file(&self.file.path),
            command = over_ssh(&self.to, &self.op.short().concat())
        );
        Shown {
            host: Some(self.to.clone()),
            title,
            commands: self.op.script(),
            short: vec![ShortCommand::anywhere(send)],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let unreadable = |why| ActionError::Local { path: self.file.path.clone(), why };
        let mut file = self.file.open().map_err(unreadable)?;
        let (mut writer, reader) = pipe(cx, self.size, self.size);
        let send = async move {
            let mut piece = vec![0; 256 << 10];
            // The host reports a failed transfer.
            while let count @ 1.. = file.read(&mut piece)?
                && writer.write_all(&piece[..count]).await.is_ok()
            {}
            Ok::<_, std::io::Error>(())
        };
        let io = Io { stdin: Some(Box::pin(reader)), ..Io::default() };
        let (received, sent) = tokio::join!(cx.run_ok(&self.to, &self.op, io), send);
        sent.map_err(|e| unreadable(e.to_string()))?;
        received.map(drop)
    }
}

/// An operation that writes a large file on its host. The size of that file is its progress.
#[derive(Debug, Clone)]
pub struct Measured {
    pub action: RunOp,
    pub file: PathBuf,
    /// In bytes.
    pub total: u64,
}

impl Action for Measured {
    fn impacts(&self) -> Vec<Impact> {
        self.action.impacts()
    }

    fn shown(&self) -> Shown {
        self.action.shown()
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let measure = async {
            let mut done = 0;
            loop {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let found = cx.reader().on(&self.action.host).stat_small(vec![self.file.clone()], Vec::new()).await;
                // At its end, the operation renames the file.
                done = found.unwrap_or_default().get(&self.file).map_or(done, |file| file.size.clamp(done, self.total));
                let _ = cx.progress.send(ActionProgress::Bytes { done, total: self.total });
            }
        };
        tokio::select! {
            result = self.action.run(cx) => result,
            never = measure => never,
        }
    }
}

/// Saves a snapshot from a copy of a data directory, with all writes in its write-ahead log.
#[derive(Debug, Clone)]
pub struct SnapshotOfData {
    pub host: HostName,
    pub bin: PathBuf,
    pub member: PathBuf,
    pub wal: Option<PathBuf>,
    pub path: PathBuf,
    /// Size of the database, in bytes.
    pub size: u64,
    /// Whether the log is known to be unusable.
    pub skips_log: bool,
}

impl SnapshotOfData {
    fn with(&self, commit: Option<CommitRecord>) -> Measured {
        let Self { host, bin, member, wal, path, size, skips_log } = self.clone();
        let file = path.with_added_extension("part");
        let op = RestoreOp::SnapshotOfData { bin, member, wal, path, commit, skips_log }.into();
        Measured { action: RunOp { host, op }, file, total: size }
    }
}

impl Action for SnapshotOfData {
    fn impacts(&self) -> Vec<Impact> {
        self.with(None).impacts()
    }

    fn shown(&self) -> Shown {
        let shown = self.with(None).shown();
        let remark = trs!("# segment, offset and commit are filled in if the log ends with uncommitted entries");
        Shown { commands: format!("{remark}\n{}", shown.commands), ..shown }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        if self.skips_log {
            return self.with(None).run(cx).await;
        }
        let wal = self.wal.clone().unwrap_or_else(|| self.member.join("wal"));
        let commit = CommitRecord::for_log(cx.reader().on(&self.host), &wal).await?;
        if let Some(CommitRecord { entries, .. }) = &commit {
            cx.say(tr!("entries recovered from the end of the write-ahead log: {entries}", entries));
        }
        self.with(commit).run(cx).await
    }
}

/// Before 3.4.27 and 3.5.10, etcd's tools cannot raise the revision. But etcd starts at that of its last compaction if that is
/// the highest, and ends all older watches. So this writes the new revision there, in the staged copy.
#[derive(Debug, Clone)]
pub struct RaiseRevision {
    pub host: HostName,
    pub data: PathBuf,
    pub revision: i64,
}

impl RaiseRevision {
    fn op(&self, offset: u64) -> Do {
        RestoreOp::WriteRevision { data: self.data.clone(), offset, revision: self.revision }.into()
    }
}

impl Action for RaiseRevision {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, [self.op(0)])
    }

    fn shown(&self) -> Shown {
        let commands = write_revision(&self.data, "OFFSET-OF-finishedCompactRev", self.revision);
        Shown {
            host: Some(self.host.clone()),
            title: self.op(0).summary(),
            commands,
            short: ShortCommand::of(&self.host, [self.op(0)]),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let found = read_revision(&cx.reader(), &self.host, &staged(&self.data)).await.or_else(fail)?;
        match found.compaction_at {
            _ if found.current >= self.revision => Ok(()),
            Some(offset) => run_op(cx, &self.host, &self.op(offset).into()).await,
            None => fail(tr!(
                "{host}: the revision cannot be raised; install the latest patch release of this etcd",
                host = self.host
            )),
        }
    }
}

/// Fails if the staged database would raise the NOSPACE alarm at once.
#[derive(Debug, Clone)]
pub struct CheckQuota {
    pub host: HostName,
    pub data: PathBuf,
    /// In bytes.
    pub quota: u64,
    /// The file with etcd's flags.
    pub settings: PathBuf,
}

/// Bytes that a starting control plane needs for its writes. Of a small quota, a tenth is enough.
const HEADROOM: u64 = 16 << 20;

impl Action for CheckQuota {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let title = tr!("check that the restored data fits etcd's quota of {quota}", quota = bytes(self.quota));
        Shown { host: Some(self.host.clone()), title, commands: String::new(), short: Vec::new() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let size = read_size(&cx.reader(), &self.host, &staged(&self.data)).await.or_else(fail)?;
        if size <= self.quota - HEADROOM.min(self.quota / 10) {
            return Ok(());
        }
        fail(tr!(
            "the restored database takes {size} even after defragmentation, so etcd would exceed its quota \
             of {quota} and refuse writes; set --quota-backend-bytes={needed} in {path} on each master, \
             restart any running etcd, then run again",
            size = bytes(size),
            quota = bytes(self.quota),
            needed = size.saturating_mul(2),
            path = self.settings.display()
        ))
    }
}
