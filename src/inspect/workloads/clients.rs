//! Decides which workloads a transition restarts, and which it leaves to their owners.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Age, Controller, Marks, WorkloadName, bindings,
    pod::{RunningPods, Storage, Token},
};
use crate::{
    inspect::transition::Pods,
    remote::kube::{Budget, KubeError, KubeLook, Object},
};

/// The reason why a workload restarts only if the operator selects it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hold {
    LocalData,
    CsiPlugin,
    SingleReplica,
    /// Its update strategy takes down all pods at once.
    AllAtOnce,
    /// Some of its pods are not Ready, so it has none to spare.
    Degraded,
    /// Holds the name of the PodDisruptionBudget, which a rolling update would ignore.
    Budget(String),
    /// This run restarts no application.
    Application,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Restart {
    Safe,
    /// The operator has selected it despite this reason.
    Selected(Hold),
    Held(Hold),
    /// This transition has already started its rolling update.
    Begun,
    /// No controller replaces its pods for a new template.
    Manual,
}

/// A workload whose pods can hold something that a transition changes.
#[derive(Debug, Clone)]
pub struct Client {
    pub object: Object,
    pub age: Age,
    pub restart: Restart,
    /// Whether it uses one of the ConfigMaps and Secrets that banister edits.
    pub uses_settings: bool,
    pub has_stored_token: bool,
}

pub struct Clients {
    pub all: Vec<Client>,
    /// The workloads whose token belongs to a service account without a role, so that they have no use for the API.
    pub others: Vec<Object>,
    /// The names of all workloads with running pods.
    pub names: BTreeSet<WorkloadName>,
    pub controllers: Vec<Controller>,
    /// The marks that remain to be written. The ages assume them already.
    pub new_marks: Option<Marks>,
}

impl Client {
    /// Whether banister is going to restart it.
    pub fn is_due(&self) -> bool {
        self.age > Age::Current && matches!(self.restart, Restart::Safe | Restart::Selected(_))
    }
}

impl std::fmt::Display for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let reason = match &self.restart {
            Restart::Held(hold) | Restart::Selected(hold) => match hold {
                Hold::LocalData => tr!("a restart loses its local data"),
                Hold::CsiPlugin => tr!("a CSI node plugin"),
                Hold::SingleReplica => tr!("a single replica"),
                Hold::AllAtOnce => tr!("all of its pods stop at once"),
                Hold::Degraded => tr!("some of its pods are not Ready"),
                Hold::Budget(name) => tr!("a restart exceeds the disruption budget {name}", name),
                Hold::Application => return self.object.fmt(f),
            },
            Restart::Begun => tr!("its rolling update has not finished"),
            Restart::Safe | Restart::Manual => return self.object.fmt(f),
        };
        write!(f, "{} ({reason})", self.object)
    }
}

impl Clients {
    pub async fn read(api: &KubeLook, pods: &Pods, selected: &[WorkloadName]) -> Result<Self, KubeError> {
        let (running, controllers, mut budgets, bound, marks) = tokio::try_join!(
            Box::pin(RunningPods::all(api)),
            Box::pin(Controller::all(api)),
            Box::pin(Budget::all(api)),
            Box::pin(bindings::with_bound_default(api)),
            Box::pin(Marks::read(api)),
        )?;
        let uses_settings = |one: &RunningPods| !one.settings.is_disjoint(&pods.using);
        let has_old_files = |one: &RunningPods| {
            pods.api_clients && one.token != Token::None && (one.is_system() || !pods.spares_applications)
        };
        let is_affected = |one: &RunningPods| {
            let has_role = one.is_system() || one.has_own_account || bound.contains(&one.owner.namespace);
            uses_settings(one) || (has_old_files(one) && has_role)
        };
        let new_marks = marks.successor(pods, &running, is_affected);
        let by_name: BTreeMap<_, _> = controllers.iter().map(|controller| (&controller.object, controller)).collect();
        let mut all = Vec::new();
        for one in running.iter().filter(|one| is_affected(one)) {
            let age = new_marks.as_ref().unwrap_or(&marks).age_of(one);
            let controller = by_name.get(&one.owner);
            let restart = match controller.and_then(|controller| Some((controller, controller.max_unavailable?))) {
                None => Restart::Manual,
                Some((controller, _)) if controller.restarted_at == Some(pods.restarted_at()) => Restart::Begun,
                // The network of the cluster depends on the workloads that use banister's settings.
                Some(_) if age == Age::Current || uses_settings(one) => Restart::Safe,
                Some((controller, down)) => {
                    let skips = pods.only_system && !one.is_system();
                    let hold = harm(one, controller, down)
                        .or(skips.then_some(Hold::Application))
                        .or_else(|| spend(&mut budgets, one, controller, down));
                    match hold {
                        None => Restart::Safe,
                        Some(hold) if selected.contains(&WorkloadName::of(&one.owner)) => Restart::Selected(hold),
                        Some(hold) => Restart::Held(hold),
                    }
                }
            };
            all.push(Client {
                object: one.owner.clone(),
                age,
                restart,
                uses_settings: uses_settings(one),
                has_stored_token: one.token == Token::Stored,
            });
        }
        let others = running.iter().filter(|one| has_old_files(one) && !is_affected(one));
        Ok(Self {
            all,
            others: others.map(|one| one.owner.clone()).collect(),
            names: running.iter().map(|one| WorkloadName::of(&one.owner)).collect(),
            controllers,
            new_marks,
        })
    }
}

/// The harm of a rolling update that takes `down` pods down at once.
fn harm(pods: &RunningPods, controller: &Controller, down: u64) -> Option<Hold> {
    let rollout = controller.rollout;
    let is_on_each_node = controller.object.kind == "daemonset";
    match pods.storage {
        Storage::Ephemeral => Some(Hold::LocalData),
        Storage::CsiPlugin => Some(Hold::CsiPlugin),
        // An add-on without Ready pods has nothing to lose, and a node's agent serves only that node.
        _ if pods.is_system() => {
            (down >= rollout.all && rollout.ready > 0 && !is_on_each_node).then_some(Hold::AllAtOnce)
        }
        Storage::HostPath if !is_on_each_node => Some(Hold::LocalData),
        _ if rollout.all <= 1 => Some(Hold::SingleReplica),
        _ if down >= rollout.all => Some(Hold::AllAtOnce),
        _ => (rollout.late() > 0).then_some(Hold::Degraded),
    }
}

/// Takes the pods of a rolling update out of their budgets, because all updates run at the same time.
fn spend(budgets: &mut [Budget], pods: &RunningPods, controller: &Controller, down: u64) -> Option<Hold> {
    let down = usize::try_from(down).unwrap_or(usize::MAX);
    let covers =
        |budget: &&mut Budget| controller.rollout.ready > 0 && budget.selects(&pods.owner.namespace, &pods.labels);
    let own: Vec<_> = budgets.iter_mut().filter(covers).collect();
    if let Some(exceeded) = own.iter().find(|budget| budget.allowed < down.max(1)) {
        return Some(Hold::Budget(exceeded.name.clone()));
    }
    for budget in own {
        budget.allowed -= down;
    }
    None
}
