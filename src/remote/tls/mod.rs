//! TLS over a [`BoxStream`]: certificate checks and small HTTPS requests. All TLS connections use [`TlsClient`], so
//! that ring is the only crypto provider, every wait has a deadline, and errors say which side refused and what to do.

use std::{error::Error, fmt, io, net::IpAddr, path::PathBuf, sync::Arc, time::Duration};

use rustls::{
    AlertDescription as Alert, ClientConfig, RootCertStore,
    crypto::ring::default_provider,
    pki_types::{CertificateDer, ServerName},
    sign::CertifiedKey,
};
use tokio_rustls::{TlsConnector, client::TlsStream};

use super::{BoxStream, Look, Reader, RemoteError, SecretBytes};
use crate::{
    cluster::HostName,
    pki::{CertInfo, PkiError, PrivateKey, pem_to_der},
};

mod http;
mod probe;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
mod verify;

pub(super) use http::HttpRequest;
pub use http::Method;
pub use probe::{ClientAuth, Served};

use verify::{Judge, Seen};

/// Deadline for a handshake, and again for a request over it.
pub const DEADLINE: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// The client certificate or its key cannot be read.
    #[error("{}", tr!("cannot use the client certificate or its key: {what}", what = _0))]
    Identity(PkiError),
    /// The client key does not belong to the client certificate.
    #[error("{}", tr!("the client key does not match the client certificate {subject}; find the certificate and key in use", subject))]
    KeyMismatch { subject: String },
    /// The CA file cannot be used.
    #[error("{}", tr!("cannot use the CA file: {what}", what = _0))]
    Roots(PkiError),
    /// The client certificate is expired or not valid yet. Checked before connecting, because servers give no helpful
    /// message.
    #[error("{}", tr!("the client certificate {subject} {when}; re-issue it first, because servers reject it", subject, when))]
    ClientCertNotValid { subject: String, when: String },
    /// The server's certificate is not valid.
    #[error("{}", tr!("cannot verify the server ({subject}): {why}", subject, why))]
    Untrusted { subject: String, why: String },
    /// The server refused our certificate.
    #[error("{}", tr!("the server refused this client certificate: {alert}; check its CA, its dates and that it allows clientAuth", alert))]
    Refused { alert: String },
    /// The handshake failed for another reason.
    #[error("{}", tr!("TLS handshake failed: {why}; check that this port uses TLS", why))]
    Handshake { why: String },
    /// The connection ended too early.
    #[error("{}", tr!("the server closed the connection during {during}; check its log", during))]
    Closed { during: &'static str },
    #[error("{}", tr!("{during} did not finish within {seconds} s; the server accepts connections but does not answer: check its log and load", during, seconds))]
    Timeout { during: &'static str, seconds: u64 },
    /// The HTTP request or its answer is invalid.
    #[error("{}", tr!("HTTP: {why}", why))]
    Http { why: String },
}

/// A client certificate with its key; both are parsed and belong together.
#[derive(Clone)]
pub struct ClientIdentity {
    key: Arc<CertifiedKey>,
    info: CertInfo,
}

impl fmt::Debug for ClientIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClientIdentity({}, serial {})", self.info.subject, self.info.serial)
    }
}

impl ClientIdentity {
    /// Reads the certificate chain (leaf first) and the key, both in PEM format.
    pub fn from_pem(chain: &[u8], key: &SecretBytes) -> Result<Self, TlsError> {
        let der = pem_to_der(chain).map_err(TlsError::Identity)?;
        let info = CertInfo::from_der(&der[0]).map_err(TlsError::Identity)?;
        let key = PrivateKey::from_pem(key.expose()).map_err(TlsError::Identity)?;
        if !key.matches(&info) {
            return Err(TlsError::KeyMismatch { subject: info.subject });
        }
        let chain = der.into_iter().map(CertificateDer::from).collect();
        Ok(Self { key: Arc::new(CertifiedKey::new(chain, key.signing_key())), info })
    }

    /// Fails if the certificate is not valid at `now` (seconds since the epoch).
    pub fn check_valid_at(&self, now: i64) -> Result<(), TlsError> {
        match verify::not_valid_words(&self.info, now) {
            Some(when) => Err(TlsError::ClientCertNotValid { subject: self.info.subject.clone(), when }),
            None => Ok(()),
        }
    }
}

/// Trusted CA certificates.
#[derive(Debug, Clone)]
pub struct Roots {
    store: Arc<RootCertStore>,
    infos: Arc<Vec<CertInfo>>,
}

impl Roots {
    /// Reads all certificates of a CA file in PEM format.
    pub fn from_pem(pem: &[u8]) -> Result<Self, TlsError> {
        let der = pem_to_der(pem).map_err(TlsError::Roots)?;
        let infos =
            der.iter().map(|d| CertInfo::from_der(d)).collect::<Result<Vec<_>, _>>().map_err(TlsError::Roots)?;
        let mut store = RootCertStore::empty();
        for ca in der {
            let added = store.add(CertificateDer::from(ca));
            added.map_err(|e| TlsError::Roots(PkiError::BadCertificate { why: e.to_string() }))?;
        }
        Ok(Self { store: Arc::new(store), infos: Arc::new(infos) })
    }
}

/// CA, certificate and key of a client on a host.
#[derive(Debug, Clone)]
pub(super) struct ClientFiles {
    pub host: HostName,
    /// Description for an error.
    pub what: String,
    pub ca: PathBuf,
    pub cert: PathBuf,
    pub key: PathBuf,
}

impl ClientFiles {
    pub async fn read(self, remote: &Reader) -> Result<TlsClient, RemoteError> {
        let ca = remote.ok(&self.host, &Look::ReadFile { path: self.ca.clone() }).await?.stdout;
        let cert = remote.ok(&self.host, &Look::ReadFile { path: self.cert.clone() }).await?.stdout;
        let key = remote.on(&self.host).need_secret(&self.key).await?;
        let parse = || -> Result<_, TlsError> { Ok((Roots::from_pem(&ca)?, ClientIdentity::from_pem(&cert, &key)?)) };
        let host = self.host.clone();
        let what = self.what.clone();
        let (roots, identity) = parse().map_err(|e| RemoteError::Unexpected { host, what, why: e.to_string() })?;
        Ok(TlsClient { roots, identity: Some(identity), deadline: DEADLINE, name: None, files: Some(self) })
    }
}

/// A TLS client with its trusted CAs and its own certificate.
#[derive(Debug, Clone)]
pub struct TlsClient {
    roots: Roots,
    identity: Option<ClientIdentity>,
    deadline: Duration,
    /// Name that the server's certificate must have instead of the address.
    name: Option<ServerName<'static>>,
    /// Where the CA and the certificate can be read again, because they may be renewed.
    pub(super) files: Option<ClientFiles>,
}

type Tls = TlsStream<BoxStream>;

impl TlsClient {
    /// Creates a client without a certificate of its own.
    pub fn new(roots: Roots) -> Self {
        Self { roots, identity: None, deadline: DEADLINE, name: None, files: None }
    }

    #[must_use]
    pub fn with_identity(mut self, identity: ClientIdentity) -> Self {
        self.identity = Some(identity);
        self
    }

    /// Expects the server's certificate to be valid for this name or address, not for the address of the connection.
    #[must_use]
    pub fn with_name(mut self, name: &str) -> Self {
        self.name = ServerName::try_from(name.to_owned()).ok();
        self
    }

    /// Replaces [`DEADLINE`].
    #[must_use]
    pub fn with_deadline(mut self, deadline: Duration) -> Self {
        self.deadline = deadline;
        self
    }

    pub fn identity(&self) -> Option<&ClientIdentity> {
        self.identity.as_ref()
    }

    pub(super) fn without_identity(&self) -> Self {
        Self { identity: None, ..self.clone() }
    }

    /// Connects to a server whose certificate is valid for `address`. `alpn` may be empty. Also returns whether the
    /// server asked for our certificate.
    ///
    /// With TLS 1.3, a refusal of the client certificate only shows at the first read: see [`refusal`].
    pub async fn connect(&self, stream: BoxStream, address: IpAddr, alpn: &[&[u8]]) -> Result<(Tls, bool), TlsError> {
        if let Some(identity) = &self.identity {
            identity.check_valid_at(now())?;
        }
        let judge = Judge::new(self, true);
        match (self.open(&judge, stream, address, alpn).await, judge.seen()) {
            (Ok(tls), _) => Ok((tls, judge.asked())),
            // The handshake's own message does not name the problem.
            (Err(_), Some(Seen { cert, problems })) if !problems.is_empty() => Err(TlsError::Untrusted {
                subject: cert.map_or_else(|_| "unreadable".into(), |c| c.subject),
                why: problems.join("; "),
            }),
            (Err(e), _) => Err(e),
        }
    }

    async fn open(&self, judge: &Arc<Judge>, stream: BoxStream, to: IpAddr, alpn: &[&[u8]]) -> Result<Tls, TlsError> {
        let builder = ClientConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|e| TlsError::Handshake { why: e.to_string() })?;
        let builder = builder.dangerous().with_custom_certificate_verifier(judge.clone());
        let mut config = builder.with_client_cert_resolver(judge.clone());
        config.alpn_protocols = alpn.iter().map(|p| p.to_vec()).collect();
        let name = self.name.clone().unwrap_or_else(|| to.into());
        let connecting = TlsConnector::from(Arc::new(config)).connect(name, stream);
        match tokio::time::timeout(self.deadline, connecting).await {
            Ok(connected) => connected.map_err(|e| failure(&e, trs!("the TLS handshake"))),
            Err(_) => Err(self.late(trs!("the TLS handshake"))),
        }
    }

    fn late(&self, during: &'static str) -> TlsError {
        TlsError::Timeout { during, seconds: self.deadline.as_secs() }
    }
}

/// Current time of this machine, in seconds since the epoch.
pub(super) fn now() -> i64 {
    time::OffsetDateTime::now_utc().unix_timestamp()
}

/// The error and its sources, from the outermost to the innermost.
pub(super) fn error_chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&e| e.source())
}

/// Returns the TLS alert that ended a connection, if the error or one of its sources contains it.
pub fn refusal(error: &(dyn Error + 'static)) -> Option<TlsError> {
    error_chain(error).find_map(|e| match rustls_error(e) {
        Some(rustls::Error::AlertReceived(alert)) => Some(TlsError::Refused { alert: alert_words(*alert) }),
        _ => None,
    })
}

/// Finds the rustls error inside another one: an [`io::Error`] does not return its inner error from `source()`.
fn rustls_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    let inside = error.downcast_ref::<io::Error>().and_then(|e| e.get_ref());
    error.downcast_ref().or_else(|| inside.and_then(|e| e.downcast_ref()))
}

fn failure(error: &io::Error, during: &'static str) -> TlsError {
    match rustls_error(error) {
        Some(rustls::Error::AlertReceived(alert)) if ABOUT_CERTIFICATES.iter().any(|(a, _)| a == alert) => {
            TlsError::Refused { alert: alert_words(*alert) }
        }
        Some(rustls::Error::AlertReceived(alert)) => TlsError::Handshake { why: alert_words(*alert) },
        Some(rustls::Error::InvalidMessage(_)) => TlsError::Handshake { why: trs!("the answer is not TLS").into() },
        Some(other) => TlsError::Handshake { why: other.to_string() },
        None if closes(error) => TlsError::Closed { during },
        None => TlsError::Handshake { why: super::clean::line(&error.to_string()) },
    }
}

fn closes(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe)
}

/// Alerts with which a server refuses our certificate, and a description if the name of the alert is not enough.
const ABOUT_CERTIFICATES: [(Alert, &str); 10] = [
    (Alert::NoCertificate, ""),
    (Alert::BadCertificate, mark!("bad certificate (wrong CA, expired, or wrong address)")),
    (Alert::UnsupportedCertificate, mark!("unsupported certificate (its usages lack clientAuth)")),
    (Alert::CertificateRevoked, ""),
    (Alert::CertificateExpired, mark!("certificate expired")),
    (Alert::CertificateUnknown, ""),
    (Alert::UnknownCA, mark!("unknown CA")),
    (Alert::AccessDenied, ""),
    (Alert::DecryptError, ""),
    (Alert::CertificateRequired, mark!("certificate required (none was sent)")),
];

fn alert_words(alert: Alert) -> String {
    match ABOUT_CERTIFICATES.iter().find(|(a, words)| *a == alert && !words.is_empty()) {
        Some((_, words)) => crate::lang::words(words).into(),
        None => format!("{alert:?}"),
    }
}
