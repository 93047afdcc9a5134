//! Checks which certificates the ports of the masters really serve. They can differ from the files.

use std::{sync::Arc, time::Duration};

use tokio::sync::mpsc::UnboundedSender;

use super::Nudge;
use crate::{
    cluster::{Cluster, EtcdPair, HostName, Node},
    pki::CertInfo,
    remote::{Reader, Target, etcd::client_of, kube::read_kubeconfig, timeout},
};

/// Interval between two checks of a port. The handshake is cheap, but reading the certificate and key for it is not.
const SERVED_EVERY: Duration = Duration::from_mins(1);

/// Timeout per port. It includes reading the client certificate and key.
const PATIENCE: Duration = Duration::from_secs(20);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Port {
    EtcdClient,
    EtcdPeer,
    Apiserver,
}

impl Port {
    pub const ALL: [Self; 3] = [Self::EtcdClient, Self::EtcdPeer, Self::Apiserver];

    pub fn number(self, cluster: &Cluster, node: &Node) -> u16 {
        match self {
            Self::EtcdClient => cluster.ports.etcd_client,
            Self::EtcdPeer => cluster.ports.etcd_peer,
            Self::Apiserver => cluster.api_port(node),
        }
    }
}

/// Result of a new TLS handshake with a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PortSeen {
    pub host: HostName,
    pub port: Port,
    pub number: u16,
    /// The certificate, or the reason why there is none.
    pub served: Result<ServedCert, String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServedCert {
    pub cert: CertInfo,
    /// Problems of the certificate. Empty if there are none.
    pub problem: String,
}

/// Checks each port of each master in its own task: at intervals, and at once after a nudge. Ends when the receiver is
/// closed.
pub async fn served(cluster: Arc<Cluster>, remote: Reader, nudge: Nudge, out: UnboundedSender<PortSeen>) {
    let mut all = tokio::task::JoinSet::new();
    for node in cluster.masters.target() {
        for port in Port::ALL {
            all.spawn(poll(cluster.clone(), remote.clone(), node.clone(), port, nudge.clone(), out.clone()));
        }
    }
    while all.join_next().await.is_some() {}
}

async fn poll(
    cluster: Arc<Cluster>,
    remote: Reader,
    node: Node,
    port: Port,
    mut nudge: Nudge,
    out: UnboundedSender<PortSeen>,
) {
    loop {
        nudge.mark_unchanged();
        let served = match timeout(PATIENCE, handshake(&cluster, &remote, &node, port)).await {
            Ok(served) => served.map_err(|e| e.to_string()),
            Err(_) => Err(tr!("no result within {deadline} s", deadline = PATIENCE.as_secs())),
        };
        let seen = PortSeen { host: node.name.clone(), port, number: port.number(&cluster, &node), served };
        if out.send(seen).is_err() {
            return;
        }
        super::pause(SERVED_EVERY, &mut nudge).await;
    }
}

async fn handshake(
    cluster: &Cluster,
    remote: &Reader,
    node: &Node,
    port: Port,
) -> Result<ServedCert, Box<dyn std::error::Error + Send + Sync>> {
    let client = match port {
        // A peer connects with its peer certificate. For the other ports, connect like etcdctl and kubectl.
        Port::EtcdPeer => client_of(cluster, remote, node, EtcdPair::Peer).await?,
        Port::EtcdClient => client_of(cluster, remote, node, EtcdPair::Client).await?,
        Port::Apiserver => read_kubeconfig(remote, &node.name, &cluster.layout(node).kube.admin_conf).await?.0,
    };
    let stream = remote.dial(&node.name, Target { address: node.address, port: port.number(cluster, node) }).await?;
    let seen = client.probe(stream, node.address).await?;
    Ok(ServedCert { problem: seen.why_not(), cert: seen.cert })
}
