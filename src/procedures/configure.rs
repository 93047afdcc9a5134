//! Changes settings on all hosts, one host at a time, and stores them where kubeadm reads them.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    Adopt, Examination, Procedure, Profile, Steps, Workplace,
    examination::Decision,
    offer::{Form, Next, Offer, Situation, Verdict, Way},
    transition::{self, context, decided, prevents_restarts},
};
use crate::{
    actions::alarm::TestWrites,
    change::{
        Claim,
        settings::{Preset, Request},
    },
    cluster::{BackupName, Cluster, HostName, Node},
    engine::{About, Phase},
    inspect::{Checked, Code, Finding, Remedy},
    remote::{Program, etcd::Alarm},
    steps::{
        Ctx, defrag,
        rollout::Apply,
        settings::{self, Planned, apply, proxy, store, verify},
    },
};

const CHANGE: Phase = Phase::KUBERNETES.titled(mark!("Change the settings"));

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Configure(pub Request);

impl Decision for Planned {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        let proofs = &self.rollout.proofs;
        steps.phase(CHANGE);
        if !self.rollout.files.is_empty() {
            steps.on_cluster(Apply(apply::NewSettings(self.clone())));
        }
        let is_full = cx.observed.etcd.iter().flat_map(|seen| &seen.alarms).any(Alarm::is_no_space);
        if is_full && proofs.iter().any(|proof| matches!(proof.claim, Claim::Quota(_))) {
            let test =
                TestWrites { watch: std::time::Duration::from_secs(5), absent: Vec::new(), has_passed: Arc::default() };
            steps.on_cluster(defrag::alarm::ClearAlarm { work: Arc::new(defrag::Work::new(&cx.observed, true)), test });
        }
        if !self.stored.0.is_empty() {
            steps.on_cluster(self.stored.clone());
        }
        if !self.proxy.is_empty() {
            steps.on_cluster(proxy::ProxySettings(self.proxy.clone()));
        }
        let verify =
            verify::Verify { proofs: proofs.clone(), remarks: self.remarks.clone(), has_changes: self.has_changes };
        steps.phase(transition::VERIFY).on_cluster(verify);
    }
}

/// Whether a finding forbids restarts of the control plane.
pub(super) fn blocks(finding: &Finding) -> bool {
    (prevents_restarts(finding) && finding.code != Code::SettingUnconfirmed)
        || finding
            .with_causes()
            .any(|one| matches!(one.code, Code::ApiserverDown | Code::EtcdDeadVoter | Code::TransitionUnfinished))
}

/// The verdict for the menu if that is so.
pub(super) fn blocked(now: &Situation) -> Option<Verdict> {
    let blocker = now.observed.findings.iter().find(|finding| blocks(finding) || finding.is_about_no_connection());
    now.blocked_by_dead().or_else(|| blocker.map(|finding| Verdict::Blocked(Box::new(finding.clone()))))
}

impl Configure {
    fn changes_quota(&self) -> bool {
        let is_quota =
            |key: &crate::inspect::settings::Key| key.program == Program::Etcd && key.name == "quota-backend-bytes";
        self.0.presets.contains(&Preset::EtcdQuota) || self.0.settings.iter().any(|one| is_quota(&one.key))
    }

    fn ways(now: &Situation) -> Vec<Way> {
        let ask = |is_removal, presets, proposal: &str| Next::Ask {
            form: Form::Settings { is_removal, presets },
            proposal: proposal.into(),
        };
        let preset = |preset| Next::plan(Self(Request { presets: vec![preset], ..Request::default() }));
        let way = |title, note: &str, next| Way { title, note: note.into(), next };
        let mut ways = vec![
            way(trs!("Set flags or fields"), "apiserver.event-ttl=2h", ask(false, Vec::new(), "")),
            way(trs!("Remove flags or fields"), "", ask(true, Vec::new(), "")),
            way(trs!("Turn on audit logging"), "", preset(Preset::Audit)),
            way(
                trs!("Add an OIDC login"),
                "",
                ask(
                    false,
                    vec![Preset::Oidc],
                    "apiserver.oidc-client-id=kubernetes apiserver.oidc-issuer-url=https://",
                ),
            ),
            way(trs!("Raise etcd's quota"), "8 GiB", preset(Preset::EtcdQuota)),
            way(trs!("Shut apiservers down gracefully"), "", preset(Preset::GracefulShutdown)),
        ];
        ways.extend(Adopt::ways(now));
        ways
    }
}

impl Procedure for Configure {
    fn profile(&self) -> Profile {
        Profile::new("config", trs!("Change settings"))
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            // A larger quota is one way out of a full etcd.
            let is_cured = |finding: &Finding| self.changes_quota() && finding.remedy == Some(Remedy::Defrag);
            let Some(cx) = context(checked, workplace, |finding| blocks(finding) && !is_cured(finding))
                .filter(|_| !self.0.is_empty())
            else {
                return Examination::default();
            };
            decided(checked, Box::pin(settings::plan(&cx, &self.0)).await)
        })
    }

    fn refusal(&self, _: &Ctx) -> Option<Finding> {
        Some(Finding::block(
            None,
            tr!("no setting was named"),
            trs!("To continue an interrupted change, banister needs its settings again."),
            trs!("Repeat the command of that change, with the same settings."),
        ))
    }

    fn confirms_changes(&self) -> bool {
        true
    }

    fn offer(&self, now: &Situation) -> Offer {
        let note = tr!("flags, presets and manual edits");
        Offer {
            title: self.profile().title,
            verdict: blocked(now).unwrap_or_else(|| Verdict::Possible { note, next: Next::AskWay(Self::ways(now)) }),
        }
    }

    /// Only the same request continues a stopped run. Otherwise, the rollback of a new change would also take back an earlier one.
    fn backup_name(&self, _: &Cluster, now: jiff::Timestamp) -> BackupName {
        BackupName { at: now, procedure: self.profile().id.into(), hosts: vec![HostName::new(self.0.digest())] }
    }

    fn headline(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> String {
        let presets = self.0.presets.iter().map(|preset| preset.name().to_owned());
        let all: Vec<_> = presets.chain(self.0.settings.iter().map(|one| one.key.to_string())).collect();
        if all.is_empty() {
            self.profile().title.into()
        } else if let ([preset], []) = (&self.0.presets[..], &self.0.settings[..]) {
            tr!("Apply the {name} preset", name = preset.name())
        } else {
            tr!("Change {settings}", settings = crate::lang::some_of(&all))
        }
    }

    fn result_steps(&self) -> &'static [About] {
        &[verify::ABOUT, store::ABOUT, proxy::ABOUT]
    }
}
