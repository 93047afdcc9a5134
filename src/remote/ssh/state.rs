//! States of a connection, for display.

use std::time::Duration;

use crate::remote::RemoteError;

/// Details of a successful login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Connected {
    pub user: String,
    /// Login method that worked, such as `key /home/ann/.ssh/id_ed25519`.
    pub method: String,
    /// Bastion that the connection goes through.
    pub via: Option<String>,
    /// Duration of the login, including the time for the user's answers.
    pub took: Duration,
}

/// State of a connection, for display. Bastions report theirs under their own names; the extra sessions of bulk streams
/// report nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConnectState {
    Connecting,
    /// The user is asked about an unknown host key.
    HostKey {
        /// `SHA256:…`.
        fingerprint: String,
    },
    /// Logged in, with root access.
    Up(Connected),
    /// Not usable now; the next operation tries again.
    Failed(RemoteError),
}
