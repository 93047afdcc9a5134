//! The public keys of age that a backup is encrypted to.

#![expect(deprecated, reason = "age-keygen makes X25519 keys unless it gets -pq")]

use std::{fmt, io};

use age::{Encryptor, Recipient, pq, x25519};

use super::stream::Keys;

/// Length of an X25519 key as text. A post-quantum one would fill a screen.
const SHOWN: usize = 62;

/// A valid key, as text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicKey(String);

impl PublicKey {
    /// The error does not quote a text: it can be a private key.
    pub fn parse_all(texts: &[String]) -> Result<Vec<Self>, String> {
        let all: Vec<_> = texts.iter().map(|text| Self(text.trim().to_owned())).collect();
        if all.iter().any(|key| key.recipient().is_none()) {
            return Err(tr!("--encrypt-to needs an age public key (age1...); `age-keygen -y FILE` prints it"));
        }
        if all.iter().any(Self::is_classic) && !all.iter().all(Self::is_classic) {
            return Err(tr!("age cannot mix post-quantum keys with others; pass only one kind to --encrypt-to"));
        }
        Ok(all)
    }

    fn is_classic(&self) -> bool {
        self.0.parse::<x25519::Recipient>().is_ok()
    }

    fn recipient(&self) -> Option<Box<dyn Recipient>> {
        match self.0.parse::<x25519::Recipient>() {
            Ok(key) => Some(Box::new(key)),
            Err(_) => Some(Box::new(self.0.parse::<pq::Recipient>().ok()?)),
        }
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.SHOWN$}{}", self.0, if self.0.len() > SHOWN { "..." } else { "" })
    }
}

/// Encrypts to these keys, and to a new one that exists only in memory. With that, a backup is verified without the
/// operator's private key.
pub(super) fn encryptor(to: &[PublicKey]) -> io::Result<(Encryptor, Keys)> {
    let mut all: Vec<_> = to.iter().filter_map(PublicKey::recipient).collect();
    let own: Keys = if to.iter().all(PublicKey::is_classic) {
        let own = x25519::Identity::generate();
        all.push(Box::new(own.to_public()));
        vec![Box::new(own)]
    } else {
        let own = pq::Identity::generate();
        all.push(Box::new(own.to_public()));
        vec![Box::new(own)]
    };
    let encryptor = Encryptor::with_recipients(all.iter().map(AsRef::as_ref));
    Ok((encryptor.map_err(|error| io::Error::other(error.to_string()))?, own))
}
