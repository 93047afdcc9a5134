//! New content for a file on a host. One value gives the write, its backup, its undo and its diff.

use std::path::PathBuf;

use super::plan::{FileDiff, Plan};
use crate::{
    cluster::{Cluster, HostName},
    formats::secrets::Masking,
    pki::sha256_hex,
    remote::{Content, Do, FileState, Put},
};

/// It has no `Debug`, because its diff is not masked yet.
pub struct Edit {
    pub host: HostName,
    /// Path, mode and owner of the new file.
    pub file: FileState,
    /// Where the old file is saved.
    backup: PathBuf,
    content: Content,
    diff: Option<FileDiff>,
    masking: Masking,
}

/// The checksums of the real texts behind a masked diff. The guard refuses the write if the file no longer has the old one.
#[derive(Debug)]
pub(super) struct Checksums {
    pub host: HostName,
    pub path: PathBuf,
    pub before: String,
    pub after: String,
}

impl Edit {
    pub fn new(host: &HostName, file: FileState, content: Content, backup: PathBuf) -> Self {
        Self { host: host.clone(), file, backup, content, diff: None, masking: Masking::Settings }
    }

    /// Masks its diff as another kind of file.
    #[must_use]
    pub fn masked_as(self, masking: Masking) -> Self {
        Self { masking, ..self }
    }

    /// Shows it as an edit in place. The screen and the run log get both texts, with their secrets masked.
    #[must_use]
    pub fn with_diff(self, before: String, after: String) -> Self {
        self.shown(Some(before), after, None)
    }

    /// Shows it as a file that is written as a whole. Only the screen gets the texts; the run log gets a checksum.
    #[must_use]
    pub fn with_whole_diff(self, before: Option<String>, after: String) -> Self {
        let sum = FileDiff::sum(self.content.bytes());
        self.shown(before, after, Some(sum))
    }

    fn shown(self, before: Option<String>, after: String, whole: Option<String>) -> Self {
        let diff = FileDiff { host: self.host.clone(), path: self.file.path.clone(), before, after, whole };
        Self { diff: Some(diff), ..self }
    }
}

impl Plan {
    /// Adds the write with its backup, its diff, and the undo that restores the backup.
    pub fn write(&mut self, edit: Edit) {
        self.undo_run(&edit.host, Do::RestoreFile { path: edit.file.path.clone(), backup: edit.backup.clone() });
        self.write_without_undo(edit);
    }

    /// Like [`Self::write`] for files on many hosts. Workers go in batches.
    pub fn write_all(&mut self, cluster: &Cluster, edits: Vec<Edit>) {
        for batch in cluster.in_batches(edits, |edit| edit.host.clone()) {
            self.batch(batch, Self::write);
        }
    }

    /// Like [`Self::write`], for a step that has another undo, or none.
    pub fn write_without_undo(&mut self, edit: Edit) {
        let Edit { host, file, backup, content, diff, masking } = edit;
        let owner = file.owner();
        self.run(&host, Put::WriteFile { path: file.path, content, mode: file.mode, owner, backup: Some(backup) });
        if let Some(diff) = diff {
            self.show_diff(diff, masking);
        }
    }

    /// Adds a diff to the view. It takes the real texts, and masks them.
    pub fn show_diff(&mut self, diff: FileDiff, masking: Masking) {
        if let Some(before) = diff.before.as_ref().filter(|_| diff.whole.is_none()) {
            let [before, after] = [before, &diff.after].map(|text| sha256_hex(text.as_bytes()));
            self.checksums.push(Checksums { host: diff.host.clone(), path: diff.path.clone(), before, after });
        }
        let before = diff.before.as_deref().map(|text| masking.apply(text));
        self.view.diffs.push(FileDiff { before, after: masking.apply(&diff.after), ..diff });
    }
}
