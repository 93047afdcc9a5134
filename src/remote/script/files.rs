//! Shell scripts that write, back up and restore files. Some directories belong to other users, who can put links
//! there or swap a file while a script runs as root. So only links that root owns count, and new files are written in a
//! new directory that root owns, next to the target, and then renamed.

use std::path::{Path, PathBuf};

use super::{Script, as_words, script, shell::NOT_THERE};
use crate::remote::op::{FileWrite, Owner};

/// The start of a script that replaces this file.
pub(super) fn target(path: &Path) -> Script {
    script!("lib/paths.sh", "lib/sync.sh", "lib/target.sh").path("target", path)
}

pub fn make_dir(path: &Path, mode: u32, owner: &Owner) -> String {
    script!("lib/paths.sh", "make-dir.sh")
        .path("dir", path)
        .word("mode", format!("{mode:04o}"))
        .word("owner", owner)
        .render()
}

pub fn link(path: &Path, target: &Path) -> String {
    script!("link.sh").path("link", path).path("target", target).render()
}

pub fn write_file(path: &Path, mode: u32, owner: &Owner, sha256: &str, backup: Option<&Path>) -> String {
    new_file(path, mode, owner, sha256, backup).then(script!("write-file.sh")).render()
}

pub fn write_files(files: &[FileWrite]) -> String {
    let one = script!("lib/paths.sh", "lib/sync.sh", "lib/target.sh", "receive-file.sh", "write-file.sh").render();
    let rows = files.iter().zip(1_u32..).map(|(FileWrite { path, content, mode, owner, backup }, line)| {
        [
            line.to_string(),
            path.display().to_string(),
            format!("{mode:04o}"),
            owner.to_string(),
            content.sha256(),
            backup.display().to_string(),
        ]
    });
    let all = script!("write-files.sh").each("each_file", rows).render();
    format!("write_file() (\ntarget=$1 mode=$2 owner=$3 sha256=$4 backup=$5\n{one}\n)\n{all}")
}

/// [`write_file`] before its rename: the file is `new` in the current directory.
pub(super) fn new_file(path: &Path, mode: u32, owner: &Owner, sha256: &str, backup: Option<&Path>) -> Script {
    target(path)
        .then(script!("receive-file.sh"))
        .word("mode", format!("{mode:04o}"))
        .word("owner", owner)
        .word("sha256", sha256)
        .optional("backup", backup.map(Path::display))
}

pub fn restore_file(path: &Path, backup: &Path) -> String {
    target(path).then(restore_from(backup, NOT_THERE)).render()
}

/// Restores the [`target`], or exits with this code if it has no rollback copy.
pub(super) fn restore_from(backup: &Path, code_if_missing: u32) -> Script {
    script!("restore-file.sh").path("backup", backup).word("code_if_missing", code_if_missing)
}

pub fn backup_trees(from: &[PathBuf], except: &Path, to: &Path) -> String {
    script!("lib/paths.sh", "lib/sync.sh", "backup-trees.sh")
        .args(as_words(from))
        .path("except", except)
        .path("to", to)
        .render()
}

#[cfg(test)]
mod tests;
