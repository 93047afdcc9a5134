//! What a new master must have before it joins, because it cannot be copied.

use std::{net::IpAddr, path::PathBuf};

/// Something that the operator must bring to a new master.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Need {
    pub path: PathBuf,
    /// Names of the programs that use it.
    pub readers: String,
    pub why: Why,
}

impl Need {
    pub(super) fn new(path: impl Into<PathBuf>, readers: impl Into<String>, why: Why) -> Self {
        Self { path: path.into(), readers: readers.into(), why }
    }
}

/// Why something cannot be copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Why {
    /// No static pod serves this socket.
    Socket,
    /// A program, a device or a file of the system.
    OfHost,
    /// Each master has its own certificate or key.
    Credentials,
    TooLarge,
    Interface(String),
    /// The file has a further address of its master, and the new one has none in that network.
    Address(IpAddr),
    /// Each kubelet has its own value for this flag.
    OwnFlag(&'static str),
    /// The reason why the file cannot be converted.
    NotConverted(String),
}
