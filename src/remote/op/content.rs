//! Content of files, secret or not, and its checksum.

use std::{fmt, path::Path, sync::Arc};

use bytes::Bytes;
use secrecy::{ExposeSecret, SecretSlice, zeroize::Zeroize as _};
use tokio::io::AsyncReadExt as _;

use crate::pki::{hex, sha256_hex};

/// Bytes that must never be shown, or written to a log or a file: no `Display`, a redacted `Debug`, no `Serialize`.
#[derive(Clone)]
pub struct SecretBytes(Arc<SecretSlice<u8>>);

impl SecretBytes {
    /// Takes the bytes, and wipes them when the last clone is dropped.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self(Arc::new(SecretSlice::from(bytes)))
    }

    pub fn expose(&self) -> &[u8] {
        self.0.expose_secret()
    }

    pub fn len(&self) -> usize {
        self.expose().len()
    }

    pub fn is_empty(&self) -> bool {
        self.expose().is_empty()
    }
}

impl From<Bytes> for SecretBytes {
    /// Wipes the original buffer if nothing else uses it.
    fn from(bytes: Bytes) -> Self {
        let kept = Self::new(bytes.to_vec());
        if let Ok(mut buffer) = bytes.try_into_mut() {
            buffer.as_mut().zeroize();
        }
        kept
    }
}

impl fmt::Debug for SecretBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", tr!("(secret, {length} bytes)", length = self.len()))
    }
}

impl PartialEq for SecretBytes {
    fn eq(&self, other: &Self) -> bool {
        self.expose() == other.expose()
    }
}

impl Eq for SecretBytes {}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Content {
    /// Text that may be shown, for example in a diff.
    Text(String),
    /// A private key or a token: only its length may be shown.
    Secret(SecretBytes),
}

impl Content {
    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Text(t) => t.as_bytes(),
            Self::Secret(s) => s.expose(),
        }
    }

    /// sha256 of the bytes, lower-case hex.
    pub fn sha256(&self) -> String {
        sha256_hex(self.bytes())
    }
}

/// sha256 of a local file of any size, lower-case hex.
pub async fn sha256_of(file: &Path) -> std::io::Result<String> {
    let mut file = tokio::fs::File::open(file).await?;
    let mut sum = ring::digest::Context::new(&ring::digest::SHA256);
    let mut piece = vec![0; 1 << 20];
    loop {
        match file.read(&mut piece).await? {
            0 => return Ok(hex(sum.finish().as_ref())),
            n => sum.update(&piece[..n]),
        }
    }
}
