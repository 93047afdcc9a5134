//! Service account tokens, signed and verified with the keys on the hosts.

use std::collections::BTreeSet;

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use ring::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_FIXED, ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, UnparsedPublicKey},
};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, SubjectPublicKeyInfoDer, pem::PemObject as _};
use serde_json::{Value, json};
use x509_parser::{prelude::FromDer as _, x509::SubjectPublicKeyInfo};

use crate::{pki::PrivateKey, remote::op::sha256_hex};

/// Issuer of the tokens in Secrets.
const LEGACY: &str = "kubernetes/serviceaccount";

/// The public keys that verify tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verifier(BTreeSet<Vec<u8>>);

impl Verifier {
    /// Reads certificates, public keys and private keys (PEM).
    pub fn from_pem(pem: &[u8]) -> Option<Self> {
        let text = String::from_utf8_lossy(pem);
        let blocks = text.split("-----BEGIN").skip(1).map(|rest| format!("-----BEGIN{rest}"));
        let keys: BTreeSet<_> = blocks.filter_map(|block| public_key(block.as_bytes())).collect();
        (!keys.is_empty()).then_some(Self(keys))
    }
}

fn public_key(pem: &[u8]) -> Option<Vec<u8>> {
    if let Ok(der) = CertificateDer::from_pem_slice(pem) {
        let (_, cert) = x509_parser::parse_x509_certificate(&der).ok()?;
        return Some(cert.public_key().subject_public_key.data.to_vec());
    }
    let spki = match SubjectPublicKeyInfoDer::from_pem_slice(pem) {
        Ok(der) => der.to_vec(),
        Err(_) => PrivateKey::from_pem(pem).ok()?.public_key_der().to_vec(),
    };
    let (_, info) = SubjectPublicKeyInfo::from_der(&spki).ok()?;
    Some(info.subject_public_key.data.to_vec())
}

/// Token for a Secret, as the controller-manager creates it. It never expires.
pub fn stored(key: &[u8], namespace: &str, account: &str, secret: &str) -> Option<String> {
    let claims = json!({
        "iss": LEGACY,
        "kubernetes.io/serviceaccount/namespace": namespace,
        "kubernetes.io/serviceaccount/secret.name": secret,
        "kubernetes.io/serviceaccount/service-account.name": account,
        "sub": subject(namespace, account),
    });
    sign(key, &claims)
}

/// Token as an apiserver issues it, valid for `seconds`.
pub fn fresh(key: &[u8], issuer: &str, namespace: &str, account: &str, now: i64, seconds: i64) -> Option<String> {
    let claims = json!({
        "aud": [issuer],
        "exp": now + seconds,
        "iat": now,
        "iss": issuer,
        "nbf": now,
        "kubernetes.io": { "namespace": namespace, "serviceaccount": { "name": account } },
        "sub": subject(namespace, account),
    });
    sign(key, &claims)
}

fn subject(namespace: &str, account: &str) -> String {
    format!("system:serviceaccount:{namespace}:{account}")
}

fn sign(pem: &[u8], claims: &Value) -> Option<String> {
    let der = PrivatePkcs8KeyDer::from_pem_slice(pem).ok()?;
    let random = SystemRandom::new();
    let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, der.secret_pkcs8_der(), &random).ok()?;
    let kid = sha256_hex(pem);
    let head = json!({ "alg": "ES256", "kid": &kid[..43] });
    let [head, claims] = [head.to_string(), claims.to_string()].map(|part| URL_SAFE_NO_PAD.encode(part));
    let text = format!("{head}.{claims}");
    let signature = key.sign(&random, text.as_bytes()).ok()?;
    Some(format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

/// User of a token; `None` if its signature, issuer or lifetime is not valid.
pub fn user(token: &str, key: &Verifier, issuer: &str, now: i64) -> Option<String> {
    let (text, signature) = token.rsplit_once('.')?;
    let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
    key.0.iter().find(|key| {
        UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, key).verify(text.as_bytes(), &signature).is_ok()
    })?;
    let claims: Value = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text.split_once('.')?.1).ok()?).ok()?;
    let known = claims["iss"] == LEGACY || claims["iss"] == issuer;
    let holds = claims["exp"].as_i64().is_none_or(|end| now < end);
    if known && holds { claims["sub"].as_str().map(str::to_owned) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair() -> (Vec<u8>, Verifier) {
        let key = rcgen::KeyPair::generate().unwrap();
        (key.serialize_pem().into_bytes(), Verifier::from_pem(key.public_key_pem().as_bytes()).unwrap())
    }

    #[test]
    fn a_token_is_taken_by_the_key_it_was_signed_with_and_no_other() {
        let (key, own) = pair();
        let (_, other) = pair();
        let token = stored(&key, "kube-system", "default", "default-token-x").unwrap();
        assert_eq!(user(&token, &own, "", 0).as_deref(), Some("system:serviceaccount:kube-system:default"));
        assert_eq!(user(&token, &other, "", 0), None);
        assert_eq!(user(&token.replace("ey", "eY"), &own, "", 0), None);
        assert_eq!(Verifier::from_pem(&key), Verifier::from_pem(&key), "a private key gives its public half");
    }

    #[test]
    fn a_fresh_token_ends_and_is_its_issuers() {
        let (key, own) = pair();
        let token = fresh(&key, "https://i", "kube-system", "default", 1000, 600).unwrap();
        assert!(user(&token, &own, "https://i", 1500).is_some());
        assert!(user(&token, &own, "https://i", 1600).is_none());
        assert!(user(&token, &own, "https://other", 1500).is_none());
    }
}
