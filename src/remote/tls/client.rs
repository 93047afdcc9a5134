//! The TLS client and its handshake.

use std::{net::IpAddr, path::PathBuf, sync::Arc, time::Duration};

use rustls::{ClientConfig, crypto::ring::default_provider, pki_types::ServerName};
use tokio_rustls::{TlsConnector, client::TlsStream};

use super::{
    ClientIdentity, Roots, TlsError,
    error::failure,
    verify::{Judge, Presented},
};
use crate::{
    cluster::{DnsNames, HostName},
    remote::{BoxStream, Reader, RemoteError},
};

/// Deadline for a handshake, and again for a request over it.
pub const DEADLINE: Duration = Duration::from_secs(5);

/// CA, certificate and key of a client on a host.
#[derive(Debug, Clone)]
pub(in crate::remote) struct ClientFiles {
    pub host: HostName,
    /// Description for an error.
    pub what: String,
    pub ca: PathBuf,
    pub cert: PathBuf,
    pub key: PathBuf,
}

impl ClientFiles {
    pub async fn read(self, remote: &Reader) -> Result<TlsClient, RemoteError> {
        let ca = remote.on(&self.host).need_bytes(&self.ca).await?;
        let cert = remote.on(&self.host).need_bytes(&self.cert).await?;
        let key = remote.on(&self.host).need_secret(&self.key).await?;
        let parse = || -> Result<_, TlsError> { Ok((Roots::from_pem(&ca)?, ClientIdentity::from_pem(&cert, &key)?)) };
        let host = self.host.clone();
        let what = self.what.clone();
        let (roots, identity) = parse().map_err(|e| RemoteError::Unexpected { host, what, why: e.to_string() })?;
        Ok(TlsClient { files: Some(self), ..TlsClient::new(roots).with_identity(identity) })
    }
}

/// A TLS client with its trusted CAs and its own certificate.
#[derive(Debug, Clone)]
pub struct TlsClient {
    pub(super) roots: Roots,
    pub(super) identity: Option<ClientIdentity>,
    pub(super) deadline: Duration,
    /// Name that the server's certificate must have instead of the address.
    name: Option<ServerName<'static>>,
    /// Names that a certificate can have in place of the address.
    pub(in crate::remote) names: DnsNames,
    /// Where the CA and the certificate can be read again, because they may be renewed.
    pub(in crate::remote) files: Option<ClientFiles>,
}

pub(super) type Tls = TlsStream<BoxStream>;

impl TlsClient {
    /// Creates a client without a certificate of its own.
    pub fn new(roots: Roots) -> Self {
        Self { roots, identity: None, deadline: DEADLINE, name: None, names: DnsNames::default(), files: None }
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

    /// Also accepts a certificate that is only valid for a name of the address.
    #[must_use]
    pub fn with_names(mut self, names: DnsNames) -> Self {
        self.names = names;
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

    pub(in crate::remote) fn without_identity(&self) -> Self {
        Self { identity: None, ..self.clone() }
    }

    /// Connects to a server whose certificate is valid for `address`. `alpn` may be empty. Also returns whether the
    /// server asked for our certificate.
    ///
    /// With TLS 1.3, a refusal of the client certificate only shows at the first read: see [`refusal`](super::refusal).
    pub async fn connect(&self, stream: BoxStream, address: IpAddr, alpn: &[&[u8]]) -> Result<(Tls, bool), TlsError> {
        if let Some(identity) = &self.identity {
            identity.check_valid_at(now())?;
        }
        let judge = Judge::new(self, true);
        match (self.open(&judge, stream, address, alpn).await, judge.seen()) {
            (Ok(tls), _) => Ok((tls, judge.asked())),
            // The handshake's own message does not name the problem.
            (Err(_), Some(Presented { cert, problems })) if !problems.is_empty() => Err(TlsError::Untrusted {
                subject: cert.map_or_else(|_| "unreadable".into(), |c| c.subject),
                why: problems.join("; "),
            }),
            (Err(e), _) => Err(e),
        }
    }

    pub(super) async fn open(
        &self,
        judge: &Arc<Judge>,
        stream: BoxStream,
        to: IpAddr,
        alpn: &[&[u8]],
    ) -> Result<Tls, TlsError> {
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

    pub(super) fn late(&self, during: &'static str) -> TlsError {
        TlsError::Timeout { during, seconds: self.deadline.as_secs() }
    }
}

/// Current time of this machine, in seconds since the epoch.
pub(in crate::remote) fn now() -> i64 {
    time::OffsetDateTime::now_utc().unix_timestamp()
}
