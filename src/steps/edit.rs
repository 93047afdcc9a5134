//! Makes the [`Edit`]s of a step, each with its path for the backup.

use super::prelude::*;
use crate::formats::EditError;

impl Ctx {
    /// Reads a text file without secrets and changes it. `None` if it does not exist, or if nothing changes.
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
        let backup = self.kept(step.kind, &like.path);
        Edit::new(host, like, content, backup)
    }
}

/// Adds host and path to the reason why a file cannot be edited.
pub fn cannot_edit(host: &HostName, path: &Path) -> impl Fn(EditError) -> ActionError {
    move |e| ActionError::NotVerified(format!("{host}: {} {e}", path.display()))
}
