//! The operations of an upgrade.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{Effect, Runtime, SecretBytes};
use crate::remote::{etcd::Version, script::processes::Program};

/// The directory on each host with the binaries and packages of one version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stage {
    pub is_etcd: bool,
    pub version: Version,
}

impl Stage {
    pub const ROOT: &str = "/var/lib/banister/upgrade";

    pub fn of(program: Program, version: Version) -> Self {
        Self { is_etcd: program == Program::Etcd, version }
    }

    pub fn dir(self) -> PathBuf {
        Path::new(Self::ROOT).join(format!("{}v{}", if self.is_etcd { "etcd-" } else { "" }, self.version))
    }

    /// It has only binaries whose version has been verified.
    pub fn bin(self) -> PathBuf {
        self.dir().join("bin")
    }

    /// The directory for the files from the operator's machine.
    pub fn incoming(self) -> PathBuf {
        self.dir().join("incoming")
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpgradeLook {
    /// Prints the version and the binary of these processes.
    Versions { pids: Vec<u32> },
    /// Prints the versions of kubeadm that the host's repository has for these minor versions.
    Offered { minors: Vec<u16> },
    /// Prints the manifest that kubeadm would write, or else the names of its images. `config` has no secrets. Exits with status
    /// 44 if the host has no such kubeadm; unless `is_exact`, the installed one may stand in.
    Kubeadm { stage: Stage, is_exact: bool, manifest: Option<Program>, config: String },
    /// Runs a binary of the host or of an image, without a network. `arguments` has one on each line. Exits with status 44 if the
    /// runtime cannot do that.
    Trial { image: Option<(Runtime, String)>, program: PathBuf, arguments: SecretBytes },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UpgradeOp {
    /// Fills [`Stage::bin`] with these binaries, from the uploads or from the host's repository.
    Fetch { stage: Stage, programs: Vec<String> },
    /// Imports an archive, gives its image `stored` the name `image`, and deletes the archive.
    Import { runtime: Runtime, archive: PathBuf, stored: String, image: String },
    /// Replaces a binary and its `tools`, and keeps the old ones in the stage of their version. For kubelet, it installs the
    /// packages, if there are any.
    Install { stage: Stage, target: PathBuf, tools: Vec<String> },
    /// Lets the new kubeadm store a configuration file in its ConfigMaps, and deletes that file.
    UploadConfig { stage: Stage, config: PathBuf, with_kubelet: bool },
}

impl UpgradeLook {
    pub fn summary(&self) -> String {
        match self {
            Self::Versions { .. } => tr!("read the versions of the running components"),
            Self::Offered { .. } => tr!("list the versions in the package repository"),
            Self::Kubeadm { stage, .. } => tr!("ask kubeadm {version} for its defaults", version = stage.version),
            Self::Trial { program, .. } => tr!("test the flags with the new {name}", name = program.display()),
        }
    }
}

impl UpgradeOp {
    pub fn summary(&self) -> String {
        match self {
            Self::Fetch { stage, programs } => {
                tr!(
                    "save {programs} {version} in {dir}",
                    programs = programs.join(", "),
                    version = stage.version,
                    dir = stage.dir().display()
                )
            }
            Self::Import { image, .. } => tr!("import image {image}", image),
            Self::Install { stage, target, .. } => {
                tr!("install {path} {version}", path = target.display(), version = stage.version)
            }
            Self::UploadConfig { .. } => "kubeadm init phase upload-config".into(),
        }
    }

    pub(super) fn effect(&self) -> Effect {
        if let Self::Install { .. } = self { Effect::Installs } else { Effect::Adds }
    }
}

impl From<UpgradeOp> for super::Op {
    fn from(part: UpgradeOp) -> Self {
        super::Do::Upgrade { part: Box::new(part) }.into()
    }
}
