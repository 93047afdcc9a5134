//! Asks login questions on the terminal when there is no screen.

use async_trait::async_trait;
use secrecy::SecretString;
use tokio::sync::Mutex;

use super::{output::Stream, paths};
use crate::remote::{Asker, UnknownKey, clean};

/// Asks on the controlling terminal, one question at a time.
#[derive(Debug, Default)]
pub(super) struct Tty {
    one: Mutex<()>,
}

#[async_trait]
impl Asker for Tty {
    async fn accept_host_keys(&self, keys: &[UnknownKey]) -> bool {
        let _one = self.one.lock().await;
        let line =
            |key: &UnknownKey| format!("  {} ({})\n    {} {}", key.host, key.address, key.key_type, key.fingerprint);
        let question = tr!(
            "Unknown host keys:\n{keys}\nCompare them with the fingerprints on the hosts.\nType yes to trust them and add them to {file}: ",
            keys = keys.iter().map(line).collect::<Vec<_>>().join("\n"),
            file = paths::known_hosts().display()
        );
        let answer = tokio::task::spawn_blocking(move || {
            Stream::Messages.print(clean::text(&question).as_bytes());
            let mut line = String::new();
            std::io::stdin().read_line(&mut line).map(|_| line)
        });
        answer.await.is_ok_and(|line| line.is_ok_and(|l| l.trim() == "yes"))
    }

    async fn secret(&self, prompt: &str) -> Option<SecretString> {
        let _one = self.one.lock().await;
        let prompt = format!("{} ", clean::line(prompt));
        let read = tokio::task::spawn_blocking(move || rpassword::prompt_password(prompt)).await.ok()?.ok()?;
        Some(SecretString::from(read))
    }
}
