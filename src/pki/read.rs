//! Reads certificates from PEM or DER.

use std::net::IpAddr;

use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use x509_parser::{
    asn1_rs::{Any, Oid, Tag},
    certificate::X509Certificate,
    extensions::{GeneralName, ParsedExtension},
    oid_registry as oids,
    prelude::FromDer as _,
    x509::{AttributeTypeAndValue, SubjectPublicKeyInfo, X509Name, X509Version},
};

use super::{CertInfo, PkiError, Result, San};
use crate::lang::is_hidden;

impl CertInfo {
    /// Reads the first certificate of a PEM file. Ignores text before and after it.
    pub fn from_pem(pem: &[u8]) -> Result<Self> {
        let chain = pem_to_der(pem)?;
        Self::from_der(&chain[0])
    }

    pub fn from_der(der: &[u8]) -> Result<Self> {
        let cert = parse(der)?;
        let usages = cert.extended_key_usage().map_err(bad)?;
        Ok(Self {
            subject: name_text(cert.subject()),
            issuer: name_text(cert.issuer()),
            sans: raw_sans(&cert)?.into_iter().map(|(san, _)| san).collect(),
            not_before: cert.validity().not_before.timestamp(),
            not_after: cert.validity().not_after.timestamp(),
            key_type: key_type(cert.public_key()),
            usages: usages.map_or_else(Vec::new, |eku| usage_names(eku.value)),
            is_ca: is_ca(&cert)?,
            fingerprint: sha256_hex(der),
            key_fingerprint: sha256_hex(cert.public_key().raw),
            serial: hex(cert.raw_serial()),
            der: der.to_vec(),
        })
    }
}

/// Whether a certificate is there to sign others. Go accepts a root from before version 3, which has no constraints, and
/// a server's certificate with `CA:TRUE`, which openssl's default settings create.
pub(super) fn is_ca(cert: &X509Certificate<'_>) -> Result<bool> {
    let is_root = cert.subject().as_raw() == cert.issuer().as_raw();
    if cert.version() != X509Version::V3 {
        return Ok(is_root);
    }
    if !cert.basic_constraints().map_err(bad)?.is_some_and(|c| c.value.ca) {
        return Ok(false);
    }
    let serves = cert.extended_key_usage().map_err(bad)?.is_some_and(|usages| usages.value.server_auth);
    Ok(is_root || !raw_sans(cert)?.iter().any(|(san, _)| serves || matches!(san, San::Ip(_))))
}

/// All certificates of a PEM file as DER, in its order. Returns at least one.
pub fn pem_to_der(pem: &[u8]) -> Result<Vec<Vec<u8>>> {
    let chain = CertificateDer::pem_slice_iter(pem).map(|item| item.map(|der| der.to_vec()));
    let chain = chain.collect::<Result<Vec<_>, _>>().map_err(|_| bad(trs!("its PEM text is truncated or damaged")))?;
    if chain.is_empty() { Err(PkiError::NoCertificate) } else { Ok(chain) }
}

/// Public key (SPKI DER) of the first certificate in a PEM file, for [`super::Reissue::new_key`].
pub fn public_key_der(pem: &[u8]) -> Result<Vec<u8>> {
    let chain = pem_to_der(pem)?;
    Ok(parse(&chain[0])?.public_key().raw.to_vec())
}

/// Whether `ca` has issued and signed `cert`. Does not check the dates.
pub(super) fn signed_by(cert: &X509Certificate<'_>, ca: &X509Certificate<'_>) -> bool {
    cert.issuer().as_raw() == ca.subject().as_raw() && cert.verify_signature(Some(ca.public_key())).is_ok()
}

pub(super) fn parse(der: &[u8]) -> Result<X509Certificate<'_>> {
    match X509Certificate::from_der(der) {
        Ok(([], cert)) => Ok(cert),
        Ok(_) => Err(PkiError::BadCertificate { why: trs!("extra data after its end").into() }),
        Err(e) => Err(bad(e)),
    }
}

pub(super) fn bad(error: impl std::fmt::Display) -> PkiError {
    PkiError::BadCertificate { why: clean(&error.to_string()) }
}

/// SANs of a certificate, each with its own DER, so that they can be copied byte for byte.
pub(super) fn raw_sans(cert: &X509Certificate<'_>) -> Result<Vec<(San, Vec<u8>)>> {
    let Some(ext) = cert.get_extension_unique(&oids::OID_X509_EXT_SUBJECT_ALT_NAME).map_err(bad)? else {
        return Ok(Vec::new());
    };
    let (_, sequence) = Any::from_der(ext.value).map_err(bad)?;
    if sequence.tag() != Tag::Sequence {
        return Err(bad(trs!("the SANs are not a list")));
    }
    let mut rest = sequence.data;
    let mut out = Vec::new();
    while !rest.is_empty() {
        let (after, _) = Any::from_der(rest).map_err(bad)?;
        let raw = &rest[..rest.len() - after.len()];
        let (_, name) = GeneralName::from_der(raw).map_err(bad)?;
        out.push((san(&name, raw), raw.to_vec()));
        rest = after;
    }
    Ok(out)
}

fn san(name: &GeneralName<'_>, raw: &[u8]) -> San {
    match name {
        GeneralName::DNSName(dns) => San::Dns(clean(&dns.to_ascii_lowercase())),
        GeneralName::IPAddress(bytes) => match address(bytes) {
            Some(ip) => San::Ip(ip),
            None => San::Other(format!("IP:{}", hex(bytes))),
        },
        GeneralName::RFC822Name(mail) => San::Other(clean(&format!("email:{mail}"))),
        GeneralName::URI(uri) => San::Other(clean(&format!("URI:{uri}"))),
        GeneralName::DirectoryName(name) => San::Other(format!("DirName:{}", name_text(name))),
        GeneralName::RegisteredID(oid) => San::Other(format!("RID:{oid}")),
        _ => San::Other(format!("other:{}", hex(raw))),
    }
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// For example `CN=Etcd-server, O=autogenerated`, in the order of the certificate. Special characters such as commas
/// are escaped.
pub(super) fn name_text(name: &X509Name<'_>) -> String {
    let rdns = name.iter_rdn().map(|rdn| rdn.iter().map(attribute_text).collect::<Vec<_>>().join("+"));
    rdns.collect::<Vec<_>>().join(", ")
}

fn attribute_text(attribute: &AttributeTypeAndValue<'_>) -> String {
    let oid = attribute.attr_type();
    let known = [
        (oids::OID_X509_COMMON_NAME, "CN"),
        (oids::OID_X509_ORGANIZATION_NAME, "O"),
        (oids::OID_X509_ORGANIZATIONAL_UNIT, "OU"),
        (oids::OID_X509_COUNTRY_NAME, "C"),
        (oids::OID_X509_STATE_OR_PROVINCE_NAME, "ST"),
        (oids::OID_X509_LOCALITY_NAME, "L"),
        (oids::OID_PKCS9_EMAIL_ADDRESS, "emailAddress"),
        (oids::OID_DOMAIN_COMPONENT, "DC"),
        (oids::OID_X509_SERIALNUMBER, "serialNumber"),
    ];
    let label =
        known.iter().find(|(known, _)| known == oid).map_or_else(|| oid.to_id_string(), |(_, label)| (*label).into());
    format!("{label}={}", value_text(attribute.attr_value()))
}

fn value_text(value: &Any<'_>) -> String {
    let text = match value.tag() {
        Tag::BmpString => {
            let units: Vec<_> = value.data.chunks_exact(2).map(|b| u16::from_be_bytes([b[0], b[1]])).collect();
            String::from_utf16_lossy(&units)
        }
        // In practice, a T.61 string contains Latin-1.
        Tag::T61String => value.data.iter().map(|&b| char::from(b)).collect(),
        _ => String::from_utf8_lossy(value.data).into_owned(),
    };
    let escape = |c: char| matches!(c, ',' | '+' | '\\' | ';' | '"').then_some('\\');
    clean(&text).chars().flat_map(|c| escape(c).into_iter().chain([c])).collect()
}

pub(super) fn key_type(key: &SubjectPublicKeyInfo<'_>) -> String {
    match &key.algorithm.algorithm {
        oid if *oid == oids::OID_PKCS1_RSAENCRYPTION => match key.parsed() {
            Ok(parsed) => format!("RSA {}", parsed.key_size()),
            Err(_) => "RSA, damaged".into(),
        },
        oid if *oid == oids::OID_SIG_ED25519 => "Ed25519".into(),
        oid if *oid == oids::OID_KEY_TYPE_EC_PUBLIC_KEY => {
            match key.algorithm.parameters.as_ref().and_then(|p| p.as_oid().ok()) {
                Some(c) if c == oids::OID_EC_P256 => "ECDSA P-256".into(),
                Some(c) if c == oids::OID_NIST_EC_P384 => "ECDSA P-384".into(),
                Some(c) if c == oids::OID_NIST_EC_P521 => "ECDSA P-521".into(),
                Some(c) => format!("ECDSA {c}"),
                None => "ECDSA with its own curve".into(),
            }
        }
        oid => oid.to_id_string(),
    }
}

fn usage_names(eku: &x509_parser::extensions::ExtendedKeyUsage<'_>) -> Vec<String> {
    let named = [
        (eku.any, "anyExtendedKeyUsage"),
        (eku.server_auth, "serverAuth"),
        (eku.client_auth, "clientAuth"),
        (eku.code_signing, "codeSigning"),
        (eku.email_protection, "emailProtection"),
        (eku.time_stamping, "timeStamping"),
        (eku.ocsp_signing, "OCSPSigning"),
    ];
    let known = named.into_iter().filter(|(on, _)| *on).map(|(_, name)| name.to_owned());
    known.chain(eku.other.iter().map(Oid::to_id_string)).collect()
}

/// Whether the certificate can sign others. `true` if it has no key usage.
pub(super) fn may_sign(cert: &X509Certificate<'_>) -> bool {
    let usage = cert.extensions().iter().find_map(|e| match e.parsed_extension() {
        ParsedExtension::KeyUsage(usage) => Some(usage.key_cert_sign()),
        _ => None,
    });
    usage.unwrap_or(true)
}

/// SHA-256 in lower-case hex.
pub fn sha256_hex(bytes: &[u8]) -> String {
    // ring uses assembly code even in a debug build, so it is fast there too.
    hex(ring::digest::digest(&ring::digest::SHA256, bytes).as_ref())
}

/// Lower-case hex.
pub fn hex(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(bytes)
}

/// Replaces hidden characters. The text of a certificate can come from an untrusted source.
pub(super) fn clean(text: &str) -> String {
    text.replace(is_hidden, "?")
}
