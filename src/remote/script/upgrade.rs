//! The scripts of an upgrade, their short forms, and the typed reads of [`UpgradeLook`].

use std::{collections::BTreeMap, path::PathBuf};

use super::{
    kubeadm::manifest_phase,
    probation::{self, TestResult},
    script,
    shell::{q, qp},
};
use crate::remote::{
    HostReader, Look, RemoteError, clean,
    etcd::Version,
    op::{Runtime, UpgradeLook, UpgradeOp},
};

/// The version and the path of a running binary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Binary {
    pub version: Version,
    pub path: PathBuf,
}

#[derive(Debug, Clone, Default)]
pub struct Binaries {
    /// By the IDs of their processes.
    pub running: BTreeMap<u32, Binary>,
    /// Whether the host's packages are RPMs rather than Debian packages.
    pub has_rpms: bool,
}

impl HostReader<'_> {
    async fn ask(self, look: UpgradeLook) -> Result<Option<String>, RemoteError> {
        Ok(self.find(&Look::Upgrade(Box::new(look))).await?.map(|out| out.text().into_owned()))
    }

    pub async fn binaries(self, pids: Vec<u32>) -> Result<Binaries, RemoteError> {
        let text = self.ask(UpgradeLook::Versions { pids }).await?.unwrap_or_default();
        let read = |line: &str| {
            let mut words = line.strip_prefix("process=")?.splitn(3, ' ');
            let (pid, version) = (words.next()?.parse().ok()?, Version::parse(words.next()?)?);
            Some((pid, Binary { version, path: clean::line(words.next()?).into() }))
        };
        Ok(Binaries {
            running: text.lines().filter_map(read).collect(),
            has_rpms: text.lines().any(|line| line == "format=rpm"),
        })
    }

    pub async fn offered_versions(self, minors: Vec<u16>) -> Result<Vec<Version>, RemoteError> {
        Ok(self
            .ask(UpgradeLook::Offered { minors })
            .await?
            .unwrap_or_default()
            .lines()
            .filter_map(Version::parse)
            .collect())
    }

    /// `look` is [`UpgradeLook::Kubeadm`].
    pub async fn ask_kubeadm(self, look: UpgradeLook) -> Result<Option<String>, RemoteError> {
        self.ask(look).await
    }

    /// `look` is [`UpgradeLook::Trial`].
    pub async fn try_binary(self, look: UpgradeLook) -> Result<Option<TestResult>, RemoteError> {
        Ok(self.ask(look).await?.map(|text| probation::parse(&text)))
    }
}

impl UpgradeLook {
    pub fn script(&self) -> String {
        match self {
            Self::Versions { pids } => script!("lib/release.sh", "versions.sh").args(pids),
            Self::Offered { minors } => {
                script!("exit-on-signal.sh", "lib/release.sh", "lib/repository.sh", "offered-versions.sh").args(minors)
            }
            Self::Kubeadm { stage, is_exact, manifest, config } => script!("lib/release.sh", "ask-kubeadm.sh")
                .path("stage", &stage.dir())
                .word("version", stage.version)
                .word("is_exact", is_exact)
                .word("config", config)
                .args(manifest.iter().flat_map(|program| manifest_phase(*program))),
            Self::Trial { image, program, .. } => script!("exit-on-signal.sh", "try-binary.sh")
                .path("program", program)
                .optional("image", image.as_ref().map(|(_, image)| image))
                .optional("endpoint", image.as_ref().map(|(runtime, _)| runtime.socket()))
                .optional("unit", image.as_ref().and_then(|(runtime, _)| runtime.unit())),
        }
        .render()
    }

    pub fn short(&self) -> String {
        match self {
            Self::Versions { .. } => "/proc/PID/exe --version".into(),
            Self::Offered { .. } => "apt-cache madison kubeadm".into(),
            Self::Kubeadm { stage, .. } => format!("{} config images list", qp(&stage.bin().join("kubeadm"))),
            Self::Trial { program, .. } => format!("{} --version", qp(program)),
        }
    }
}

impl UpgradeOp {
    pub fn script(&self) -> String {
        match self {
            Self::Fetch { stage, programs } => script!("lib/release.sh", "lib/repository.sh", "fetch-release.sh")
                .path("stage", &stage.dir())
                .word("version", stage.version)
                .args(programs)
                .render(),
            Self::Import { runtime, archive, stored, image } => script!("import-image.sh")
                .word("endpoint", runtime.socket())
                .optional("unit", runtime.unit())
                .path("archive", archive)
                .word("stored", stored)
                .word("image", image)
                .render(),
            Self::Install { stage, target, tools } => {
                script!("lib/release.sh", "lib/package-lock.sh", "install-release.sh")
                    .path("stage", &stage.dir())
                    .word("version", stage.version)
                    .path("target", target)
                    .words("tools", tools)
                    .render()
            }
            Self::UploadConfig { config, .. } => format!("{} >&2 && rm -- {}", self.short(), qp(config)),
        }
    }

    pub fn short(&self) -> String {
        match self {
            Self::Fetch { .. } => format!("# {}", self.summary()),
            Self::Import { runtime: Runtime::Dockershim, archive, .. } => {
                format!("docker load --input {}", qp(archive))
            }
            Self::Import { archive, .. } => format!("ctr -n k8s.io images import {}", qp(archive)),
            Self::Install { stage, target, .. } => {
                let name = target.file_name().unwrap_or_default();
                let copy = format!("install {} {}", qp(&stage.bin().join(name)), qp(target));
                if name == "kubelet" {
                    tr!(
                        "{copy}  # or the packages in {dir}, if there are any",
                        copy,
                        dir = q(&stage.dir().join("packages").to_string_lossy())
                    )
                } else {
                    copy
                }
            }
            Self::UploadConfig { stage, config, with_kubelet } => format!(
                "{} init phase upload-config {} --config {}",
                qp(&stage.bin().join("kubeadm")),
                if *with_kubelet { "all" } else { "kubeadm" },
                qp(config)
            ),
        }
    }
}
