//! An upgrade as the operator has asked for it.

use std::{fmt, path::PathBuf, str::FromStr};

use crate::remote::etcd::Version;

/// A version of Kubernetes. Without a patch release, it means the newest one that the repository has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wanted {
    pub minor: u16,
    pub patch: Option<u16>,
}

impl FromStr for Wanted {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers: Result<Vec<u16>, _> = text.strip_prefix('v').unwrap_or(text).split('.').map(str::parse).collect();
        match numbers.as_deref() {
            Ok(&[1, minor @ ..1000]) => Ok(Self { minor, patch: None }),
            Ok(&[1, minor @ ..1000, patch]) => Ok(Self { minor, patch: Some(patch) }),
            _ => Err(tr!("expected a version of Kubernetes, such as 1.36.3 or 1.36")),
        }
    }
}

impl From<Version> for Wanted {
    fn from(version: Version) -> Self {
        Self { minor: version.1, patch: Some(version.2) }
    }
}

impl fmt::Display for Wanted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "1.{}", self.minor)?;
        self.patch.map_or(Ok(()), |patch| write!(f, ".{patch}"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Request {
    /// `None` means the version of an unfinished upgrade, or else the next minor version.
    pub version: Option<Wanted>,
    /// The versions that etcd gets in turn, in place of kubeadm's choice.
    pub etcd: Vec<Version>,
    /// A directory on this machine with packages, binaries and image archives.
    pub from: Option<PathBuf>,
    pub ignores_removed_apis: bool,
    pub keeps_coredns: bool,
    /// The backup that is restored after a return to an older minor version.
    pub snapshot: Option<PathBuf>,
    /// The private key for that backup.
    pub identity: Option<PathBuf>,
}
