//! Changes the lists of masters in the files of haproxy and keepalived.

use crate::{
    engine::plan::FileDiff,
    formats::balancers::ListChange,
    inspect::balancers::{Balancers, Setup},
    remote::{Put, SecretBytes, op::Balancer},
    steps::prelude::*,
};

/// A file that gets another list.
pub struct ListEdit {
    pub setup: Setup,
    path: PathBuf,
    before: String,
    after: String,
}

/// The files of a setup that a change affects.
pub fn edits_of(balancers: &Balancers, setup: &Setup, change: &ListChange) -> Result<Vec<ListEdit>> {
    let texts = balancers.changed(setup, change).or_else(|why| fail(format!("{}: {why}", setup.host)))?;
    let changed = setup.files().zip(texts).filter(|((_, before), after)| before != after);
    let edit = |((path, before), after): ((&Path, &str), String)| ListEdit {
        setup: setup.clone(),
        path: path.to_owned(),
        before: before.to_owned(),
        after,
    };
    Ok(changed.map(edit).collect())
}

/// The undo of a write to a file of haproxy or keepalived.
pub fn restore(cx: &Ctx, step: &About, path: &Path, reload: Option<&Balancer>) -> Do {
    let backup = cx.backup_path(step.kind, path);
    Do::RestoreBalancerFile { path: path.to_owned(), backup, balancer: reload.cloned() }
}

/// Writes a file, which the program tests and reloads. `model` tells which of its complaints do no harm.
pub async fn reload(
    cx: &Ctx,
    step: &About,
    balancer: &Balancer,
    model: &Setup,
    like: &FileState,
    text: &[u8],
) -> Result<Put> {
    Ok(Put::ReloadBalancer {
        balancer: balancer.clone(),
        path: like.path.clone(),
        content: Content::Secret(SecretBytes::new(text.to_vec())),
        mode: like.mode,
        owner: like.owner(),
        backup: cx.backup_path(step.kind, &like.path),
        tolerated: cx.on(&model.host).complaints(&model.balancer).await?,
    })
}

impl ListEdit {
    /// Only reloads a file.
    pub fn unchanged(setup: &Setup, path: &Path, text: &str) -> Self {
        Self { setup: setup.clone(), path: path.to_owned(), before: text.to_owned(), after: text.to_owned() }
    }

    pub fn name(&self) -> String {
        format!("{} ({})", self.setup.balancer.name(), self.setup.host)
    }

    /// Adds the write, its diff and its undo.
    pub async fn plan(&self, cx: &Ctx, step: &About, plan: &mut Plan) -> Result<()> {
        let Setup { host, balancer, .. } = &self.setup;
        let like = cx.on(host).stat(&self.path).await?;
        plan.run(host, reload(cx, step, balancer, &self.setup, &like, self.after.as_bytes()).await?);
        plan.undo_run(host, restore(cx, step, &self.path, Some(balancer)));
        if self.before != self.after {
            let (before, after) = (Some(self.before.clone()), self.after.clone());
            plan.show_diff(
                FileDiff { host: host.clone(), path: self.path.clone(), before, after, whole: None },
                Masking::Balancer,
            );
        }
        Ok(())
    }
}
