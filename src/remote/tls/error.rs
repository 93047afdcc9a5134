//! TLS errors, in words that say which side refused.

use std::{error::Error, io};

use rustls::AlertDescription as Alert;

use crate::{pki::PkiError, remote::clean};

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
    #[error("{}", tr!("{during} did not finish within {seconds} s; the server accepts connections but does not \
         respond: check its log and load", during, seconds))]
    Timeout { during: &'static str, seconds: u64 },
    #[error("{}", tr!("the response is larger than {limit}", limit = crate::lang::bytes(*limit as u64)))]
    TooLarge { limit: usize },
    /// The HTTP request or its answer is invalid.
    #[error("{}", tr!("HTTP: {why}", why))]
    Http { why: String },
}

/// The error and its sources, from the outermost to the innermost.
pub(in crate::remote) fn error_chain<'a>(
    error: &'a (dyn Error + 'static),
) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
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

pub(super) fn failure(error: &io::Error, during: &'static str) -> TlsError {
    match rustls_error(error) {
        Some(rustls::Error::AlertReceived(alert)) if ABOUT_CERTIFICATES.iter().any(|(a, _)| a == alert) => {
            TlsError::Refused { alert: alert_words(*alert) }
        }
        Some(rustls::Error::AlertReceived(alert)) => TlsError::Handshake { why: alert_words(*alert) },
        Some(rustls::Error::InvalidMessage(_)) => TlsError::Handshake { why: trs!("the response is not TLS").into() },
        Some(other) => TlsError::Handshake { why: other.to_string() },
        None if closes(error) => TlsError::Closed { during },
        None => TlsError::Handshake { why: clean::line(&error.to_string()) },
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
    (Alert::UnsupportedCertificate, mark!("unsupported certificate (its usages do not include clientAuth)")),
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
