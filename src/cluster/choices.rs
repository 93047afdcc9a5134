//! How new masters are prepared.

use std::path::PathBuf;

/// Firewall and SELinux on new masters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum FirewallChoice {
    /// As the existing masters have them, also their rules.
    #[default]
    Match,
    /// Stop and disable the firewall, and set SELinux to permissive, also after a reboot.
    Disable,
    /// Keep both on, and open the ports of the control plane.
    OpenPorts,
    /// Change neither. If a port is blocked, the TLS test fails.
    Keep,
}

/// Source of the etcd binaries for new masters.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum BinarySource {
    /// Copied from the first existing master, so the version is the same.
    #[default]
    Existing,
    /// A release tarball on the operator's machine.
    Tarball {
        /// `~` is already expanded.
        path: PathBuf,
        /// Expected checksum in lower-case hex.
        sha256: String,
    },
}

/// Source of the container runtime, kubelet and kubectl for new masters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum PackageChoice {
    /// Keeps installed programs if their version is right. Otherwise copies them from an existing master if they belong
    /// to no package there, or else uses the package manager.
    #[default]
    Auto,
    /// The distribution's package manager, with exactly the versions of the existing masters.
    Repository,
    /// Binaries (and units) copied from an existing master.
    Copy,
    /// Install nothing: the right versions must already be there.
    Preinstalled,
}
