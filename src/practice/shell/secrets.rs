//! Keeps keys and tokens off the screen, while pipes and copies still carry them.

use std::collections::BTreeSet;

use crate::pki::sha256_hex;

/// A shorter text could also appear in other places.
const SHORTEST: usize = 12;

/// The secrets in everything that the commands have read so far.
#[derive(Debug, Default)]
pub struct Secrets(BTreeSet<String>);

impl Secrets {
    pub fn add(&mut self, secret: &str) {
        self.0.extend((secret.len() >= SHORTEST).then(|| secret.to_owned()));
    }

    /// Finds the private keys and tokens in a file.
    pub fn collect(&mut self, text: &str) {
        let mut is_in_key = false;
        for line in text.lines().map(str::trim) {
            if line.ends_with("PRIVATE KEY-----") {
                is_in_key = line.starts_with("-----BEGIN");
            } else if is_in_key {
                self.add(line);
            } else if let Some((name, value)) = line.split_once(": ")
                && ["key-data", "-key", "secret", "token"].iter().any(|end| name.ends_with(end))
                && !value.starts_with('/')
            {
                self.add(value);
            }
        }
    }

    pub fn hide(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, secret| text.replace(secret, &placeholder(secret)))
    }

    pub fn reveal(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, secret| text.replace(&placeholder(secret), secret))
    }
}

/// Different secrets get different placeholders, so that a trainee can compare them.
fn placeholder(secret: &str) -> String {
    format!("(secret {})", &sha256_hex(secret.as_bytes())[..8])
}
