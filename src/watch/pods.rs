//! Polls the pods of `kube-system`, for the nodes panel.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::{sync::mpsc::UnboundedSender, time::Instant};

use crate::{
    cluster::Cluster,
    inspect::apiservers,
    remote::{
        Reader,
        kube::{KubeLook, Pod},
    },
};

const PODS_EVERY: Duration = Duration::from_secs(10);

/// A large cluster is polled less often, so that listing takes at most this fraction of the time.
const IDLE_FACTOR: u32 = 20;

/// The pods that have not completed, by the name of their node.
pub type SystemPods = BTreeMap<String, Vec<Pod>>;

/// Polls until the receiver is closed. It sends `None` when an apiserver fails, and then tries the next one.
pub async fn system_pods(cluster: Arc<Cluster>, remote: Reader, out: UnboundedSender<Option<SystemPods>>) {
    for apiserver in apiservers(&cluster).iter().cycle() {
        if let Ok(api) = KubeLook::open(&remote, apiserver).await {
            let mut began = Instant::now();
            while let Ok(all) = api.list("/api/v1/namespaces/kube-system/pods", Pod::read).await {
                let mut by_node = SystemPods::new();
                for pod in all.into_iter().filter(|pod| pod.state != "Succeeded") {
                    by_node.entry(pod.node.clone()).or_default().push(pod);
                }
                if out.send(Some(by_node)).is_err() {
                    return;
                }
                tokio::time::sleep(PODS_EVERY.max(began.elapsed() * IDLE_FACTOR)).await;
                began = Instant::now();
            }
        }
        if out.send(None).is_err() {
            return;
        }
        tokio::time::sleep(PODS_EVERY / 2).await;
    }
}
