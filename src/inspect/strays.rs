//! Finds the complete masters that etcd does not list as voters: their member was removed, or has formed a cluster of its own.
//! By the member list alone, they look like hosts that have yet to join.

use std::sync::Arc;

use super::{Checked, Code, Finding, HostModel, Severity, roles::MasterTraces};
use crate::{
    cluster::{Node, backup_name},
    remote::Reader,
};

pub(super) async fn check(checked: &mut Checked, remote: &Reader) {
    for node in checked.cluster.masters.add.clone() {
        if is_stray(checked, remote, &node).await != Some(true) {
            continue;
        }
        let finding = Finding::block(
            Some(&node.name),
            trs!("has the control plane of this cluster, but is not an etcd voter"),
            trs!(
                "Its member was removed, or it lost its data. etcd tolerates fewer failures, and this \
                 apiserver may serve incorrect data."
            ),
            trs!("Make sure that the other etcd members are healthy, then run `banister check` again."),
        );
        let mut finding = Finding { code: Code::EtcdMemberLost, severity: Severity::Warn, ..finding };
        let findings = &mut Arc::make_mut(&mut checked.observed).findings;
        let is_effect =
            |other: &mut Finding| other.host.as_ref() == Some(&node.name) && other.severity > Severity::Info;
        findings.extract_if(.., is_effect).for_each(|effect| finding.explain(effect));
        let at = findings.partition_point(|other| other.severity > finding.severity);
        findings.insert(at, finding);
    }
}

async fn is_stray(checked: &Checked, remote: &Reader, node: &Node) -> Option<bool> {
    let Checked { cluster, observed, .. } = checked;
    observed.host(&node.name)?;
    let is_restoring =
        observed.all_findings().any(|one| matches!(one.code, Code::RestoreUnfinished | Code::RestoreOldMember));
    if cluster.has_external_etcd() || is_restoring || !MasterTraces::read(cluster, remote, node).await.is_started {
        return Some(false);
    }
    let source = observed.source_among(cluster, &cluster.masters.keep)?;
    let backups = remote.on(&source.name).names(&cluster.backup_dir).await.ok()?.into_iter().collect();
    let model = HostModel::read(cluster, remote, &node.name).await.ok()?;
    let own = remote.on(&node.name).need_cert(&model.layout.etcd.ca()).await.ok()?;
    let theirs = remote.on(&source.name).need_cert(&cluster.layout(source).etcd.ca()).await.ok()?;
    let has_own_url = model.etcd?.flag("initial-advertise-peer-urls")? == cluster.peer_url(node);
    Some(
        has_own_url
            && own.key_fingerprint == theirs.key_fingerprint
            && !backup_name::is_adding(&backups, &node.name, cluster),
    )
}
