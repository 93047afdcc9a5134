//! Reads in which a failed command is an answer, because the check reports it and continues.

use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::CertOnDisk;
use crate::{
    cluster::HostName,
    pki::{self, PrivateKey},
    remote::{Reader, RemoteError},
};

/// Result of reading something that may not exist.
pub(super) enum Answer {
    There(Bytes),
    Absent,
    Refused(String),
}

impl Answer {
    pub(super) fn bytes(&self) -> Option<&[u8]> {
        if let Self::There(bytes) = self { Some(bytes) } else { None }
    }
}

/// Reads a file. Only a lost connection is an error.
pub(super) async fn ask(remote: &Reader, host: &HostName, path: &Path) -> Result<Answer, RemoteError> {
    match remote.on(host).bytes(path).await {
        Ok(bytes) => Ok(bytes.map_or(Answer::Absent, Answer::There)),
        Err(RemoteError::Failed { status, stderr, .. }) => {
            Ok(Answer::Refused(tr!("exit code {status}: {stderr}", status, stderr)))
        }
        Err(error) => Err(error),
    }
}

/// The default value in place of a command that has failed.
pub(super) fn or_default<T: Default>(read: Result<T, RemoteError>) -> Result<T, RemoteError> {
    match read {
        Err(RemoteError::Failed { .. }) => Ok(T::default()),
        read => read,
    }
}

/// Reads a private key, keeps only the fingerprint of its public key, and erases the rest from memory.
pub(super) async fn key_of(remote: &Reader, host: &HostName, path: PathBuf) -> Result<Key, RemoteError> {
    let pem = match remote.on(host).secret(&path).await {
        Err(RemoteError::Failed { .. }) => return Ok(Key::Unreadable),
        pem => pem?,
    };
    let Some(pem) = pem else { return Ok(Key::Absent) };
    Ok(PrivateKey::from_pem(pem.expose()).map_or(Key::Unreadable, |key| Key::Of(key.public_key_fingerprint())))
}

/// Result of reading a private key file.
pub(super) enum Key {
    Absent,
    /// Encrypted, of an unknown type, or not readable.
    Unreadable,
    /// sha256 of the public key.
    Of(String),
}

pub(super) fn on_disk(path: PathBuf, pem: &Answer, key: &Key, ca_pem: Option<&[u8]>) -> Option<CertOnDisk> {
    let content = match pem {
        Answer::Absent => return None,
        Answer::Refused(why) => Err(why.clone()),
        Answer::There(pem) => Ok(&pem[..]),
    };
    let mut file = CertOnDisk::parse(path, content);
    if let (Ok(cert), Key::Of(fingerprint)) = (&file.cert, key) {
        let matches = file.cas().chain([cert]).any(|cert| cert.key_fingerprint == *fingerprint);
        file.key_matches = Some(matches);
    }
    file.issued_by_ca = pem.bytes().zip(ca_pem).and_then(|(pem, ca)| pki::verify_chain(pem, ca));
    Some(file)
}
