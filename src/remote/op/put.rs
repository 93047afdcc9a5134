//! Operations that bring content to a host.

use std::path::PathBuf;

use super::{Balancer, Content, Owner, SecretBytes, words::octal};
use crate::{lang::some_of, remote::script::tree::staging};

/// One file of [`Put::WriteFiles`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileWrite {
    pub path: PathBuf,
    pub content: Content,
    pub mode: u32,
    pub owner: Owner,
    pub backup: PathBuf,
}

/// An operation with content, which can be secret. So it has no `Serialize`: it can't get into the run log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Put {
    /// Writes a file atomically: creates it in a temporary directory next to the target (with a dot name), sets owner
    /// and mode, syncs it to disk and renames it. If the path is a link, writes its target. Fails if the link does not
    /// belong to root, or if everyone can write the file. First copies the old file to `backup`, unless that exists.
    WriteFile { path: PathBuf, content: Content, mode: u32, owner: Owner, backup: Option<PathBuf> },
    /// [`Put::WriteFile`] for several files. All content arrives before the first write, and a lost connection does not stop
    /// the rest, so a certificate is not left beside the wrong key.
    WriteFiles { files: Vec<FileWrite> },
    /// [`Put::WriteFile`] with the content from standard input; verifies its sha256 (lower-case hex) before the rename.
    ReceiveFile { path: PathBuf, mode: u32, owner: Owner, sha256: String, backup: Option<PathBuf> },
    /// Unpacks the stream of [`Look::PackTree`](super::Look::PackTree) from standard input to a new [`staging`]
    /// directory next to `path`.
    UnpackTree { path: PathBuf },
    /// Stores a part of a file in the [history](crate::remote::script::history). It fails unless `offset` is 0 or the size of
    /// that file.
    KeepHistory { name: String, offset: usize, content: bytes::Bytes },
    /// Tests a new configuration with `nginx -t` in a second container with the same settings. `file` is the
    /// configuration file on the host. Does not touch the running container.
    TestNginx { container: String, file: PathBuf, content: String },
    /// Like [`Put::WriteFile`]; then nginx in the container reloads the file, and keeps its connections. If it cannot, the
    /// container restarts.
    ReloadNginx { container: String, path: PathBuf, content: Content, mode: u32, owner: Owner, backup: PathBuf },
    /// Like [`Put::WriteFile`]; then haproxy or keepalived tests its files, and reloads them if it runs. If either fails, the
    /// old file stays. `tolerated` is from [`Look::BalancerComplaints`](super::Look::BalancerComplaints).
    ReloadBalancer {
        balancer: Balancer,
        path: PathBuf,
        content: Content,
        mode: u32,
        owner: Owner,
        backup: PathBuf,
        tolerated: Option<String>,
    },
}

impl Put {
    /// In seconds; see [`Op::deadline`](super::Op::deadline).
    pub(super) fn deadline(&self) -> u64 {
        match self {
            Self::WriteFile { .. } | Self::KeepHistory { .. } => 60,
            Self::TestNginx { .. } | Self::ReloadNginx { .. } | Self::ReloadBalancer { .. } => 90,
            Self::ReceiveFile { .. } | Self::WriteFiles { .. } => 600,
            Self::UnpackTree { .. } => 1800,
        }
    }

    /// One line for the log; never includes the content.
    pub fn summary(&self) -> String {
        match self {
            Self::WriteFile { path, mode, owner, .. } => {
                tr!("write {path} ({mode} {owner})", path = path.display(), mode = octal(*mode), owner)
            }
            Self::ReceiveFile { path, mode, owner, .. } => {
                tr!("receive {path} ({mode} {owner})", path = path.display(), mode = octal(*mode), owner)
            }
            Self::ReloadNginx { container, path, .. } => {
                tr!("write {path}, and reload nginx in {container}", path = path.display(), container)
            }
            Self::ReloadBalancer { balancer, path, .. } => {
                tr!("write and test {path}, and reload {name}", path = path.display(), name = balancer.name())
            }
            Self::WriteFiles { files } => {
                tr!(
                    "write {paths}",
                    paths = some_of(&files.iter().map(|file| file.path.display().to_string()).collect::<Vec<_>>())
                )
            }
            Self::KeepHistory { name, .. } => tr!("store {name} in the history", name),
            Self::UnpackTree { path } => tr!("unpack into {root}", root = staging(path).display()),
            Self::TestNginx { container, file, .. } => {
                tr!("nginx -t on the new {file}, in the image of {container}", file = file.display(), container)
            }
        }
    }

    pub(super) fn stdin(&self) -> Option<SecretBytes> {
        match self {
            Self::WriteFile { content, .. }
            | Self::ReloadNginx { content, .. }
            | Self::ReloadBalancer { content, .. } => Some(SecretBytes::new(content.bytes().to_vec())),
            Self::WriteFiles { files } => {
                let lines = files.iter().map(|file| data_encoding::BASE64.encode(file.content.bytes()) + "\n");
                Some(SecretBytes::new(lines.chain(["end.\n".into()]).collect::<String>().into_bytes()))
            }
            Self::TestNginx { content, .. } => Some(SecretBytes::new(content.clone().into_bytes())),
            Self::KeepHistory { content, .. } => Some(SecretBytes::new(content.to_vec())),
            Self::ReceiveFile { .. } | Self::UnpackTree { .. } => None,
        }
    }
}
