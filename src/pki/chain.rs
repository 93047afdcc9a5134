//! Follows a certificate to its CA. A CA file can have several CAs, and a certificate file the CAs in between.

use std::iter::successors;

use x509_parser::oid_registry as oids;

use super::{CertInfo, Result, key::armored, pem_to_der, read::parse};

/// Maximum number of certificates of a file that are read, and of a chain.
const MOST: usize = 256;
const LONGEST: usize = 8;

impl CertInfo {
    /// The first certificate of a PEM file, and those after it that can be parsed.
    pub fn with_rest(pem: &[u8]) -> Result<(Self, Vec<Self>)> {
        let all = pem_to_der(pem)?;
        let rest = all[1..].iter().take(MOST).filter_map(|der| Self::from_der(der).ok()).collect();
        Ok((Self::from_der(&all[0])?, rest))
    }

    pub fn to_pem(&self) -> String {
        String::from_utf8_lossy(&armored("CERTIFICATE", &self.der)).into_owned()
    }

    /// Whether `ca` has signed this certificate, or one of the CAs in `chain` that lead to it. Dates do not count.
    pub fn leads_to(&self, chain: &[Self], ca: &Self) -> bool {
        let above = |cert: &&Self| chain.iter().find(|next| next.is_ca && next.der != cert.der && cert.is_from(next));
        successors(Some(self), above).take(LONGEST).any(|cert| cert.is_from(ca))
    }

    /// Whether it has `CA:TRUE`, whatever it is used for.
    pub fn says_ca(&self) -> bool {
        parse(&self.der).is_ok_and(|cert| cert.is_ca())
    }

    /// Whether this CA may sign only some names.
    pub fn limits_names(&self) -> bool {
        !parse(&self.der).is_ok_and(|cert| matches!(cert.name_constraints(), Ok(None)))
    }

    /// The key type or signature that banister cannot verify, although Go programs can. `cas` can include its issuer.
    pub fn unsupported_kind<'a>(&'a self, cas: impl IntoIterator<Item = &'a Self>) -> Option<String> {
        let issuers = cas.into_iter().filter(|ca| ca.subject == self.issuer);
        let key = issuers.chain([self]).map(|cert| &cert.key_type).find(|kind| !is_supported_key(kind));
        key.cloned().or_else(|| self.unsupported_signature())
    }

    fn unsupported_signature(&self) -> Option<String> {
        let algorithm = parse(&self.der).ok()?.signature_algorithm.algorithm;
        let supported = [
            oids::OID_PKCS1_SHA256WITHRSA,
            oids::OID_PKCS1_SHA384WITHRSA,
            oids::OID_PKCS1_SHA512WITHRSA,
            oids::OID_PKCS1_RSASSAPSS,
            oids::OID_SIG_ECDSA_WITH_SHA256,
            oids::OID_SIG_ECDSA_WITH_SHA384,
            oids::OID_SIG_ED25519,
        ];
        match algorithm {
            known if supported.contains(&known) => None,
            other if other == oids::OID_SIG_ECDSA_WITH_SHA512 => Some("ecdsa-with-SHA512".into()),
            other if other == oids::OID_PKCS1_SHA1WITHRSA => Some("sha1WithRSAEncryption".into()),
            other => Some(other.to_id_string()),
        }
    }
}

fn is_supported_key(kind: &str) -> bool {
    let bits = kind.strip_prefix("RSA ").and_then(|bits| bits.parse::<u32>().ok());
    bits.is_some_and(|bits| (2048..=8192).contains(&bits)) || ["ECDSA P-256", "ECDSA P-384", "Ed25519"].contains(&kind)
}

/// Whether the first certificate in `cert` leads to one of those in `ca`. Both are PEM. `None` if banister cannot tell.
pub fn verify_chain(cert: &[u8], ca: &[u8]) -> Option<bool> {
    let (cert, chain) = CertInfo::with_rest(cert).ok()?;
    let (first, mut cas) = CertInfo::with_rest(ca).ok()?;
    cas.push(first);
    if cas.iter().any(|ca| cert.leads_to(&chain, ca)) {
        return Some(true);
    }
    let is_unknown = |cert: &CertInfo| {
        let mut named = cas.iter().chain(&chain).filter(|ca| ca.subject == cert.issuer);
        named.any(|ca| !cert.is_from(ca) && (!is_supported_key(&ca.key_type) || cert.unsupported_signature().is_some()))
    };
    (!chain.iter().chain([&cert]).any(is_unknown)).then_some(false)
}

/// Whether [`verify_chain`] is certain of it.
pub fn is_signed_by(cert: &[u8], ca: &[u8]) -> bool {
    verify_chain(cert, ca) == Some(true)
}
