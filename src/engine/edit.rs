//! New content for a file on a host. One value gives the write, its backup, its undo and its diff.

use std::path::{Path, PathBuf};

use super::plan::{FileDiff, Plan};
use crate::{
    actions::run::{RunOp, RunOpAs},
    cluster::{Cluster, HostName},
    formats::secrets::Masking,
    pki::sha256_hex,
    remote::{
        Content, Do, FileState, Put,
        short::{file, install, over_ssh, sed, word},
    },
};

/// It has no `Debug`, because its diff is not masked yet.
#[derive(Clone)]
pub struct Edit {
    pub host: HostName,
    /// Path, mode and owner of the new file.
    pub file: FileState,
    /// Where the old file is saved.
    backup: PathBuf,
    content: Content,
    diff: Option<FileDiff>,
    masking: Masking,
    /// Its short form, if more is known about the content than the write itself can tell.
    short: Option<String>,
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
        Self { host: host.clone(), file, backup, content, diff: None, masking: Masking::Settings, short: None }
    }

    /// Masks its diff as another kind of file.
    #[must_use]
    pub fn masked_as(self, masking: Masking) -> Self {
        Self { masking, ..self }
    }

    /// Shows it as an edit in place. The screen and the run log get both texts, with their secrets masked.
    #[must_use]
    pub fn with_diff(self, before: String, after: String) -> Self {
        let short = Some(tr!("# edit {path} as the diff shows", path = file(&self.file.path)));
        Self { short, ..self }.shown(Some(before), after, None)
    }

    /// Puts the content itself into its short form. It must be one line, and no secret.
    #[must_use]
    pub fn spelled_out(self) -> Self {
        let text = word(&String::from_utf8_lossy(self.content.bytes()));
        Self { short: Some(format!("printf %s {text} >{}", file(&self.file.path))), ..self }
    }

    /// Says in its short form where the content comes from.
    #[must_use]
    pub fn described(self, origin: &str) -> Self {
        Self { short: Some(format!("# {}: {origin}", file(&self.file.path))), ..self }
    }

    /// Says in its short form that it is an adapted copy of another host's file.
    #[must_use]
    pub fn adapted_from(self, host: &HostName) -> Self {
        let short =
            tr!("# copy {path} from {host}, with this host's name and address", path = file(&self.file.path), host);
        Self { short: Some(short), ..self }
    }

    /// Like [`Self::adapted_from`], with the commands that produce it from that file's `text`, unless they would show a secret.
    #[must_use]
    pub fn derived_from(self, host: &HostName, path: &Path, text: &str) -> Self {
        let new = String::from_utf8_lossy(self.content.bytes());
        let mut pipeline = vec![over_ssh(host, &format!("cat {}", file(path)))];
        if new != text {
            let masked = sed(&self.masking.apply(text), &self.masking.apply(&new));
            match sed(text, &new) {
                Some(command) if masked.as_ref() == Some(&command) => pipeline.push(command),
                _ => return self.adapted_from(host),
            }
        }
        pipeline.push(install(&self.file.path, self.file.mode, &self.file.owner()));
        Self { short: Some(pipeline.join(" | ")), ..self }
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
        let Edit { host, file, backup, content, diff, masking, short } = edit;
        let owner = file.owner();
        let op = Put::WriteFile { path: file.path, content, mode: file.mode, owner, backup: Some(backup) }.into();
        let action = RunOp { host, op };
        match short {
            Some(short) => self.add(RunOpAs { action, short }),
            None => self.add(action),
        }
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
        self.show_excerpt(diff, masking);
    }

    /// Like [`Self::show_diff`], for texts that need not be those of the whole file.
    pub fn show_excerpt(&mut self, diff: FileDiff, masking: Masking) {
        let before = diff.before.as_deref().map(|text| masking.apply(text));
        self.view.diffs.push(FileDiff { before, after: masking.apply(&diff.after), ..diff });
    }
}
