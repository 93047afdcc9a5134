//! The pause between two checks, which a change ends early.

use std::time::Duration;

use tokio::{sync::watch, time::timeout};

/// Changes when files or certificates may have changed. Waiting pollers then check at once. A nudge during a check
/// triggers another check.
pub type Nudge = watch::Receiver<u64>;

/// Waits for the next check or a nudge. If the sender is closed, waits for the next check.
pub async fn pause(every: Duration, nudge: &mut Nudge) {
    let nudged = async {
        if nudge.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    };
    let _ = timeout(every, nudged).await;
}
