//! Polls etcd's members.

use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use crate::remote::etcd::{EtcdLook, Membership};

const ETCD_EVERY: Duration = Duration::from_secs(2);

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
