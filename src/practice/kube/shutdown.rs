//! The shutdown delay of an apiserver, during which it fails `/readyz` and still serves requests.

use std::time::Duration;

use jiff::SignedDuration;

use super::process::Process;
use crate::{cluster::HostName, formats::flags::flag, practice::world::Shared};

/// However fast the simulated clock is, banister gets this long to see the shutdown.
const NOTICEABLE: Duration = Duration::from_millis(1200);

/// Waits for the delay of a unit or a pod's process that was told to end, or for `grace` seconds if that is shorter.
pub async fn delay(shared: &Shared, host: &HostName, unit: Option<&str>, pid: u32, grace: u32) {
    let is_it = |one: &Process| unit.map_or(one.pid == pid, |unit| one.is_unit && one.pod == unit);
    let begin = || {
        let mut world = shared.lock();
        let process = world.kube.processes.iter_mut().find(|one| one.host == *host && is_it(one))?;
        let delay: SignedDuration = flag(&process.args, "shutdown-delay-duration")?.parse().ok()?;
        process.api.as_mut().filter(|_| delay.is_positive())?.is_shutting_down = true;
        Some(delay.unsigned_abs().min(Duration::from_secs(grace.into())))
    };
    if let Some(delay) = begin() {
        tokio::time::sleep((delay / shared.clock().speed()).max(NOTICEABLE)).await;
    }
}
