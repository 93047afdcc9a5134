//! A change of masters that the command line names. It becomes the same [`Edit`] as a choice in the menu.

use std::net::IpAddr;

use super::offer::names;
use crate::{
    cluster::{ApiEndpoint, Cluster, HostName, Node, file::Edit, unknown_host},
    inspect::{Checked, Finding},
};

#[derive(Debug, Clone, Default)]
pub struct NamedChange {
    pub add: Vec<(HostName, IpAddr)>,
    /// Short names, node names or addresses.
    pub remove: Vec<String>,
    pub endpoint: Option<ApiEndpoint>,
}

impl NamedChange {
    /// The part of the change that the cluster file lacks. It is empty when the same command runs again.
    pub fn edit(&self, file: &Cluster) -> Result<Edit, String> {
        let masters = &file.masters;
        let mut remove = Vec::new();
        for host in &self.remove {
            let is_marked = masters.remove.iter().any(|node| is_called(file, node, host));
            match masters.target().find(|node| is_called(file, node, host)) {
                // The replacement has the old name or address.
                Some(node) if is_marked && self.adds(node) => {}
                Some(node) => remove.push(node.name.clone()),
                None if is_marked => {}
                None => {
                    let known: Vec<_> = masters.target().map(|node| node.name.to_string()).collect();
                    return Err(unknown_host(host, &known));
                }
            }
        }
        remove.sort();
        remove.dedup();
        let is_listed = |name: &HostName, address: IpAddr| {
            !remove.contains(name) && masters.target().any(|node| node.name == *name && node.address == address)
        };
        let add = self.add.iter().filter(|(name, address)| !is_listed(name, *address)).cloned().collect();
        Ok(Edit { add, remove, endpoint: self.endpoint.clone().filter(|_| self.endpoint != file.endpoint) })
    }

    /// A blocker if applying the cluster file would also add or remove hosts that the command does not name.
    pub fn other_changes(&self, Checked { cluster, observed, .. }: &Checked) -> Option<Finding> {
        let added = cluster.new_hosts().filter(|node| !self.adds(node));
        let removed =
            cluster.removed_hosts().filter(|node| observed.is_part(cluster, node) && !self.removes(cluster, node));
        let hosts = names(added.chain(removed));
        (!hosts.is_empty()).then(|| {
            Finding::block(
                None,
                tr!("the cluster file also adds or removes {hosts}", hosts),
                trs!("This command may only add or remove the hosts that you name."),
                tr!(
                    "Finish that change with `banister apply {file}`, or take it out of the file.",
                    file = cluster.argument()
                ),
            )
        })
    }

    pub fn removes(&self, cluster: &Cluster, node: &Node) -> bool {
        self.remove.iter().any(|host| is_called(cluster, node, host))
    }

    fn adds(&self, node: &Node) -> bool {
        self.add.contains(&(node.name.clone(), node.address))
    }
}

fn is_called(cluster: &Cluster, node: &Node, host: &str) -> bool {
    host == node.name.plain() || host == cluster.node_name(node) || host.parse() == Ok(node.address)
}
