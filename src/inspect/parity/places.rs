//! Tells from its path what a file is to a master: a setting that all share, or something of the host.

use std::{
    ffi::OsStr,
    path::{Component, Path, PathBuf},
};

use crate::{
    cluster::{Installed, Layout},
    inspect::kubeadm::{TRUST_STORES, is_for_etcd, is_of_kubeadm},
};

/// Files and directories of the system, its packages and its daemons.
const OF_HOST: [&str; 35] = [
    "/bin",
    "/boot",
    "/dev",
    "/etc/cni",
    "/etc/group",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/localtime",
    "/etc/machine-id",
    "/etc/nsswitch.conf",
    "/etc/os-release",
    "/etc/passwd",
    "/etc/resolv.conf",
    "/etc/shadow",
    "/etc/ssh",
    "/etc/timezone",
    "/lib",
    "/lib64",
    "/opt/cni",
    "/proc",
    "/root/.ssh",
    "/sbin",
    "/sys",
    "/usr/bin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/local/bin",
    "/usr/local/sbin",
    "/usr/sbin",
    "/usr/share/zoneinfo",
    "/var/lib/containerd",
    "/var/lib/containers",
    "/var/lib/docker",
    "/var/lib/kubelet/pki",
];

/// Directories whose content programs write.
const WRITTEN: [&str; 7] = ["/run", "/var/run", "/tmp", "/var/tmp", "/var/log", "/var/cache", "/var/backups"];

/// Directories with files for many purposes. A pod that mounts one does not read all of it.
const WIDE: [&str; 12] = [
    "/",
    "/etc",
    "/etc/systemd",
    "/home",
    "/opt",
    "/root",
    "/srv",
    "/usr",
    "/usr/local",
    "/usr/share",
    "/var",
    "/var/lib",
];

/// Extensions of logs, data, sockets and backups.
const NO_SETTINGS: [&str; 14] =
    ["log", "gz", "db", "snap", "wal", "sock", "socket", "pid", "lock", "tmp", "swp", "bak", "orig", "old"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// Other steps bring it, or kubeadm creates it.
    Known,
    /// It belongs to the host, and is never copied.
    Host,
    /// Among the CA certificates of the system.
    Trusted,
    /// Among logs, sockets or temporary files.
    Written,
    /// A directory of which only the files count that a setting names.
    Wide,
    Other,
}

pub(super) fn place(layout: &Layout, path: &Path) -> Place {
    let Layout { etcd, kube } = layout;
    let is_in = |dirs: &[&str]| dirs.iter().any(|dir| path.starts_with(dir));
    let is_known = match kube.installed {
        Installed::Kubeadm if etcd.is_pod() => is_of_kubeadm(kube, path),
        Installed::Kubeadm => {
            etcd.files.all().any(|own| own == path) || (is_of_kubeadm(kube, path) && !is_for_etcd(kube, path))
        }
        Installed::Copies => is_pem(path) && super::copied::comes_with_installation(layout, path),
    };
    let is_wide = WIDE.map(Path::new).contains(&path)
        || [&kube.dir, &kube.pki, &etcd.pki].iter().any(|dir| *dir == path)
        || path == Path::new("/var/lib/kubelet");
    if is_known || path.starts_with(&etcd.data) || path.starts_with(&kube.manifests) {
        Place::Known
    } else if is_wide {
        Place::Wide
    } else if is_in(&TRUST_STORES) {
        Place::Trusted
    } else if is_in(&OF_HOST) {
        Place::Host
    } else if is_in(&WRITTEN) {
        Place::Written
    } else {
        Place::Other
    }
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().and_then(OsStr::to_str).is_some_and(|extension| extensions.contains(&extension))
}

pub(super) fn is_pem(path: &Path) -> bool {
    has_extension(path, &["pem", "crt", "key", "pub"])
}

/// Whether a file is a setting, judging by its name and by the key that names it.
pub(super) fn looks_like_setting(key: &str, path: &Path) -> bool {
    let key = key.to_lowercase();
    is_pem(path)
        || has_extension(path, &["yaml", "yml", "conf", "cfg", "toml", "ini"])
        || ["config", "policy"].iter().any(|word| key.contains(word))
}

/// Whether the name of a file in a mounted directory says that it is not a setting.
pub(super) fn is_no_setting(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    has_extension(path, &NO_SETTINGS)
        || name.ends_with('~')
        || name.contains(".log.")
        || path.iter().any(|part| part == "lost+found")
}

/// An absolute path without `.` and `..`; `None` for others.
pub(super) fn normal(path: &Path) -> Option<PathBuf> {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => {
                out.pop();
            }
            Component::CurDir => {}
            other => out.push(other),
        }
    }
    let is_plain = path.to_str().is_some_and(|text| !text.contains(char::is_control));
    (out.is_absolute() && is_plain).then_some(out)
}

/// The same for `/var/run` and `/run`.
pub(super) fn in_run(path: &Path) -> PathBuf {
    path.strip_prefix("/var/run").map_or_else(|_| path.to_owned(), |below| Path::new("/run").join(below))
}
