//! The findings that block a drain.

use super::{Harm, Loss, Obstacle, Refusal};
use crate::{
    cluster::HostName,
    inspect::{Code, Finding},
    remote::script::shell::q,
};

impl Loss {
    /// What the eviction does, as a sentence without a period.
    pub fn sentence(&self) -> String {
        let pod = &self.pod;
        match &self.harm {
            Harm::NoController => tr!("pod {pod} has no controller, so an eviction deletes it permanently", pod),
            Harm::DeletesData(volume) => {
                tr!("evicting pod {pod} deletes the data in its temporary volume {volume}", pod, volume)
            }
            Harm::LeavesData(volume) => {
                tr!("evicting pod {pod} leaves the data of its local volume {volume} behind on this node", pod, volume)
            }
            Harm::Interrupts => {
                tr!("pod {pod} is the only ready replica, so its application is down until it runs elsewhere", pod)
            }
            Harm::Ends => tr!("no remaining node admits pod {pod}, so an eviction takes its application down", pod),
        }
    }
}

/// The blockers for evictions that the operator has not chosen.
pub fn unchosen(host: &HostName, losses: &[&Loss]) -> Vec<Finding> {
    let finding = |loss: &&Loss| {
        let code = match loss.harm {
            Harm::NoController => Code::NodeBarePods,
            Harm::DeletesData(_) | Harm::LeavesData(_) => Code::NodePodData,
            Harm::Interrupts | Harm::Ends => Code::NodeLastReplica,
        };
        let finding = Finding::block(
            Some(host),
            loss.sentence(),
            trs!("Removing this master removes its pods. banister evicts such a pod only if you choose that."),
            tr!(
                "Move the application and its data to another node, then run again. To accept the eviction, add \
                 `--evict {pod}`, or confirm it in the terminal UI.",
                pod = q(&loss.pod.to_string())
            ),
        );
        Finding { code, ..finding }
    };
    losses.iter().map(finding).collect()
}

impl Obstacle {
    pub fn sentence(&self) -> String {
        let name = format!("{}/{}", self.budget.namespace, self.budget.name);
        tr!("disruption budget {name} prevents the eviction of pod {pod}", name, pod = self.pod)
    }

    pub fn finding(&self, host: &HostName) -> Finding {
        let Self { budget, refusal, .. } = self;
        let command = format!("kubectl -n {} edit pdb {}", q(&budget.namespace), q(&budget.name));
        let (why, fix) = match refusal {
            Refusal::Overlaps(other) => (
                tr!("Budget {other} also selects this pod, and the API never evicts a pod with two budgets.", other),
                tr!("Delete one of the budgets, or narrow its selector with `{command}`. Then run again.", command),
            ),
            Refusal::AllowsNone => (
                tr!("The budget allows no disruption, even if all of its pods are healthy."),
                tr!("Add a replica, or relax the budget with `{command}`. Then run again.", command),
            ),
            Refusal::Exhausted => (
                tr!(
                    "Only {healthy} of its {expected} pods are healthy, and the budget requires {desired}.",
                    healthy = budget.healthy,
                    expected = budget.expected,
                    desired = budget.desired
                ),
                tr!("Fix the unhealthy pods, or relax the budget with `{command}`. Then run again.", command),
            ),
            Refusal::StopTogether(count) => (
                tr!(
                    "{count} of its pods have data on this node or can run nowhere else, so they would stop together.",
                    count
                ),
                tr!(
                    "Spread the pods over more nodes, name them with --evict, or relax the budget with `{command}`.",
                    command
                ),
            ),
            Refusal::NoReplacement(stuck) => (
                tr!(
                    "The budget would wait for a replacement of {stuck}, which cannot run on any remaining node.",
                    stuck
                ),
                tr!("Provide a node for that pod, or relax the budget with `{command}`. Then run again.", command),
            ),
        };
        Finding { code: Code::NodeBudget, ..Finding::block(Some(host), self.sentence(), why, fix) }
    }
}
