//! The files that must be the same on all masters. Flags name them, because their paths differ between clusters.

use rustls::pki_types::{SubjectPublicKeyInfoDer, pem::PemObject as _};

use crate::{
    pki::{CertInfo, PrivateKey},
    remote::{op::sha256_hex, script::processes::Program},
};

/// Purpose of such a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Shared {
    /// CA that verifies client certificates.
    ClusterCa,
    /// Key that verifies service-account tokens.
    AccountCheck,
    /// Key that signs service-account tokens.
    AccountSign,
    /// CA of the front proxy (API aggregation).
    FrontProxyCa,
    /// CA key that signs new certificates.
    SigningKey,
    /// Configuration of encryption at rest.
    Encryption,
    /// CA that pods get with their tokens.
    RootCa,
}

/// A flag that names such a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SharedFlag {
    pub program: Program,
    pub flag: &'static str,
    pub kind: Shared,
    what: &'static str,
}

impl SharedFlag {
    pub const ALL: [Self; 9] = [
        Self::apiserver("client-ca-file", Shared::ClusterCa, mark!("cluster CA")),
        Self::apiserver("service-account-key-file", Shared::AccountCheck, mark!("service-account public key")),
        Self::apiserver("service-account-signing-key-file", Shared::AccountSign, mark!("service-account signing key")),
        Self::apiserver("requestheader-client-ca-file", Shared::FrontProxyCa, mark!("front-proxy CA")),
        Self::apiserver("encryption-provider-config", Shared::Encryption, mark!("encryption config")),
        // Name of this flag before Kubernetes 1.13.
        Self::apiserver("experimental-encryption-provider-config", Shared::Encryption, mark!("encryption config")),
        Self::manager("cluster-signing-key-file", Shared::SigningKey, mark!("cluster CA key")),
        Self::manager("service-account-private-key-file", Shared::AccountSign, mark!("service-account private key")),
        Self::manager("root-ca-file", Shared::RootCa, mark!("root CA")),
    ];

    const fn apiserver(flag: &'static str, kind: Shared, what: &'static str) -> Self {
        Self { program: Program::Apiserver, flag, kind, what }
    }

    const fn manager(flag: &'static str, kind: Shared, what: &'static str) -> Self {
        Self { program: Program::ControllerManager, flag, kind, what }
    }

    /// Description of the file for messages.
    pub fn what(&self) -> &'static str {
        crate::lang::words(self.what)
    }
}

impl Shared {
    /// Whether the whole content must be the same. Keys and certificates only need the same public key.
    pub fn compares_content(self) -> bool {
        self == Self::Encryption
    }

    /// sha256 of what must be the same. `None` if a certificate or key cannot be read.
    pub fn fingerprint(self, content: &[u8]) -> Option<String> {
        if self.compares_content() { Some(sha256_hex(content)) } else { public_key(content) }
    }
}

/// sha256 of the public key in a certificate, private key or public key file. Of a bundle, all count, in any order.
fn public_key(pem: &[u8]) -> Option<String> {
    if let Ok((first, rest)) = CertInfo::with_rest(pem) {
        let mut keys: Vec<_> = rest.into_iter().chain([first]).map(|cert| cert.key_fingerprint).collect();
        keys.sort_unstable();
        keys.dedup();
        return if keys.len() == 1 { keys.pop() } else { Some(sha256_hex(keys.concat().as_bytes())) };
    }
    if let Ok(key) = PrivateKey::from_pem(pem) {
        return Some(key.public_key_fingerprint());
    }
    SubjectPublicKeyInfoDer::from_pem_slice(pem).ok().map(|der| sha256_hex(&der))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pki::testing::fixture;

    #[test]
    fn a_key_and_its_certificate_have_one_fingerprint() {
        let cert = public_key(&fixture("server.crt")).unwrap();
        assert_eq!(public_key(&fixture("server.key")).unwrap(), cert);
        assert_ne!(public_key(&fixture("ca.crt")).unwrap(), cert);
        assert_eq!(public_key(b"nothing"), None);
    }

    #[test]
    fn a_bare_public_key_has_the_fingerprint_of_its_private_half() {
        let private = PrivateKey::from_pem(&fixture("apiserver.key")).unwrap();
        let der = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, private.public_key_der());
        let pem = format!("-----BEGIN PUBLIC KEY-----\n{der}\n-----END PUBLIC KEY-----\n");
        assert_eq!(public_key(pem.as_bytes()), Some(private.public_key_fingerprint()));
    }
}
