//! The typed reads that test whether a node does its job, or explain why it does not.

use std::path::PathBuf;

use super::{
    HostReader, Look, Program, RemoteError,
    op::{RollbackTimer, TestStart},
    script::{disk_usage, probation, traffic},
};

type Result<T> = std::result::Result<T, RemoteError>;

impl HostReader<'_> {
    pub async fn pod_traffic(self, goals: Vec<traffic::Goal>) -> Result<traffic::Traffic> {
        Ok(traffic::parse(&self.ok(&Look::PodTraffic { goals }).await?.text()))
    }

    pub async fn drops(self) -> Result<traffic::Drops> {
        Ok(traffic::parse_drops(&self.ok(&Look::Drops).await?.text()))
    }

    /// See [`Look::DiskUsage`]; `None` if none of the directories exists.
    pub async fn disk_usage(self, dirs: Vec<PathBuf>) -> Result<Option<disk_usage::DiskUsage>> {
        Ok(disk_usage::parse(&self.ok(&Look::DiskUsage { dirs }).await?.text()))
    }

    /// `None` if the process has ended.
    pub async fn test_start(self, test: TestStart) -> Result<Option<probation::TestResult>> {
        Ok(self.find(&Look::TestStart(Box::new(test))).await?.map(|out| probation::parse(&out.text())))
    }

    /// The files that a running [`RollbackTimer`] is going to restore.
    pub async fn unconfirmed_files(self) -> Result<Vec<PathBuf>> {
        let list = self.lossy_text(RollbackTimer::PENDING.as_ref()).await?.unwrap_or_default();
        Ok(list.lines().map(PathBuf::from).collect())
    }

    /// See [`Look::KubeadmManifest`]; `None` if kubeadm cannot generate it.
    pub async fn kubeadm_manifest(self, program: Program, config: String) -> Result<Option<String>> {
        Ok(self.find(&Look::KubeadmManifest { program, config }).await?.map(|out| out.text().to_string()))
    }

    /// See [`Look::KubeadmAddon`]; `None` if kubeadm is not installed.
    pub async fn kubeadm_addon(self, name: &'static str, config: String) -> Result<Option<String>> {
        Ok(self.find(&Look::KubeadmAddon { name, config }).await?.map(|out| out.text().to_string()))
    }
}
