//! Saves a snapshot through etcd's API. This needs neither a login nor tools on the member's host.

use std::path::PathBuf;

use futures::TryStreamExt as _;
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};

use super::{
    Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown,
    copy::{finish_snapshot, local, through_age},
    fail,
};
use crate::{
    backups::{PrivateFile, PublicKey},
    guard::Impact,
    inspect::Database,
    pki::hex,
    remote::{etcd::EtcdError, short},
};

/// The database can get larger after the plan, but a host must not send without end.
const MARGIN: u64 = 1 << 30;

#[derive(Debug)]
pub struct StreamSnapshot {
    pub of: Database,
    /// On this machine. It gets this name only when its checksum is right.
    pub file: PathBuf,
    pub encrypt_to: Vec<PublicKey>,
}

impl Action for StreamSnapshot {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let file = self.file.display();
        let name = short::file(self.file.file_name().unwrap_or_default());
        let save = match through_age(&self.encrypt_to).as_str() {
            "" => format!("etcdctl snapshot save {name}"),
            age => format!("etcdctl snapshot save etcd.db && cat etcd.db{age} >{name}; rm -f etcd.db"),
        };
        let short = [
            save,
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
        let not_written = |error| local(&self.file, &error);
        let mut file = PrivateFile::create(&self.file, &self.encrypt_to).map_err(not_written)?;
        let Database { id, size, .. } = self.of;
        let seen = cx.etcd.look().await?;
        let member = seen.by_id(id).ok_or(EtcdError::NoSuchMember { id })?;
        let revision = member.status.as_ref().map_or(0, |status| status.revision);
        let mut parts = cx.etcd.snapshot(&seen, member).await?;
        let mut sum = Context::new(&SHA256);
        let mut tail = Vec::new();
        let mut done = 0;
        while done < size.saturating_add(MARGIN)
            && let Some(part) = parts.try_next().await?
        {
            file.append(&part).map_err(not_written)?;
            done += part.len() as u64;
            tail.extend(part);
            sum.update(tail.drain(..tail.len().saturating_sub(SHA256_OUTPUT_LEN)).as_slice());
            let _ = cx.progress.send(ActionProgress::Bytes { done, total: size.max(done) });
        }
        let is_intact = sum.clone().finish().as_ref() == tail;
        sum.update(&tail);
        let sha256 = hex(sum.finish().as_ref());
        if is_intact && finish_snapshot(file, sha256, revision).await.map_err(not_written)? {
            return Ok(());
        }
        fail(tr!("the snapshot of {name} has a wrong checksum; run again", name = self.of.name))
    }
}
