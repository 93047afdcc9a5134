//! The flags of `banister san` and `banister ca`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::args::{NO_SCREEN, RunArgs};
use crate::{
    inspect::{
        transition::Purpose,
        workloads::{Accepted, WorkloadName},
    },
    pki::San,
    procedures::{Extend, Goal, Rotate, RoundChoice, Sans},
    steps::ca::rotation::Options,
};

#[derive(Debug, Args)]
#[command(mut_arg("stop_after", |arg| arg.hide(true).conflicts_with("file")))]
pub struct TargetArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    #[command(flatten)]
    pub run: RunArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

#[derive(Debug, Subcommand)]
pub enum SanCommand {
    /// Add DNS names or IP addresses to the certificate of every apiserver
    Add(SanArgs),
    /// Remove names from the certificate of every apiserver, unless the cluster uses them
    Remove(SanArgs),
}

#[derive(Debug, Args)]
#[command(mut_arg("max_unavailable", |arg| arg.hide(true)))]
pub struct SanArgs {
    #[command(flatten)]
    target: TargetArgs,
    /// DNS names or IP addresses
    #[arg(required = true, value_name = "NAME", value_delimiter = ',')]
    names: Vec<San>,
}

#[derive(Debug, Subcommand)]
pub enum CaCommand {
    /// Give the CAs a later expiry with the same keys, even if they have already expired
    Extend {
        #[command(flatten)]
        target: TargetArgs,
        /// Number of days from now until the CAs expire
        #[arg(long, value_name = "N", default_value_t = Extend::default().days, value_parser = clap::value_parser!(u16).range(2..))]
        days: u16,
        /// Restart pods only in system namespaces, and list the applications to restart
        #[arg(long)]
        skip_apps: bool,
    },
    /// Replace the CAs and the service account key in three rounds
    Rotate {
        #[command(flatten)]
        target: TargetArgs,
        /// Run only this round [default: all remaining rounds]
        #[arg(long)]
        round: Option<RoundChoice>,
        /// Replace only these keys
        #[arg(long, value_name = "KEYS", value_delimiter = ',')]
        only: Vec<Purpose>,
        /// Replace a CA even if it is external or its key is on no host
        #[arg(long)]
        key_lost: bool,
        /// Restart pods only in system namespaces, and list the applications to restart
        #[arg(long)]
        skip_apps: bool,
        /// Also restart these workloads, even if that interrupts them or deletes their local data
        #[arg(long, value_name = "NAMESPACE/NAME", value_delimiter = ',')]
        restart: Vec<WorkloadName>,
        /// Continue although these workloads, or `all`, have not restarted since the new CAs were published
        #[arg(long, value_name = "NAMESPACE/NAME", value_delimiter = ',')]
        accept_old_ca: Vec<Accepted>,
    },
}

impl SanCommand {
    pub(in crate::app) fn target(&self) -> &TargetArgs {
        let (Self::Add(args) | Self::Remove(args)) = self;
        &args.target
    }

    pub(in crate::app) fn goal(&self) -> Goal {
        let (Self::Add(args) | Self::Remove(args)) = self;
        Sans::of(args.names.clone(), matches!(self, Self::Remove(_))).into()
    }
}

impl CaCommand {
    pub(in crate::app) fn target(&self) -> &TargetArgs {
        let (Self::Extend { target, .. } | Self::Rotate { target, .. }) = self;
        target
    }

    pub(in crate::app) fn goal(&self) -> Goal {
        match *self {
            Self::Extend { days, skip_apps, .. } => Extend { days, only_system: skip_apps, ..Extend::default() }.into(),
            Self::Rotate { round, ref only, key_lost, skip_apps, ref restart, ref accept_old_ca, .. } => {
                let options = Options {
                    only: only.iter().copied().collect(),
                    is_key_lost: key_lost,
                    only_system: skip_apps,
                    restart: restart.clone(),
                    accept_old_ca: accept_old_ca.clone(),
                };
                Rotate { round, options, done: Vec::new() }.into()
            }
        }
    }
}
