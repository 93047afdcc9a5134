//! Gives components time to recover, and states the result of the last check.

use crate::{
    actions::recovery::{AwaitRecovery, Outcome},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("repair.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);

/// Its outcome is set from the start if the check before this run has found no problem.
pub struct Verify {
    pub outcome: Outcome,
    /// See [`AwaitRecovery::is_impatient`].
    pub is_impatient: bool,
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    type State = ();

    async fn read(&self, _: &Ctx, _: &Cluster) -> Result<()> {
        Ok(())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, (): &()) -> Probe {
        self.outcome
            .get()
            .cloned()
            .map_or_else(|| Probe::Todo(tr!("some components have not recovered yet")), Probe::Done)
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, (): (), plan: &mut Plan) -> Result<()> {
        plan.add(AwaitRecovery {
            cluster: cx.cluster.clone(),
            is_impatient: self.is_impatient,
            outcome: self.outcome.clone(),
        });
        Ok(())
    }
}
