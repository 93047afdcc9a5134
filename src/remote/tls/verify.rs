//! Checks a server's certificate, keeps it, and describes its problems.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rustls::{
    CertificateError, DigitallySignedStruct, Error, SignatureScheme,
    client::{
        ResolvesClientCert,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::ParsedCertificate,
    sign::CertifiedKey,
};

use super::{Roots, TlsClient};
use crate::{
    cluster::DnsNames,
    pki::{CertInfo, PkiError, San},
    remote::clean,
};

/// Certificate that the server sent.
#[derive(Debug, Clone)]
pub(super) struct Presented {
    pub cert: Result<CertInfo, PkiError>,
    /// Each problem with its fix, in one sentence; empty if the certificate is valid.
    pub problems: Vec<String>,
}

/// Checks the server's certificate in one handshake, and shows ours if the server asks for it. Always checks the
/// signatures of the handshake, so the server has the key of its certificate.
#[derive(Debug)]
pub(super) struct Judge {
    roots: Roots,
    names: DnsNames,
    /// Our certificate.
    own: Option<Arc<CertifiedKey>>,
    /// `false` accepts every certificate: only for a test that sends no data.
    strict: bool,
    algorithms: WebPkiSupportedAlgorithms,
    asked: AtomicBool,
    seen: OnceLock<Presented>,
}

impl Judge {
    pub fn new(client: &TlsClient, strict: bool) -> Arc<Self> {
        Arc::new(Self {
            roots: client.roots.clone(),
            names: client.names.clone(),
            own: client.identity.as_ref().map(|own| own.key.clone()),
            strict,
            algorithms: ring::default_provider().signature_verification_algorithms,
            asked: AtomicBool::new(false),
            seen: OnceLock::new(),
        })
    }

    /// Whether the server asked for our certificate.
    pub fn asked(&self) -> bool {
        self.asked.load(Ordering::Relaxed)
    }

    /// `None` until the server has sent its certificate.
    pub fn seen(&self) -> Option<Presented> {
        self.seen.get().cloned()
    }

    fn is_valid_for(&self, cert: &ParsedCertificate<'_>, name: &ServerName<'_>) -> bool {
        let address = name.to_str().parse().ok();
        let mut others = address.into_iter().flat_map(|address| self.names.of(address)).flat_map(ServerName::try_from);
        verify_server_name(cert, name).is_ok() || others.any(|other| verify_server_name(cert, &other).is_ok())
    }

    /// Returns a time at which all certificates of the chain and its CA were valid, if there is one.
    fn when_issued(&self, leaf: &CertInfo, others: &[CertificateDer<'_>]) -> UnixTime {
        let mut served: Vec<_> = others.iter().filter_map(|der| CertInfo::from_der(der).ok()).collect();
        served.push(leaf.clone());
        let issuers = self.roots.infos.iter().filter(|ca| served.iter().any(|c| c.issuer == ca.subject));
        let latest = served.iter().chain(issuers).map(|c| c.not_before).max().unwrap_or(0);
        UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(latest).unwrap_or(0)))
    }

    /// Go accepts a server's certificate that says `CA:TRUE`, and rustls does not. It counts if a trusted CA has signed it.
    fn accepts_as_go(&self, info: &CertInfo, now: UnixTime) -> bool {
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        let serves = info.usages.is_empty() || info.usages.iter().any(|usage| usage == "serverAuth");
        info.says_ca()
            && serves
            && info.valid_at(now)
            && self.roots.infos.iter().any(|ca| ca.valid_at(now) && !ca.limits_names() && info.is_from(ca))
    }

    fn chain_words(&self, error: &Error, info: &CertInfo, now: UnixTime) -> String {
        let Error::InvalidCertificate(why) = error else { return clean::line(&error.to_string()) };
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        if is_about_dates(error) {
            let invalid = |ca: &CertInfo| Some((ca.subject.clone(), not_valid_words(ca, now)?));
            return match not_valid_words(info, now) {
                Some(when) if info.not_before > now => {
                    tr!("the certificate {when}; compare the clocks of the hosts", when)
                }
                Some(when) => tr!("the certificate {when}; re-issue it", when),
                None => {
                    let ca = self.roots.infos.iter().find_map(invalid);
                    let (ca, when) = ca.unwrap_or_else(|| (String::new(), trs!("is not valid now").into()));
                    tr!("the CA {ca} {when}; renew the CA first", ca, when)
                }
            };
        }
        if let Some(kind) = info.unsupported_kind(self.roots.infos.iter()) {
            return tr!(
                "banister cannot verify this kind of certificate ({kind}); re-issue it with RSA 2048 or ECDSA P-256, and SHA-256",
                kind
            );
        }
        let trusted: Vec<_> = self.roots.infos.iter().map(|ca| ca.subject.as_str()).collect();
        match why {
            CertificateError::UnknownIssuer | CertificateError::BadSignature
                if trusted.contains(&info.issuer.as_str()) =>
            {
                tr!(
                    "the certificate is from a different CA of the same name ({issuer}); find the CA in use",
                    issuer = info.issuer
                )
            }
            CertificateError::UnknownIssuer => tr!(
                "the certificate was issued by {issuer}, but the trusted CA is {trusted}; use the issuing CA",
                issuer = info.issuer,
                trusted = trusted.join(" and ")
            ),
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => tr!(
                "the certificate does not allow serverAuth (usages: {usages}); re-issue it as a server certificate",
                usages = if info.usages.is_empty() { "none".into() } else { info.usages.join(", ") }
            ),
            other => tr!("{other}; re-issue the certificate", other = clean::line(&other.to_string())),
        }
    }
}

fn is_about_dates(e: &Error) -> bool {
    use CertificateError::{Expired, ExpiredContext, NotValidYet, NotValidYetContext};
    matches!(e, Error::InvalidCertificate(Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. }))
}

/// Returns `expired on 2021-01-01, 3 days ago` or `is not valid before …`; `None` if the certificate is valid.
pub(super) fn not_valid_words(info: &CertInfo, now: i64) -> Option<String> {
    let day =
        |t: i64| time::OffsetDateTime::from_unix_timestamp(t).map_or_else(|_| t.to_string(), |t| t.date().to_string());
    if now > info.not_after {
        return Some(tr!(
            "expired on {not_after}, {days} days ago",
            not_after = day(info.not_after),
            days = (now - info.not_after) / 86_400
        ));
    }
    (now < info.not_before).then(|| tr!("is not valid before {not_before}", not_before = day(info.not_before)))
}

fn name_problem(info: &CertInfo, name: &ServerName<'_>) -> String {
    let wanted = name.to_str();
    if !info.sans.is_empty() {
        let names = info.sans.iter().map(San::to_string).collect::<Vec<_>>().join(", ");
        return tr!(
            "the certificate is not valid for {wanted}: its SANs are {names}; re-issue it with {wanted}",
            wanted,
            names
        );
    }
    let common = info.subject.split(", ").find_map(|part| part.strip_prefix("CN="));
    if common.is_some_and(|cn| cn.eq_ignore_ascii_case(&wanted)) {
        return tr!("the certificate has {wanted} only in its subject; re-issue it with SANs", wanted);
    }
    tr!(
        "the certificate is not valid for {wanted}: it has no SANs (subject {subject}); re-issue it with SANs",
        wanted,
        subject = info.subject
    )
}

type Valid = Result<HandshakeSignatureValid, Error>;

impl ServerCertVerifier for Judge {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let cert = CertInfo::from_der(leaf);
        let mut problems = Vec::new();
        match (&cert, ParsedCertificate::try_from(leaf)) {
            (Err(_), _) => problems.push(trs!("cannot parse the certificate; re-issue it").into()),
            (_, Err(e)) => problems.push(tr!("{e}; re-issue the certificate", e)),
            (Ok(info), Ok(parsed)) => {
                let check_at = |time| {
                    let algorithms = self.algorithms.all;
                    verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots.store, others, time, algorithms)
                };
                if let Err(e) = check_at(now)
                    && !self.accepts_as_go(info, now)
                {
                    problems.push(self.chain_words(&e, info, now));
                    // The verifier stops at wrong dates. To find other problems, check again for a time when the dates
                    // were valid.
                    if is_about_dates(&e)
                        && let Err(e) = check_at(self.when_issued(info, others))
                    {
                        problems.push(self.chain_words(&e, info, now));
                    }
                }
                if !self.is_valid_for(&parsed, name) {
                    problems.push(name_problem(info, name));
                }
            }
        }
        let accepted = !self.strict || problems.is_empty();
        // Each handshake has its own judge, so this is the first certificate.
        let _ = self.seen.set(Presented { cert, problems });
        if accepted {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure))
        }
    }

    fn verify_tls12_signature(&self, message: &[u8], cert: &CertificateDer<'_>, dss: &DigitallySignedStruct) -> Valid {
        verify_tls12_signature(message, cert, dss, &self.algorithms)
    }

    fn verify_tls13_signature(&self, message: &[u8], cert: &CertificateDer<'_>, dss: &DigitallySignedStruct) -> Valid {
        verify_tls13_signature(message, cert, dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ResolvesClientCert for Judge {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.asked.store(true, Ordering::Relaxed);
        self.own.clone()
    }

    fn has_certs(&self) -> bool {
        self.own.is_some()
    }
}
