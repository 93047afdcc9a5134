//! The flags of `banister restore`.

use std::path::PathBuf;

use clap::Args;

use super::args::{NO_SCREEN, RunArgs, phases};
use crate::{
    inspect::restore::{Flaw, Overwrite, Request},
    procedures::{Restore, Task},
};

#[derive(Debug, Args)]
#[command(mut_arg("stop_after", |arg| arg.value_parser(phases(&Restore::PHASES))))]
pub struct RestoreArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Snapshot or backup on this machine, or HOST:PATH [default: the newest data]
    #[arg(long, value_name = "FILE")]
    pub snapshot: Option<PathBuf>,
    /// File containing the age private key for an encrypted backup
    #[arg(long, value_name = "FILE")]
    pub identity: Option<PathBuf>,
    /// Confirm that a lost master is powered off (the terminal UI prompts for this)
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub powered_off: Vec<String>,
    /// Restore even if etcd has quorum or a majority of members still have their data
    #[arg(long)]
    pub overwrite_etcd: bool,
    /// Restore the data even though it has this flaw
    #[arg(long, value_name = "FLAW", value_delimiter = ',')]
    pub accept: Vec<Flaw>,
    #[command(flatten)]
    pub run: RunArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

impl RestoreArgs {
    pub(in crate::app) fn task(&self) -> Task {
        let overwrite = match (self.overwrite_etcd, self.run.no_tui.is_on()) {
            (true, _) => Overwrite::Always,
            (false, true) => Overwrite::Never,
            (false, false) => Overwrite::IfAsked,
        };
        let request = Request {
            snapshot: self.snapshot.clone(),
            identity: self.identity.clone(),
            overwrite,
            accept: self.accept.clone(),
        };
        Task { goal: Restore(request).into(), stop_after: self.run.stop_after }
    }
}
