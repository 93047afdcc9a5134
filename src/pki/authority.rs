//! Signs the certificates of CAs: a later version of a CA, its successor, and the bridge between the two.

use x509_parser::{certificate::X509Certificate, oid_registry as oids, x509::X509Version};

use super::{
    BACKDATED, CertInfo, PkiError, PrivateKey, Result,
    issue::{Extension, Wanted, extensions, fresh_serial, signed, subject_key_id, subject_with},
    read::parse,
};

/// The DER of the basic constraints `CA:TRUE`, and of the key usages `digitalSignature`, `keyCertSign` and `cRLSign`.
const IS_CA: [u8; 5] = [0x30, 0x03, 0x01, 0x01, 0xff];
const SIGNS: [u8; 4] = [0x03, 0x02, 0x01, 0x86];

/// Separates the name of a successor from the mark that makes it unique.
const MARK: &str = "-rotated-";

/// Whether a CA has a subject key identifier, which strict clients such as Python 3.13 require.
pub fn has_key_id(ca: &CertInfo) -> bool {
    let is_id = |oid: &_| *oid == oids::OID_X509_EXT_SUBJECT_KEY_IDENTIFIER;
    parse(&ca.der).is_ok_and(|ca| ca.extensions().iter().any(|one| is_id(&one.oid)))
}

/// The same CA with a later expiry. The subject keeps its bytes, because Go compares those. The serial number stays, because
/// OpenSSL rejects a certificate that names a different one for its issuer.
pub fn extend(ca: &CertInfo, key: &PrivateKey, not_after: i64) -> Result<CertInfo> {
    let old = parse(&ca.der)?;
    let mut extensions = copied(&old);
    if !has_key_id(ca) {
        extensions.push(key_id(&old, old.public_key().raw)?);
    }
    let subject = old.subject().as_raw().to_vec();
    let wanted =
        Wanted { subject, sans: Vec::new(), key: old.public_key().raw, dates: (ca.not_before, not_after), extensions };
    let new = CertInfo::from_der(&signed(&wanted.subject, key, old.raw_serial(), &wanted)?)?;
    verified(new, ca)
}

/// A new CA with the constraints of `ca`. It gets a new name, because OpenSSL tries only the first of two CAs with one name.
pub fn successor(ca: &CertInfo, key: &PrivateKey, now: i64, not_after: i64) -> Result<CertInfo> {
    let old = parse(&ca.der)?;
    let name = ca.subject_values("CN").first().and_then(|name| name.split(MARK).next()).unwrap_or_default();
    let subject = subject_with(&old, &format!("{name:.40}{MARK}{:.8}", key.public_key_fingerprint()));
    let of_old_key = [oids::OID_X509_EXT_SUBJECT_KEY_IDENTIFIER, oids::OID_X509_EXT_AUTHORITY_KEY_IDENTIFIER];
    let mut extensions = copied(&old);
    extensions.retain(|one| of_old_key.iter().all(|oid| oid.as_bytes() != one.oid));
    extensions.push(key_id(&old, key.public_key_der())?);
    let wanted = Wanted {
        subject,
        sans: Vec::new(),
        key: key.public_key_der(),
        dates: (now - BACKDATED, not_after),
        extensions,
    };
    let new = CertInfo::from_der(&signed(&wanted.subject, key, &fresh_serial()?, &wanted)?)?;
    verified(new.clone(), &new)
}

/// The `new` CA, signed by the `old` one. A server that sends it is accepted by clients that trust only the old CA.
pub fn bridge(new: &CertInfo, old: &CertInfo, old_key: &PrivateKey) -> Result<CertInfo> {
    let template = parse(&new.der)?;
    let issuer = parse(&old.der)?;
    let key = template.public_key().raw;
    let wanted = Wanted {
        subject: template.subject().as_raw().to_vec(),
        sans: Vec::new(),
        key,
        dates: (new.not_before, new.not_after),
        extensions: extensions(&template, &issuer, &new.sans, key)?,
    };
    verified(CertInfo::from_der(&signed(issuer.subject().as_raw(), old_key, &fresh_serial()?, &wanted)?)?, old)
}

/// The extensions of a CA. One from before version 3 has none, but must now say that it is a CA.
fn copied(ca: &X509Certificate<'_>) -> Vec<Extension> {
    if ca.version() == X509Version::V3 {
        return ca.extensions().iter().map(|one| Extension::of(one, one.value.to_vec())).collect();
    }
    vec![
        Extension { oid: oids::OID_X509_EXT_BASIC_CONSTRAINTS.as_bytes().into(), critical: true, value: IS_CA.into() },
        Extension { oid: oids::OID_X509_EXT_KEY_USAGE.as_bytes().into(), critical: true, value: SIGNS.into() },
    ]
}

fn key_id(old: &X509Certificate<'_>, key: &[u8]) -> Result<Extension> {
    let oid = oids::OID_X509_EXT_SUBJECT_KEY_IDENTIFIER.as_bytes().into();
    Ok(Extension { oid, critical: false, value: subject_key_id(old, key)? })
}

fn verified(new: CertInfo, issuer: &CertInfo) -> Result<CertInfo> {
    if new.is_ca && new.is_from(issuer) {
        Ok(new)
    } else {
        Err(PkiError::Unproven { what: trs!("it has the wrong signature or issuer") })
    }
}
