//! Brings a snapshot to a host, and completes the data that was restored from it.

use std::{path::PathBuf, time::Duration};

use tokio::io::AsyncWriteExt;

use crate::{
    actions::{
        Action, ActionContext, ActionError, ActionProgress, Shown,
        copy::pipe,
        fail,
        run::{RunOp, run_op},
    },
    cluster::HostName,
    guard::Impact,
    inspect::restore::{LocalSnapshot, read_revision},
    remote::{
        Do, Io, Op,
        op::{RestoreOp, staged},
        script::restore::write_revision,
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
        Shown { host: Some(self.to.clone()), title, commands: self.op.script() }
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
        Shown { host: Some(self.host.clone()), title: self.op(0).summary(), commands }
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
