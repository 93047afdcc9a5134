//! Findings about certificates and keys. Compares their fingerprints between masters.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{Code, View, names};
use crate::{
    cluster::{EtcdPair, Node, Role},
    inspect::{CertOnDisk, EtcdOnHost, HostSeen, SOON_DAYS, Severity, is_rotated},
    pki::CertInfo,
    remote::FileKind,
};

/// Seconds before its expiry from which a certificate is a warning, and from which it is a blocker.
fn limits(path: &Path, cert: &CertInfo) -> (i64, i64) {
    const DAY: i64 = 86_400;
    if cert.is_ca {
        (365 * DAY, 90 * DAY)
    } else if is_rotated(path) {
        // kubelet renews it after 70 to 90 % of its lifetime.
        ((cert.not_after - cert.not_before) / 10, 0)
    } else {
        (SOON_DAYS * DAY, 7 * DAY)
    }
}

pub(super) fn check(view: &View<'_>) {
    for (node, seen) in view.masters() {
        let Some(etcd) = &seen.etcd else { continue };
        check_ca(view, node, etcd);
        for pair in EtcdPair::ALL {
            match etcd.certs.get(&pair) {
                Some(on_disk) => check_leaf(view, node, etcd, on_disk),
                // The clients of an etcd host are on the masters.
                None if node.role == Role::Existing || (node.role == Role::Etcd && pair != EtcdPair::Client) => view.on(node).block(
                    Code::CertMissing,
                    tr!("{pair} is missing", pair = etcd.layout.cert(pair).display()),
                    tr!("To re-issue the {pair} certificate, banister needs the subject, key, usages and lifetime of the current one.",
                        pair
                    ),
                    trs!("Set `layout.etcd.pki` in the cluster file to the directory with ca.crt, server.crt, peer.crt and client.crt. If the files have other names, create links with these names."),
                ),
                None => {}
            }
        }
        check_key_modes(view, node, etcd);
    }
    check_others(view);
    report_due(view);
    check_loopback(view);
    compare_cas(view);
    check_ca_keys(view);
    check_lost_keys(view);
    compare_keys(view);
}

/// Certificates of the other components, and the one of all that expires first.
fn check_others(view: &View<'_>) {
    let mut first: Option<(&Node, &CertOnDisk, i64)> = None;
    let mut count = 0;
    for (node, seen) in view.seen.iter().copied() {
        for on_disk in seen.certificates.iter().chain(&seen.other_certificates) {
            count += 1;
            let is_checked = view.etcd_uses(node, &on_disk.path);
            let severity = if seen.uses(&on_disk.path) { view.where_it_serves(node) } else { Severity::Warn };
            let cert = if is_checked { on_disk.cert.as_ref().ok() } else { check_dates(view, node, on_disk, severity) };
            let Some(days) = cert.filter(|cert| !cert.is_ca).map(|cert| cert.days_left(view.now)) else { continue };
            if first.is_none_or(|(.., least)| days < least) {
                first = Some((node, on_disk, days));
            }
        }
    }
    if let Some((node, on_disk, days)) = first.filter(|(.., days)| *days >= SOON_DAYS) {
        view.on(None).info(
            Code::CertFirst,
            tr!(
                "of {count} certificates, {path} on {name} expires first, in {days} days",
                count,
                path = on_disk.path.display(),
                name = node.name,
                days
            ),
            trs!("After that, new TLS connections with it fail."),
            trs!("No action needed now. Run `banister renew` before that day."),
        );
    }
}

fn check_ca<'a>(view: &View<'a>, node: &'a Node, etcd: &'a EtcdOnHost) {
    let host = view.on(node);
    let path = etcd.layout.ca();
    let path = path.display();
    let cert = etcd.ca.as_ref().and_then(|on_disk| check_dates(view, node, on_disk, view.where_it_serves(node)));
    if etcd.ca.is_none() && node.role != Role::New {
        host.block(
            Code::CertMissing,
            tr!("{path} is missing", path),
            trs!("Without the CA certificate, banister cannot verify the other certificates on this host."),
            trs!("Set `layout.etcd.pki` in the cluster file to the directory with ca.crt, server.crt, peer.crt and client.crt."),
        );
    } else if cert.is_some_and(|cert| !cert.is_ca) {
        host.add(
            Code::CertNotCa,
            view.where_it_serves(node),
            tr!("{path} is not a CA certificate", path),
            trs!("etcd rejects certificates that are signed with it."),
            trs!("Set `layout.etcd.pki` in the cluster file to the directory that contains etcd's CA certificate as ca.crt."),
        );
    }
}

/// Returns the certificate if it is readable.
fn check_dates<'a>(
    view: &View<'a>,
    node: &'a Node,
    on_disk: &'a CertOnDisk,
    severity: Severity,
) -> Option<&'a CertInfo> {
    let host = view.on(node);
    let path = on_disk.path.display();
    let cert = match &on_disk.cert {
        Ok(cert) => cert,
        Err(why) => {
            host.add(
                Code::CertUnreadable,
                severity,
                tr!("{path} cannot be read: {why}", path, why),
                trs!("A component of this host uses it. banister cannot verify or re-issue a certificate that it cannot read."),
                tr!(
                    "Check it with `openssl x509 -text -noout -in {path}`, and replace it with a valid certificate.",
                    path
                ),
            );
            return None;
        }
    };
    if cert.not_before > view.now {
        host.add(
            Code::CertNotYetValid,
            severity,
            tr!("{path} is not valid yet: it starts in {ahead} s", path, ahead = cert.not_before - view.now),
            trs!("New TLS connections with it fail."),
            trs!("Check the clocks of this host and of the machine that issued it. Then wait, or re-issue it."),
        );
    }
    let (warning, blocker) = limits(&on_disk.path, cert);
    let left = cert.not_after - view.now;
    if left < warning {
        let severity = if left < blocker { severity } else { Severity::Warn };
        view.due.borrow_mut().push(Due { node, path: &on_disk.path, cert, severity });
    }
    Some(cert)
}

/// A certificate that has expired, or soon will.
pub(super) struct Due<'a> {
    node: &'a Node,
    path: &'a Path,
    cert: &'a CertInfo,
    severity: Severity,
}

/// Reports the certificates that are due: one finding for those that have expired, and one for the others, because they
/// are often issued together.
fn report_due(view: &View<'_>) {
    let mut all = view.due.take();
    // A CA needs another fix than the certificates that it has signed.
    let kind = |due: &Due<'_>| (due.cert.not_after >= view.now, !due.cert.is_ca);
    all.sort_by_key(|due| (kind(due), due.cert.not_after));
    for due in all.chunk_by(|a, b| kind(a) == kind(b)) {
        let Some(first) = due.first() else { continue };
        let is_expired = first.cert.not_after < view.now;
        let time = lasting(view.now.abs_diff(first.cert.not_after));
        let path = first.path.display();
        let host = &first.node.name;
        let count = due.len();
        let what = match (is_expired, count) {
            (true, 1) => tr!("{path} expired {time} ago", path, time),
            (false, 1) => tr!("{path} expires in {time}", path, time),
            (true, _) => {
                tr!("{count} certificates have expired, first {path} on {host}, {time} ago", count, path, host, time)
            }
            (false, _) => {
                tr!("{count} certificates expire soon, first {path} on {host}, in {time}", count, path, host, time)
            }
        };
        let is_same = due.iter().all(|other| other.node.name == first.node.name);
        let place = view.on(is_same.then_some(first.node));
        let renew = if first.cert.is_ca {
            trs!(
                "Replace the CA; `banister renew` cannot do that. This needs a bundle of the old and the new CA certificate, and two rolling restarts."
            )
        } else {
            trs!("Run `banister renew` with the address of a master. It also works while nothing answers.")
        };
        let severity = due.iter().map(|due| due.severity).max().unwrap_or(first.severity);
        if is_expired {
            let why = trs!(
                "Existing connections can continue, but new ones fail. After a restart, a component cannot reconnect."
            );
            place.add(Code::CertExpired, severity, what, why, renew);
        } else {
            place.add(
                Code::CertExpiresSoon,
                severity,
                what,
                trs!("After that, new TLS connections with it fail."),
                renew,
            );
        }
    }
}

fn check_loopback(view: &View<'_>) {
    for (node, seen) in view.current() {
        if seen
            .components
            .running()
            .any(|c| c.loopback_days(&seen.facts, view.now).is_some_and(|days| days < SOON_DAYS))
        {
            view.on(node).warn(
                Code::CertLoopback,
                trs!("its apiserver has run for more than 11 months"),
                trs!("It has an internal certificate from its start, which many versions create for one year."),
                trs!("Run `banister renew`: it restarts the apiservers one at a time."),
            );
        }
    }
}

/// Formats a time in its largest unit: `3 days`, `5 hours`.
fn lasting(seconds: u64) -> String {
    match seconds {
        0..3600 => tr!("{n} minute" | "{n} minutes" % seconds / 60),
        3600..86_400 => tr!("{n} hour" | "{n} hours" % seconds / 3600),
        _ => tr!("{n} day" | "{n} days" % seconds / 86_400),
    }
}

fn check_leaf<'a>(view: &View<'a>, node: &'a Node, etcd: &'a EtcdOnHost, on_disk: &'a CertOnDisk) {
    let host = view.on(node);
    let severity = view.where_it_serves(node);
    let path = on_disk.path.display();
    let Some(cert) = check_dates(view, node, on_disk, severity) else { return };
    let ca = etcd.ca.as_ref().and_then(|ca| ca.cert.as_ref().ok());
    if on_disk.issued_by_ca == Some(false) || ca.is_some_and(|ca| ca.subject != cert.issuer) {
        host.add(
            Code::CertOtherCa,
            severity,
            tr!("{path} is not signed by the CA in ca.crt", path),
            trs!("Another CA signed it, possibly one with the same name. Members and clients that trust ca.crt reject it."),
            trs!("Check it with `openssl verify -CAfile ca.crt`, and replace it with a certificate from the cluster's CA."),
        );
    }
    if on_disk.key_matches == Some(false) {
        host.add(
            Code::CertKeyMismatch,
            severity,
            tr!("{path} does not match its private key", path),
            trs!("The next TLS handshake or restart of etcd fails."),
            trs!("Restore a matching certificate and key, for example from a backup of this directory."),
        );
    } else if on_disk.key_matches.is_none() && view.serves(node) {
        host.warn(
            Code::CertKeyUnreadable,
            tr!("the private key of {path} is missing or cannot be read", path),
            trs!("banister cannot check whether certificate and key match. etcd cannot use a key with a passphrase."),
            trs!("Check which certificate files etcd uses, and correct `layout.etcd.pki` in the cluster file."),
        );
    }
    if cert.sans.is_empty() && on_disk.path != etcd.layout.cert(EtcdPair::Client) && view.serves(node) {
        host.warn(
            Code::CertWithoutSans,
            tr!("{path} has no SANs", path),
            trs!("Newer clients, including banister, reject a server certificate without SANs."),
            trs!("No action needed: phase 2 re-issues it with the addresses of all masters."),
        );
    }
}

/// Checks that all masters trust the same CA: the one that most existing masters have.
fn compare_cas(view: &View<'_>) {
    let fingerprint = |etcd: &EtcdOnHost| Some(etcd.ca.as_ref()?.cert.as_ref().ok()?.fingerprint.clone());
    let all: Vec<(&Node, String)> =
        view.masters().filter_map(|(node, seen)| Some((node, fingerprint(seen.etcd.as_ref()?)?))).collect();
    let existing = || all.iter().filter(|(node, _)| node.role != Role::New);
    let count = |fingerprint: &String| existing().filter(|(_, f)| f == fingerprint).count();
    // If several are equally frequent, the first one.
    let Some((_, reference)) = existing().rev().max_by_key(|(_, f)| count(f)) else { return };
    let holders = names(existing().filter(|(_, f)| f == reference).map(|(node, _)| &node.name));
    let short = |fingerprint: &str| fingerprint.chars().take(16).collect::<String>() + "…";
    for (node, fingerprint) in all.iter().filter(|(_, f)| f != reference) {
        view.on(*node).add(
            Code::CaDiffers,
            view.where_it_serves(node),
            tr!("its etcd CA differs from that of {holders}", holders),
            tr!(
                "SHA-256 {fingerprint} here, {reference} there. Members with different CAs reject each other's new connections.",
                fingerprint = short(fingerprint),
                reference = short(reference)
            ),
            if view.serves(node) {
                trs!("Find the CA that signed the certificates in use, and install it on all masters before you add new ones. Never create a new CA for a running cluster.")
            } else {
                trs!("No action needed if it is a leftover: banister replaces it with the cluster's CA.")
            },
        );
    }
}

/// Whether Kubernetes reads the key of etcd's CA on a host, because it has the same CA. A component that is down has no flags.
fn needs_ca_key(view: &View<'_>, node: &Node, seen: &HostSeen) -> bool {
    let layout = view.cluster.layout(node);
    let key = seen.etcd.as_ref().map_or(&layout.etcd, |etcd| &etcd.layout).ca_key();
    seen.components.running().any(|component| component.names(&key)) || layout.kube.ca_keys().contains(&key)
}

/// Checks the location of etcd's CA key: one existing master needs it, and every other copy is a risk, unless Kubernetes
/// reads it.
fn check_ca_keys(view: &View<'_>) {
    let holding: Vec<(&Node, bool)> = view.masters().filter_map(|(n, s)| Some((n, s.etcd.as_ref()?.ca_key?))).collect();
    let existing = || holding.iter().filter(|(n, _)| n.role != Role::New);
    let path = view.cluster.usual_layout().etcd.ca_key();
    let path = path.display();
    let is_needed = view.masters().any(|(node, seen)| needs_ca_key(view, node, seen));
    // For masters that were not reached, see `check_lost_keys`.
    let all_seen = view.current().filter(|(_, seen)| seen.etcd.is_some()).count() == view.cluster.members().count();
    // Only new members need it, and banister does not sign certificates for etcd hosts. A renewal checks its own needs.
    let must_sign = view.cluster.etcd_hosts.is_empty() && !view.cluster.masters.add.is_empty();
    if existing().next().is_none() && all_seen && view.current().next().is_some() {
        view.on(None).add(
            Code::CaKeyMissing,
            if must_sign { Severity::Block } else { Severity::Info },
            tr!("no existing master has {path}", path),
            trs!("banister needs the CA key to sign certificates for new members."),
            if is_needed {
                tr!("Copy the CA key to {path} on each master (mode 0600): Kubernetes reads it, too.", path)
            } else {
                tr!("Copy the CA key to {path} on one existing master (mode 0600). Remove it after you have added the masters.", path)
            },
        );
    }
    let usable = existing().any(|(_, matches)| *matches);
    for (node, _) in existing().filter(|(_, matches)| !matches) {
        view.on(*node).add(
            Code::CaKeyMismatch,
            if usable || !must_sign { Severity::Warn } else { Severity::Block },
            tr!("{path} does not match ca.crt or cannot be read", path = view.cluster.layout(node).etcd.ca_key().display()),
            trs!("Members reject certificates that are signed with it."),
            if is_needed {
                trs!("Kubernetes reads this file, so keep it. Compare it with the key of ca.crt on the other masters.")
            } else {
                trs!("Replace it with the key of ca.crt, without a passphrase. If another existing master has the right key, just remove this one.")
            },
        );
    }
    if holding.len() > 1 {
        // kubeadm copies it to every master, and needs it there.
        let everywhere = view.current().all(|(node, _)| holding.iter().any(|(holder, _)| holder.name == node.name));
        view.on(None).add(
            Code::CaKeyCopies,
            if everywhere || is_needed { Severity::Info } else { Severity::Warn },
            tr!("the etcd CA key is on several masters: {name}", name = names(holding.iter().map(|(n, _)| &n.name))),
            trs!("Anyone who can read it on one of them can issue certificates for the whole cluster. etcd does not need it."),
            if is_needed {
                tr!("No action needed: components of Kubernetes do not start without {path}.", path)
            } else if everywhere {
                trs!("No action needed for kubeadm: it needs a copy on each master. Otherwise, keep one in a safe place, and remove the others.").into()
            } else {
                tr!("After you have added the masters, keep one copy in a safe place and remove {path} from the other hosts.", path)
            },
        );
    }
}

/// Reports each CA key that may only exist on masters that were not reached. If they are gone, so is the key.
fn check_lost_keys(view: &View<'_>) {
    let reached: Vec<(&Node, &HostSeen)> = view.current().collect();
    let is_silent = |node: &&Node| !reached.iter().any(|(n, _)| n.name == node.name);
    let masters = &view.cluster.masters;
    let silent = names(masters.keep.iter().chain(&masters.remove).filter(is_silent).map(|node| &node.name));
    if silent.is_empty() || reached.is_empty() {
        return;
    }
    let etcd = reached.iter().any(|(_, seen)| seen.etcd.as_ref().is_some_and(|etcd| etcd.ca_key.is_some()));
    let is_kube_key = |node: &Node, key| view.cluster.layout(node).kube.ca_keys().contains(key);
    let kube = reached.iter().any(|(node, seen)| seen.ca_keys.iter().any(|key| is_kube_key(node, key)));
    let keys =
        [(etcd, view.cluster.usual_layout().etcd.ca_key()), (kube, view.cluster.usual_layout().kube.issuing_ca_key())];
    for (_, path) in keys.into_iter().filter(|(is_there, _)| !is_there) {
        view.on(None).add(
            Code::CaKeyLost,
            // New masters need certificates from this CA.
            if view.cluster.masters.add.is_empty() { Severity::Warn } else { Severity::Block },
            tr!("no master that answers has {path}: the only copy may be on {silent}",
                path = path.display(),
                silent
            ),
            trs!("Without this CA key, banister cannot sign certificates. If it is lost, you have to replace the CA and all its certificates."),
            tr!("Start {silent} again. If that is not possible, copy the key from a backup to {path} on another existing master (mode 0600).",
                silent,
                path = path.display()
            ),
        );
    }
}

fn check_key_modes(view: &View<'_>, node: &Node, etcd: &EtcdOnHost) {
    // Where there are certificates, there are files.
    if etcd.files.is_empty() && !etcd.certs.is_empty() && view.serves(node) {
        view.on(node).warn(
            Code::KeysModesUnknown,
            trs!("who can read the private keys is unknown"),
            trs!("The list of etcd's files could not be read, so other users may have access to the keys."),
            tr!("Check the permissions with `ls -l {dir}`.", dir = etcd.layout.pki.display()),
        );
    }
    let is_key =
        |path: &Path| path.extension().is_some_and(|ext| ext == "key") || path.to_string_lossy().ends_with("-key.pem");
    let open = etcd.files.iter().filter(|f| f.kind == FileKind::File && f.mode & 0o077 != 0 && is_key(&f.path));
    let open: Vec<String> = open.map(|f| format!("{} ({:04o})", f.path.display(), f.mode)).collect();
    if !open.is_empty() {
        view.on(node).warn(
            Code::KeysReadable,
            tr!("private keys that other users can read: {open}", open = open.join(", ")),
            trs!("Other users on this host can act as this etcd member or as its clients."),
            trs!("Run `chmod 0600` on these files. Keys that etcd reads must belong to etcd's user."),
        );
    }
}

/// Reports whether the existing masters share their keys, as in the written runbook.
fn compare_keys(view: &View<'_>) {
    let mut by_kind: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for pair in EtcdPair::ALL {
        let key = |etcd: &EtcdOnHost| Some(etcd.certs.get(&pair)?.cert.as_ref().ok()?.key_fingerprint.clone());
        let keys: Vec<String> = view.current().filter_map(|(_, seen)| key(seen.etcd.as_ref()?)).collect();
        let kind = match keys.iter().collect::<BTreeSet<_>>().len() {
            _ if keys.len() < 2 => continue,
            1 => trs!("same private key on all existing masters"),
            different if different == keys.len() => trs!("separate private key on each existing master"),
            _ => trs!("same private key on some existing masters only"),
        };
        by_kind.entry(kind).or_default().push(pair.to_string());
    }
    for (kind, pairs) in by_kind {
        view.on(None).info(
            Code::KeysShared,
            format!("{}: {kind}", pairs.join(", ")),
            trs!("banister keeps these keys and sets up the new masters the same way."),
            trs!("No action needed. If a shared key is stolen, all members that use it are affected."),
        );
    }
}

#[cfg(test)]
mod tests;
