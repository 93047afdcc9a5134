//! The flags of `banister repair`.

use std::path::PathBuf;

use clap::Args;

use super::{RunArgs, args::NO_SCREEN};
use crate::{
    inspect::restore::{Flaw, Request},
    procedures::{Repair, Task},
};

#[derive(Debug, Args)]
#[command(mut_arg("stop_after", |arg| arg.hide(true).conflicts_with("file")))]
pub struct RepairArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Source to use if etcd has to be restored [default: the newest intact data]
    #[arg(long, value_name = "FILE")]
    pub snapshot: Option<PathBuf>,
    /// File containing the age private key for an encrypted backup
    #[arg(long, value_name = "FILE")]
    pub identity: Option<PathBuf>,
    /// Confirm that a lost master is powered off (the terminal UI prompts for this)
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub powered_off: Vec<String>,
    /// Restore the data even though it has this flaw
    #[arg(long, value_name = "FLAW", value_delimiter = ',')]
    pub accept: Vec<Flaw>,
    #[command(flatten)]
    pub run: RunArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

impl RepairArgs {
    pub(in crate::app) fn task(&self) -> Task {
        let Self { snapshot, identity, accept, .. } = self;
        Task::whole(Repair::with(Request {
            snapshot: snapshot.clone(),
            identity: identity.clone(),
            accept: accept.clone(),
            ..Request::default()
        }))
    }
}
