//! Polls etcd's members.

use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use crate::{
    cluster::HostName,
    remote::{
        etcd::{EtcdLook, Membership, Vitals},
        timeout,
    },
};

const ETCD_EVERY: Duration = Duration::from_secs(2);

/// The metrics of a member have about 150 kB.
pub const VITALS_EVERY: Duration = Duration::from_secs(10);

/// Polls etcd until the receiver is closed. Each check has its own timeout in [`EtcdLook`].
pub async fn etcd(api: EtcdLook, out: UnboundedSender<Result<Membership, String>>) {
    let mut beat = tokio::time::interval(ETCD_EVERY);
    beat.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        beat.tick().await;
        if out.send(api.look().await.map_err(|e| e.to_string())).is_err() {
            return;
        }
    }
}

/// Polls the metrics of the member on one host until the receiver is closed.
pub async fn vitals(api: EtcdLook, host: HostName, out: UnboundedSender<Option<Vitals>>) {
    while out.send(timeout(VITALS_EVERY, api.vitals(&host)).await.ok().flatten()).is_ok() {
        tokio::time::sleep(VITALS_EVERY).await;
    }
}
