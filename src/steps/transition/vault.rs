//! Stores the keys of a rotation on the hosts, and deletes all extra copies of them when it ends.

use futures::TryStreamExt as _;

use super::record::to_json;
use crate::{
    actions::run::RunOps,
    cluster::backup_name,
    inspect::{
        side_by_side,
        transition::{Record, Vault, Vaults},
    },
    remote::{Op, Put, op::Owner},
    steps::prelude::*,
};

/// Changes the vault of each host to what `wanted` makes of its current one and its part. It keeps no rollback copy, because
/// that would be one more copy of the keys.
async fn write(cx: &Ctx, parts: &Vaults, wanted: impl Fn(&Vault, &Vault) -> Vault, plan: &mut Plan) -> Result<()> {
    let current = Vaults::read(&cx.remote, cx.vault_hosts()).await?;
    let title = tr!("update the keys of the rotation in {path}", path = Vault::PATH);
    let mut writes = Vec::new();
    for (host, now) in &current.0 {
        let Some((_, part)) = parts.0.iter().find(|(name, _)| name == host) else { continue };
        let vault = wanted(now, part);
        let path = PathBuf::from(Vault::PATH);
        let ops: Vec<Op> = if vault == Vault::default() {
            vec![Do::RemoveFiles { paths: vec![path] }.into()]
        } else {
            vec![
                Do::MakeDir { path: Record::DIR.into(), mode: 0o700, owner: Owner::root() }.into(),
                Put::WriteFile { path, content: to_json(&vault)?, mode: 0o600, owner: Owner::root(), backup: None }
                    .into(),
            ]
        };
        writes.push(RunOps { host: host.clone(), title: title.clone(), ops });
    }
    plan.bookkeeping(|plan| plan.in_parallel(writes));
    Ok(())
}

/// Stores the keys for a round. No host loses a signing key here, so an interruption cannot lose one that moves between hosts.
pub(super) async fn store(cx: &Ctx, parts: &Vaults, plan: &mut Plan) -> Result<()> {
    let wanted =
        |now: &Vault, part: &Vault| Vault { signing_keys: &now.signing_keys | &part.signing_keys, ..part.clone() };
    write(cx, parts, wanted, plan).await
}

/// Leaves each host only the signing keys that it needs for the next round.
pub(super) async fn pause(cx: &Ctx, parts: &Vaults, plan: &mut Plan) -> Result<()> {
    let wanted = |_: &Vault, part: &Vault| Vault { signing_keys: part.signing_keys.clone(), ..Vault::default() };
    write(cx, parts, wanted, plan).await
}

async fn delete_copies_on(cx: &Ctx, node: &Node) -> Result<RunOps> {
    let mut dirs = cx.rollback_dirs(&node.name).await?;
    dirs.retain(|dir| dir.name.procedure == backup_name::ROTATE);
    Ok(RunOps {
        host: node.name.clone(),
        title: tr!("delete the rollback copies of the rotation, because they contain private keys"),
        ops: dirs.into_iter().map(|dir| Do::RemoveTree { path: dir.path }.into()).collect(),
    })
}

/// Deletes the vaults, and the rollback copies of all rounds. `--round back` works without those.
pub(super) async fn delete(cx: &Ctx, parts: &Vaults, plan: &mut Plan) -> Result<()> {
    let reads: Vec<_> = cx.staying_hosts().map(|node| delete_copies_on(cx, node)).collect();
    let mut deletions: Vec<_> = side_by_side(reads).try_collect().await?;
    deletions.retain(|one| !one.ops.is_empty());
    plan.in_batches(cx.cluster.worker_batches(), deletions);
    write(cx, parts, |_, _| Vault::default(), plan).await
}
