//! Questions to the user during a login.

use std::{
    collections::HashMap,
    sync::{Arc, LazyLock, Mutex, PoisonError},
    time::Duration,
};

use async_trait::async_trait;
use tokio::{
    runtime::{self, Handle},
    time::error::Elapsed,
};

use crate::cluster::HostName;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownKey {
    pub host: HostName,
    pub address: String,
    /// For example `ssh-ed25519`.
    pub key_type: String,
    /// As `SHA256:…`.
    pub fingerprint: String,
}

/// Questions to the user during a login.
#[async_trait]
pub trait Asker: Send + Sync + 'static {
    /// Asks whether these host keys are correct. Accepted keys are saved, so the question comes only once.
    async fn accept_host_keys(&self, keys: &[UnknownKey]) -> bool;

    /// Asks for a passphrase, a password or a one-time code. Returns `None` without an answer.
    async fn secret(&self, prompt: &str) -> Option<secrecy::SecretString>;
}

/// An [`Asker`] without a user: rejects unknown keys and returns no secrets.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoOperator;

#[async_trait]
impl Asker for NoOperator {
    async fn accept_host_keys(&self, _: &[UnknownKey]) -> bool {
        false
    }

    async fn secret(&self, _: &str) -> Option<secrecy::SecretString> {
        None
    }
}

/// Numbers of [`Attended`] questions.
#[derive(Default)]
struct Questions {
    begun: usize,
    ended: usize,
}

/// A runtime has one user. Only tests have several runtimes.
fn questions_of<T>(runtime: runtime::Id, with: impl FnOnce(&mut Questions) -> T) -> T {
    static ALL: LazyLock<Mutex<HashMap<runtime::Id, Questions>>> = LazyLock::new(Mutex::default);
    with(ALL.lock().unwrap_or_else(PoisonError::into_inner).entry(runtime).or_default())
}

/// Like the function of tokio, for work that may have to log in. The time starts again if the user was asked during it.
pub fn timeout<T>(deadline: Duration, work: impl Future<Output = T>) -> impl Future<Output = Result<T, Elapsed>> {
    let mut work = Box::pin(work);
    async move {
        let runtime = Handle::current().id();
        loop {
            let ended = questions_of(runtime, |questions| questions.ended);
            match tokio::time::timeout(deadline, &mut work).await {
                Err(_) if questions_of(runtime, |questions| questions.begun) != ended => {}
                result => return result,
            }
        }
    }
}

/// An [`Asker`] whose questions stop every [`timeout`].
pub struct Attended(pub Arc<dyn Asker>);

struct OpenQuestion(runtime::Id);

impl OpenQuestion {
    fn begin() -> Self {
        let runtime = Handle::current().id();
        questions_of(runtime, |questions| questions.begun += 1);
        Self(runtime)
    }
}

impl Drop for OpenQuestion {
    fn drop(&mut self) {
        questions_of(self.0, |questions| questions.ended += 1);
    }
}

#[async_trait]
impl Asker for Attended {
    async fn accept_host_keys(&self, keys: &[UnknownKey]) -> bool {
        let _open = OpenQuestion::begin();
        self.0.accept_host_keys(keys).await
    }

    async fn secret(&self, prompt: &str) -> Option<secrecy::SecretString> {
        let _open = OpenQuestion::begin();
        self.0.secret(prompt).await
    }
}
