//! The step that applies the rollout of a planner.

use super::{Progress, changed_since};
use crate::{
    change::Rollout,
    steps::{
        prelude::*,
        step::{Answer, Target},
    },
};

/// Says what the files should be. It is asked again before and after the writes, and after an interruption.
pub trait Planner: Send + Sync + 'static {
    const ABOUT: &'static About;

    /// Whether it changes files that an earlier step of the same run creates.
    const FOLLOWS: bool = false;

    fn plan(&self, cx: &Ctx) -> impl Answer<Rollout>;

    /// The result, once nothing remains.
    fn done(&self) -> String {
        tr!("the files are up to date on all reachable hosts")
    }

    /// Adds what the operator has to know besides the changes.
    fn explain(&self, _: &Ctx, _: &mut Plan) {}

    /// See [`StepOn::safety_check`].
    fn safety_check(&self, _: &Ctx) -> impl Answer<Vec<Finding>> {
        async { Ok(Vec::new()) }
    }

    /// The risk in this run, if it can be lower than that of the kind.
    fn risk(&self) -> Risk {
        Self::ABOUT.risk
    }
}

pub struct Apply<P>(pub P);

impl<T: Target, P: Planner> StepOn<T> for Apply<P> {
    const ABOUT: &'static About = P::ABOUT;
    type State = Progress;

    async fn read(&self, cx: &Ctx, _: &T) -> Result<Progress> {
        Progress::read(cx, P::ABOUT, self.0.plan(cx).await?).await
    }

    fn risk(&self, _: &Ctx) -> Risk {
        self.0.risk()
    }

    async fn safety_check(&self, cx: &Ctx, _: &T) -> Result<Vec<Finding>> {
        self.0.safety_check(cx).await
    }

    fn starts_question(&self, _: &Ctx) -> bool {
        P::FOLLOWS
    }

    fn follows(&self, _: &Ctx, _: &Progress) -> bool {
        P::FOLLOWS
    }

    fn probe(&self, _: &Ctx, _: &T, progress: &Progress) -> Probe {
        progress.probe(|| self.0.done())
    }

    async fn preview(&self, cx: &Ctx, _: &T, progress: Progress, plan: &mut Plan) -> Result<()> {
        plan.view.risk = self.0.risk();
        progress.plan(cx, P::ABOUT, cx.cluster.worker_batches(), plan).await?;
        self.0.explain(cx, plan);
        Ok(())
    }
}

impl Progress {
    pub(in crate::steps) fn probe(&self, done: impl FnOnce() -> String) -> Probe {
        if let Some(change) = self.unexpected() {
            return Probe::Blocked(vec![changed_since(Some(&change.host), change.path())]);
        }
        if let Some(blocker) = self.foreign_timer() {
            return Probe::Blocked(vec![blocker]);
        }
        let names: Vec<_> = self.hosts.iter().flat_map(|host| host.restarts.names()).collect();
        match self.unwritten().filter(|change| !change.is_optional).count() {
            0 if names.is_empty() => match self.hosts.iter().find(|host| !host.unconfirmed.is_empty()) {
                Some(host) => {
                    Probe::Todo(tr!("the change on {host} is not confirmed yet", host = host.restarts.node.name))
                }
                None => Probe::Done(done()),
            },
            0 => Probe::Todo(tr!("not restarted yet: {names}", names = some_of(&names))),
            count => Probe::Todo(tr!("{n} file has to change" | "{n} files have to change" % count)),
        }
    }
}
