//! The cluster in a few lines: its hosts, etcd, the certificate that expires first, and the newest backup.

use std::{collections::BTreeSet, path::PathBuf};

use unicode_width::UnicodeWidthStr;

use super::{
    show::{Detail, bytes, labeled},
    tables::{certificates_on, reached},
};
use crate::{
    cluster::{Cluster, HostName, Role},
    inspect::{Observed, Severity, host::needs_manual_renewal},
    pki::CertInfo,
    remote::etcd::Membership,
};

const LABEL_WIDTH: usize = 14;

pub(super) fn paragraph(cluster: &Cluster, observed: &Observed, now: i64, width: usize, detail: Detail) -> String {
    let line = |label: &str, text: String| {
        let padding = " ".repeat(LABEL_WIDTH.saturating_sub(label.width()));
        labeled(&format!("{label}{padding}"), &text, width)
    };
    let mut lines = vec![
        line(trs!("Hosts"), hosts(cluster, observed)),
        line("etcd", observed.etcd.as_ref().map_or_else(|_| tr!("NO REPLY"), etcd)),
        line(trs!("First expiry"), first_expiry(observed, now).unwrap_or_else(|| tr!("unknown"))),
    ];
    lines.extend(reboot(cluster, observed).map(|text| line(trs!("Reboot"), text)));
    lines.extend(tests(observed, detail).into_iter().map(|(label, text)| line(label, text)));
    if let Some(newest) = &observed.backup {
        lines
            .push(line(trs!("Backup"), format!("{}: {}", crate::inspect::backup::age(newest, now), newest.location())));
    }
    lines.join("\n")
}

/// The labels and texts about the tests of the cluster's function. A blocker and its fix need the screen more.
fn tests(observed: &Observed, detail: Detail) -> Vec<(&'static str, String)> {
    let proof = &observed.proof;
    let is_blocked = observed.findings.iter().any(|finding| finding.severity == Severity::Block);
    let passed = proof.verified().count();
    if detail == Detail::Brief && is_blocked && passed > 0 {
        let open = proof.gaps.iter().map(|(_, test)| test).collect::<BTreeSet<_>>().len();
        let text = tr!(
            "{passed} passed, {failed} failed, {open} skipped or incomplete",
            passed,
            failed = proof.failed.len(),
            open
        );
        return vec![(trs!("Tests"), text)];
    }
    let gaps: Vec<_> = proof.gap_texts().into_iter().map(|(_, text)| text).collect();
    let verified = proof.verified_text().map(|text| (trs!("Verified"), text));
    verified.into_iter().chain((!gaps.is_empty()).then(|| (trs!("Not tested"), gaps.join(trs!("; "))))).collect()
}

fn hosts(cluster: &Cluster, observed: &Observed) -> String {
    let masters = &cluster.masters;
    // An entry with `remove: true` can stay in the file after its removal.
    let leaving = masters.remove.iter().filter(|node| observed.is_part(cluster, node)).count();
    let mut parts = vec![tr!("{n} master" | "{n} masters" % masters.keep.len() + leaving)];
    if leaving > 0 {
        parts.push(tr!("{count} to remove", count = leaving));
    }
    if !masters.add.is_empty() {
        parts.push(tr!("{count} to add", count = masters.add.len()));
    }
    parts.push(tr!("{n} worker" | "{n} workers" % cluster.workers.len()));
    let versions = versions(observed);
    if !versions.is_empty() {
        parts.push(format!("Kubernetes {}", versions.join(" / ")));
    }
    parts.join(", ")
}

/// The different versions of the kubelets. It is empty without the API.
pub(super) fn versions(observed: &Observed) -> Vec<&str> {
    let nodes = observed.nodes.iter().flat_map(|seen| &seen.nodes);
    let versions: BTreeSet<_> = nodes.map(|node| node.version.as_str()).filter(|version| !version.is_empty()).collect();
    Vec::from_iter(versions)
}

/// `None` if the result is unknown for all masters.
fn reboot(cluster: &Cluster, observed: &Observed) -> Option<String> {
    let with = |result| {
        let hosts = cluster.masters.keep.iter().chain(&cluster.etcd_hosts.keep).map(|node| &node.name);
        let hosts: Vec<_> = hosts.filter(|host| observed.survives_reboot(host) == result).collect();
        (!hosts.is_empty()).then(|| crate::lang::listed(hosts))
    };
    let failing = with(Some(false)).map(|hosts| tr!("{hosts} would NOT survive a reboot", hosts));
    let surviving = with(Some(true)).map(|hosts| tr!("{hosts} would survive a reboot", hosts));
    failing.as_ref().or(surviving.as_ref())?;
    let unknown = with(None).map(|hosts| tr!("unknown for {hosts}", hosts));
    Some([failing, surviving, unknown].into_iter().flatten().collect::<Vec<_>>().join(trs!("; ")))
}

fn etcd(membership: &Membership) -> String {
    let voters = membership.voters().sentence();
    let sizes = membership.members.iter().filter_map(|member| u64::try_from(member.status.as_ref().ok()?.db_size).ok());
    match sizes.max() {
        Some(size) => tr!("{voters}; database {size}", voters, size = bytes(size)),
        None => voters,
    }
}

/// `None` if no certificate could be read.
pub(super) fn first_to_expire(observed: &Observed, now: i64) -> Option<(&HostName, &PathBuf, &CertInfo)> {
    let staying = reached(observed).filter(|(host, _)| host.role != Role::Removed);
    let files = staying.flat_map(|(host, seen)| certificates_on(seen).map(move |file| (&host.name, file)));
    let readable = files.filter_map(|(host, file)| Some((host, &file.path, file.cert.as_ref().ok()?)));
    let renewed = readable.filter(|(_, path, cert)| needs_manual_renewal(path, cert, now));
    renewed.min_by_key(|(.., cert)| cert.not_after)
}

fn first_expiry(observed: &Observed, now: i64) -> Option<String> {
    let (host, path, cert) = first_to_expire(observed, now)?;
    let path = path.display();
    Some(match usize::try_from(cert.days_left(now)) {
        Ok(days) => tr!("in {n} day: {path} on {host}" | "in {n} days: {path} on {host}" % days, path, host),
        Err(_) => tr!("EXPIRED: {path} on {host}", path, host),
    })
}
