//! Renews certificates: the files on all hosts first, then what still uses the old ones. Calico's Secret has a client
//! certificate for etcd.

use std::sync::Arc;

use super::{
    KindsOfPhase, Procedure,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict},
};
use crate::{
    cluster::{BackupName, Cluster},
    engine::{Phase, PhasedStep, SharedStep, undo::Begun},
    inspect::{Code, Finding, SOON_DAYS, Severity},
    steps::{
        Ctx, backup, calico,
        certs::{
            self, faults,
            foreign::Foreign,
            hosts::{has_due, has_expired},
            reach::Before,
        },
        clients::lists::MasterList,
        step::on_cluster,
    },
};

const PHASES: &[KindsOfPhase] = &[
    KindsOfPhase { phase: Phase::BACKUP, kinds: &[&backup::files::ABOUT, &backup::snapshot::ABOUT] },
    KindsOfPhase { phase: Phase::CERTIFICATE.titled(mark!("Renew")), kinds: &[&certs::renew::ABOUT] },
    KindsOfPhase {
        phase: Phase::START.titled(mark!("Restart")),
        kinds: &[&certs::restart::NODES, &certs::restart::REST, &calico::endpoints::SECRET, &calico::pods::ABOUT],
    },
    KindsOfPhase { phase: Phase::START.titled(mark!("Verify")), kinds: &[&certs::verify::ABOUT] },
];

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
    fn id(&self) -> &'static str {
        "renew"
    }

    fn title(&self) -> &'static str {
        trs!("Renew certificates")
    }

    fn phases(&self) -> &'static [KindsOfPhase] {
        PHASES
    }

    fn steps(&self, cx: &Arc<Ctx>, _: &[Begun]) -> Vec<SharedStep> {
        let all = Ctx { renew_within: self.within, ..(**cx).clone() };
        let foreign = Foreign::find(&all);
        let cx = &Arc::new(foreign.leave_out(&all));
        // An etcd on hosts of its own has its own backups.
        let needs_snapshot = has_due(cx) && !cx.cluster.has_external_etcd() && !faults::lacks_quorum(cx);
        let all_answer = cx.answering().count() == all.cluster.masters.keep.len();
        let before = Before::default();

        let mut steps = Vec::new();
        if has_due(cx) {
            steps.push(on_cluster(cx, backup::files::Files));
        }
        // Its safety check blocks while etcd cannot lose a member. With expired certificates, the repair comes first.
        if needs_snapshot && !has_expired(cx) {
            steps.push(on_cluster(cx, backup::snapshot::Snapshot));
        }
        steps.push(on_cluster(cx, certs::renew::Renew(foreign.clone(), before.clone())));
        steps.push(on_cluster(cx, certs::restart::RestartNodes));
        if faults::any_api(cx).is_some() {
            steps.push(on_cluster(cx, certs::restart::RestartRest(before)));
        }
        if !faults::admin_apis(cx).is_empty() {
            steps.push(on_cluster(cx, calico::secret::UpdateSecret::ForRenewal));
            steps.push(on_cluster(cx, calico::pods::RestartPods(MasterList::of(&cx.cluster))));
        }
        if needs_snapshot && has_expired(cx) && all_answer && !faults::has_broken_member(cx) {
            steps.push(on_cluster(cx, backup::snapshot::Snapshot));
        }
        steps.push(on_cluster(cx, certs::verify::Verify(foreign)));
        steps
    }

    /// With expired certificates, the snapshot comes after the restarts.
    fn retitle_phases(&self, _: &Ctx, steps: &mut [PhasedStep]) {
        let later = steps.iter_mut().skip_while(|step| step.phase == Phase::BACKUP);
        for step in later.filter(|step| step.phase == Phase::BACKUP) {
            step.phase.title = mark!("Snapshot");
        }
    }

    /// New certificates get their dates from this machine's clock, and each host checks them with its own. Other findings can
    /// be the result of expired certificates, or have nothing to do with them.
    fn severity(&self, finding: &Finding) -> Severity {
        match finding.code {
            Code::OwnClock | Code::HostClock => Severity::Block,
            // Its restarts would start or end what the restore has stopped halfway.
            Code::RestoreUnfinished => finding.severity,
            _ => finding.severity.min(Severity::Warn),
        }
    }

    fn offer(&self, now: &Situation) -> Offer {
        Offer { title: self.title(), verdict: self.verdict(now) }
    }

    /// The backups of a renewal from long ago have other certificates than those to replace now.
    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs> {
        let runs = history.unfinished(new, &calico::pods::ABOUT)?;
        BackupName::parse(&runs.backup_name)?.is_recent(new.at).then_some(runs)
    }

    fn cluster(&self, checked: &Cluster) -> Cluster {
        checked.as_it_is()
    }

    fn fixes(&self, finding: &Finding) -> bool {
        matches!(finding.code, Code::CertExpired | Code::CertExpiresSoon | Code::CertOfKubeletLost)
    }
}

impl Renew {
    fn verdict(self, now: &Situation) -> Verdict {
        let Some(days) = days_left(now) else { return Verdict::No(tr!("blocked: fix the first finding above")) };
        // With expired certificates, a living master can look dead.
        let by_dead = if days < 0 { None } else { now.blocked_by_dead() };
        if let Some(verdict) = now.blocked(&self).or(by_dead).or_else(|| now.stopped(&self)) {
            return verdict;
        }
        let is_lost =
            now.observed.findings.iter().flat_map(Finding::with_causes).any(|f| f.code == Code::CertOfKubeletLost);
        match days {
            0.. if is_lost => Verdict::Recommended { note: tr!("a kubelet has none"), next: Next::plan(self) },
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
