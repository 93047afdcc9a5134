//! The directory of `--from`: packages, binaries and image archives on the operator's machine.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use serde_json::Value;

use crate::{
    pki::hex,
    remote::{etcd::Version, kube::list, script::node_setup::is_image},
};

/// The unpacked server archive of Kubernetes has its binaries three levels down.
const DEEPEST: usize = 5;
const MOST_ENTRIES: usize = 10_000;

#[derive(Debug, Clone)]
pub struct LocalFile {
    pub path: PathBuf,
    pub size: u64,
    sha256: Arc<OnceLock<String>>,
}

impl LocalFile {
    pub fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// It reads the file only once.
    pub fn sha256(&self) -> io::Result<String> {
        if let Some(known) = self.sha256.get() {
            return Ok(known.clone());
        }
        let (mut file, mut piece) = (File::open(&self.path)?, vec![0; 1 << 20]);
        let mut digest = ring::digest::Context::new(&ring::digest::SHA256);
        while let count @ 1.. = file.read(&mut piece)? {
            digest.update(&piece[..count]);
        }
        Ok(self.sha256.get_or_init(|| hex(digest.finish().as_ref())).clone())
    }

    /// The names of the images in an archive of `docker save` or `ctr images export`.
    fn images(&self) -> io::Result<Vec<String>> {
        for entry in tar::Archive::new(File::open(&self.path)?).entries_with_seek()? {
            let entry = entry?;
            if entry.path()?.ends_with("manifest.json") {
                let manifest: Value = serde_json::from_reader(entry.take(1 << 20))?;
                let names = list(&manifest).flat_map(|image| list(&image["RepoTags"])).filter_map(Value::as_str);
                return Ok(names.filter(|name| is_image(name)).map(str::to_owned).collect());
            }
        }
        Ok(Vec::new())
    }
}

#[derive(Debug, Clone, Default)]
pub struct LocalFiles {
    files: Vec<LocalFile>,
    /// Each image with its archive.
    images: Vec<(String, LocalFile)>,
}

/// An image without its registry and architecture, which differ between a release's archives and a cluster.
fn plain(image: &str) -> String {
    image.rsplit('/').next().unwrap_or(image).replace("-amd64:", ":").replace("-arm64:", ":")
}

impl LocalFiles {
    /// The error names the file.
    pub fn read(root: &Path) -> Result<Self, String> {
        let mut all = Self::default();
        let mut waiting = vec![(root.to_owned(), 0)];
        let mut count = 0;
        while let Some((path, depth)) = waiting.pop() {
            let failed = |error: io::Error| format!("{}: {error}", path.display());
            count += 1;
            if count > MOST_ENTRIES {
                return Err(tr!(
                    "{dir} has more than {count} entries; use a directory with only this release",
                    dir = root.display(),
                    count = MOST_ENTRIES
                ));
            }
            let about = path.metadata().map_err(failed)?;
            if depth == 0 || (about.is_dir() && depth < DEEPEST) {
                for entry in path.read_dir().map_err(failed)?.take(MOST_ENTRIES) {
                    waiting.push((entry.map_err(failed)?.path(), depth + 1));
                }
            } else if about.is_file() {
                let file = LocalFile { path: path.clone(), size: about.len(), sha256: Arc::default() };
                if path.extension().is_some_and(|extension| extension == "tar") {
                    let no_archive = |error: io::Error| {
                        tr!("{path} is not an uncompressed tar archive: {error}", path = path.display(), error)
                    };
                    all.images
                        .extend(file.images().map_err(no_archive)?.into_iter().map(|image| (image, file.clone())));
                }
                all.files.push(file);
            }
        }
        all.files.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(all)
    }

    /// Of several binaries with this name, it is the one with the version in its path.
    pub fn binary(&self, name: &str, version: Version) -> Option<&LocalFile> {
        let named: Vec<_> = self.files.iter().filter(|file| file.name() == name).collect();
        let has_version = |file: &&&LocalFile| mentions(&file.path.to_string_lossy(), version);
        named.iter().find(has_version).or(named.first().filter(|_| named.len() == 1)).copied()
    }

    /// The packages of kubeadm, kubelet and kubectl in this version, and all other packages beside them, as their dependencies.
    pub fn packages(&self, version: Version, are_rpms: bool) -> Vec<&LocalFile> {
        let extension = if are_rpms { "rpm" } else { "deb" };
        let all = || self.files.iter().filter(|file| file.path.extension().is_some_and(|own| own == extension));
        let is_own =
            |file: &LocalFile| ["kubeadm", "kubelet", "kubectl"].iter().any(|name| file.name().starts_with(name));
        let Some(first) = all().find(|file| is_own(file) && mentions(&file.name(), version)) else { return Vec::new() };
        all()
            .filter(|file| {
                file.path.parent() == first.path.parent() && (!is_own(file) || mentions(&file.name(), version))
            })
            .collect()
    }

    /// The name under which an archive has this image.
    pub fn image(&self, image: &str) -> Option<&(String, LocalFile)> {
        self.images.iter().find(|(name, _)| plain(name) == plain(image))
    }
}

fn mentions(text: &str, version: Version) -> bool {
    text.split(|c: char| !c.is_ascii_digit() && c != '.').any(|word| word.trim_matches('.') == version.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_found_by_their_version() {
        let dir = tempfile::tempdir().unwrap();
        for path in [
            "etcd-v3.5.3/etcd",
            "etcd-v3.5.32/etcd",
            "bin/kubelet",
            "a/kubelet_1.34.3-1.deb",
            "a/kubelet_1.34.30-1.deb",
            "a/cri-tools_1.deb",
        ] {
            let path = dir.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        }
        let files = LocalFiles::read(dir.path()).unwrap();
        assert!(files.binary("etcd", Version(3, 5, 3)).unwrap().path.ends_with("etcd-v3.5.3/etcd"));
        assert!(
            files.binary("etcd", Version(3, 6, 0)).is_none() && files.binary("kubelet", Version(1, 2, 3)).is_some()
        );
        let names: Vec<_> = files.packages(Version(1, 34, 3), false).into_iter().map(LocalFile::name).collect();
        assert_eq!(names, ["cri-tools_1.deb", "kubelet_1.34.3-1.deb"]);
        assert!(files.packages(Version(1, 34, 3), true).is_empty());
        assert!(LocalFiles::read(&dir.path().join("none")).unwrap_err().contains("none"));
    }
}
