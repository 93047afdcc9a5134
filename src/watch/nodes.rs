//! Polls the nodes of the cluster through the Kubernetes API of a master.

use std::{sync::Arc, time::Duration};

use tokio::sync::mpsc::UnboundedSender;

use crate::{
    cluster::Cluster,
    inspect::{NodesLook, apiservers, read_nodes},
    remote::Reader,
};

const NODES_EVERY: Duration = Duration::from_secs(5);

/// Polls the nodes until the receiver is closed.
pub async fn nodes(cluster: Arc<Cluster>, remote: Reader, out: UnboundedSender<NodesLook>) {
    let mut beat = tokio::time::interval(NODES_EVERY);
    beat.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let apiservers = apiservers(&cluster);
    let mut last = None;
    loop {
        beat.tick().await;
        if out.send(read_nodes(&remote, &apiservers, &mut last).await).is_err() {
            return;
        }
    }
}
