//! Questions to the user during a login.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use tokio::time::error::Elapsed;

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

/// Numbers of the [`Attended`] questions in this process, which has one user.
static BEGUN: AtomicUsize = AtomicUsize::new(0);
static ENDED: AtomicUsize = AtomicUsize::new(0);

/// Like the function of tokio, for work that may have to log in. The time starts again if the user was asked during it.
pub async fn timeout<T>(deadline: Duration, work: impl Future<Output = T>) -> Result<T, Elapsed> {
    let mut work = pin!(work);
    loop {
        let ended = ENDED.load(Ordering::SeqCst);
        match tokio::time::timeout(deadline, &mut work).await {
            Err(_) if BEGUN.load(Ordering::SeqCst) != ended => {}
            result => return result,
        }
    }
}

/// An [`Asker`] whose questions stop every [`timeout`].
pub struct Attended(pub Arc<dyn Asker>);

struct OpenQuestion;

impl OpenQuestion {
    fn begin() -> Self {
        BEGUN.fetch_add(1, Ordering::SeqCst);
        Self
    }
}

impl Drop for OpenQuestion {
    fn drop(&mut self) {
        ENDED.fetch_add(1, Ordering::SeqCst);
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
