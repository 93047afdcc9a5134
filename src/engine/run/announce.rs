//! Makes an action wait until the run log has the checksums of the content that it is about to write.

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::{
    mpsc::{self, UnboundedReceiver, UnboundedSender},
    oneshot,
};

use super::Engine;
use crate::{
    cluster::HostName,
    engine::run_log::Record,
    guard::{Admit, Guard, GuardError, Intended},
    inspect::Finding,
    remote::Op,
};

pub(super) struct Announcement {
    intended: Vec<Intended>,
    /// Dropped if the run log cannot be written.
    recorded: oneshot::Sender<()>,
}

/// The guard, as the actions of a step see it.
pub(super) struct Announcer {
    guard: Arc<Guard>,
    to_engine: UnboundedSender<Announcement>,
}

impl Announcer {
    pub fn of(guard: &Arc<Guard>) -> (Arc<Self>, UnboundedReceiver<Announcement>) {
        let (to_engine, arriving) = mpsc::unbounded_channel();
        (Arc::new(Self { guard: guard.clone(), to_engine }), arriving)
    }
}

#[async_trait]
impl Admit for Announcer {
    async fn admit(&self, host: &HostName, op: &Op) -> Result<(), GuardError> {
        self.guard.admit(host, op).await?;
        self.announce(self.guard.written_by(host, op).await).await
    }

    async fn announce(&self, intended: Vec<Intended>) -> Result<(), GuardError> {
        let intended = self.guard.expect_content(intended);
        if intended.is_empty() {
            return Ok(());
        }
        let (recorded, wait) = oneshot::channel();
        drop(self.to_engine.send(Announcement { intended, recorded }));
        // The engine reports the error of the run log with its next record.
        wait.await
            .map_err(|_| GuardError::Refused(vec![Finding::block(None, trs!("the run log cannot be written"), "", "")]))
    }
}

impl Engine {
    /// Writes one record for an announcement and all that wait behind it.
    pub(super) async fn record(&mut self, step: &str, first: Announcement, more: &mut UnboundedReceiver<Announcement>) {
        let mut all: Vec<_> = std::iter::once(first).chain(std::iter::from_fn(|| more.try_recv().ok())).collect();
        let intended = all.iter_mut().flat_map(|one| std::mem::take(&mut one.intended)).collect();
        if self.run_log.write(Record::Before { step: step.to_owned(), found: Vec::new(), intended }).is_ok() {
            self.share_log().await;
            for Announcement { recorded, .. } in all {
                let _ = recorded.send(());
            }
        }
    }
}
