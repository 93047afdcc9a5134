//! Issues a client certificate with a new key, where no old one is left to copy.

use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use secrecy::zeroize::Zeroizing;

use super::{PkiError, PrivateKey, Reissue, Result, issue::issue_like};

#[derive(Debug)]
pub struct NewClient<'a> {
    pub user: &'a str,
    pub group: &'a str,
    /// CA certificate, PEM.
    pub ca: &'a [u8],
    pub ca_key: &'a PrivateKey,
    pub lifetime_days: u32,
    /// Seconds since the epoch.
    pub now: i64,
}

/// The certificate, then its key (ECDSA P-256), as PEM. Both are like those that a kubelet gets from the API.
pub fn issue_client(request: &NewClient<'_>) -> Result<Zeroizing<Vec<u8>>> {
    let cannot = |_| PkiError::CannotGenerate { key_type: "ECDSA P-256".into() };
    let key = KeyPair::generate().map_err(cannot)?;
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::OrganizationName, request.group);
    params.distinguished_name.push(DnType::CommonName, request.user);
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    let template = params.self_signed(&key).map_err(cannot)?.pem();
    let wanted = Reissue {
        cert: template.as_bytes(),
        ca: request.ca,
        ca_key: request.ca_key,
        sans: &[],
        new_key: None,
        lifetime_days: Some(request.lifetime_days),
        now: request.now,
    };
    let issued = issue_like(&wanted, |_, _| Ok(()))?;
    let key = Zeroizing::new(key.serialize_pem());
    Ok(Zeroizing::new([issued.pem.as_bytes(), key.as_bytes()].concat()))
}
