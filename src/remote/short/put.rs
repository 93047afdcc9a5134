//! Short forms of the operations that bring content. They never include that content.

use std::path::Path;

use super::{
    balancer,
    quote::{file, operand, word},
};
use crate::remote::{Op, Put, op::Owner, script::tree::staging};

impl Op {
    /// The command lines that an expert would type. Waits and banister's own bookkeeping have none.
    pub fn short(&self) -> Vec<String> {
        match self {
            Self::Look(op) => Vec::from_iter(op.short()),
            Self::Do(op) => op.short(),
            Self::Put(op) => op.short(),
        }
    }
}

impl Put {
    pub fn short(&self) -> Vec<String> {
        let edit = |path: &Path| tr!("# edit {path} as the diff shows", path = file(path));
        match self {
            Self::WriteFile { path, content, mode, owner, .. } if content.bytes().is_empty() => {
                vec![format!("install {} /dev/null {}", permissions(*mode, owner), file(path))]
            }
            Self::WriteFile { path, .. } => vec![tr!("# write {path}", path = file(path))],
            Self::WriteFiles { files } => {
                files.iter().map(|one| tr!("# write {path}", path = file(&one.path))).collect()
            }
            Self::ReceiveFile { path, mode, owner, .. } => vec![install(path, *mode, owner)],
            Self::KeepHistory { .. } => Vec::new(),
            Self::UnpackTree { path } => vec![format!("mkdir -p {0} && tar -xpC {0}", file(staging(path)))],
            Self::TestNginx { container, .. } => vec![format!("docker exec {} nginx -t", operand(container))],
            Self::ReloadNginx { container, path, .. } => {
                vec![edit(path), format!("docker exec {} nginx -s reload", operand(container))]
            }
            Self::ReloadBalancer { balancer, path, .. } => {
                vec![edit(path), format!("{} && {}", balancer::test(balancer), balancer::reload(balancer))]
            }
        }
    }
}

/// The command that writes its standard input to a file.
pub fn install(path: &Path, mode: u32, owner: &Owner) -> String {
    format!("install {} /dev/stdin {}", permissions(mode, owner), file(path))
}

/// The options of `install` for a mode and an owner.
pub(super) fn permissions(mode: u32, owner: &Owner) -> String {
    if *owner == Owner::root() {
        return format!("-m {mode:o}");
    }
    format!("-m {mode:o} -o {} -g {}", word(&owner.user), word(&owner.group))
}
