//! Saves a snapshot through etcd's API. This needs neither a login nor tools on the member's host.

use std::path::PathBuf;

use super::{
    Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown,
    copy::{local, through_age},
    fail,
};
use crate::{
    backups::PublicKey,
    guard::Impact,
    inspect::{
        Database,
        snapshot::{self, SaveError},
    },
    remote::{etcd::EtcdError, short},
};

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
        let seen = cx.etcd.look().await?;
        let member = seen.by_id(self.of.id).ok_or(EtcdError::NoSuchMember { id: self.of.id })?;
        let progress = |done| drop(cx.progress.send(ActionProgress::Bytes { done, total: self.of.size.max(done) }));
        match snapshot::save(&cx.etcd.clone().into(), &seen, member, &self.file, &self.encrypt_to, progress).await {
            Ok(_) => Ok(()),
            Err(SaveError::Etcd(error)) => Err(error.into()),
            Err(SaveError::File(error)) => Err(local(&self.file, &error)),
            Err(error @ SaveError::Checksum(_)) => fail(error.to_string()),
        }
    }
}
