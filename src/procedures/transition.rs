//! What the procedures share that replace CAs, keys, names or addresses: their examination, and the order of their steps.

use std::sync::Arc;

use super::{Examination, Steps, Workplace, examination::Decision, renew::RESTART, repair_round::FILES};
use crate::{
    actions::ActionError,
    cluster::Role,
    cluster::{Cluster, Node},
    engine::{About, Phase},
    guard::{Cas, Mandate},
    inspect::{Checked, Code, Finding, Severity},
    remote::Reader,
    steps::{
        Ctx, NodeIndex,
        transition::{Transition, files, objects, pods, record, restart, verify},
    },
};

pub(super) const VERIFY: Phase = Phase::WORKERS.titled(mark!("Verify"));

pub(super) const RESULT_STEPS: &[About] = &[pods::ABOUT, verify::ABOUT, record::FINISH];

/// The context for a plan that is made before the run. `blocks` chooses the blockers among the findings; `None` if there is one.
pub(super) fn context(checked: &mut Checked, workplace: &Workplace, blocks: impl Fn(&Finding) -> bool) -> Option<Ctx> {
    let remote = Reader::new(workplace.remote.clone());
    checked.assume_etcd_access(&remote);
    let cluster = checked.cluster.clone();
    let leaving = cluster.removed_hosts().filter(|old| checked.observed.works(&cluster, old));
    let leaving: Vec<_> = leaving.map(|old| left_out(&cluster, old)).collect();
    let findings = &mut Arc::make_mut(&mut checked.observed).findings;
    findings.retain(|finding| finding.code != Code::EtcdVoterCount || !cluster.changes_hosts());
    // The masters that the cluster file adds are not part of this change.
    findings.retain(|finding| {
        finding.host.as_ref().and_then(|host| cluster.node(host)).is_none_or(|node| node.role != Role::New)
    });
    findings.retain(|finding| !finding.code.is_of_backup());
    let unconfirmed = findings.iter().filter(|finding| finding.code == Code::SettingUnconfirmed);
    let unconfirmed: Vec<_> = unconfirmed.map(|finding| finding.host.clone()).collect();
    for finding in findings {
        if finding.code != Code::SettingUnconfirmed && blocks(finding) && unconfirmed.contains(&finding.host) {
            finding.fix = tr!(
                "An interrupted run was restarting this host's components. Repeat the command in a minute. If they do not recover, the host rolls them back by itself."
            );
        }
        let is_fundamental = matches!(
            finding.code,
            Code::TransitionUnreadable
                | Code::RestoreUnfinished
                | Code::EtcdForceNewCluster
                | Code::ClusterWithoutMaster
        );
        let is_split = finding.code == Code::EtcdSplit && finding.severity == Severity::Block;
        finding.severity = if is_fundamental || is_split || blocks(finding) {
            Severity::Block
        } else {
            finding.severity.min(Severity::Warn)
        };
    }
    checked.block(leaving);
    let etcd =
        checked.etcd.clone().filter(|_| checked.observed.blocking().is_empty() && !cluster.masters.keep.is_empty())?;
    Some(Ctx {
        cluster: Arc::new(cluster.as_it_is()),
        remote,
        etcd,
        observed: checked.observed.clone(),
        node_index: NodeIndex::of(&checked.observed).into(),
        backup_name: String::new(),
        local_dir: workplace.backups.clone(),
        added: Vec::new(),
        has_changed: Arc::default(),
    })
}

/// The blocker for a running host that the cluster file removes.
fn left_out(cluster: &Cluster, old: &Node) -> Finding {
    Finding::block(
        Some(&old.name),
        tr!("it is marked for removal, but still serves the cluster"),
        trs!(
            "This change would leave it out, so its keys, certificates or settings would differ from those of the others."
        ),
        tr!(
            "Remove it first with `banister apply {cluster}`, or delete `remove: true` from its entry in the cluster file.",
            cluster = cluster.argument()
        ),
    )
}

pub(super) fn blockers_of(error: ActionError) -> Vec<Finding> {
    match error {
        ActionError::Blocked(findings) => findings,
        other => vec![Finding::block(
            None,
            other.to_string(),
            trs!("banister cannot plan this change."),
            trs!("Fix this, then run again."),
        )],
    }
}

/// Turns a plan into an examination, and its failure into blockers.
pub(super) fn decided(checked: &mut Checked, planned: Result<impl Decision + 'static, ActionError>) -> Examination {
    match planned {
        Ok(decision) => Examination { decision: Some(Arc::new(decision)), ..Examination::default() },
        Err(error) => {
            checked.block(blockers_of(error));
            Examination::default()
        }
    }
}

/// Like [`decided`], for a plan with a transition.
pub(super) fn examined<D: Decision + 'static>(
    checked: &mut Checked,
    planned: Result<D, ActionError>,
    main: fn(&D) -> &Transition,
) -> Examination {
    let decision = match planned {
        Ok(decision) => decision,
        failed => return decided(checked, failed),
    };
    let transition = main(&decision);
    let findings = &mut Arc::make_mut(&mut checked.observed).findings;
    // They recommend the command that is running.
    findings
        .retain(|finding| !matches!(finding.code, Code::TransitionUnfinished | Code::CaRotation | Code::WorkloadOldCa));
    let remarks = transition.warnings.iter().chain(&transition.leftovers);
    findings.splice(
        0..0,
        remarks.map(|text| Finding {
            code: Code::TransitionNote,
            severity: Severity::Warn,
            ..Finding::block(None, text, "", "")
        }),
    );
    let mandate = Mandate { cas: Cas::Also(transition.record.rotated_keys()), ..Mandate::default() };
    Examination { mandate, decision: Some(Arc::new(decision)), ..Examination::default() }
}

pub(super) fn write_files(about: &'static About, transition: &Arc<Transition>, steps: &mut Steps) {
    steps.on_cluster_as(about, files::WriteFiles { about, transition: transition.clone() });
}

pub(super) fn restart_readers(about: &'static About, transition: &Arc<Transition>, steps: &mut Steps) {
    steps.phase(RESTART).on_cluster_as(about, restart::Restart { about, transition: transition.clone() });
}

/// The steps that need the API.
pub(super) fn conclude(transition: &Arc<Transition>, steps: &mut Steps) {
    steps.phase(Phase::WORKERS).on_cluster(objects::UpdateObjects(transition.clone()));
    steps.on_cluster(pods::RestartPods::new(transition.clone()));
    if transition.work.is_some() {
        steps.phase(VERIFY).on_cluster(verify::Verify(transition.clone()));
    }
    steps.on_cluster(record::Finish(transition.clone()));
}

impl Decision for Transition {
    fn steps(self: Arc<Self>, _: &Ctx, steps: &mut Steps) {
        if let Some(pending) = self.work.and_then(|work| self.record.pending.get(&work)) {
            steps.phase(FILES).on_cluster(record::Begin(self.clone()));
            write_files(&files::ABOUT, &self, steps);
            restart_readers(&restart::READERS, &self, steps);
            if !pending.token_holders.due.is_empty() {
                restart_readers(&restart::TOKENS, &self, steps);
            }
        }
        if !self.precedes_restore {
            conclude(&self, steps);
        }
    }
}

/// Whether a blocker of the check means that the control plane may not survive its restarts.
pub(super) fn prevents_restarts(finding: &Finding) -> bool {
    let is_harmless =
        matches!(finding.code, Code::CertExpiresSoon | Code::CaRotation | Code::CaKeyMissing | Code::EtcdDatabaseFull);
    finding.severity == Severity::Block
        && !is_harmless
        && !finding.is_about_removing_all()
        && !finding.code.is_of_backup()
        && !Code::CLOCKS.contains(&finding.code)
        && !Code::OF_FUNCTION.contains(&finding.code)
}
