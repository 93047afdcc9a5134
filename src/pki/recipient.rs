//! The public keys of age to which banister encrypts the files that it saves.

#![expect(deprecated, reason = "age-keygen makes X25519 keys unless it gets -pq")]

use std::{fmt, io};

use age::{Encryptor, Recipient, pq, x25519};

/// Private keys of age.
pub type Keys = Vec<Box<dyn age::Identity + Send + Sync>>;

/// Length of an X25519 key as text. A post-quantum one would fill a screen.
const SHOWN: usize = 62;

/// A valid key, as text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicKey(String);

/// Why texts are no list of public keys. It does not quote them, because one can be a private key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoRecipient {
    #[error("{}", tr!("use an age public key (age1...); `age-keygen -y FILE` prints it"))]
    Invalid,
    #[error("{}", tr!("use only one kind of key, because age cannot mix post-quantum keys with others"))]
    Mixed,
}

impl PublicKey {
    pub fn parse_all(texts: &[String]) -> Result<Vec<Self>, NoRecipient> {
        let all: Vec<_> = texts.iter().map(|text| Self(text.trim().to_owned())).collect();
        if all.iter().any(|key| key.recipient().is_none()) {
            return Err(NoRecipient::Invalid);
        }
        if all.iter().any(Self::is_classic) && !all.iter().all(Self::is_classic) {
            return Err(NoRecipient::Mixed);
        }
        Ok(all)
    }

    pub fn as_str(&self) -> &str {
        &self.0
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

/// Encrypts to these keys, and to a new one that exists only in memory. With that, a file is verified without the
/// operator's private key.
pub fn encryptor(to: &[PublicKey]) -> io::Result<(Encryptor, Keys)> {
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
