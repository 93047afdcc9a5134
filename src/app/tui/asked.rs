//! Questions that tasks ask on the screen: those of the engine, and those during login.

use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use secrecy::SecretString;
use tokio::sync::{mpsc::UnboundedSender, oneshot, watch};

use super::Inner;
use crate::{
    app::paths,
    engine::{
        Confirmed, Operator, Pace,
        confirm::{Choice, ConfirmRequest, Failure},
        questions::Style,
    },
    remote::{Asker, UnknownKey, script::lock::Lock},
    ui::{Ask, Secret},
};

/// Asks the operator at the screen: for the engine, during login, and for the second person's codes.
pub(in crate::app) struct AtScreen {
    pub to: UnboundedSender<Inner>,
    pub pace: watch::Sender<Pace>,
    /// Whether the operator wants a prompt before the next change.
    pub pause: AtomicBool,
    /// Whether quorum changes need the approval of a second person.
    pub two_person_approval: AtomicBool,
}

impl AtScreen {
    pub fn new(to: UnboundedSender<Inner>) -> Self {
        let pace = watch::Sender::new(Pace::default());
        Self { to, pace, pause: AtomicBool::default(), two_person_approval: AtomicBool::default() }
    }

    /// Waits for the answer to a question. `None` if the screen is closed.
    async fn ask<T>(&self, question: impl FnOnce(oneshot::Sender<T>) -> Inner) -> Option<T> {
        let (reply, answer) = oneshot::channel();
        let _ = self.to.send(question(reply));
        answer.await.ok()
    }

    /// Asks for hidden input: for a login, or from the `second` person.
    pub async fn ask_secret(&self, prompt: String, second: bool) -> Option<SecretString> {
        let ask = Ask::Secret { prompt, second, typed: Secret::default() };
        self.ask(|reply| Inner::Secret(ask, reply)).await.flatten()
    }
}

#[async_trait]
impl Operator for AtScreen {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        self.ask(|reply| Inner::Confirm(request, reply)).await.flatten()
    }

    fn two_person_approval(&self) -> bool {
        self.two_person_approval.load(Ordering::SeqCst)
    }

    fn style(&self) -> Style {
        Style::Prompts(*self.pace.borrow())
    }

    fn take_pause(&self) -> bool {
        self.pause.swap(false, Ordering::SeqCst)
    }

    async fn failed(&self, failure: Failure) -> Choice {
        self.ask(|reply| Inner::Failed(failure, reply)).await.unwrap_or(Choice::Stop)
    }

    async fn take_over(&self, lock: Lock) -> bool {
        let ask = Ask::TakeOver(lock);
        self.ask(|reply| Inner::Accept(ask, reply)).await.unwrap_or(false)
    }
}

#[async_trait]
impl Asker for AtScreen {
    async fn accept_host_keys(&self, keys: &[UnknownKey]) -> bool {
        let ask = Ask::HostKeys(keys.to_vec(), paths::known_hosts());
        self.ask(|reply| Inner::Accept(ask, reply)).await.unwrap_or(false)
    }

    async fn secret(&self, prompt: &str) -> Option<SecretString> {
        self.ask_secret(prompt.to_owned(), false).await
    }
}
