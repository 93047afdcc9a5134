//! Asks the user questions, one at a time, and remembers what was entered.

use std::{collections::HashMap, fmt, sync::Arc, time::Duration};

use secrecy::{ExposeSecret as _, SecretString};
use tokio::{
    sync::{Mutex, oneshot},
    time::{sleep, timeout},
};

use super::{keys::KeyFiles, prompts::Passwords};
use crate::remote::{Asker, UnknownKey, clean};

/// Time after which a question counts as not answered.
pub(super) const PATIENCE: Duration = Duration::from_mins(10);
/// The list of unknown host keys is complete if no other key arrives for this time.
const GATHER: Duration = Duration::from_secs(1);

/// Answers that the user has entered for one host, so that the others need no question.
#[derive(Default)]
pub struct Entered {
    /// With the unlocked keys.
    pub(super) keys: KeyFiles,
    pub(super) logins: Arc<Mutex<Passwords>>,
    /// Last answers to sudo and to the system's ssh, each by the group of hosts that shares it.
    shared: Mutex<HashMap<String, SecretString>>,
}

impl fmt::Debug for Entered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Entered")
    }
}

pub(super) struct Questions {
    /// Locked during each question, so that the prompts of several hosts do not mix.
    pub asker: Mutex<Arc<dyn Asker>>,
    /// Host keys for the next question, and where the answer goes.
    unknown: Mutex<Vec<(UnknownKey, oneshot::Sender<bool>)>>,
}

impl Questions {
    pub fn new(asker: Arc<dyn Asker>) -> Self {
        Self { asker: Mutex::new(asker), unknown: Mutex::default() }
    }

    /// Asks about a host key, in one list with those that arrive at about the same time.
    pub async fn host_key(&self, key: UnknownKey) -> bool {
        let (reply, mut answer) = oneshot::channel();
        self.unknown.lock().await.push((key, reply));
        let asker = self.asker.lock().await;
        match answer.try_recv() {
            Err(oneshot::error::TryRecvError::Empty) => {}
            answer => return answer.unwrap_or(false),
        }
        let mut count = 0;
        while count < self.unknown.lock().await.len() {
            count = self.unknown.lock().await.len();
            sleep(GATHER).await;
        }
        let (mut keys, replies): (Vec<_>, Vec<_>) = self.unknown.lock().await.drain(..).unzip();
        keys.sort_by(|a, b| a.host.cmp(&b.host));
        keys.dedup_by(|a, b| (&a.address, &a.fingerprint) == (&b.address, &b.fingerprint));
        let yes = timeout(PATIENCE, asker.accept_host_keys(&keys)).await.unwrap_or(false);
        for reply in replies {
            let _ = reply.send(yes);
        }
        yes
    }

    /// Asks for a secret. Cleans the prompt, because it may come from a host.
    pub async fn secret(&self, prompt: &str) -> Option<SecretString> {
        let asker = self.asker.lock().await;
        timeout(PATIENCE, asker.secret(clean::line(prompt).trim())).await.ok().flatten()
    }

    /// Returns the password that was entered for the same `scope` on another host, unless it is the one that this host
    /// has refused. Otherwise asks; the second value is then `true`.
    pub async fn shared(
        &self,
        entered: &Entered,
        scope: &str,
        refused: Option<&SecretString>,
        prompt: &str,
    ) -> Option<(SecretString, bool)> {
        // Locked while another host's password is being entered.
        let mut known = entered.shared.lock().await;
        let is_refused = |password: &&SecretString| {
            refused.is_some_and(|refused| refused.expose_secret() == password.expose_secret())
        };
        if let Some(password) = known.get(scope).filter(|password| !is_refused(password)) {
            return Some((password.clone(), false));
        }
        let password = self.secret(prompt).await?;
        known.insert(scope.to_owned(), password.clone());
        Some((password, true))
    }
}

impl Entered {
    /// Whether [`Questions::shared`] has an answer for this scope.
    pub(super) async fn has(&self, scope: &str) -> bool {
        self.shared.lock().await.contains_key(scope)
    }
}
