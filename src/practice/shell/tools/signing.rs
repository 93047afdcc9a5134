//! Issues certificates for `openssl` and `kubeadm`. All new keys are ECDSA keys.

use rcgen::{
    CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, PublicKeyData, SanType, SubjectPublicKeyInfo,
};

use crate::{
    pki::{CertInfo, pem_to_der},
    practice::{
        certificates::field,
        ops::complain,
        pki,
        shell::context::{Cx, Ran, fail},
        tls,
    },
    remote::op::Owner,
};

/// The fields of a certificate for a subject such as `/O=system:masters/CN=admin`.
pub fn for_subject(subject: &str) -> CertificateParams {
    let parts = subject.split(['/', ',']).filter_map(|part| part.trim().split_once('='));
    pki::params(&parts.map(|(name, value)| (field(name), value)).collect::<Vec<_>>(), 0, 1)
}

pub fn sans(names: impl IntoIterator<Item = impl ToString>) -> Ran<Vec<SanType>> {
    let names: Vec<_> = names.into_iter().map(|name| name.to_string()).collect();
    Ok(CertificateParams::new(names).map_err(fail)?.subject_alt_names)
}

pub fn usages(names: &str) -> Vec<ExtendedKeyUsagePurpose> {
    let known =
        [("serverAuth", ExtendedKeyUsagePurpose::ServerAuth), ("clientAuth", ExtendedKeyUsagePurpose::ClientAuth)];
    known.into_iter().filter(|(name, _)| names.contains(name)).map(|(_, purpose)| purpose).collect()
}

/// The fields and the public key of an existing certificate.
pub fn like(pem: &[u8]) -> Ran<(CertificateParams, SubjectPublicKeyInfo)> {
    let info = CertInfo::from_pem(pem).map_err(fail)?;
    let mut params = for_subject(&info.subject);
    params.subject_alt_names = sans(&info.sans)?;
    params.extended_key_usages = usages(&info.usages.concat());
    let der = pem_to_der(pem).map_err(fail)?.concat();
    let (_, cert) = x509_parser::parse_x509_certificate(&der).map_err(fail)?;
    Ok((params, SubjectPublicKeyInfo::from_der(cert.public_key().raw).map_err(fail)?))
}

/// Makes a certificate valid from the host's time on. With a negative number of `days`, it has already expired.
pub fn set_lifetime(cx: &Cx<'_>, params: &mut CertificateParams, days: i32) -> Ran<()> {
    let now = time::OffsetDateTime::from_unix_timestamp(cx.now()).map_err(fail)?;
    params.not_after = now + time::Duration::days(days.clamp(-3650, 365_000).into());
    params.not_before = if days < 0 { params.not_after - time::Duration::days(365) } else { now };
    Ok(())
}

pub fn read_key(cx: &mut Cx<'_>, file: &str) -> Ran<KeyPair> {
    let text = cx.text("Could not read private key", file)?;
    let start = text.find("-----BEGIN PRIVATE KEY").unwrap_or(0);
    KeyPair::from_pem(&text[start..]).map_err(|_| fail(format!("Could not read private key from {file}")))
}

/// Writes a file that only its owner can read.
pub fn write_private(cx: &mut Cx<'_>, file: &str, text: String) -> Ran<()> {
    cx.write("error", file, text)?;
    let path = cx.path(file);
    let files = cx.files()?;
    let owner = files.followed(&path).map_or_else(Owner::root, |entry| entry.owner.clone());
    files.set(&path, 0o600, &owner).map_err(complain(file))
}

pub struct Authority(Issuer<'static, KeyPair>);

impl Authority {
    pub fn read(cx: &mut Cx<'_>, cert: &str, key: &str) -> Ran<Self> {
        let cert = cx.text("Could not read CA certificate", cert)?;
        let key = read_key(cx, key)?;
        tls::fits(cert.as_bytes(), key.serialize_pem().as_bytes())
            .map_err(|_| fail("CA certificate and CA private key do not match"))?;
        Issuer::from_ca_cert_pem(&cert, key).map(Self).map_err(fail)
    }

    /// Returns the certificate as PEM.
    pub fn sign(&self, cx: &Cx<'_>, mut params: CertificateParams, key: &impl PublicKeyData, days: i32) -> Ran<String> {
        set_lifetime(cx, &mut params, days)?;
        params.use_authority_key_identifier_extension = true;
        Ok(params.signed_by(key, &self.0).map_err(fail)?.pem())
    }
}
