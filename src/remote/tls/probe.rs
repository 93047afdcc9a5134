//! Tests a TLS handshake: checks the server's certificate, and whether the server accepts ours.

use std::{net::IpAddr, pin::Pin, task::Poll, time::Duration};

use tokio::io::{AsyncRead as _, ReadBuf};

use super::{
    TlsClient, TlsError,
    client::Tls,
    error::failure,
    verify::{Judge, Presented},
};
use crate::{pki::CertInfo, remote::BoxStream};

/// Time for a TLS 1.3 server to refuse the client certificate after the handshake.
const SETTLE: Duration = Duration::from_secs(1);

/// Reaction of the server to our certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientAuth {
    /// The server did not ask for a certificate.
    NotAsked,
    /// The server asked for a certificate and accepted ours.
    Accepted,
    /// The server asked for a certificate and refused, with this reason.
    Refused(String),
    /// The server asked for a certificate and sent nothing more. It probably accepted ours.
    Silent,
}

/// Result of a TLS test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Served {
    /// The server's certificate.
    pub cert: CertInfo,
    /// Problems of the server's certificate, each with its fix; empty if it is valid.
    pub problems: Vec<String>,
    pub client: ClientAuth,
    /// Why the handshake failed, if our certificate was not the reason.
    pub failed: Option<String>,
}

impl Served {
    /// Whether both sides accept each other.
    pub fn good(&self) -> bool {
        self.problems.is_empty() && self.failed.is_none() && !matches!(self.client, ClientAuth::Refused(_))
    }

    /// Describes all problems; empty if there are none.
    pub fn why_not(&self) -> String {
        let refused = match &self.client {
            ClientAuth::Refused(alert) => Some(tr!("the server refused this client certificate: {alert}", alert)),
            _ => None,
        };
        let problems = self.problems.iter().cloned();
        problems.chain(refused).chain(self.failed.clone()).collect::<Vec<_>>().join("; ")
    }
}

impl TlsClient {
    /// Completes a handshake and returns the server's certificate, even if it is not valid. Shows the client's
    /// certificate if the server asks for one; sends nothing else.
    ///
    /// Fails if the server sent no readable certificate.
    pub async fn probe(&self, stream: BoxStream, address: IpAddr) -> Result<Served, TlsError> {
        let judge = Judge::new(self, false);
        let tls = self.open(&judge, stream, address, &[]).await;
        let asked = judge.asked();
        let Some(Presented { cert, problems }) = judge.seen() else {
            let nothing = TlsError::Handshake { why: trs!("the server sent no certificate").into() };
            return Err(tls.err().unwrap_or(nothing));
        };
        let cert = cert.map_err(|e| TlsError::Handshake { why: tr!("server certificate: {e}", e) })?;
        let (client, failed) = match tls {
            Ok(mut tls) if asked => (settled(&mut tls).await, None),
            Ok(_) => (ClientAuth::NotAsked, None),
            Err(TlsError::Refused { alert }) => (ClientAuth::Refused(alert), None),
            // A server that asks for a certificate and then closes the connection has most likely refused ours.
            Err(TlsError::Closed { .. }) if asked => (closed(), None),
            Err(other) => (if asked { ClientAuth::Silent } else { ClientAuth::NotAsked }, Some(other.to_string())),
        };
        Ok(Served { cert, problems, client, failed })
    }
}

fn closed() -> ClientAuth {
    ClientAuth::Refused(trs!("it closed the connection").into())
}

/// Waits for the server's reaction to our certificate. With TLS 1.3, the server checks it after our handshake has
/// ended: a session ticket or data means that it accepted, and an alert or a closed connection that it refused.
pub(super) async fn settled(tls: &mut Tls) -> ClientAuth {
    if tls.get_ref().1.protocol_version() != Some(rustls::ProtocolVersion::TLSv1_3) {
        return ClientAuth::Accepted;
    }
    let mut byte = [0; 1];
    let settled = std::future::poll_fn(|cx| {
        let mut buf = ReadBuf::new(&mut byte);
        match Pin::new(&mut *tls).poll_read(cx, &mut buf) {
            Poll::Ready(read) => Poll::Ready(Some(read.map(|()| buf.filled().len()))),
            Poll::Pending if tls.get_ref().1.tls13_tickets_received() > 0 => Poll::Ready(None),
            Poll::Pending => Poll::Pending,
        }
    });
    match tokio::time::timeout(SETTLE, settled).await {
        Ok(Some(Ok(1..)) | None) => ClientAuth::Accepted,
        Ok(Some(Ok(0))) => closed(),
        Ok(Some(Err(e))) => match failure(&e, trs!("the TLS handshake")) {
            TlsError::Refused { alert } => ClientAuth::Refused(alert),
            TlsError::Closed { .. } => closed(),
            other => ClientAuth::Refused(other.to_string()),
        },
        Err(_) => ClientAuth::Silent,
    }
}
