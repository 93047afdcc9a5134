//! Lets a scheduled task wait until another run has released the cluster lock.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{Session, Start};
use crate::{actions::lock, cluster::HostName, procedures::Task, remote::script::lock::Lock};

const POLL: Duration = Duration::from_secs(5);

/// How long the lock must stay free after a wait. A command with several stages releases it between them, and its next
/// stage would be refused if the waiting task took it.
const SETTLE: Duration = Duration::from_secs(30);

impl Session {
    /// Like [`Self::start`], from a preflight check that began after the other run had ended. Calls `waits` once for each
    /// run that it waits for. The error is the lock that is still held after `limit`.
    pub async fn start_when_unlocked(
        &self,
        task: &Task,
        limit: Duration,
        waits: &(dyn Fn(&Lock) + Sync),
        progress: &(dyn Fn(&HostName) + Sync),
    ) -> Result<Start, Lock> {
        let deadline = Instant::now() + limit;
        let reader = self.reader();
        let masters: Vec<_> = self.cluster.by_address().map(|node| node.name.clone()).collect();
        let mut held = lock::active(&reader, &masters).await;
        loop {
            if let Some(lock) = held {
                self.wait_for(lock, &masters, deadline, waits).await?;
            }
            let checked = Box::pin(self.check_with(progress)).await;
            let start = Box::pin(self.start(task, checked)).await;
            // A run can have begun during the check.
            let mut reached = masters.clone();
            reached.retain(|host| start.checked.observed.host(host).is_some());
            held = lock::active(&reader, &reached).await;
            if held.is_none() {
                return Ok(start);
            }
        }
    }

    async fn wait_for(
        &self,
        first: Lock,
        masters: &[HostName],
        deadline: Instant,
        waits: &(dyn Fn(&Lock) + Sync),
    ) -> Result<(), Lock> {
        let mut held = Some(first);
        let mut announced = None;
        let mut last_held = Instant::now();
        loop {
            match held {
                Some(lock) if Instant::now() >= deadline => return Err(lock),
                Some(lock) => {
                    last_held = Instant::now();
                    if announced.as_ref() != Some(&lock.holder.run) {
                        waits(&lock);
                        announced = Some(lock.holder.run);
                    }
                }
                None if last_held.elapsed() >= SETTLE => return Ok(()),
                None => {}
            }
            sleep(POLL).await;
            held = lock::active(&self.reader(), masters).await;
        }
    }
}
