//! Renews certificates: the files on all hosts first, then what still uses the old ones. Calico's Secret has a client
//! certificate for etcd.

use super::{
    Procedure, Profile, Steps,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict},
};
use crate::{
    cluster::{BackupName, Cluster},
    engine::{About, Phase},
    inspect::{ClockUse, Code, Finding, Observed, Remedy, SOON_DAYS, Severity},
    steps::{
        Ctx, backup, calico,
        certs::{
            self,
            foreign::Foreign,
            hosts::{DueWithin, has_expired},
            reach::Before,
            renewals::Renewals,
        },
        clients::{lists::MasterList, offline::Offline},
        rollout::earlier::FirstListings,
        rollout::faults,
    },
};

pub(super) const RENEW: Phase = Phase::CERTIFICATE.titled(mark!("Renew"));
pub(super) const RESTART: Phase = Phase::START.titled(mark!("Restart"));
const SNAPSHOT: Phase = Phase::START.titled(mark!("Snapshot"));
const VERIFY: Phase = Phase::START.titled(mark!("Verify"));

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Renew {
    /// Certificates with fewer days left are renewed. `None` means all.
    pub within: Option<u16>,
}

impl Renew {
    pub const ALL: Self = Self { within: None };
}

/// The certificates that the preflight check warns about.
impl Default for Renew {
    fn default() -> Self {
        Self { within: u16::try_from(SOON_DAYS).ok() }
    }
}

impl Procedure for Renew {
    fn profile(&self) -> Profile {
        Profile { remedy: Some(Remedy::Renew), ..Profile::new("renew", trs!("Renew certificates")) }
    }

    fn steps(&self, cx: &Ctx, steps: &mut Steps) {
        let foreign = Foreign::find(cx);
        let masters = cx.cluster.masters.keep.len();
        steps.within(foreign.leave_out(cx), |cx, steps| {
            let due = DueWithin(self.within);
            let before = Before::default();
            let outdated = FirstListings::default();
            // An etcd on hosts of its own has its own backups.
            let needs_snapshot = due.has_any(cx) && !cx.cluster.has_external_etcd() && !faults::lacks_quorum(cx);

            if due.has_any(cx) {
                steps.phase(Phase::BACKUP).on_cluster(backup::files::Files);
            }
            // Its safety check blocks while etcd cannot lose a member. With expired certificates, the repair comes first.
            if needs_snapshot && !has_expired(cx) {
                steps.on_cluster(backup::snapshot::Snapshot);
            }
            steps.phase(RENEW).on_cluster(certs::renew::Renew {
                due,
                foreign: foreign.clone(),
                before: before.clone(),
                outdated: outdated.clone(),
                renewals: Renewals::default(),
            });
            steps.phase(RESTART).on_cluster(certs::restart::RestartNodes { due, outdated: outdated.clone() });
            if faults::any_api(cx).is_some() {
                steps.on_cluster(certs::restart::RestartRest { due, before, outdated });
            }
            if !faults::admin_apis(cx).is_empty() {
                steps.on_cluster(calico::secret::UpdateSecret::ForRenewal(due));
                steps.on_cluster(calico::pods::RestartPods {
                    list: MasterList::of(&cx.cluster),
                    offline: Offline::default(),
                });
            }
            if needs_snapshot && has_expired(cx) && cx.answering().count() == masters && !faults::has_broken_member(cx)
            {
                steps.phase(SNAPSHOT).on_cluster(backup::snapshot::AfterRenewal);
            }
            steps.phase(VERIFY).on_cluster(certs::verify::Verify { due, foreign });
        });
    }

    fn phase_in_undo(&self, usual: Phase) -> Phase {
        if usual == Phase::START { RESTART } else { usual }
    }

    /// Most findings can be the result of expired certificates, or have nothing to do with them.
    fn severity(&self, finding: &Finding) -> Severity {
        match finding.code {
            // Its restarts would start or end what the restore has stopped halfway.
            Code::RestoreUnfinished => finding.severity,
            // A component that still runs would not come back from its restart.
            Code::FileMissing | Code::FileInvalid | Code::CertMissing | Code::CertKeyUnreadable
                if (finding.code != Code::CertMissing || finding.is_repairable())
                    && finding.subject.is_some()
                    && finding.with_causes().all(|one| !Code::OUTAGES.contains(&one.code)) =>
            {
                finding.severity
            }
            _ => finding.severity.min(Severity::Warn),
        }
    }

    /// If this machine's clock is behind, only the hosts may see that a certificate is due.
    fn clock_use(&self, _: &Cluster, observed: &Observed) -> Option<ClockUse> {
        let due = DueWithin(self.within);
        let issues = due.has_any_in(observed, 0) || due.has_any_in(observed, observed.median_clock_offset());
        Some(if issues { ClockUse::Certificates } else { ClockUse::Nothing })
    }

    fn not_tested(&self) -> Vec<String> {
        vec![
            tr!("the copies of certificates and kubeconfigs on machines outside the cluster"),
            tr!("the applications, and the clients outside the cluster"),
        ]
    }

    fn result_steps(&self) -> &'static [About] {
        &[certs::verify::ABOUT]
    }

    fn offer(&self, now: &Situation) -> Offer {
        Offer { title: self.profile().title, verdict: self.verdict(now) }
    }

    /// The backups of a renewal from long ago have other certificates than those to replace now.
    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs> {
        let runs = history.unfinished(new, &calico::pods::ABOUT)?;
        BackupName::parse(&runs.backup_name)?.is_recent(new.at).then_some(runs)
    }
}

impl Renew {
    fn verdict(self, now: &Situation) -> Verdict {
        let Some(days) = days_left(now) else { return Verdict::No(tr!("blocked: fix the first finding of the check")) };
        // With expired certificates, a living master can look dead.
        let by_dead = if days < 0 { None } else { now.blocked_by_dead() };
        if let Some(verdict) = now.blocked(&self).or(by_dead).or_else(|| now.stopped(&self)) {
            return verdict;
        }
        let is_lost =
            now.observed.findings.iter().flat_map(Finding::with_causes).any(|f| f.code == Code::CertOfKubeletLost);
        match days {
            0.. if is_lost => Verdict::Recommended { note: tr!("one is missing on a kubelet"), next: Next::plan(self) },
            ..0 => Verdict::Recommended { note: tr!("some have expired"), next: Next::plan(self) },
            0..SOON_DAYS => Verdict::Recommended { note: tr!("{days} days left", days), next: Next::plan(self) },
            _ => Verdict::Possible {
                note: tr!("not due: {days} days left; renews all", days),
                next: Next::plan(Self::ALL),
            },
        }
    }
}

/// Days until the first certificate expires that needs a renewal then. `None` if no certificate could be read.
fn days_left(now: &Situation) -> Option<i64> {
    let hosts = now.observed.hosts.iter().filter_map(|host| host.seen.as_ref().ok());
    hosts.filter_map(|seen| seen.days_until_renewal(now.time)).min()
}
