//! Saves a snapshot through etcd's API. This needs neither a login nor tools on the member's host.

use std::path::{Path, PathBuf};

use futures::TryStreamExt as _;
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};
use tokio::{fs, io::AsyncWriteExt as _};

use super::{Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown, copy::local, fail};
use crate::{
    guard::Impact,
    inspect::Database,
    remote::{etcd::EtcdError, short},
};

/// The database can get larger after the plan, but a host must not send without end.
const MARGIN: u64 = 1 << 30;

#[derive(Debug)]
pub struct StreamSnapshot {
    pub of: Database,
    /// On this machine. It gets this name only when its checksum is right.
    pub file: PathBuf,
}

impl Action for StreamSnapshot {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let file = self.file.display();
        let name = short::file(self.file.file_name().unwrap_or_default());
        let short = [
            format!("etcdctl snapshot save {name}"),
            tr!("# move {name} to {path} on the machine that runs banister", name, path = short::file(&self.file)),
        ];
        Shown {
            host: None,
            title: tr!("etcd: save a snapshot of {name} to {file} (0600)", name = self.of.name, file),
            commands: format!("etcdctl snapshot save {file}   # through the API"),
            short: short.map(ShortCommand::anywhere).into(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let partial = self.file.with_added_extension("partial");
        let _ = fs::remove_file(&partial).await;
        if let Err(error) = self.receive(cx, &partial).await {
            let _ = fs::remove_file(&partial).await;
            return Err(error);
        }
        fs::rename(&partial, &self.file).await.map_err(|e| local(&self.file, &e))
    }
}

impl StreamSnapshot {
    async fn receive(&self, cx: &ActionContext, path: &Path) -> Result<(), ActionError> {
        let not_written = |error| local(path, &error);
        let dir = path.parent().unwrap_or(Path::new("."));
        fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).await.map_err(not_written)?;
        let mut file =
            fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).await.map_err(not_written)?;

        let Database { id, size, .. } = self.of;
        let seen = cx.etcd.look().await?;
        let mut parts = cx.etcd.snapshot(&seen, seen.by_id(id).ok_or(EtcdError::NoSuchMember { id })?).await?;
        let mut sum = Context::new(&SHA256);
        let mut tail = Vec::new();
        let mut done = 0;
        while done < size.saturating_add(MARGIN)
            && let Some(part) = parts.try_next().await?
        {
            file.write_all(&part).await.map_err(not_written)?;
            done += part.len() as u64;
            tail.extend(part);
            sum.update(tail.drain(..tail.len().saturating_sub(SHA256_OUTPUT_LEN)).as_slice());
            let _ = cx.progress.send(ActionProgress::Bytes { done, total: size.max(done) });
        }
        if sum.finish().as_ref() != tail {
            return fail(tr!("the snapshot of {name} has a wrong checksum; run again", name = self.of.name));
        }
        file.flush().await.map_err(not_written)?;
        file.sync_all().await.map_err(not_written)
    }
}
