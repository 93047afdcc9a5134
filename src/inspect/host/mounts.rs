//! Paths inside a container, and the mounts that translate them to paths on the host.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Component, Path, PathBuf},
};

use serde_json::Value;

use crate::remote::clean;

/// An absolute path as a container sees it. The same path on the host can be a different file, so host operations do not
/// accept this type: translate it with [`Mounts::on_host`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContainerPath(PathBuf);

impl ContainerPath {
    /// Resolves `.` and `..`. Returns `None` for a relative path.
    pub fn new(path: impl AsRef<Path>) -> Option<Self> {
        let mut resolved = PathBuf::new();
        for part in path.as_ref().components() {
            if part == Component::ParentDir {
                resolved.pop();
            } else {
                resolved.push(part);
            }
        }
        resolved.is_absolute().then_some(Self(resolved))
    }

    /// The path inside the container, for messages and for comparisons with a manifest.
    pub fn inside(&self) -> &Path {
        &self.0
    }
}

/// The files and directories of the host that a container mounts.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Mounts(BTreeMap<ContainerPath, PathBuf>);

/// Collects pairs of a path in the container and its path on the host.
impl FromIterator<(PathBuf, PathBuf)> for Mounts {
    fn from_iter<T: IntoIterator<Item = (PathBuf, PathBuf)>>(pairs: T) -> Self {
        Self(pairs.into_iter().filter_map(|(inside, on_host)| Some((ContainerPath::new(inside)?, on_host))).collect())
    }
}

impl Mounts {
    /// Reads the `hostPath` mounts of one container in a manifest.
    pub(super) fn of_container(manifest: &Value, container: &Value) -> Self {
        let path = |value: &Value| value.as_str().map(|text| PathBuf::from(clean::line(text)));
        let read = |mount: &Value| {
            let volume = manifest["spec"]["volumes"].as_array()?.iter().find(|one| one["name"] == mount["name"])?;
            let on_host = path(&volume["hostPath"]["path"])?.join(path(&mount["subPath"]).unwrap_or_default());
            Some((path(&mount["mountPath"])?, on_host.components().collect()))
        };
        container["volumeMounts"].as_array().into_iter().flatten().filter_map(read).collect()
    }

    /// The path of the same file on the host, or `None` if it exists only in the container.
    pub fn on_host(&self, path: &ContainerPath) -> Option<PathBuf> {
        // The longest mount path wins. They are sorted, so a directory comes before its subdirectories.
        self.0.iter().rev().find_map(|(inside, on_host)| {
            Some(on_host.join(path.0.strip_prefix(&inside.0).ok()?).components().collect())
        })
    }

    /// The mounted paths on the host.
    pub fn sources(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.values()
    }

    /// The mount points that only one of the two has, or that have different sources.
    pub fn differing<'a>(&'a self, other: &'a Self) -> BTreeSet<&'a ContainerPath> {
        self.0.keys().chain(other.0.keys()).filter(|path| self.0.get(path) != other.0.get(path)).collect()
    }
}

/// The path on the host of the file that a setting names. `mounts` is `None` for a process outside of a container. In a list
/// of files, the last one counts.
pub(super) fn named_file(value: &str, mounts: Option<&Mounts>) -> Option<PathBuf> {
    let path = Path::new(value.rsplit(',').next()?);
    match mounts {
        Some(mounts) => mounts.on_host(&ContainerPath::new(path)?),
        None => path.is_absolute().then(|| path.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_container_path_reaches_the_host_only_through_a_mount() {
        let manifest = json!({ "spec": { "volumes": [{ "name": "disk", "hostPath": { "path": "/mnt/disk/" } }] } });
        let container = json!({ "volumeMounts": [
            { "name": "disk", "mountPath": "/data" },
            { "name": "disk", "mountPath": "/data/wal/", "subPath": "log" },
        ] });
        let mounts = Mounts::of_container(&manifest, &container);
        for (inside, on_host) in [
            ("/data", Some("/mnt/disk")),
            ("/data/wal/0.wal", Some("/mnt/disk/log/0.wal")),
            ("/data/wal/../db", Some("/mnt/disk/db")),
            ("/data/../etc/ca.crt", None),
            ("/data-new", None),
            ("data", None),
        ] {
            assert_eq!(named_file(inside, Some(&mounts)), on_host.map(PathBuf::from), "{inside}");
        }
    }
}
