//! The certificate of a client, and the CAs that it trusts.

use std::{fmt, sync::Arc};

use rustls::{RootCertStore, pki_types::CertificateDer, sign::CertifiedKey};

use super::{TlsError, verify};
use crate::{
    pki::{CertInfo, PkiError, PrivateKey, pem_to_der},
    remote::SecretBytes,
};

/// A client certificate with its key; both are parsed and belong together.
#[derive(Clone)]
pub struct ClientIdentity {
    pub(super) key: Arc<CertifiedKey>,
    pub(super) info: CertInfo,
}

impl fmt::Debug for ClientIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClientIdentity({}, serial {})", self.info.subject, self.info.serial)
    }
}

impl ClientIdentity {
    /// Reads the certificate chain (leaf first) and the key, both in PEM format.
    pub fn from_pem(chain: &[u8], key: &SecretBytes) -> Result<Self, TlsError> {
        let der = pem_to_der(chain).map_err(TlsError::Identity)?;
        let info = CertInfo::from_der(&der[0]).map_err(TlsError::Identity)?;
        let key = PrivateKey::from_pem(key.expose()).map_err(TlsError::Identity)?;
        if !key.matches(&info) {
            return Err(TlsError::KeyMismatch { subject: info.subject });
        }
        let chain = der.into_iter().map(CertificateDer::from).collect();
        Ok(Self { key: Arc::new(CertifiedKey::new(chain, key.signing_key())), info })
    }

    /// Fails if the certificate is not valid at `now` (seconds since the epoch).
    pub fn check_valid_at(&self, now: i64) -> Result<(), TlsError> {
        match verify::not_valid_words(&self.info, now) {
            Some(when) => Err(TlsError::ClientCertNotValid { subject: self.info.subject.clone(), when }),
            None => Ok(()),
        }
    }
}

/// Trusted CA certificates.
#[derive(Debug, Clone)]
pub struct Roots {
    pub(super) store: Arc<RootCertStore>,
    pub(super) infos: Arc<Vec<CertInfo>>,
}

/// Trusts no server.
impl Default for Roots {
    fn default() -> Self {
        Self { store: Arc::new(RootCertStore::empty()), infos: Arc::default() }
    }
}

impl Roots {
    /// Reads all certificates of a CA file in PEM format.
    pub fn from_pem(pem: &[u8]) -> Result<Self, TlsError> {
        let der = pem_to_der(pem).map_err(TlsError::Roots)?;
        let infos =
            der.iter().map(|d| CertInfo::from_der(d)).collect::<Result<Vec<_>, _>>().map_err(TlsError::Roots)?;
        let mut store = RootCertStore::empty();
        for ca in der {
            let added = store.add(CertificateDer::from(ca));
            added.map_err(|e| TlsError::Roots(PkiError::BadCertificate { why: e.to_string() }))?;
        }
        Ok(Self { store: Arc::new(store), infos: Arc::new(infos) })
    }
}
