//! The thresholds of `banister check` as flags.

use clap::Args;

use crate::cluster::{Levels, Thresholds};

const USUAL: Thresholds = Thresholds::USUAL;
const LEVELS: &str = "WARN,BLOCK";

#[derive(Debug, Clone, Copy, Args)]
pub struct ThresholdArgs {
    /// Days until a certificate expires
    #[arg(long, value_name = LEVELS, default_value_t = USUAL.cert_days, value_parser = falling)]
    cert_days: Levels,
    /// Days until a CA expires
    #[arg(long, value_name = LEVELS, default_value_t = USUAL.ca_days, value_parser = falling)]
    ca_days: Levels,
    /// Size of the etcd database as a percentage of its quota
    #[arg(long, value_name = LEVELS, default_value_t = USUAL.db_percent, value_parser = rising)]
    db_percent: Levels,
    /// Clock skew in seconds
    #[arg(long, value_name = LEVELS, default_value_t = USUAL.clock_seconds, value_parser = rising)]
    clock_seconds: Levels,
    /// Warn if a member is still a learner after N minutes
    #[arg(long, value_name = "N", default_value_t = USUAL.learner_minutes)]
    learner_minutes: u16,
    /// Compare member hashes only for databases of up to N MiB
    #[arg(long, value_name = "N", default_value_t = USUAL.hash_mib)]
    hash_mib: u16,
}

impl From<ThresholdArgs> for Thresholds {
    fn from(args: ThresholdArgs) -> Self {
        let ThresholdArgs { cert_days, ca_days, db_percent, clock_seconds, learner_minutes, hash_mib } = args;
        Self { cert_days, ca_days, db_percent, clock_seconds, learner_minutes, hash_mib }
    }
}

fn levels(text: &str) -> Option<Levels> {
    let (warning, blocker) = text.split_once(',')?;
    Some(Levels { warning: warning.parse().ok()?, blocker: blocker.parse().ok()? })
}

fn rising(text: &str) -> Result<Levels, String> {
    let levels = levels(text).filter(|levels| levels.warning <= levels.blocker);
    levels.ok_or_else(|| tr!("expected two numbers, the lower one first, such as 60,80"))
}

fn falling(text: &str) -> Result<Levels, String> {
    let levels = levels(text).filter(|levels| levels.warning >= levels.blocker);
    levels.ok_or_else(|| tr!("expected two numbers, the higher one first, such as 30,7"))
}
