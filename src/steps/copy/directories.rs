//! Creates the directories that a new master lacks for its files.

use std::collections::BTreeSet;

use super::copied;
use crate::{remote::op::Owner, steps::prelude::*};

/// Missing directories, the outermost first, each as the source master has it.
#[derive(Debug, Default)]
pub(in crate::steps) struct Missing(Vec<FileState>);

impl Missing {
    /// Those of `dirs` and of the directories above them.
    pub async fn among(cx: &Ctx, node: &Node, dirs: Vec<PathBuf>) -> Result<Self> {
        let with_parents = |dir: PathBuf| dir.ancestors().map(Path::to_owned).collect::<Vec<_>>();
        let dirs: BTreeSet<_> = dirs.into_iter().flat_map(with_parents).filter(|dir| dir.parent().is_some()).collect();
        if dirs.is_empty() {
            return Ok(Self::default());
        }
        let mine = cx.on(&node.name).stat_any_mode(dirs.into_iter().collect()).await?;
        let absent: Vec<_> = mine.into_iter().filter(|dir| dir.kind == FileKind::Absent).map(|dir| dir.path).collect();
        if absent.is_empty() {
            return Ok(Self::default());
        }
        Ok(Self(cx.on(&cx.source_for(node).name).stat_any_mode(absent).await?))
    }

    /// The directories of these files, unless they come with the copied ones.
    pub async fn above(cx: &Ctx, node: &Node, files: Vec<PathBuf>) -> Result<Self> {
        let parents = files.iter().filter_map(|file| file.parent()).filter(|dir| !copied::is_in_trees(cx, dir));
        let parents: Vec<_> = parents.map(Path::to_owned).collect();
        Self::among(cx, node, parents).await
    }

    pub fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.iter().map(|dir| &dir.path)
    }

    pub fn make(&self, plan: &mut Plan, host: &HostName) {
        for dir in &self.0 {
            let (mode, owner) =
                if dir.kind == FileKind::Dir { (dir.mode, dir.owner()) } else { (0o755, Owner::root()) };
            plan.run(host, Do::MakeDir { path: dir.path.clone(), mode, owner });
        }
    }

    /// Adds the undo, which must come after that of the files in them.
    pub fn remove(&self, plan: &mut Plan, host: &HostName) {
        for dir in self.0.iter().rev() {
            plan.undo_run(host, Do::RemoveEmptyDir { path: dir.path.clone() });
        }
    }
}
