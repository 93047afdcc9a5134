//! Makes sure that nothing else changes the hosts: no other run, and no command of a lost connection.

use std::{collections::BTreeSet, sync::atomic::Ordering, time::Duration};

use crate::{
    actions::{ActionError, ActionProgress, wait::wait_until_idle},
    cluster::HostName,
    engine::{Ending, Engine, Event, Outcome, PhasedStep, run_log::Record},
};

/// The ending of a run that cannot acquire the cluster lock.
pub(super) fn without_lock(e: &ActionError) -> Ending {
    Outcome::Refused.because(tr!("{e}; nothing was changed", e))
}

impl Engine {
    pub(super) async fn begin(&mut self, steps: &[PhasedStep], with_lock: bool) -> Result<(), Ending> {
        if with_lock {
            self.take_lock().await?;
        }
        self.wait_until_idle(steps.iter().filter(|s| s.host_answers()).filter_map(|s| s.id().host).collect()).await;
        self.review_undo(steps).await
    }

    /// Acquires the cluster lock.
    pub(super) async fn take_lock(&mut self) -> Result<(), Ending> {
        let operator = self.operator.clone();
        let may = |lock| {
            let operator = operator.clone();
            async move { operator.take_over(lock).await }
        };
        let replaced = self.lock.take(may).await;
        let replaced = replaced.map_err(|e| without_lock(&e))?;
        let Some((lock, how)) = replaced else { return Ok(()) };
        let who = lock.holder.who;
        let since = lock.since;
        let record = Record::Lock { holder: who.clone(), since: since.clone(), how: how.into() };
        self.run_log.write(record).map_err(|e| Outcome::Failed.because(e.to_string()))?;
        let note = tr!("the cluster lock of {who} (since {since}) was {how}", who, since, how);
        self.send(Event::Note(note));
        Ok(())
    }

    /// Waits until commands of lost connections have ended on these hosts. Ignores hosts that don't answer: their own
    /// steps report that.
    pub(super) async fn wait_until_idle(&self, hosts: BTreeSet<HostName>) {
        let (cx, mut arriving) = self.context();
        let stopped = async {
            while !self.stop.load(Ordering::SeqCst) {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        };
        let all = async move {
            let waits = futures::future::join_all(hosts.iter().map(|host| wait_until_idle(&cx, host)));
            tokio::select! {
                _ = waits => {}
                () = stopped => {}
            }
        };
        let relay = async {
            while let Some(progress) = arriving.recv().await {
                if let ActionProgress::Waiting { what, seconds, .. } = &progress {
                    self.send(Event::Note(format!("{what}, {seconds} s")));
                    self.send(Event::Waiting(progress));
                }
            }
        };
        tokio::join!(all, relay);
    }
}
