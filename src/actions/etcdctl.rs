//! Where and how an operator runs the `etcdctl` commands of a short form. banister itself uses etcd's API.

use std::path::Path;

use super::ShortCommand;
use crate::{
    cluster::{Cluster, EtcdPair, HostName, Node},
    remote::{
        op::EtcdctlAccess,
        short::{etcdctl_variables, file, word},
    },
};

/// `etcdctl` on one host.
#[derive(Debug, Clone)]
pub struct Etcdctl {
    pub host: HostName,
    /// The line that prepares a shell on that host.
    setup: String,
}

impl Etcdctl {
    pub fn on(cluster: &Cluster, node: &Node, endpoint: String) -> Self {
        let etcd = &cluster.layout(node).etcd;
        // A host that only runs etcd need not have a certificate for clients.
        let pair = if cluster.is_etcd_host(node) { EtcdPair::Peer } else { EtcdPair::Client };
        let access = EtcdctlAccess {
            bin: etcd.bin.clone(),
            endpoint,
            ca: etcd.ca(),
            cert: etcd.cert(pair),
            key: etcd.key(pair),
        };
        let variables = etcdctl_variables(&access);
        let setup = if etcd.is_pod() {
            // The binary exists only in the pod. This finds it with any runtime, even while the API is down.
            let pid = format!(r"$(ss -ltnp sport = :{} | grep -oPm1 'pid=\K\d+')", cluster.ports.etcd_peer);
            format!(r#"{variables}; etcdctl() {{ /proc/{pid}/root{} "$@"; }}"#, file(etcd.bin.join("etcdctl")))
        } else if etcd.bin == Path::new("/usr/bin") {
            variables
        } else {
            format!(r#"{variables} PATH={}:"$PATH""#, file(&etcd.bin))
        };
        Self { host: node.name.clone(), setup }
    }

    /// Assigns commands to this host, after the line that makes them work there.
    pub fn running(&self, commands: &[ShortCommand]) -> Vec<ShortCommand> {
        let texts = [&self.setup].into_iter().chain(commands.iter().map(|command| &command.text));
        texts.map(|text| ShortCommand::on(&self.host, text)).collect()
    }
}

/// A shell expression for the ID of the member with this peer URL.
pub(super) fn member_id(peer_url: &str) -> String {
    format!("$(etcdctl member list | grep -Fwe {} | cut -d, -f1)", word(peer_url))
}

/// A shell expression for the ID of a started voter other than the one that `etcdctl` connects to.
pub(super) const OTHER_VOTER: &str =
    r#"$(etcdctl member list | grep -vm1 -e "$ETCDCTL_ENDPOINTS" -e unstarted -e 'true$' | cut -d, -f1)"#;
