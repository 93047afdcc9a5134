//! The flag of all commands that change workers.

use clap::Args;

use super::{ApplyArgs, Command, PracticeArgs, RenewArgs, RestoreArgs};
use crate::cluster::MaxUnavailable;

#[derive(Debug, Clone, Copy, Default, Args)]
pub struct BatchArgs {
    /// Most workers or pods to change at a time, such as 20 or 25% [default: 10%]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub max_unavailable: Option<MaxUnavailable>,
}

impl Command {
    pub(in crate::app) fn max_unavailable(&self) -> Option<MaxUnavailable> {
        match self {
            Self::Apply(ApplyArgs { run, .. })
            | Self::Renew(RenewArgs { run, .. })
            | Self::Restore(RestoreArgs { run, .. })
            | Self::Practice(PracticeArgs { run, .. }) => run.batches.max_unavailable,
            Self::Plan(args) => args.batches.max_unavailable,
            Self::Undo(args) => args.batches.max_unavailable,
            Self::Check(_)
            | Self::Defrag(_)
            | Self::Backup(_)
            | Self::Report(_)
            | Self::Approve(_)
            | Self::Replay(_) => None,
        }
    }
}
