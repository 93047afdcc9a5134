//! An operation of any kind.

use std::time::Duration;

use super::{Do, Look, Put, SecretBytes};

/// Any operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Op {
    Look(Look),
    Do(Do),
    Put(Put),
}

impl From<Look> for Op {
    fn from(op: Look) -> Self {
        Self::Look(op)
    }
}

impl From<Do> for Op {
    fn from(op: Do) -> Self {
        Self::Do(op)
    }
}

impl From<Put> for Op {
    fn from(op: Put) -> Self {
        Self::Put(op)
    }
}

impl Op {
    /// Time after which banister stops waiting. For an operation that receives a stream, it starts after the last byte.
    pub fn deadline(&self) -> Duration {
        Duration::from_secs(match self {
            Self::Look(op) => op.deadline(),
            Self::Do(op) => op.deadline(),
            Self::Put(op) => op.deadline(),
        })
    }

    /// Maximum output to keep in memory, in bytes. More is an error, so that output is never cut silently. A listing
    /// needs about 500 bytes per file.
    pub fn most_output(&self) -> usize {
        match self {
            Self::Look(Look::ListEntries { .. }) => 128 << 20,
            Self::Look(Look::Components { .. }) => 4 << 20,
            _ => 32 << 20,
        }
    }

    /// One line for the log; never includes file content.
    pub fn summary(&self) -> String {
        match self {
            Self::Look(op) => op.summary(),
            Self::Do(op) => op.summary(),
            Self::Put(op) => op.summary(),
        }
    }

    /// The content that the script reads from standard input; may be secret.
    pub fn stdin(&self) -> Option<SecretBytes> {
        match self {
            Self::Put(op) => op.stdin(),
            Self::Look(Look::TestStart(test)) => {
                let lines = test.files.iter().map(|file| data_encoding::BASE64.encode(file.expose()) + "\n");
                Some(SecretBytes::new(lines.collect::<String>().into_bytes()))
            }
            Self::Look(Look::Upgrade(look)) => match &**look {
                super::UpgradeLook::Trial { arguments, .. } => Some(arguments.clone()),
                _ => None,
            },
            Self::Look(_) | Self::Do(_) => None,
        }
    }
}
