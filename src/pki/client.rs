//! Issues a client certificate with a new key, where no old one is left to copy.

use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use secrecy::zeroize::Zeroizing;

use super::{PkiError, PrivateKey, Reissue, Result, San, reissue};

#[derive(Debug)]
pub struct NewClient<'a> {
    pub user: &'a str,
    /// Empty for a user without a group.
    pub group: &'a str,
    /// With SANs, the certificate is also one for a server.
    pub sans: &'a [San],
    /// CA certificate, PEM.
    pub ca: &'a [u8],
    pub ca_key: &'a PrivateKey,
    pub lifetime_days: u32,
    /// Seconds since the epoch.
    pub now: i64,
}

/// A certificate and its key, as PEM.
pub struct Client {
    pub cert: String,
    pub key: Zeroizing<String>,
}

/// The key is ECDSA P-256. Both are like those that a kubelet gets from the API.
pub fn issue_client(request: &NewClient<'_>) -> Result<Client> {
    let cannot = |_| PkiError::CannotGenerate { key_type: "ECDSA P-256".into() };
    let key = KeyPair::generate().map_err(cannot)?;
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    if !request.group.is_empty() {
        params.distinguished_name.push(DnType::OrganizationName, request.group);
    }
    params.distinguished_name.push(DnType::CommonName, request.user);
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params.extended_key_usages.extend((!request.sans.is_empty()).then_some(ExtendedKeyUsagePurpose::ServerAuth));
    let template = params.self_signed(&key).map_err(cannot)?.pem();
    let wanted = Reissue {
        cert: template.as_bytes(),
        ca: request.ca,
        ca_key: request.ca_key,
        sans: request.sans,
        new_key: None,
        common_name: None,
        changes_ca: true,
        lifetime_days: Some(request.lifetime_days),
        now: request.now,
    };
    let issued = reissue(&wanted)?;
    Ok(Client { cert: issued.pem, key: Zeroizing::new(key.serialize_pem()) })
}
