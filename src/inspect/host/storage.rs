//! Finds the directories in which etcd stores its data at its next start, whatever the cluster file says.

use std::path::{Path, PathBuf};

use super::{Component, ContainerPath, Mounts, Runs, StaticPod, etcd::next_flags, mounts::named_file};
use crate::{
    cluster::{EtcdLayout, HostName, is_shared_dir},
    formats::flags::Flags,
    remote::{
        Reader, RemoteError,
        script::{container::parked, processes::Program},
    },
};

/// A difference between the directories that etcd uses and those in the layout of its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WrongStorage {
    /// etcd's data is in this directory of the host.
    Data(PathBuf),
    /// etcd's write-ahead log is in this directory of the host.
    Wal(PathBuf),
    /// etcd writes to this directory of its container, which is not mounted from the host.
    NotMounted(ContainerPath),
}

impl WrongStorage {
    /// Compares a layout with etcd's flags. `config` is the text of the manifest, if etcd is a static pod.
    pub(in crate::inspect) fn find(layout: &EtcdLayout, flags: &Flags, config: Option<&str>) -> Option<Self> {
        let mounts = if layout.is_pod() { Some(StaticPod::parse(config?).ok()?.mounts) } else { None };
        let dir = |flag: &str| directory(flags.get(flag)?, mounts.as_ref());
        let wal = layout.wal.clone().unwrap_or_else(|| layout.data.join("member/wal"));
        match (dir("data-dir"), dir("wal-dir")) {
            (Some(Err(inside)), _) | (_, Some(Err(inside))) => Some(Self::NotMounted(inside)),
            (Some(Ok(used)), _) if used != layout.data => Some(Self::Data(used)),
            (_, Some(Ok(used))) if used != wal => Some(Self::Wal(used)),
            _ => None,
        }
    }

    /// Reads etcd's current settings from the host, even if its manifest is parked.
    pub async fn read(remote: &Reader, host: &HostName, layout: &EtcdLayout) -> Result<Option<Self>, RemoteError> {
        let mut config = remote.on(host).lossy_text(&layout.config).await?;
        if config.is_none() && layout.is_pod() {
            config = remote.on(host).lossy_text(&parked(&layout.config)).await?;
        }
        let mut flags = next_flags(remote, host, layout, config.as_deref()).await?.unwrap_or_default();
        if !layout.is_pod() && flags.get("data-dir").is_none_or(|dir| dir.contains('$')) {
            // A script computes the flags, or etcd uses its default. Only the process can tell.
            let mut running = remote.on(host).processes(&[Program::Etcd]).await?.into_iter().map(Component::from);
            if let Some(etcd) = running.find(|etcd| etcd.runs == Runs::Unit(layout.unit.clone())) {
                let data = etcd.data_dir();
                flags.extend(data.map(|dir| ("data-dir".to_owned(), dir.display().to_string())));
            }
        }
        Ok(Self::find(layout, &flags, config.as_deref()))
    }

    pub fn what(&self, layout: &EtcdLayout) -> String {
        match self {
            Self::Data(used) => tr!(
                "etcd's data directory is {used}, but banister would use {other}",
                used = used.display(),
                other = layout.data.display()
            ),
            Self::Wal(used) => {
                tr!("etcd's write-ahead log is in {used}, which banister would not replace", used = used.display())
            }
            Self::NotMounted(path) => tr!(
                "etcd writes to {path} in its container, which is not mounted from the host",
                path = path.inside().display()
            ),
        }
    }

    pub fn fix(&self, layout: &EtcdLayout) -> String {
        let file = layout.config.display();
        match self {
            Self::Data(used) | Self::Wal(used) if is_shared_dir(used) => tr!(
                "Stop etcd, move its files from {used} to a dedicated directory, and set that directory in {file}.",
                used = used.display(),
                file
            ),
            Self::Data(used) => tr!(
                "Check that etcd's data is in {used}. Then set `layout.etcd.data` in the cluster file to this directory. If the masters use different directories, remove that key.",
                used = used.display()
            ),
            Self::Wal(_) => tr!(
                "The running etcd uses a different `--wal-dir` than {file}. Correct that file, or stop etcd on this host.",
                file = layout.flags_file().display()
            ),
            Self::NotMounted(_) => tr!(
                "Run `banister backup` first, because this data is lost when the container restarts. Then mount a hostPath volume at that path in {file}.",
                file
            ),
        }
    }
}

/// The directory on the host that a flag names, or else its path in the container. `None` if the value cannot be resolved.
fn directory(value: &str, mounts: Option<&Mounts>) -> Option<Result<PathBuf, ContainerPath>> {
    if value.contains('$') || !Path::new(value).is_absolute() {
        return None;
    }
    Some(named_file(value, mounts).ok_or(ContainerPath::new(value)?))
}
