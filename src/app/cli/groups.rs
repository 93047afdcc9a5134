//! The flags that name the groups of an Ansible inventory.

use clap::Args;

use crate::cluster::inventory::RoleGroups;

#[derive(Debug, Clone, Args)]
pub struct GroupArgs {
    /// Groups that contain the masters, if they have nonstandard names
    #[arg(long = "masters-group", value_name = "GROUP", value_delimiter = ',', requires = "inventory")]
    masters: Vec<String>,
    /// Groups that contain the etcd hosts
    #[arg(long = "etcd-group", value_name = "GROUP", value_delimiter = ',', requires = "inventory")]
    etcd: Vec<String>,
    /// Groups that contain the workers
    #[arg(long = "workers-group", value_name = "GROUP", value_delimiter = ',', requires = "inventory")]
    workers: Vec<String>,
}

impl From<GroupArgs> for RoleGroups {
    fn from(GroupArgs { masters, etcd, workers }: GroupArgs) -> Self {
        Self { masters, etcd, workers }
    }
}
