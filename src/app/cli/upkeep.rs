//! The flags of `banister reboot` and `banister upgrade`.

use std::{path::PathBuf, time::Duration};

use clap::Args;

use super::{
    TargetArgs,
    args::{NO_SCREEN, RunArgs, phases},
    local_path::LocalPath,
};
use crate::{
    cluster::{HostName, PodPattern},
    procedures::{Reboot, Task, Upgrade},
    remote::etcd::Version,
    steps::{
        upgrade::{self, Wanted},
        upkeep::round,
    },
};

#[derive(Debug, Args)]
pub struct RebootArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    /// Hosts to reboot [default: all]
    #[arg(value_name = "HOST")]
    pub hosts: Vec<String>,
    /// Shell command to run as root on each host, after its drain and before its reboot
    #[arg(long = "run", id = "command", value_name = "COMMAND", value_parser = round::command)]
    pub command: Option<String>,
    /// How long a host may take to come back
    #[arg(long, value_name = "SECONDS", default_value_t = round::Request::default().patience.as_secs(), value_parser = clap::value_parser!(u64).range(10..=86_400))]
    pub timeout: u64,
    /// Evict this pod even if that loses data; otherwise it stays on its node
    #[arg(long, value_name = "NAMESPACE/POD", value_delimiter = ',', requires = NO_SCREEN)]
    pub evict: Vec<PodPattern>,
}

impl RebootArgs {
    pub(in crate::app) fn task(&self) -> Task {
        let hosts = self.hosts.iter().map(HostName::new).collect();
        Task::whole(Reboot(round::Request {
            hosts,
            command: self.command.clone(),
            patience: Duration::from_secs(self.timeout),
        }))
    }
}

#[derive(Debug, Args)]
#[command(mut_arg("stop_after", |arg| arg.value_parser(phases(&Upgrade::PHASES)).requires("version")))]
pub struct UpgradeArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Version such as 1.36.3, or 1.36 for its newest patch release [default: only show the versions and the obstacles]
    pub version: Option<Wanted>,
    /// Directory on this machine with the packages or binaries, and with images as .tar files
    #[arg(long, value_name = "DIR", value_parser = LocalPath)]
    pub from: Option<PathBuf>,
    /// Version of etcd, after an intermediate patch release if two are given [default: kubeadm's choice, or no change]
    #[arg(long, value_name = "VERSION", value_delimiter = ',', value_parser = etcd_version)]
    pub etcd: Vec<Version>,
    /// Upgrade even if clients have requested APIs that the new version no longer serves
    #[arg(long)]
    pub ignore_removed_apis: bool,
    /// Leave CoreDNS as it is
    #[arg(long)]
    pub keep_coredns: bool,
    /// Backup from before an upgrade; it is restored after a return to the older minor version
    #[arg(long, value_name = "FILE", requires = "version")]
    pub snapshot: Option<PathBuf>,
    /// File containing the age private key for an encrypted backup
    #[arg(long, value_name = "FILE", requires = "snapshot")]
    pub identity: Option<PathBuf>,
    /// Evict this pod even if that loses data; otherwise it stays on its node
    #[arg(long, value_name = "NAMESPACE/POD", value_delimiter = ',', requires = NO_SCREEN)]
    pub evict: Vec<PodPattern>,
    #[command(flatten)]
    pub run: RunArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

impl UpgradeArgs {
    pub(in crate::app) fn procedure(&self) -> Upgrade {
        Upgrade(upgrade::Request {
            version: self.version,
            etcd: self.etcd.clone(),
            from: self.from.clone(),
            ignores_removed_apis: self.ignore_removed_apis,
            keeps_coredns: self.keep_coredns,
            snapshot: self.snapshot.clone(),
            identity: self.identity.clone(),
        })
    }

    pub(in crate::app) fn task(&self) -> Task {
        Task { goal: self.procedure().into(), stop_after: self.run.stop_after }
    }

    /// Whether it prints a report as JSON, instead of running steps.
    pub(in crate::app) fn reports_json(&self) -> bool {
        self.version.is_none() && self.run.no_tui.output == Some(super::Format::Json)
    }
}

fn etcd_version(text: &str) -> Result<Version, &'static str> {
    Version::parse(text).filter(|version| version.0 == 3).ok_or("write a version of etcd, such as 3.6.15")
}
