//! Fills the plan page: first an estimate from the last check, then the plan from the live hosts.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use super::{AtScreen, Inner};
use crate::{
    app::session::{Hosts, Session, Start},
    engine::{
        plan::FileDiff,
        questions::{Foreseen, foresee, sketch},
    },
    inspect::Checked,
    procedures::{Prepared, Task},
    ui::{Msg, Outline},
};

/// A check of this age is repeated before a plan is made from it.
const FRESH: Duration = Duration::from_secs(2);

/// A run that has its plan.
pub(super) struct Ready {
    pub hosts: Hosts,
    pub session: Session,
    /// With the findings as `banister check` has them.
    pub checked: Checked,
    /// `None` if it is blocked.
    pub prepared: Option<Prepared>,
    pub outline: Outline,
}

pub(super) struct Planner {
    pub hosts: Hosts,
    pub session: Session,
    pub task: Task,
    /// The change of the cluster file.
    pub file: Option<FileDiff>,
    pub screen: Arc<AtScreen>,
}

impl Planner {
    /// `known` is the last check of the same hosts, with the time of its end.
    pub async fn plan(self, known: Option<(Checked, Instant)>) -> Result<Ready, String> {
        let (mut checked, at) = match known {
            Some(known) => known,
            None => (self.session.check().await, Instant::now()),
        };
        let is_old = at.elapsed() >= FRESH;
        self.show_estimate(checked.clone()).await;
        if is_old {
            checked = self.session.check().await;
        }

        let Start { checked: judged, prepared } = self.session.start(&self.task, checked.clone()).await;
        let prepared = prepared.transpose()?;
        let steps = prepared.as_ref().map_or(&[][..], |prepared| &prepared.steps);
        let progress = |done| self.tell(Msg::Planning(done, steps.len()));
        progress(0);
        let outline = self.outline(&judged, foresee(steps, self.screen.style, &progress).await);
        Ok(Ready { hosts: self.hosts, session: self.session, checked, prepared, outline })
    }

    /// Shows nothing for a task that is blocked or fails here: the plan says why, from the live hosts.
    async fn show_estimate(&self, checked: Checked) {
        let judged = self.task.goal.judge(checked);
        if judged.observed.blocking().is_empty()
            && let Ok(prepared) = self.session.prepare(&self.task, &judged).await
        {
            let outline = self.outline(&judged, sketch(&prepared.steps, self.screen.style));
            self.tell(Msg::Outline(Box::new(Outline { is_complete: false, ..outline })));
        }
    }

    fn outline(&self, judged: &Checked, steps: Vec<Foreseen>) -> Outline {
        Outline {
            cluster: judged.cluster.clone(),
            findings: judged.observed.findings.clone(),
            steps,
            file: self.file.clone(),
            is_complete: true,
        }
    }

    fn tell(&self, msg: Msg) {
        let _ = self.screen.to.send(Inner::Msg(msg));
    }
}
