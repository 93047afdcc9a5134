//! Reads the certificates of all hosts, also while nothing answers because they have expired.

use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::{
    cluster::Role,
    inspect::{Code, HostSeen, SIDE_BY_SIDE, inspect_host},
    remote::Reader,
    steps::prelude::*,
};

/// The hosts that answered the preflight check, as they are now.
pub(super) async fn read_hosts<'c>(cx: &'c Ctx, remote: &Reader) -> Result<Vec<(&'c Node, HostSeen)>> {
    let mut reads = Vec::new();
    for node in cx.cluster.hosts().filter(|node| cx.observed.host(&node.name).is_some()) {
        reads.push(async move {
            // Of a worker, only components and certificates are read. That is enough here, and takes half the time.
            let host = inspect_host(&cx.cluster, &Node { role: Role::Worker, ..node.clone() }, remote).await;
            Ok((node, host.seen?))
        });
    }
    stream::iter(reads).buffered(SIDE_BY_SIDE).try_collect().await
}

pub fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

/// Whether the preflight check has found a certificate to renew.
pub fn has_due(cx: &Ctx) -> bool {
    let hosts = cx.cluster.hosts().filter_map(|node| cx.observed.host(&node.name));
    let mut certs = hosts.flat_map(HostSeen::readable_certificates);
    certs.any(|(_, cert)| !cert.is_ca && cx.renew_within.is_none_or(|days| cert.days_left(now()) < days.into()))
}

/// Whether the preflight check has found an expired certificate.
pub fn has_expired(cx: &Ctx) -> bool {
    cx.observed.findings.iter().flat_map(Finding::with_causes).any(|f| f.code == Code::CertExpired)
}

/// Whether the API was down at the start of this run. Then a restart interrupts nothing.
pub(super) fn is_outage(cx: &Ctx) -> bool {
    cx.observed.nodes.is_err()
}

/// States of the files, each with whether this procedure has renewed it: then it differs from its backup.
pub(super) async fn stat_renewed(cx: &Ctx, host: &HostName, paths: Vec<PathBuf>) -> Result<Vec<(FileState, bool)>> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let backups = paths.iter().map(|path| cx.backup_path(super::renew::ABOUT.kind, path));
    let all = paths.iter().cloned().chain(backups).collect();
    let mut files = cx.remote.on(host).stat_any_mode(all).await?;
    let backups = files.split_off(paths.len().min(files.len()));
    let with_flag = |(file, backup): (FileState, FileState)| {
        let is_renewed = backup.kind == FileKind::File && backup.sha256 != file.sha256;
        (file, is_renewed)
    };
    Ok(files.into_iter().zip(backups).map(with_flag).collect())
}
