//! The flags of `banister backup` for a scheduled job.

use std::time::Duration;

use clap::Args;

use super::time::duration;
use crate::actions::offsite::UploadCommand;

#[derive(Debug, Args)]
pub struct UnattendedArgs {
    /// Shell command that uploads the new backup; it gets the path in an environment variable, as in the example
    #[arg(long, value_name = "COMMAND", conflicts_with = "existing")]
    pub upload: Option<UploadCommand>,
    /// Stop the upload command after this time
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = duration, requires = "upload")]
    upload_timeout: Duration,
    /// Wait this long for another run to release the cluster lock (with --no-tui)
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = duration)]
    pub lock_timeout: Duration,
}

impl UnattendedArgs {
    pub(super) fn upload(&self) -> Result<Option<(UploadCommand, Duration)>, String> {
        if self.upload.as_ref().is_some_and(UploadCommand::is_blank) {
            return Err(tr!("--upload is empty; give a command, or omit the flag"));
        }
        Ok(self.upload.clone().map(|command| (command, self.upload_timeout)))
    }
}
