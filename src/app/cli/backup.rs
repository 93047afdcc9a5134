//! The flags of `banister backup`, and those of `banister check` for the age of backups.

use std::{io::IsTerminal, num::NonZeroUsize, path::PathBuf};

use clap::Args;

use super::time::hours;
use super::{NoTui, local_path::LocalPath, pace::PaceArgs, unattended::UnattendedArgs};
use crate::{backups::PublicKey, engine::Risk, inspect::backup::Limits, procedures::BackUp};

#[derive(Debug, Args)]
pub struct BackupArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    #[arg(required_unless_present = "verify")]
    pub file: Option<PathBuf>,
    /// Directory to save the backup in, instead of ~/.local/share/banister/CLUSTER
    #[arg(long, value_name = "DIR", value_parser = LocalPath)]
    pub to: Option<PathBuf>,
    /// Number of backups of this cluster to keep in that directory [default: the last number used there, or 7]
    #[arg(long, value_name = "N")]
    pub keep: Option<NonZeroUsize>,
    /// Trust the data in etcd even if its history differs from that of earlier backups; those backups are kept
    #[arg(long)]
    pub accept_new_history: bool,
    // Not parsed here: clap's error would print a private key that was given by mistake.
    /// Encrypt the backup with this age public key; can be repeated
    #[arg(long, value_name = "KEY")]
    pub encrypt_to: Vec<String>,
    #[command(flatten)]
    pub unattended: UnattendedArgs,
    /// Test an existing backup instead of taking one; name the cluster to include a trial restore
    #[arg(long, value_name = "BACKUP", group = "existing", conflicts_with_all = ["to", "keep", "encrypt_to", "accept_new_history", "dry_run"])]
    pub verify: Option<PathBuf>,
    /// List the objects that were deleted, changed or added since this backup, or since the newest one
    #[arg(long, value_name = "BACKUP", num_args = 0..=1, group = "existing", requires = "file", conflicts_with_all = ["to", "keep", "encrypt_to", "accept_new_history", "dry_run"])]
    pub diff: Option<Vec<PathBuf>>,
    /// File containing the age private key for an encrypted backup
    #[arg(long, value_name = "FILE", requires = "existing")]
    pub identity: Option<PathBuf>,
    #[command(flatten)]
    no_tui: NoTui,
    #[command(flatten)]
    pub pace: PaceArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long)]
    pub take_over_lock: bool,
}

impl BackupArgs {
    pub(in crate::app) fn compares(&self) -> bool {
        self.diff.is_some()
    }

    /// A backup interrupts nothing, so cron needs no flag for it.
    pub(in crate::app) fn no_tui(&self) -> NoTui {
        let has_terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
        NoTui {
            plain: self.no_tui.plain || !has_terminal || self.verify.is_some() || self.compares(),
            auto_approve: Some(Risk::Reversible),
            ..self.no_tui
        }
    }

    pub(in crate::app) fn procedure(&self) -> Result<BackUp, String> {
        let to = self.to.as_ref().map(std::path::absolute).transpose().map_err(|error| format!("--to: {error}"))?;
        Ok(BackUp {
            to,
            keep: self.keep,
            uses_remembered_keep: true,
            upload: self.unattended.upload()?,
            accept_new_history: self.accept_new_history,
            encrypt_to: PublicKey::parse_all(&self.encrypt_to).map_err(|why| format!("--encrypt-to: {why}"))?,
        })
    }
}

#[derive(Debug, Clone, Copy, Args)]
pub struct BackupAges {
    /// Warn if the latest backup is older than AGE or there is none. By default, warn only if it is older than 24h
    #[arg(long, value_name = "AGE", value_parser = hours)]
    backup_warn: Option<u32>,
    /// Like --backup-warn, but report a blocker. By default, do so only if the latest backup is older than 7d
    #[arg(long, value_name = "AGE", value_parser = hours)]
    backup_block: Option<u32>,
}

impl From<BackupAges> for Limits {
    fn from(ages: BackupAges) -> Self {
        Self { warn: ages.backup_warn, block: ages.backup_block }
    }
}
