//! Questions to the user during a login.

use async_trait::async_trait;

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
