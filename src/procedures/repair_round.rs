//! Turns the decision of one round of a repair into steps.

use std::sync::Arc;

use super::{Examination, Procedure as _, Renew, Steps, examination::Decision};
use crate::{
    actions::recovery::Outcome,
    change::repair::{Replacement, Service},
    engine::Phase,
    inspect::{function::ObjectFix, restore::Recovery},
    remote::kube::Object,
    steps::{
        Ctx, canary, certs,
        repair::{files, member, moves, objects, pods, services, verify},
        restore::rejoin::Rejoin,
        rollout::Apply,
    },
};

pub(super) const FILES: Phase = Phase::ETCD.titled(mark!("Files"));
pub(super) const OBJECTS: Phase = Phase::START.titled(mark!("Objects"));
const START: Phase = Phase::START.titled(mark!("Start"));
const VERIFY: Phase = Phase::START.titled(mark!("Verify"));

/// The steps of one round.
pub(super) enum Round {
    Mend {
        files: Vec<Replacement>,
        services: Vec<Service>,
    },
    Objects(Vec<ObjectFix>),
    Pods(Vec<Object>),
    Rejoin(Arc<Recovery>),
    /// A renewal that leaves the verdict to the next round, because other faults can keep the cluster down.
    Renew,
    Wait {
        is_impatient: bool,
    },
    /// The check has found no problem.
    Done {
        follows_changes: bool,
    },
}

impl Decision for Round {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        match &*self {
            Self::Mend { files, services } => {
                for node in cx.cluster.hosts() {
                    let own = files.iter().filter(|file| file.host == node.name).cloned();
                    let (own, moved): (Vec<_>, Vec<_>) = own.partition(Replacement::has_content);
                    if !moved.is_empty() {
                        steps.phase(FILES).on_host(node, moves::MoveFiles(moved));
                    }
                    if !own.is_empty() {
                        steps.phase(FILES).on_host(node, Apply(files::ReplaceFiles(own)));
                    }
                }
                kick(cx, services, steps);
            }
            Self::Objects(fixes) => {
                steps.phase(OBJECTS).on_cluster(objects::FixObjects(fixes.clone()));
            }
            Self::Pods(all) => {
                steps.phase(OBJECTS).on_cluster(pods::RestartPods(all.clone()));
            }
            Self::Rejoin(recovery) => {
                for one in recovery.others() {
                    steps
                        .phase(Phase::ETCD)
                        .on_host(&one.node, member::RemoveBroken { recovery: recovery.clone(), master: one.clone() });
                }
                for one in recovery.others() {
                    steps.on_host_as(
                        &member::REJOIN,
                        &one.node,
                        Rejoin { recovery: recovery.clone(), master: one.clone() },
                    );
                }
            }
            Self::Renew => {
                Renew::default().steps(cx, steps);
                steps.list.retain(|step| *step.about() != certs::verify::ABOUT);
            }
            &Self::Wait { is_impatient } => {
                steps.phase(VERIFY).on_cluster(verify::Verify {
                    outcome: Outcome::default(),
                    is_impatient,
                    awaits_leaders: false.into(),
                    is_last: false,
                });
            }
            &Self::Done { follows_changes } => {
                steps.phase(VERIFY).on_cluster(verify::Verify {
                    outcome: Arc::new(tr!("the check found that the cluster works").into()),
                    is_impatient: false,
                    awaits_leaders: follows_changes.into(),
                    is_last: true,
                });
                steps.on_cluster(canary::Canary::of_repair());
            }
        }
    }
}

fn kick(cx: &Ctx, all: &[Service], steps: &mut Steps) {
    for node in cx.cluster.hosts() {
        let services: Vec<_> = all.iter().filter(|one| one.host == node.name).cloned().collect();
        if !services.is_empty() {
            steps.phase(START).on_host(node, services::KickServices { services, outcome: Outcome::default() });
        }
    }
}

impl From<Round> for Examination {
    fn from(round: Round) -> Self {
        Self { decision: Some(Arc::new(round)), ..Self::default() }
    }
}
