//! The components and paths that the steps of a restore share.

use crate::{
    actions::restore::{Halt, KubeletsReport, Part},
    formats::EditError,
    guard::Replacement,
    inspect::{
        CONTROL_PLANE,
        restore::{KubeletIdentity, Record, Recovery, Survivor},
    },
    remote::{
        etcd::wal::StoredData,
        op::Owner,
        script::{container::parked, processes::Program},
    },
    steps::{context::cannot_edit, prelude::*},
};

pub(in crate::steps) const ETCD: [Program; 1] = [Program::Etcd];

/// Those of these programs that a master has.
pub(in crate::steps) fn parts(cx: &Ctx, one: &Survivor, programs: &[Program]) -> Vec<Part> {
    let component =
        |program: &Program| if *program == Program::Etcd { Some(&one.etcd) } else { one.components.get(*program) };
    let kubelet = cx.layout(one.host()).kube.kubelet_unit();
    programs.iter().filter_map(|program| Part::of(component(program)?, kubelet.clone())).collect()
}

pub(in crate::steps) fn halt(cx: &Ctx, recovery: &Recovery, one: &Survivor, programs: &[Program]) -> Halt {
    let replacement = Replacement::Restore { restored: recovery.record.cluster, ends_quorum: recovery.ends_quorum };
    Halt { host: one.host().clone(), parts: parts(cx, one, programs), replacement }
}

/// Stops all apiservers before the first etcd: one that runs mixes its cache with the restored data.
pub(super) fn stop_all(cx: &Ctx, recovery: &Recovery, masters: &[Survivor], plan: &mut Plan) {
    for programs in [&CONTROL_PLANE[..], &ETCD] {
        let halts = masters.iter().map(|one| halt(cx, recovery, one, programs));
        plan.in_parallel(halts.filter(|halt| !halt.parts.is_empty()).collect());
    }
}

/// Whether a data directory is of the restored cluster.
pub(super) fn is_restored(recovery: &Recovery, data: Option<StoredData>) -> bool {
    data.and_then(|data| data.member).is_some_and(|member| member.cluster == recovery.record.cluster)
}

/// Whether a master's etcd starts with the restored data.
pub(super) async fn is_placed(cx: &Ctx, recovery: &Recovery, one: &Survivor) -> Result<bool> {
    Ok(is_restored(recovery, cx.on(one.host()).etcd_data(&cx.layout(one.host()).etcd).await?))
}

pub(super) async fn has_api(cx: &Ctx, recovery: &Recovery) -> Result<bool> {
    let had = cx.observed.last_restore.as_ref().is_some_and(|last| last.name == recovery.name && last.has_api);
    Ok(had || cx.on(recovery.first().host()).stat(&Record::api_mark(&cx.backup_dir())).await?.kind != FileKind::Absent)
}

/// Where the old data of a master stays.
pub(super) fn kept(cx: &Ctx, host: &HostName) -> PathBuf {
    cx.layout(host).etcd.data.join(format!("member.before-{}", cx.backup_name))
}

pub(super) fn count_file(cx: &Ctx) -> PathBuf {
    cx.backup_dir().join("keys")
}

pub(super) fn private_dir(path: PathBuf) -> Do {
    Do::MakeDir { path, mode: 0o700, owner: Owner::root() }
}

/// The owner of etcd's data, or else the user that it runs as.
pub(super) async fn data_owner(cx: &Ctx, one: &Survivor) -> Result<Owner> {
    let data = &cx.layout(one.host()).etcd.data;
    let found = cx.on(one.host()).stat_any_mode(vec![data.join("member"), data.clone()]).await?;
    let user = one.etcd.unit.as_ref().and_then(|unit| unit.user.as_deref());
    let own = found.iter().find(|dir| dir.kind == FileKind::Dir && user.is_none_or(|user| user == dir.user));
    Ok(own.map_or_else(|| user.map_or_else(Owner::root, Owner::both), FileState::owner))
}

/// Changes the flags of a stopped component. Its manifest is parked.
pub(super) async fn edit_stopped(
    cx: &Ctx,
    host: &HostName,
    path: &Path,
    change: impl FnOnce(&str) -> Result<String, EditError>,
) -> Result<Option<Edit>> {
    let is_parked = cx.on(host).stat(path).await?.kind == FileKind::Absent;
    let file = if is_parked { parked(path) } else { path.to_owned() };
    let before = cx.on(host).need_text(&file).await?;
    let after = change(&before).map_err(cannot_edit(host, path))?;
    if after == before {
        return Ok(None);
    }
    let edit = cx.overwrite(&super::replace::ABOUT, host, &file, Content::Text(after.clone())).await?;
    Ok(Some(edit.with_diff(before, after)))
}

/// The kubelets that ran before, if they can reach the API when these masters serve.
pub(super) fn kubelets(cx: &Ctx, recovery: &Recovery, serving: &[Survivor]) -> Option<KubeletsReport> {
    let runs = |node: &&Node| cx.observed.host(&node.name).is_some_and(|seen| seen.components.runs(Program::Kubelet));
    let workers =
        cx.cluster.workers.iter().filter(|node| runs(node) && !recovery.has_expired_kubelet(&cx.observed, node));
    let hosts = serving.iter().filter(|one| one.has_apiserver()).map(|one| &one.node).chain(workers);
    let kubelets = hosts.filter_map(|node| KubeletIdentity::of(&cx.observed, node)).collect();
    let report =
        KubeletsReport { api: cx.api_at(&recovery.first().node), kubelets, restored_at: recovery.record.revision };
    recovery.has_endpoint(serving).then_some(report)
}
