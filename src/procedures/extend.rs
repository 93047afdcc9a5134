//! Gives the CAs a later expiry with the same keys, before or after they have expired.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    Examination, Procedure, Profile, Steps, Urgency, Workplace,
    examination::Decision,
    offer::{Next, Offer, Situation, Verdict},
    renew::RESTART,
    transition::{self, context, examined},
};
use crate::{
    actions::UndoAction,
    cluster::{Cluster, Node},
    engine::{About, phase::up_to, undo::Begun},
    inspect::{
        Checked, ClockUse, Code, Finding, Observed, Remedy, Severity,
        transition::{ClusterCa, Pending, Work},
    },
    pki::now,
    steps::{Ctx, ca::extension, transition::Transition},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Extend {
    /// The CAs expire this number of days from now, unless they already last longer.
    pub days: u16,
    /// Whether the applications' pods are left to the operator.
    pub only_system: bool,
    /// See [`crate::steps::transition::Transition::precedes_restore`].
    pub precedes_restore: bool,
    /// Whether it stays pending after the restarts, because etcd needs a repair before it accepts writes.
    pub postpones_objects: bool,
}

impl Default for Extend {
    fn default() -> Self {
        Self { days: 3650, only_system: false, precedes_restore: false, postpones_objects: false }
    }
}

impl Extend {
    /// A stand-in that has the same steps, but no files.
    pub(super) fn stand_in(self) -> Arc<dyn Decision> {
        let mut transition = Transition::default();
        transition.work = Some(Work::Extension);
        transition.record.pending.insert(Work::Extension, Pending::default());
        transition.precedes_restore = self.precedes_restore;
        let transition = Arc::new(transition);
        if self.postpones_objects { Arc::new(UntilRestarts(transition)) } else { transition }
    }
}

/// The steps of an extension that write nothing to the API.
struct UntilRestarts(Arc<Transition>);

impl Decision for UntilRestarts {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        Decision::steps(self.0.clone(), cx, steps);
        steps.list.truncate(up_to(&steps.list, RESTART).len());
    }
}

/// Chooses the blockers. The restarts need a healthy control plane, unless an expired CA or an earlier restart has stopped it.
fn blocks(cluster: &Cluster, observed: &Observed) -> impl Fn(&Finding) -> bool + use<> {
    let is_rescue = observed.transitions().pending.contains_key(&Work::Extension)
        || observed.all_findings().any(|one| {
            one.code == Code::CertExpired
                && one.severity == Severity::Block
                && one.host.as_ref().is_none_or(|host| !cluster.is_worker(host))
        });
    let workers = cluster.workers.clone();
    let is_restoring = observed.last_restore.as_ref().is_some_and(|last| !last.is_complete);
    move |finding| match finding.code {
        Code::HostAddressChanged | Code::EtcdAlarm => true,
        Code::EtcdDataMissing | Code::EtcdDataDamaged => !is_restoring && finding.severity == Severity::Block,
        Code::FileMissing | Code::FileInvalid => finding.severity == Severity::Block,
        _ => {
            !is_rescue
                && transition::prevents_restarts(finding)
                && finding.host.as_ref().is_none_or(|host| workers.named(host).is_none())
        }
    }
}

impl Procedure for Extend {
    fn profile(&self) -> Profile {
        Profile {
            remedy: Some(Remedy::ExtendCas),
            urgency: Urgency::Emergency,
            ..Profile::new("extend", trs!("Extend the CAs"))
        }
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            let last_restore = checked.observed.last_restore.as_ref();
            if last_restore.is_some_and(|last| last.waits_for_cas(&checked.cluster, &checked.observed)) {
                Arc::make_mut(&mut checked.observed).findings.retain(|finding| finding.code != Code::RestoreUnfinished);
            }
            let blocks = blocks(&checked.cluster, &checked.observed);
            let is_partial = self.postpones_objects || self.precedes_restore;
            let is_next = |one: &Finding| one.remedy == Some(Remedy::Defrag) || one.is_about_unusable_data();
            let blocks = |one: &Finding| blocks(one) && !(is_partial && is_next(one));
            let Some(cx) = context(checked, workplace, blocks) else { return Examination::default() };
            let planned = Box::pin(extension::plan(&cx, self.days, self.only_system, self.precedes_restore)).await;
            if self.postpones_objects {
                return examined(checked, planned.map(|all| UntilRestarts(Arc::new(all))), |part| &part.0);
            }
            examined(checked, planned, |transition| transition)
        })
    }

    fn offer(&self, now: &Situation) -> Offer {
        let blocks = blocks(now.cluster, now.observed);
        let left = ClusterCa::all(now.cluster, now.observed).iter().map(|ca| ca.cert.days_left(now.time)).min();
        let recommended = |note| Verdict::Recommended { note, next: Next::plan(*self) };
        let verdict = match (now.observed.findings.iter().find(|finding| blocks(finding)), left) {
            (Some(finding), _) => Verdict::Blocked(Box::new(finding.clone())),
            (_, None) => Verdict::No(tr!("blocked: fix the first finding of the check")),
            _ if now.observed.transitions().pending.contains_key(&Work::Extension) => {
                recommended(tr!("continue the stopped run"))
            }
            (_, Some(..0)) => recommended(tr!("some have expired")),
            _ if now.observed.transitions().open_rotation().is_some() => {
                Verdict::Possible { note: tr!("finish the rotation first"), next: Next::plan(*self) }
            }
            (_, Some(days)) if now.observed.all_findings().any(|one| one.remedy == Some(Remedy::ExtendCas)) => {
                recommended(tr!("{days} days left", days))
            }
            (_, Some(days)) if days + 1 >= i64::from(self.days) => {
                Verdict::No(tr!("not needed: they last ten more years"))
            }
            _ => Verdict::Possible { note: tr!("not due yet; keeps the keys"), next: Next::plan(*self) },
        };
        Offer { title: self.profile().title, verdict }
    }

    fn undo_blockers<'a>(&'a self, _: &'a Ctx, begun: &'a [Begun]) -> BoxFuture<'a, Vec<Finding>> {
        let limits = begun
            .iter()
            .flat_map(|step| &step.undo)
            .filter_map(|undo| if let UndoAction::RestoreCert { until, .. } = undo { Some(*until) } else { None });
        let blocker = limits.max().filter(|until| *until <= now()).map(|_| {
            Finding::block(
                None,
                trs!("the old CA certificates have expired"),
                trs!("The cluster cannot work with them."),
                trs!("Keep the extended CAs: they have the same keys."),
            )
        });
        Box::pin(async { Vec::from_iter(blocker) })
    }

    fn afterwards(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        if self.precedes_restore || self.postpones_objects {
            return Vec::new();
        }
        vec![
            tr!(
                "Give the extended CA to laptops, CI, load balancers and the installer's directory: their copies keep the old expiry."
            ),
            tr!("Take a new backup now: existing backups predate this change."),
        ]
    }

    fn clock_use(&self, _: &Cluster, _: &Observed) -> Option<ClockUse> {
        Some(ClockUse::Certificates)
    }

    fn result_steps(&self) -> &'static [About] {
        transition::RESULT_STEPS
    }
}
