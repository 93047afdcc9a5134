//! Findings about certificates that cannot be read, or are not valid long enough.

use std::path::Path;

use super::{Code, View, names};
use crate::{
    cluster::{Levels, Node, Role, Thresholds},
    inspect::{CertOnDisk, HostSeen, Remedy, SOON_DAYS, Severity, host::needs_manual_renewal, is_rotated},
    pki::{CertInfo, day},
    remote::Program,
};

/// Runs after the checks of etcd's certificates, which also collect those that are due.
pub(super) fn check(view: &View<'_>) {
    check_others(view);
    report_due(view);
    report_users(view);
    check_loopback(view);
}

/// Seconds before its expiry from which a certificate is a warning, and from which it is a blocker.
fn limits(thresholds: Thresholds, path: &Path, cert: &CertInfo) -> (i64, i64) {
    const DAY: i64 = 86_400;
    let seconds = |days: Levels| (i64::from(days.warning) * DAY, i64::from(days.blocker) * DAY);
    if cert.is_ca {
        seconds(thresholds.ca_days)
    } else if is_rotated(path) {
        // kubelet renews it after 70 to 90 % of its lifetime.
        ((cert.not_after - cert.not_before) / 10, 0)
    } else {
        seconds(thresholds.cert_days)
    }
}

/// Certificates of the other components, and the one of all that expires first.
fn check_others(view: &View<'_>) {
    let mut first: Option<(&Node, &CertOnDisk, i64)> = None;
    let mut count = 0;
    for (node, seen) in view.seen.iter().copied() {
        for on_disk in seen.all_certificates() {
            if seen.lost_kubelet_cert.as_ref() == Some(&on_disk.path) {
                report_lost(view, node, &on_disk.path);
                continue;
            }
            if let Some(cert) = on_disk.cert.as_ref().ok().filter(|_| is_of_issuer(seen, &on_disk.path)) {
                report_issuer(view, node, &on_disk.path, cert);
                continue;
            }
            count += 1;
            let is_checked = view.etcd_uses(node, &on_disk.path);
            let is_used = seen.uses(&on_disk.path) && !on_disk.is_spare;
            let severity = if is_used { view.where_it_serves(node) } else { Severity::Warn };
            let cert = if is_checked { on_disk.cert.as_ref().ok() } else { check_dates(view, node, on_disk, severity) };
            let Some(days) = cert
                .filter(|cert| needs_manual_renewal(&on_disk.path, cert, view.now))
                .map(|cert| cert.days_left(view.now))
            else {
                continue;
            };
            if first.is_none_or(|(.., least)| days < least) {
                first = Some((node, on_disk, days));
            }
        }
    }
    if let Some((node, on_disk, days)) =
        first.filter(|(.., days)| *days >= view.cluster.thresholds.cert_days.warning.into())
    {
        view.on(None).info(
            Code::CertFirst,
            tr!(
                "the first of {count} certificates to expire is {path} on {name}, in {days} days",
                count,
                path = on_disk.path.display(),
                name = node.name,
                days
            ),
            trs!("Once it expires, new TLS connections that use it will fail."),
            trs!("No action needed now. Run `banister renew` before it expires."),
        );
    }
}

/// Whether only the OIDC login uses this file. Its CA belongs to the identity provider.
fn is_of_issuer(seen: &HostSeen, path: &Path) -> bool {
    let Some(apiserver) = seen.components.get(Program::Apiserver) else { return false };
    let mut naming = apiserver.flags.keys().filter(|flag| apiserver.file(flag).as_deref() == Some(path));
    naming.next().is_some_and(|flag| flag == "oidc-ca-file") && naming.next().is_none()
}

fn report_issuer(view: &View<'_>, node: &Node, path: &Path, cert: &CertInfo) {
    if cert.days_left(view.now) >= view.cluster.thresholds.cert_days.warning.into() {
        return;
    }
    let (path, day) = (path.display(), day(cert.not_after));
    let what = if cert.not_after < view.now {
        tr!("the CA of the OIDC issuer in {path} expired on {day}", path, day)
    } else {
        tr!("the CA of the OIDC issuer in {path} expires on {day}", path, day)
    };
    view.on(node).warn(
        Code::CertOfIssuer,
        what,
        trs!("OIDC logins fail without a valid CA. The cluster itself keeps working."),
        tr!(
            "Get the issuer's current CA, and run `banister config set {target} apiserver.oidc-ca-file=@FILE`.",
            target = view.cluster.argument()
        ),
    );
}

fn report_users(view: &View<'_>) {
    for (node, seen) in view.seen.iter().copied() {
        for file in &seen.user_certificates {
            let Ok(cert) = &file.cert else { continue };
            if cert.days_left(view.now) < view.cluster.thresholds.cert_days.warning.into() {
                view.on(node).info(
                    Code::CertOfUser,
                    tr!(
                        "the certificate of the user {user} in {path} is valid until {day}",
                        user = cert.subject,
                        path = file.path.display(),
                        day = day(cert.not_after)
                    ),
                    trs!(
                        "`banister renew` does not renew it, because that could restore access that was meant to end."
                    ),
                    trs!("If the user still needs access, issue a new certificate. Otherwise, delete this one."),
                );
            }
        }
    }
}

fn report_lost(view: &View<'_>, node: &Node, path: &Path) {
    let report = view.on(node).about_file(path).fixed_by(Remedy::Renew);
    let what = tr!("kubelet's certificate {path} is missing or damaged", path = path.display());
    // kubelet writes its kubeconfig before it requests the certificate, so this must not block an interrupted join.
    if node.role == Role::New || view.cluster.unfinished.contains(&node.name) {
        report.warn(
            Code::CertOfKubeletLost,
            what,
            trs!("This master is still joining, so kubelet may be waiting for its first certificate."),
            trs!("Run `banister apply` to continue. If the certificate stays missing, run `banister renew`."),
        );
        return;
    }
    report.add(
        Code::CertOfKubeletLost,
        view.where_it_serves(node),
        what,
        trs!("kubelet does not start without it, and cannot request a new one."),
        trs!("Run `banister renew` with the address of a master to issue a new certificate."),
    );
}

/// Returns the certificate if it is readable.
pub(super) fn check_dates<'a>(
    view: &View<'a>,
    node: &'a Node,
    on_disk: &'a CertOnDisk,
    severity: Severity,
) -> Option<&'a CertInfo> {
    let host = view.on(node);
    let path = on_disk.path.display();
    let cert = match &on_disk.cert {
        Ok(cert) => cert,
        Err(_) if view.verifies(node, &on_disk.path) => return None,
        Err(why) => {
            host.about_file(&on_disk.path).add(
                Code::CertUnreadable,
                severity,
                tr!("{path} cannot be read: {why}", path, why),
                trs!("Components that use it will fail. banister cannot verify or re-issue a certificate that it \
                     cannot read."),
                tr!(
                    "Check {path} with `openssl x509 -text -noout -in`, or a kubeconfig with `kubectl config view --kubeconfig`. Restore it from a backup, or delete it if nothing uses it.",
                    path
                ),
            );
            return None;
        }
    };
    // By the clocks of both the hosts and this machine, so it is the certificate that is wrong.
    if !cert.is_ca && cert.is_premature(view.now.max(jiff::Timestamp::now().as_second())) {
        view.due.borrow_mut().push(Due { node, path: &on_disk.path, cert, severity });
        return Some(cert);
    }
    if cert.not_before > view.now {
        host.add(
            Code::CertNotYetValid,
            severity,
            tr!("{path} is not valid yet: it becomes valid in {ahead} s", path, ahead = cert.not_before - view.now),
            trs!("New TLS connections that use it fail."),
            trs!("Check the clocks of this host and of the machine that issued it. Then wait, or re-issue it."),
        );
    }
    let (warning, blocker) = limits(view.cluster.thresholds, &on_disk.path, cert);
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

fn report_premature(view: &View<'_>, all: &[Due<'_>]) {
    let Some(worst) = all.iter().max_by_key(|due| due.severity) else { return };
    let is_same = all.iter().all(|other| other.node.name == worst.node.name);
    view.on(is_same.then_some(worst.node)).fixed_by(Remedy::Renew).add(
        Code::CertNotYetValid,
        worst.severity,
        tr!(
            "{path} on {host} becomes valid only in {time}"
                | "{n} certificates are not valid yet; {path} on {host} becomes valid in {time}" % all.len(),
            path = worst.path.display(),
            host = worst.node.name,
            time = lasting(view.now.abs_diff(worst.cert.not_before))
        ),
        trs!("New TLS connections that use it fail."),
        trs!("The machine that issued it had a wrong clock. Run `banister renew` to replace it."),
    );
}

/// Reports the certificates that are due: one finding for those that have expired, and one for the others, because they
/// are often issued together.
fn report_due(view: &View<'_>) {
    let (premature, mut all): (Vec<_>, Vec<_>) =
        view.due.take().into_iter().partition(|due| due.cert.is_premature(view.now) && !due.cert.is_ca);
    report_premature(view, &premature);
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
                tr!(
                    "{count} certificates have expired; the first was {path} on {host}, {time} ago",
                    count,
                    path,
                    host,
                    time
                )
            }
            (false, _) => {
                tr!(
                    "{count} certificates expire soon; the first is {path} on {host}, in {time}",
                    count,
                    path,
                    host,
                    time
                )
            }
        };
        let is_same = due.iter().all(|other| other.node.name == first.node.name);
        let place = view.on(is_same.then_some(first.node)).fixed_by(if first.cert.is_ca {
            Remedy::ExtendCas
        } else {
            Remedy::Renew
        });
        let renew = advice(view, first.cert, is_expired);
        let severity = due.iter().map(|due| due.severity).max().unwrap_or(first.severity);
        if is_expired {
            let why = trs!(
                "Existing connections may keep working, but new ones fail. After a restart, a component cannot \
                 reconnect."
            );
            place.add(Code::CertExpired, severity, what, why, renew);
        } else {
            place.add(
                Code::CertExpiresSoon,
                severity,
                what,
                trs!("Once it expires, new TLS connections that use it will fail."),
                renew,
            );
        }
    }
}

fn is_sound(etcd: &crate::remote::etcd::Membership) -> bool {
    etcd.alarms.is_empty() && etcd.leader().is_some() && etcd.members.iter().all(|one| one.learner || one.healthy())
}

fn advice(view: &View<'_>, cert: &CertInfo, is_expired: bool) -> String {
    let masters = view.cluster.masters.keep.iter().chain(&view.cluster.masters.remove);
    let has_failed = |node: &&Node| view.hosts.iter().any(|host| host.name == node.name && host.seen.is_err());
    let silent = names(masters.filter(has_failed).map(|node| &node.name));
    if cert.is_ca {
        tr!(
            "Run `banister ca extend {target}`. It keeps the keys, and works even if etcd and the API are down.",
            target = view.cluster.argument()
        )
    } else if is_expired && !silent.is_empty() {
        tr!(
            "First run `banister renew` with the address of a reachable master; this works without \
             {silent}. Replace a dead master only afterward, because replacement requires etcd and the API.",
            silent
        )
    } else if !is_expired && !view.cluster.has_external_etcd() && !view.etcd.is_some_and(is_sound) {
        // Unless a certificate has expired, a renewal begins with a snapshot.
        trs!("First fix what the check reports about etcd. Then run `banister renew`.").into()
    } else {
        trs!("Run `banister renew` with the address of a master. This works even if etcd and the API are down.").into()
    }
}

fn check_loopback(view: &View<'_>) {
    for (node, seen) in view.current() {
        if seen
            .components
            .running()
            .any(|c| c.loopback_days(&seen.facts, view.now).is_some_and(|days| days < SOON_DAYS))
        {
            view.on(node).fixed_by(Remedy::Renew).warn(
                Code::CertLoopback,
                trs!("its apiserver has been running for more than 11 months"),
                trs!(
                    "The apiserver creates an internal certificate at startup, which in many versions expires \
                     after one year."
                ),
                trs!("Run `banister renew`: it restarts the apiservers one at a time."),
            );
        }
    }
}

/// Formats a time in its largest unit: `3 days`, `5 hours`.
pub(in crate::inspect) fn lasting(seconds: u64) -> String {
    match seconds {
        0..3600 => tr!("{n} minute" | "{n} minutes" % seconds / 60),
        3600..86_400 => tr!("{n} hour" | "{n} hours" % seconds / 3600),
        _ => tr!("{n} day" | "{n} days" % seconds / 86_400),
    }
}
