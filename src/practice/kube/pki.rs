//! Certificates and keys of the simulated Kubernetes cluster, created again for each cluster.

use std::{collections::BTreeMap, net::IpAddr};

use bytes::Bytes;
use rcgen::{DnType, ExtendedKeyUsagePurpose, KeyPair, SanType};

use crate::{
    practice::{
        clock::epoch_ms,
        pki::{ISSUED, LASTS, authority, leaf, params},
    },
    remote::op::sha256_hex,
};

/// Lifetimes of the apiserver's and the CA certificates, in days.
const APISERVER_LASTS: i64 = 36_135;
const CA_LASTS: i64 = 36_500;

/// DNS names in the certificate of every apiserver.
const NAMES: [&str; 4] =
    ["kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"];

/// OID of `emailAddress` (PKCS #9).
const EMAIL: [u64; 7] = [1, 2, 840, 113_549, 1, 9, 1];

/// Creates the files for masters with these addresses, by name. Certificates have the fields of the written runbook.
pub fn make(
    masters: &[IpAddr],
    has_endpoint: bool,
    scenario: &crate::practice::Scenario,
) -> Result<BTreeMap<String, Bytes>, rcgen::Error> {
    let subject = [
        (DnType::CountryName, "CN"),
        (DnType::StateOrProvinceName, "JiangSu"),
        (DnType::LocalityName, "SuZhou"),
        (DnType::CommonName, "master.example.com"),
        (DnType::CustomDnType(EMAIL.to_vec()), "admin@example.com"),
        (DnType::OrganizationName, "example"),
        (DnType::OrganizationalUnitName, "dev"),
    ];
    let lasts = scenario.certificates_last;
    let mut apiserver = params(&subject, ISSUED, lasts.unwrap_or(APISERVER_LASTS));
    let lasts = lasts.unwrap_or(LASTS);
    for name in NAMES.into_iter().chain(has_endpoint.then_some("api.example.com")) {
        apiserver.subject_alt_names.push(SanType::DnsName(name.try_into()?));
    }
    // After loopback come the first addresses of the service networks of the runbook and of kubeadm.
    let own =
        [[127, 0, 0, 1], [100, 64, 0, 1]].into_iter().chain(has_endpoint.then_some([10, 96, 0, 1])).map(IpAddr::from);
    apiserver.subject_alt_names.extend(own.chain(masters.iter().copied()).map(SanType::IpAddress));
    let admin = params(&[(DnType::OrganizationName, "system:masters"), (DnType::CommonName, "admin")], ISSUED, lasts);
    let proxy = params(&[(DnType::CommonName, "front-proxy-client")], ISSUED, lasts);
    let authority = |cn| authority(params(&[(DnType::CommonName, cn)], ISSUED, scenario.cas_last.unwrap_or(CA_LASTS)));
    let ca = &authority("kubernetes-ca")?;
    let front = &authority("kubernetes-front-proxy-ca")?;
    let usages = [ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let kubelet =
        params(&[(DnType::OrganizationName, "system:nodes"), (DnType::CommonName, "system:node")], ISSUED, lasts);
    let leaves = [
        ("apiserver", leaf(ca, apiserver, &usages[..1])?),
        ("admin", leaf(ca, admin, &usages[1..])?),
        ("kubelet", leaf(ca, kubelet, &usages[1..])?),
        ("front-proxy-client", leaf(front, proxy, &usages[1..])?),
    ];
    let pairs = leaves.iter().map(|(name, pair)| (*name, pair)).chain([("ca", ca), ("front-proxy-ca", front)]);
    let accounts = KeyPair::generate()?;
    let mut files = BTreeMap::from([
        ("sa.key".to_owned(), accounts.serialize_pem().into()),
        ("sa.pub".to_owned(), accounts.public_key_pem().into()),
        ("encryption-key".to_owned(), sha256_hex(epoch_ms().to_string().as_bytes())[..32].to_owned().into()),
    ]);
    for (name, pair) in pairs {
        files.insert(format!("{name}.pem"), pair.pem().into());
        files.insert(format!("{name}-key.pem"), pair.key().serialize_pem().into());
    }
    Ok(files)
}
