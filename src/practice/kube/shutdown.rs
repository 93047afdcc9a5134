//! The shutdown delay of an apiserver, during which it fails `/readyz` and still serves requests.

use std::time::Duration;

use jiff::SignedDuration;

use crate::{cluster::HostName, formats::flags::flag, practice::world::Shared};

/// However fast the simulated clock is, banister gets this long to see the shutdown.
const NOTICEABLE: Duration = Duration::from_millis(1200);

/// Waits for the delay of a process that was told to end, or for `grace` seconds if that is shorter.
pub async fn delay(shared: &Shared, host: &HostName, pid: u32, grace: u32) {
    let begin = || {
        let mut world = shared.lock();
        let process = world.kube.processes.iter_mut().find(|one| one.host == *host && one.pid == pid)?;
        let delay: SignedDuration = flag(&process.args, "shutdown-delay-duration")?.parse().ok()?;
        process.api.as_mut().filter(|_| delay.is_positive())?.is_shutting_down = true;
        Some(delay.unsigned_abs().min(Duration::from_secs(grace.into())))
    };
    if let Some(delay) = begin() {
        tokio::time::sleep((delay / shared.clock().speed()).max(NOTICEABLE)).await;
    }
}
