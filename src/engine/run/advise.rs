//! Tells the operator what a successful run leaves to do in the installer's inventory.

use async_trait::async_trait;

use super::Engine;
use crate::{
    engine::{Event, Outcome},
    inspect::installer::Advice,
};

/// Reads the cluster after the last step.
#[async_trait]
pub trait Advisor: Send + Sync {
    async fn advise(&self) -> Result<Option<Advice>, String>;
}

impl Engine {
    /// Sends the advice, and returns it for the run log. Without it, the run has still succeeded.
    pub(super) async fn advise(&self, outcome: Outcome) -> Option<Box<Advice>> {
        match self.advisor.as_ref().filter(|_| outcome == Outcome::Done)?.advise().await {
            Ok(advice) => {
                let advice = Box::new(advice?);
                self.send(Event::Inventory(advice.clone()));
                Some(advice)
            }
            Err(why) => {
                let note = tr!(
                    "could not read the members ({why}); compare the installer's inventory with `banister check --wide`",
                    why
                );
                self.send(Event::Note(note));
                None
            }
        }
    }
}
