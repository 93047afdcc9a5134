//! Paths of backups, and the undos that use them.

use crate::{backups, cluster::BackupName, engine::undo, steps::prelude::*};

pub struct RollbackDir {
    pub name: BackupName,
    pub path: PathBuf,
}

impl Ctx {
    /// Directory on each host for the backups of this procedure.
    pub fn backup_dir(&self) -> PathBuf {
        self.cluster.backup_dir.join(&self.backup_name)
    }

    /// The path on this machine for a file with secrets that this procedure saves.
    pub fn local_file(&self, name: &str) -> PathBuf {
        backups::name_for(self.local_dir.join(&self.backup_name).join(name), &self.cluster.encrypt_to)
    }

    /// The directories with rollback copies on a host, whichever run has made them. Links, archives and copies that an operator
    /// has put beside them are left out.
    pub async fn rollback_dirs(&self, host: &HostName) -> Result<Vec<RollbackDir>> {
        let parent = &self.cluster.backup_dir;
        let mut names = self.on(host).names(parent).await?;
        names.retain(|name| !name.contains(['.', '/']));
        let with_path = |name: &String| Some(RollbackDir { name: BackupName::parse(name)?, path: parent.join(name) });
        let all: Vec<_> = names.iter().filter_map(with_path).collect();
        if all.is_empty() {
            return Ok(all);
        }
        let states = self.on(host).stat_any_mode(all.iter().map(|dir| dir.path.clone()).collect()).await?;
        let real = all.into_iter().zip(states).filter(|(_, state)| state.kind == FileKind::Dir && !state.link);
        Ok(real.map(|(dir, _)| dir).collect())
    }

    /// The same run, with the backups in a directory below. For files that it changes more than once.
    #[must_use]
    pub fn with_backups_in(&self, dir: &str) -> Self {
        Self { backup_name: format!("{}/{dir}", self.backup_name), ..self.clone() }
    }

    /// Backup path for a file that `step` replaces. The backup is from before the first change of this procedure.
    pub fn backup_path(&self, step: &str, path: &Path) -> PathBuf {
        let below = path.strip_prefix("/").unwrap_or(path);
        self.backup_dir().join("replaced").join(step).join(below)
    }

    /// Undo of a step that replaces a file.
    pub fn restore(&self, step: &About, path: &Path) -> Do {
        Do::RestoreFile { path: path.to_owned(), backup: self.backup_path(step.kind, path) }
    }

    /// Undo of a step that starts etcd on a new master. The data of a removed member would block the next attempt.
    pub fn move_etcd_data(&self, node: &Node) -> Do {
        undo::move_etcd_data(self.layout(node).etcd.data.join("member"), &self.backup_dir())
    }

    /// Directory that marks the procedure as complete.
    pub fn complete_mark(&self) -> PathBuf {
        self.cluster.backup_dir.join(BackupName::complete(&self.backup_name))
    }
}
