//! The flag of all commands that change workers.

use clap::Args;

use crate::cluster::MaxUnavailable;

#[derive(Debug, Clone, Copy, Default, Args)]
pub struct BatchArgs {
    /// Maximum number of workers or pods to change at a time, such as 20 or 25% [default: 10%]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub max_unavailable: Option<MaxUnavailable>,
}
