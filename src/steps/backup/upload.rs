//! Copies the new backup off-site with the operator's command. It comes before the deletion of older backups.

use crate::{
    actions::offsite::{UploadBackup, UploadCommand},
    backups,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("backup.upload", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Upload {
    pub command: UploadCommand,
    pub limit: Duration,
    pub path: PathBuf,
}

impl StepOn<Cluster> for Upload {
    const ABOUT: &'static About = &ABOUT;
    /// Whether the record of the backup says that it was uploaded.
    type State = bool;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<bool> {
        let saved = backups::list(&cx.local_dir).into_iter().find(|listed| listed.path == self.path);
        Ok(saved.and_then(|listed| listed.upload).is_some_and(|upload| upload.succeeded))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, is_uploaded: &bool) -> Probe {
        if *is_uploaded {
            Probe::Done(tr!("the upload command exited with code 0"))
        } else {
            Probe::Todo(tr!("the backup has not been uploaded yet"))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        plan.add(UploadBackup {
            command: self.command.clone(),
            limit: self.limit,
            path: self.path.clone(),
            listed_in: cx.local_dir.clone(),
        });
        Ok(())
    }
}
