//! What a transition has decided before its first step.

use crate::{
    change::{FileChange, Order, Rollout, WayBack},
    formats::substitution::Substitution,
    inspect::{
        transition::{Pods, Purpose, Record, Round, Vaults, Work},
        workloads::{Accepted, WorkloadName},
    },
    pki::token::PublicKey,
    remote::tls::ClientIdentity,
    steps::{certs::reach::Before, prelude::*},
};

#[derive(Default)]
pub struct Transition {
    /// `None` if no file changes and nothing is pending, so that only the objects can be outdated.
    pub work: Option<Work>,
    /// The record with which it begins.
    pub record: Record,
    /// What each host stores during a round of a rotation.
    pub vaults: Option<Vaults>,
    pub substitution: Substitution,
    pub files: Vec<FileChange>,
    /// The files that are deleted at the end.
    pub obsolete: Vec<(HostName, PathBuf)>,
    pub pods: Pods,
    /// The key that must have signed all stored tokens.
    pub token_key: Option<PublicKey>,
    /// The credentials that no apiserver may accept afterward.
    pub retired_token_key: Option<PublicKey>,
    pub retired_clients: Vec<ClientIdentity>,
    /// The time until which `banister undo` can restore the files. `None` if the way back is another transition.
    pub undo_until: Option<i64>,
    /// The state that it leads to, in one sentence.
    pub result: String,
    pub warnings: Vec<String>,
    /// What the operator has to change, because banister does not.
    pub leftovers: Vec<String>,
    /// The workloads that the operator has selected for a restart.
    pub selected: Vec<WorkloadName>,
    /// The workloads that the operator allows to keep the old CA.
    pub accepted: Vec<Accepted>,
    /// Whether it stays pending after the restart of the kubelets. The restore that follows restarts the control plane.
    pub precedes_restore: bool,
    /// Whether the Nodes of lost masters hold up the rolling update of each DaemonSet.
    pub has_lost_nodes: bool,
    /// Whether it changes files that an earlier step of the same run writes.
    pub(super) is_second: bool,
    pub(super) reached: Before,
    pub(super) unavailable_services: Vec<String>,
}

impl Transition {
    pub(super) fn rollout(&self, cx: &Ctx) -> Rollout {
        let has_moved = |node: &&Node| self.substitution.addresses.values().any(|address| *address == node.address);
        Rollout {
            proofs: Vec::new(),
            files: self.files.clone(),
            order: Order::WriteAllThenRestart,
            way_back: self.undo_until.map_or(WayBack::Forward { attempt: self.record.serial }, WayBack::UndoUntil),
            idle: cx.cluster.masters.keep.iter().filter(has_moved).map(|node| node.name.clone()).collect(),
        }
    }

    /// Whether the latest rotation has reached its last round.
    pub(super) fn has_dropped(&self) -> bool {
        self.record.rotation.as_ref().is_some_and(|rotation| rotation.round == Round::Drop)
    }

    /// Whether that round has locked out the kubeconfigs from the old Kubernetes CA.
    pub(in crate::steps) fn has_revoked_clients(&self) -> bool {
        self.has_dropped() && self.record.rotation.iter().any(|one| one.purposes().contains(&Purpose::Kubernetes))
    }

    /// Shows how to reverse a transition that `banister undo` does not roll back.
    pub(super) fn show_way_back(&self, plan: &mut Plan) {
        plan.view.undo.short = match self.work {
            Some(Work::Rotation) if self.has_dropped() => tr!("`--round back`, but never after a leak"),
            Some(Work::Rotation) => tr!("run the same command with `--round back`"),
            Some(Work::Move) => tr!("restore the old addresses, and run the repair again"),
            Some(Work::Extension) | None => return,
        };
    }
}
