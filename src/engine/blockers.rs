//! Asks all steps what would block them, before the first one changes anything.

use futures::{StreamExt as _, stream};

use super::{PhasedStep, SharedReads, questions::AT_ONCE};
use crate::{
    actions::ActionError,
    inspect::{Finding, Severity},
};

/// See [`super::Step::blockers_at_start`]. Steps with the same reason give one finding. Changes nothing.
pub async fn blockers_at_start(steps: &[PhasedStep]) -> Vec<Finding> {
    let reads = SharedReads::default();
    let looks: Vec<_> = steps.iter().filter(|step| step.host_answers()).map(|step| blockers_of(step, &reads)).collect();
    let found: Vec<Finding> = stream::iter(looks).buffered(AT_ONCE).concat().await;
    let mut all: Vec<Finding> = Vec::new();
    for finding in found.into_iter().filter(|finding| finding.severity == Severity::Block) {
        if !all.iter().any(|known| known.headline() == finding.headline()) {
            all.push(finding);
        }
    }
    all
}

async fn blockers_of(step: &PhasedStep, reads: &SharedReads) -> Vec<Finding> {
    match reads.attach(step).blockers_at_start().await {
        Ok(findings) | Err(ActionError::Blocked(findings)) => findings,
        Err(error @ (ActionError::NotVerified(_) | ActionError::Pki { .. })) => vec![Finding::block(
            None,
            error.to_string(),
            tr!("The run would stop halfway, at step {step}.", step = step.id()),
            trs!("Fix this, then run again."),
        )],
        // The preflight check has judged what does not answer, and the step asks again.
        Err(_) => Vec::new(),
    }
}
