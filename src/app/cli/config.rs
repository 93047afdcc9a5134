//! The flags of `banister config` and `banister encryption`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::{TargetArgs, local_path::LocalPath};
use crate::{
    change::settings::{Preset, Request, Setting},
    cluster::HostName,
    inspect::settings::Key,
    procedures::{Adopt, Configure, Encrypt, Goal},
    steps::{encryption::Wanted, settings::adopt::Disputes},
};

#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Show how each host differs from its last working state, from the other hosts and from what kubeadm would generate
    Diff(ReadArgs),
    /// Show the settings with which the components run
    Get {
        #[command(flatten)]
        read: ReadArgs,
        /// Components or settings, such as etcd or kubelet.maxPods [default: all]
        #[arg(value_name = "KEY")]
        keys: Vec<Key>,
    },
    /// Change settings on all hosts, one host at a time, so that they survive joins and upgrades
    Set {
        #[command(flatten)]
        target: TargetArgs,
        /// Settings, such as apiserver.event-ttl=2h or kubelet.maxPods=200; KEY=@FILE uploads a file for a flag
        #[arg(value_name = "KEY=VALUE", required_unless_present = "preset")]
        settings: Vec<Setting>,
        /// Apply a ready-made change
        #[arg(long, value_name = "NAME", value_delimiter = ',')]
        preset: Vec<Preset>,
        /// Verify that each apiserver accepts the OIDC token in this file
        #[arg(long, value_name = "FILE", value_parser = LocalPath, requires = "preset")]
        token_file: Option<PathBuf>,
    },
    /// Remove settings from all hosts, so that their defaults apply
    Unset {
        #[command(flatten)]
        target: TargetArgs,
        /// Settings, such as apiserver.event-ttl
        #[arg(value_name = "KEY", required = true, value_parser = Setting::unset)]
        settings: Vec<Setting>,
    },
    /// Store manual edits where kubeadm reads them, without restarting anything
    Adopt {
        #[command(flatten)]
        target: TargetArgs,
        /// Where the hosts disagree, keep the values of this one
        #[arg(long, value_name = "HOST")]
        from: Option<String>,
        /// Where the hosts disagree, keep each one's values in a patch
        #[arg(long, conflicts_with = "from")]
        per_host: bool,
    },
}

#[derive(Debug, Subcommand)]
pub enum EncryptionCommand {
    /// Encrypt all Secrets in etcd
    #[command(mut_arg("max_unavailable", |arg| arg.hide(true)))]
    Enable(TargetArgs),
    /// Encrypt all Secrets with a new key, and remove the old one
    #[command(mut_arg("max_unavailable", |arg| arg.hide(true)))]
    Rotate(TargetArgs),
    /// Show the keys of each master, and the keys under which etcd stores the Secrets
    Status(ReadArgs),
}

#[derive(Debug, Args)]
pub struct ReadArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Output format
    #[arg(long, short, default_value = "text")]
    pub output: ReadFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ReadFormat {
    Text,
    Json,
}

/// Whether a subcommand only reads, or runs steps.
#[derive(Clone, Copy)]
pub enum Mode<'a> {
    Reads(&'a ReadArgs),
    Runs(&'a TargetArgs),
}

impl<'a> Mode<'a> {
    pub fn file(self) -> &'a PathBuf {
        match self {
            Self::Reads(ReadArgs { file, .. }) | Self::Runs(TargetArgs { file, .. }) => file,
        }
    }

    pub fn target(self) -> Option<&'a TargetArgs> {
        if let Self::Runs(target) = self { Some(target) } else { None }
    }

    pub fn is_json(self) -> bool {
        matches!(self, Self::Reads(ReadArgs { output: ReadFormat::Json, .. }))
    }
}

impl ConfigCommand {
    pub(in crate::app) fn mode(&self) -> Mode<'_> {
        match self {
            Self::Diff(read) | Self::Get { read, .. } => Mode::Reads(read),
            Self::Set { target, .. } | Self::Unset { target, .. } | Self::Adopt { target, .. } => Mode::Runs(target),
        }
    }

    /// `None` if it only reads. Fails if its settings contradict each other.
    pub(in crate::app) fn goal(&self) -> Option<Result<Goal, String>> {
        let configure = |request: Result<Request, String>| request.map(|request| Configure(request).into());
        Some(match self {
            Self::Diff(_) | Self::Get { .. } => return None,
            Self::Set { settings, preset, token_file, .. } => configure(
                Request::new(settings.clone(), preset.clone())
                    .map(|request| Request { token_file: token_file.clone(), ..request }),
            ),
            Self::Unset { settings, .. } => configure(Request::new(settings.clone(), Vec::new())),
            Self::Adopt { from: Some(host), .. } => Ok(Adopt(Disputes::From(HostName::new(host))).into()),
            Self::Adopt { per_host, .. } => {
                Ok(Adopt(if *per_host { Disputes::PerHost } else { Disputes::Refuse }).into())
            }
        })
    }
}

impl EncryptionCommand {
    pub(in crate::app) fn mode(&self) -> Mode<'_> {
        match self {
            Self::Status(read) => Mode::Reads(read),
            Self::Enable(target) | Self::Rotate(target) => Mode::Runs(target),
        }
    }

    pub(in crate::app) fn goal(&self) -> Goal {
        Encrypt(if let Self::Rotate(_) = self { Wanted::Rotate } else { Wanted::Enable }).into()
    }
}
