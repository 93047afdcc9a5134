//! The flags of `banister defrag`.

use std::path::PathBuf;

use clap::Args;

use super::args::{NO_SCREEN, RunArgs, phases_with};
use crate::{
    engine::Phase,
    procedures::{Defrag, Task},
};

#[derive(Debug, Args)]
#[command(mut_arg("stop_after", |arg| arg.value_parser(phases_with(&[Phase::BACKUP], |_| Some("1: only save a snapshot")))))]
#[command(mut_arg("max_unavailable", |arg| arg.hide(true)))]
pub struct DefragArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Defragment all members, even if that frees up little space
    #[arg(long)]
    pub all: bool,
    /// Defragment even on etcd 3.5.0 to 3.5.5, where a crash during it can corrupt a member's data
    #[arg(long)]
    pub accept_corruption_risk: bool,
    /// How long to watch whether a cleared alarm returns
    #[arg(long, value_name = "SECONDS", default_value_t = Defrag::default().watch_seconds)]
    pub watch: u16,
    #[command(flatten)]
    pub run: RunArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

impl DefragArgs {
    pub(in crate::app) fn task(&self) -> Task {
        let defrag =
            Defrag { all: self.all, watch_seconds: self.watch, accepts_corruption_risk: self.accept_corruption_risk };
        Task { goal: defrag.into(), stop_after: self.run.stop_after }
    }
}
