//! Renews the certificates that are due, in place and with the same keys.

use futures::TryStreamExt as _;

use super::{
    due::{Certificates, Due, sort_out},
    faults,
    foreign::Foreign,
    holders::{self, Holding},
    hosts::{DueWithin, is_outage, now, read_hosts},
    identity::is_short_lived,
    outdated::Outdated,
    reach::Before,
    readers::startup_files,
};
use crate::{
    actions::renew::{RenewCert, RenewCerts},
    inspect::{HostSeen, side_by_side},
    pki::{BACKDATED, CertInfo, day},
    remote::script::processes::Program,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("certs.renew", Risk::Reversible, EtcdNeed::NotNeeded);

const DAY: i64 = 86_400;

/// Days for a certificate that would be due again at once with its old lifetime.
pub(in crate::steps) const USUAL_LIFETIME: u32 = 365;

pub struct Renew {
    pub due: DueWithin,
    pub foreign: Foreign,
    pub before: Before,
    pub outdated: Outdated,
}

/// `None` keeps the lifetime of the old certificate.
pub(in crate::steps) fn lifetime_days(cx: &Ctx, cert: &CertInfo) -> Option<u32> {
    cx.cluster.lifetime_days.or(is_short_lived(cert).then_some(USUAL_LIFETIME))
}

pub(in crate::steps) fn describe(
    cx: &Ctx,
    host: &HostName,
    path: &Path,
    cert: &CertInfo,
    ca_expires: i64,
) -> CertChange {
    let now = now();
    let days = lifetime_days(cx, cert);
    let ends = now - BACKDATED + days.map_or(cert.not_after - cert.not_before, |days| i64::from(days) * DAY);
    let mut notes = Vec::new();
    if ends > ca_expires {
        notes.push(tr!("expires early, on {ca_to}, because its CA expires then", ca_to = day(ca_expires)));
    }
    if days != cx.cluster.lifetime_days {
        notes.push(
            trs!("the lifetime is longer than before; to change it, set `lifetime_days` in the cluster file").into(),
        );
    }
    CertChange { notes, ..with_expiry(host, path, cert, ends.min(ca_expires)) }
}

pub(in crate::steps) fn with_expiry(host: &HostName, path: &Path, cert: &CertInfo, ends: i64) -> CertChange {
    let now = now();
    let expiry = |at: i64| match (at - now).div_euclid(DAY) {
        days @ 0.. => tr!("{day}, in {days} days", day = day(at), days),
        _ => tr!("{day}, EXPIRED", day = day(at)),
    };
    let same = |label: &str, value: &str| [label, value, trs!("unchanged")].map(str::to_owned);
    let mut compared = vec![
        [trs!("expires").into(), expiry(cert.not_after), expiry(ends)],
        same(trs!("subject"), &cert.subject),
        same("CA", &cert.issuer),
        same(trs!("private key"), &cert.key_type),
        same(trs!("usages"), &cert.usages.join(" ")),
    ];
    compared.retain(|[_, old, _]| !old.is_empty());
    CertChange { compared, ..Previous::Cert(cert).change_to(&cert.sans, host, path, Vec::new()) }
}

/// After the old files are restored, the processes that have read the new ones restart.
async fn undo_restarts(cx: &Ctx, node: &Node, seen: &HostSeen, due: &[Due]) -> Result<Vec<UndoAction>> {
    let restored = by_file(due).filter(|due| due[0].host == node.name && restores_until(due) > now());
    let restored: Vec<_> = restored.map(|due| due[0].file.path.clone()).collect();
    let mut restarts = Vec::new();
    if restored.is_empty() {
        return Ok(restarts);
    }
    let remote = cx.remote.cached();
    // Without a kubelet, a container that has ended stays down.
    if seen.components.runs(Program::Kubelet) {
        for Holding { process, restart, .. } in holders::find(cx, &remote, node, &restored).await? {
            let unless = (process.pid, process.start);
            restarts.extend(restart.map(|restart| UndoAction::RestartInPod { restart: restart.into(), unless }));
        }
    }
    // kubelet comes last: right after its start, it takes minutes to stop a pod.
    let mut components: Vec<_> = seen.components.running().collect();
    components.sort_by_key(|component| component.program == Program::Kubelet);
    for component in components {
        let files = startup_files(&remote, node, seen, component).await?;
        if restored.iter().any(|path| files.contains(path))
            && let Some(process) = &component.process
            && let Some(daemon) = faults::restartable(cx, node, component)
        {
            restarts
                .push(UndoAction::Restart { restart: daemon.restart().into(), unless: (process.pid, process.start) });
        }
    }
    Ok(restarts)
}

/// The certificates that are due, by file. A kubeconfig can have several.
fn by_file(due: &[Due]) -> impl Iterator<Item = &[Due]> {
    due.chunk_by(|a, b| a.host == b.host && a.file.path == b.file.path)
}

/// Time until which an undo restores a file: until one of its old certificates expires.
fn restores_until(of_file: &[Due]) -> i64 {
    of_file.iter().map(|due| due.cert.not_after).min().unwrap_or_default()
}

impl StepOn<Cluster> for Renew {
    const ABOUT: &'static About = &ABOUT;
    type State = Certificates;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Certificates> {
        let remote = &cx.remote.cached();
        sort_out(cx, remote, &read_hosts(cx, remote).await?, self.due).await
    }

    /// The new files tell which processes must restart.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Certificates) -> Probe {
        let due = seen.due.len() + seen.lost.len();
        let all = due + seen.valid.len();
        match seen.valid.iter().min() {
            _ if seen.is_hopeless => Probe::Blocked(seen.left.clone()),
            _ if due > 0 => Probe::Todo(tr!("{due} of {all} certificates are due for renewal", due, all)),
            Some(days) => Probe::Done(tr!("{all} certificates are valid for at least {days} days", all, days)),
            None if seen.left.is_empty() => Probe::Todo(trs!("no certificate can be read").into()),
            None => Probe::Blocked(seen.left.clone()),
        }
    }

    async fn verify(&self, _: &Ctx, _: &Cluster, _: Certificates, found: String) -> Result<Vec<String>> {
        self.outdated.note_write();
        Ok(vec![found])
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Certificates, plan: &mut Plan) -> Result<()> {
        let mut certs = Vec::new();
        for Due { host, file, cert, signing, successor } in &seen.due {
            certs.push(RenewCert {
                host: host.clone(),
                file: file.clone(),
                replaces: cert.clone(),
                successor: successor.clone(),
                ca: signing.ca.clone(),
                backup: cx.backup_path(ABOUT.kind, &file.path),
                lifetime_days: lifetime_days(cx, cert),
            });
            let path = &file.path;
            plan.view.certs.push(match successor {
                Some(successor) => with_expiry(host, path, cert, successor.cert.not_after),
                None => describe(cx, host, path, cert, signing.ca_expires),
            });
        }
        if !certs.is_empty() {
            plan.add(RenewCerts(certs));
        }
        // Also for an expired one, which it does not restore: else `banister undo` would reverse an earlier procedure.
        for of_file in by_file(&seen.due) {
            let host = of_file[0].host.to_string();
            let path = of_file[0].file.path.clone();
            // A join deletes these temporary credentials when it ends, and an undo must not bring them back.
            if path.ends_with("bootstrap-kubelet.conf") && of_file.len() < seen.due.len() {
                continue;
            }
            let backup = cx.backup_path(ABOUT.kind, &path);
            plan.undo(UndoAction::RestoreCert { host, path, backup, until: restores_until(of_file) });
        }
        for lost in seen.lost {
            lost.plan(cx, plan);
        }
        let hosts = cx.cluster.hosts().filter_map(|node| Some((node, cx.observed.host(&node.name)?)));
        let reads = hosts.map(|(node, host)| undo_restarts(cx, node, host, &seen.due));
        let (restarts, ()) = tokio::join!(side_by_side(reads).try_concat(), self.before.record(cx));
        for restart in restarts? {
            plan.undo(restart);
        }
        let expired = seen.due.iter().filter(|due| due.cert.not_after < now()).count();
        if seen.due.is_empty() {
            plan.show_no_undo(trs!("not needed: it only adds missing certificates"));
        } else if expired == seen.due.len() {
            plan.show_no_undo(trs!("not needed: the old certificates have expired"));
        }
        if expired > 0 && is_outage(cx) {
            plan.note(tr!(
                "the API is down, and {expired} certificates have expired: this step needs only SSH",
                expired
            ));
        }
        plan.view.notes.extend(seen.skipped);
        let hosts = super::verify::silent_hosts(cx).into_iter().chain(self.foreign.finding());
        for Finding { what, why, fix, .. } in seen.left.into_iter().chain(hosts) {
            plan.warn(tr!("the renewal is incomplete: {what}; {why}; {fix}", what, why, fix));
        }
        for fault in faults::remaining(cx) {
            plan.warn(tr!("the renewal does not repair this fault: {fault}", fault = fault.headline()));
        }
        Ok(())
    }
}
