//! Remembered results for certificates: the simulated programs check the same few at every connection.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use crate::pki::{self, CertInfo, PrivateKey};

/// Number of results at which a [`Memo`] is emptied.
const MOST: usize = 1000;

/// Results of a pure function, by the bytes of its arguments.
struct Memo<T>(Mutex<BTreeMap<Vec<Vec<u8>>, T>>);

impl<T: Clone> Memo<T> {
    const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    fn get(&self, arguments: &[&[u8]], compute: impl FnOnce() -> T) -> T {
        let key: Vec<_> = arguments.iter().map(|bytes| bytes.to_vec()).collect();
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = lock().get(&key) {
            return known.clone();
        }
        let result = compute();
        let mut results = lock();
        if results.len() >= MOST {
            results.clear();
        }
        results.insert(key, result.clone());
        result
    }
}

/// See [`CertInfo::from_pem`].
pub fn cert_info(pem: &[u8]) -> Option<Arc<CertInfo>> {
    static KNOWN: Memo<Option<Arc<CertInfo>>> = Memo::new();
    KNOWN.get(&[pem], || CertInfo::from_pem(pem).ok().map(Arc::new))
}

/// See [`CertInfo::from_der`].
pub fn cert_info_of_der(der: &[u8]) -> Option<Arc<CertInfo>> {
    static KNOWN: Memo<Option<Arc<CertInfo>>> = Memo::new();
    KNOWN.get(&[der], || CertInfo::from_der(der).ok().map(Arc::new))
}

/// See [`pki::is_signed_by`].
pub fn is_signed_by(cert: &[u8], ca: &[u8]) -> bool {
    static KNOWN: Memo<bool> = Memo::new();
    KNOWN.get(&[cert, ca], || pki::is_signed_by(cert, ca))
}

/// See [`PrivateKey::from_pem`].
pub fn private_key(pem: &[u8]) -> Option<Arc<PrivateKey>> {
    static KNOWN: Memo<Option<Arc<PrivateKey>>> = Memo::new();
    KNOWN.get(&[pem], || PrivateKey::from_pem(pem).ok().map(Arc::new))
}
