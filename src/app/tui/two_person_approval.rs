//! Two-person approval on the operator's screen. The second person pairs once, then approves each quorum change.

use std::sync::Arc;

use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use secrecy::ExposeSecret;

use super::AtScreen;
use crate::engine::{
    StepId,
    approval::{Pairing, Second, number},
};

/// Number of codes that can be tried before the step counts as declined.
const TRIES: usize = 3;

#[derive(Clone)]
pub struct TwoPersonApproval {
    asker: Arc<AtScreen>,
    /// `None` if the pairing was canceled.
    pairing: Shared<BoxFuture<'static, Option<Arc<Pairing>>>>,
}

impl TwoPersonApproval {
    /// Asks for the pairing line in the background.
    pub fn pair(asker: Arc<AtScreen>) -> Self {
        let pairing = pair(asker.clone()).boxed().shared();
        tokio::spawn(pairing.clone());
        Self { asker, pairing }
    }

    /// Asks the second person to approve a step. `None` means declined.
    pub async fn second(&self, step: &StepId) -> Option<Second> {
        let pairing = self.pairing.clone().await?;
        let number = number().ok()?;
        let ask = tr!(
            "{step} changes quorum. {name} types this line into `banister approve`:\n\n    {step} {number}\n\nAfter approving the step there, {name} gets a 6-digit code. Type the code:",
            step,
            name = pairing.name(),
            number
        );
        let mut prompt = ask.clone();
        for _ in 0..TRIES {
            let code = self.asker.ask_secret(prompt, true).await?;
            if let Some(second) = pairing.check(step, &number, code.expose_secret()) {
                return Some(second);
            }
            prompt = format!("{}\n\n{ask}", trs!("Wrong code for this step and number."));
        }
        None
    }
}

async fn pair(asker: Arc<AtScreen>) -> Option<Arc<Pairing>> {
    let ask = tr!(
        "Quorum changes need the approval of a second person. That person runs `banister approve` in another terminal, and types the line from there into this field. The input is hidden. If you cancel, all quorum changes are declined."
    );
    let mut prompt = ask.clone();
    loop {
        let line = asker.ask_secret(prompt, true).await?;
        match Pairing::parse(line.expose_secret()) {
            Ok(pairing) => return Some(Arc::new(pairing)),
            Err(e) => prompt = format!("{e}\n\n{ask}"),
        }
    }
}
