//! The public keys that verify service account tokens.

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use ring::signature::{self, UnparsedPublicKey, VerificationAlgorithm};
use rustls::pki_types::{SubjectPublicKeyInfoDer, pem::PemObject};
use serde::{Deserialize, Serialize};
use x509_parser::{prelude::FromDer, x509::SubjectPublicKeyInfo};

use super::{PrivateKey, sha256_hex};

/// A public key as PEM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicKey(pub String);

impl From<&PrivateKey> for PublicKey {
    fn from(key: &PrivateKey) -> Self {
        Self(String::from_utf8_lossy(&key.public_key_pem()).into_owned())
    }
}

impl PublicKey {
    fn der(&self) -> Vec<u8> {
        SubjectPublicKeyInfoDer::from_pem_slice(self.0.as_bytes()).map(|der| der.to_vec()).unwrap_or_default()
    }

    /// See [`PrivateKey::public_key_fingerprint`].
    pub fn fingerprint(&self) -> String {
        sha256_hex(&self.der())
    }

    /// The `kid` under which an apiserver publishes it.
    pub fn id(&self) -> String {
        URL_SAFE_NO_PAD.encode(ring::digest::digest(&ring::digest::SHA256, &self.der()))
    }

    /// Old tokens have no key ID, so only the signature tells.
    pub fn has_signed(&self, token: &[u8]) -> bool {
        let algorithms: [&'static dyn VerificationAlgorithm; 3] = [
            &signature::RSA_PKCS1_2048_8192_SHA256,
            &signature::ECDSA_P256_SHA256_FIXED,
            &signature::ECDSA_P384_SHA384_FIXED,
        ];
        let der = self.der();
        let Some(dot) = token.iter().rposition(|byte| *byte == b'.') else { return false };
        let Ok(signature) = URL_SAFE_NO_PAD.decode(&token[dot + 1..]) else { return false };
        let Ok((_, key)) = SubjectPublicKeyInfo::from_der(&der) else { return false };
        algorithms.into_iter().any(|algorithm| {
            UnparsedPublicKey::new(algorithm, &key.subject_public_key.data).verify(&token[..dot], &signature).is_ok()
        })
    }
}
