//! Errors of Kubernetes API calls: the API's own message and a fix.

use serde::Deserialize;

use super::Route;
use crate::remote::{RemoteError, clean, tls::TlsError};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KubeError {
    /// The host could not be reached, or could not connect to the port.
    #[error(transparent)]
    Remote(#[from] RemoteError),
    /// No TLS connection, or no answer over it. `unknown` says whether the change may have happened anyway.
    #[error("{}", tr!("the API on {at}: {what}: {error}", at, what, error))]
    Tls { at: String, what: String, error: Box<TlsError>, unknown: bool },
    /// The apiserver answered with an error status. Its message is cleaned.
    #[error("{}", tr!("the API on {at} responded to {what} with {status}: {message}; {fix}", at, what, status, message, fix))]
    Refused { at: String, what: String, status: u16, message: String, fix: &'static str },
    /// The answer cannot be parsed. The reason never contains its text, which may be secret.
    #[error("{}", tr!("the API on {at}: cannot parse the response to {what} ({why}); compare it with the output of \
         `kubectl get --raw`", at, what, why))]
    Answer { at: String, what: String, why: String },
    /// The kubeconfig cannot be used. `place` is its host and path.
    #[error("{place}: {why}")]
    Config { place: String, why: String },
}

/// Error answer of the API (`meta/v1 Status`).
#[derive(Deserialize)]
struct Status {
    #[serde(default)]
    message: String,
}

/// Maximum length of a message in characters; a field error may contain a whole object.
const LONGEST: usize = 400;

impl KubeError {
    pub(super) fn refused(route: &Route, what: &str, status: u16, body: &[u8]) -> Self {
        let said = match serde_json::from_slice::<Status>(body) {
            Ok(status) if !status.message.is_empty() => status.message,
            _ => String::from_utf8_lossy(body).into_owned(),
        };
        let cleaned = clean::tail(&clean::text(&said), 6);
        let message = match cleaned.chars().take(LONGEST).collect::<String>() {
            m if m.is_empty() => trs!("no error message").into(),
            m => m,
        };
        Self::Refused { at: route.via.to_string(), what: clean::line(what), status, message, fix: fix(status) }
    }

    /// Whether the change may have happened although no answer came.
    pub fn outcome_unknown(&self) -> bool {
        match self {
            Self::Tls { unknown, .. } => *unknown,
            Self::Remote(e) => e.outcome_unknown(),
            _ => false,
        }
    }

    /// Whether the object was changed between our read and our write.
    pub fn is_conflict(&self) -> bool {
        matches!(self, Self::Refused { status: 409, .. })
    }
}

fn fix(status: u16) -> &'static str {
    match status {
        401 => trs!("the apiserver rejects this credential: compare CA and service account keys of all masters"),
        403 => trs!("use the kubeconfig of a cluster administrator"),
        404 => trs!("check the name in the cluster file"),
        409 => trs!("another client changed it at the same time: run again"),
        400 | 415 | 422 => trs!("use kubectl to compare the object with those of the existing masters"),
        _ => trs!("check the apiserver's log and etcd, then run again"),
    }
}
