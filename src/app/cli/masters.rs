//! The arguments of `banister add`, `remove` and `replace`.

use std::net::IpAddr;

use clap::Args;

use super::{ApplyArgs, GroupArgs};
use crate::{
    cluster::{ApiEndpoint, HostName, file::Edit},
    procedures::NamedChange,
};

const CLUSTER: &str = "Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO";

#[derive(Debug, Args)]
pub struct ChangeArgs {
    #[command(flatten)]
    pub apply: ApplyArgs,
    /// Point all nodes of a kubeadm cluster to this API endpoint
    #[arg(long, value_name = "HOST:PORT", value_parser = endpoint)]
    endpoint: Option<ApiEndpoint>,
    /// Read CLUSTER as an Ansible inventory
    #[arg(long, short)]
    pub inventory: bool,
    #[command(flatten)]
    pub groups: GroupArgs,
}

#[derive(Debug, Args)]
#[command(mut_args(describe_cluster))]
pub struct AddArgs {
    #[command(flatten)]
    pub common: ChangeArgs,
    /// New masters, such as master04=10.0.0.14
    #[arg(value_name = "NAME=ADDRESS", required = true, value_parser = new_master)]
    new: Vec<(HostName, IpAddr)>,
}

#[derive(Debug, Args)]
#[command(mut_args(describe_cluster))]
pub struct RemoveArgs {
    #[command(flatten)]
    pub common: ChangeArgs,
    /// Names or addresses of the masters to remove
    #[arg(value_name = "HOST", required = true)]
    old: Vec<String>,
}

#[derive(Debug, Args)]
#[command(mut_args(describe_cluster))]
pub struct ReplaceArgs {
    #[command(flatten)]
    pub common: ChangeArgs,
    /// Name or address of the master to replace
    old: String,
    /// The new master, which may reuse the old name or address
    #[arg(value_name = "NAME=ADDRESS", value_parser = new_master)]
    new: (HostName, IpAddr),
}

impl ChangeArgs {
    fn change(&self, add: Vec<(HostName, IpAddr)>, remove: Vec<String>) -> NamedChange {
        NamedChange { add, remove, endpoint: self.endpoint.clone() }
    }
}

impl AddArgs {
    pub(in crate::app) fn change(&self) -> NamedChange {
        self.common.change(self.new.clone(), Vec::new())
    }
}

impl RemoveArgs {
    pub(in crate::app) fn change(&self) -> NamedChange {
        self.common.change(Vec::new(), self.old.clone())
    }
}

impl ReplaceArgs {
    pub(in crate::app) fn change(&self) -> NamedChange {
        self.common.change(vec![self.new.clone()], vec![self.old.clone()])
    }
}

/// Unlike `apply`, these commands accept an address. `mut_arg` would move the argument behind the hosts.
fn describe_cluster(arg: clap::Arg) -> clap::Arg {
    if arg.get_id() == "file" { arg.help(CLUSTER) } else { arg }
}

fn new_master(text: &str) -> Result<(HostName, IpAddr), String> {
    let host = text.split_once('=').and_then(|(name, address)| Edit::new_host(name, address));
    host.ok_or_else(|| tr!("expected a short lowercase host name and its IP address, such as master04=10.0.0.14"))
}

fn endpoint(text: &str) -> Result<ApiEndpoint, String> {
    let endpoint = Edit::default().with_endpoint(text).and_then(|edit| edit.endpoint);
    endpoint.ok_or_else(|| tr!("Enter a DNS name or an IP address with a port, such as: api.example.com:6443"))
}
