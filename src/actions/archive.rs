//! Writes and deletes the backups of `banister backup`.

use std::{path::PathBuf, time::Duration};

use tokio::io::{AsyncRead, AsyncReadExt};

use super::{
    Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown, fail, run::RunOp,
    snapshot::VerifySnapshot, wait::wait_until_idle,
};
use crate::{
    backups::{self, BackupError, Blob, Contents, Draft, Manifest, PublicKey},
    guard::Impact,
    inspect::restore::verification::find_undecryptable,
    remote::{
        Io, Look, Op,
        script::shell::qps,
        short::{file, files},
    },
};

/// Bytes between two reports of progress.
const PIECE: u64 = 1 << 20;
/// Longest time without progress. It includes the writes to a slow disk of this machine.
const STALL: Duration = Duration::from_mins(2);

impl From<BackupError> for ActionError {
    fn from(BackupError { path, problem }: BackupError) -> Self {
        Self::Local { path, why: problem.to_string() }
    }
}

/// Does blocking work on a backup beside the screen and the connections.
pub async fn on_disk<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, ActionError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => Ok(result?),
        Err(error) => fail(error.to_string()),
    }
}

/// Verifies a snapshot on its host, and streams it into a new backup on this machine.
#[derive(Debug)]
pub struct WriteBackup {
    pub snapshot: VerifySnapshot,
    /// Without the facts of the snapshot.
    pub manifest: Manifest,
    pub contents: Contents,
    pub path: PathBuf,
    /// See [`backups::list`].
    pub listed_in: PathBuf,
    pub encrypt_to: Vec<PublicKey>,
}

impl WriteBackup {
    fn read(&self) -> Op {
        Look::ReadSecret { path: self.snapshot.path.clone() }.into()
    }

    async fn complete_manifest(&self, cx: &ActionContext) -> Result<Manifest, ActionError> {
        let VerifySnapshot { host, path, .. } = &self.snapshot;
        let mut manifest = self.manifest.clone();
        manifest.summary.revision = self.snapshot.verify(cx).await?;
        manifest.summary.undecryptable = find_undecryptable(&cx.reader(), host, path, &self.contents)
            .await
            .or_else(|why| fail(format!("{host}:{}: {why}", path.display())))?;
        let state = cx.reader().on(host).stat_large(path, None).await?;
        let Some(sha256) = state.sha256 else {
            return fail(tr!("{source}: {path} is not a file", source = host, path = path.display()));
        };
        manifest.snapshot = Blob { size: state.size, sha256 };
        Ok(manifest)
    }

    async fn begin(&self, manifest: Manifest) -> Result<Draft, ActionError> {
        let path = self.path.clone();
        let keys = self.encrypt_to.clone();
        let contents = self.contents.clone();
        on_disk(move || {
            backups::remove_drafts(path.parent().unwrap_or(&path))?;
            Draft::begin(&path, &keys, &manifest, &contents)
        })
        .await
    }
}

/// Takes `total` bytes at most, because a host can send data without end. The checksum tells if some are missing.
async fn receive(
    cx: &ActionContext,
    mut draft: Draft,
    mut from: impl AsyncRead + Unpin,
    total: u64,
) -> Result<Draft, ActionError> {
    let mut done = 0;
    loop {
        let mut piece = Vec::new();
        let Ok(size @ 1..) = (&mut from).take(PIECE.min(total - done)).read_to_end(&mut piece).await else {
            return Ok(draft);
        };
        draft = on_disk(move || draft.append(&piece).map(|()| draft)).await?;
        done += size as u64;
        let _ = cx.progress.send(ActionProgress::Bytes { done, total });
    }
}

impl Action for WriteBackup {
    fn impacts(&self) -> Vec<Impact> {
        self.snapshot.impacts()
    }

    fn shown(&self) -> Shown {
        let mut short = self.snapshot.shown().short;
        short.push(ShortCommand::anywhere(tr!(
            "# pack the snapshot and the hosts' files into {path}",
            path = file(&self.path)
        )));
        Shown {
            host: Some(self.snapshot.host.clone()),
            title: tr!("test a restore, then write and verify {path} on this machine", path = self.path.display()),
            commands: format!("{}\n\n{}", self.snapshot.shown().commands, self.read().script()),
            short,
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let manifest = self.complete_manifest(cx).await?;
        let total = manifest.snapshot.size;
        let draft = self.begin(manifest).await?;
        let (writer, reader) = tokio::io::duplex(256 << 10);
        let io = Io { stdout: Some(Box::pin(writer)), deadline: Some(STALL), ..Io::default() };
        let read = self.read();
        let (sent, draft) = tokio::join!(cx.run_ok(&self.snapshot.host, &read, io), receive(cx, draft, reader, total));
        // A full disk here also makes the host's side fail.
        let draft = draft?;
        sent?;
        cx.say(tr!("reading the backup again, to compare its checksums"));
        let progress = cx.progress.clone();
        let dir = self.listed_in.clone();
        on_disk(move || draft.finish(&dir, |done| drop(progress.send(ActionProgress::Bytes { done, total })))).await
    }
}

/// Deletes old backups, but only while the new one exists.
#[derive(Debug, Clone)]
pub struct DeleteBackups {
    pub old: Vec<PathBuf>,
    pub new: PathBuf,
    pub listed_in: PathBuf,
}

impl Action for DeleteBackups {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        Shown {
            host: None,
            title: tr!("delete {n} old backup and its JSON file"
                | "delete {n} old backups and their JSON files" % self.old.len()),
            commands: format!("rm -- {}", qps(&self.old)),
            short: vec![ShortCommand::anywhere(format!("rm {}", files(&self.old)))],
        }
    }

    async fn run(&self, _: &ActionContext) -> Result<(), ActionError> {
        let Self { old, new, listed_in } = self.clone();
        if backups::list(&listed_in).iter().all(|listed| listed.path != new) {
            return fail(tr!("{path} is missing, so no old backup was deleted; run again", path = new.display()));
        }
        on_disk(move || old.iter().try_for_each(|path| backups::remove(path, &listed_in))).await
    }
}

/// An operation that first waits for the commands of a killed run. A large snapshot takes minutes.
#[derive(Debug)]
pub struct WhenIdle(pub RunOp);

impl Action for WhenIdle {
    fn impacts(&self) -> Vec<Impact> {
        self.0.impacts()
    }

    fn shown(&self) -> Shown {
        self.0.shown()
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        wait_until_idle(cx, &self.0.host).await?;
        self.0.run(cx).await
    }
}
