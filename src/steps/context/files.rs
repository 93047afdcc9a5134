//! Edits and copies of files, each with its backup.

use crate::{actions::copy::CopyFile, formats::EditError, steps::prelude::*};

impl Ctx {
    /// Reads a text file without keys and changes it. `None` if it does not exist, or if nothing changes.
    pub async fn edit(
        &self,
        step: &About,
        host: &HostName,
        path: &Path,
        change: impl FnOnce(&str) -> Result<String, EditError>,
    ) -> Result<Option<Edit>> {
        let Some(before) = self.on(host).text(path).await? else { return Ok(None) };
        let after = change(&before).map_err(cannot_edit(host, path))?;
        if after == before {
            return Ok(None);
        }
        let edit = self.overwrite(step, host, path, Content::Text(after.clone())).await?;
        Ok(Some(edit.with_diff(before, after)))
    }

    /// New content for an existing file, which keeps its mode and owner.
    pub async fn overwrite(&self, step: &About, host: &HostName, path: &Path, content: Content) -> Result<Edit> {
        Ok(self.write_like(step, host, self.on(host).stat(path).await?, content))
    }

    /// Content for a file with the path, mode and owner of `like`, which can be from another host.
    pub fn write_like(&self, step: &About, host: &HostName, like: FileState, content: Content) -> Edit {
        let backup = self.backup_path(step.kind, &like.path);
        Edit::new(host, like, content, backup)
    }

    /// Copies a file to the same path on another host, with the same mode and owner.
    pub fn copy(&self, step: &About, from: &HostName, file: &FileState, to: &HostName) -> CopyFile {
        self.copy_as(step, from, file, to, &file.path)
    }

    /// Like [`Self::copy`], to the path that the other host has for this file.
    pub fn copy_as(&self, step: &About, from: &HostName, file: &FileState, to: &HostName, path: &Path) -> CopyFile {
        CopyFile {
            from: from.clone(),
            from_path: file.path.clone(),
            secret: false,
            size: file.size,
            to: to.clone(),
            to_path: path.to_owned(),
            mode: file.mode,
            owner: file.owner(),
            sha256: file.sha256.clone().unwrap_or_default(),
            backup: Some(self.backup_path(step.kind, path)),
        }
    }
}

/// Adds host and path to the reason why a file cannot be edited.
pub fn cannot_edit(host: &HostName, path: &Path) -> impl Fn(EditError) -> ActionError {
    move |e| ActionError::NotVerified(format!("{host}: {} {e}", path.display()))
}
