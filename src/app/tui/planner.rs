//! Fills the plan page: first an estimate from the last check, then the plan from the live hosts.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use super::{AtScreen, Inner};
use crate::{
    app::session::{Hosts, Session, Start},
    cluster::{Cluster, Node, Role},
    engine::{
        Answers, Counts, Forecast, Prospect,
        plan::FileDiff,
        questions::{Foreseen, foresee, sketch},
    },
    inspect::Checked,
    procedures::{Goal, Prepared, Task},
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

/// The last check of the cluster view.
pub(super) struct Known {
    pub checked: Checked,
    pub ended: Instant,
    /// Its connections are open.
    pub session: Session,
}

pub(super) struct Planner {
    pub hosts: Hosts,
    pub session: Session,
    pub task: Task,
    pub earlier: Counts,
    /// The change of the cluster file.
    pub file: Option<FileDiff>,
    pub screen: Arc<AtScreen>,
}

impl Planner {
    pub async fn plan(self, known: Known) -> Result<Ready, String> {
        let is_same_file = known.session.cluster == self.session.cluster;
        let is_fresh = is_same_file && known.ended.elapsed() < FRESH;
        let last = known.checked.clone();
        let assumed = if is_same_file { last } else { with_edits(last, &known.session.cluster, &self.session.cluster) };
        self.show_estimate(&known.session, assumed).await;
        let checked = if is_fresh { known.checked } else { self.session.check().await };

        let Start { checked: mut judged, prepared, .. } = self.session.start(&self.task, checked.clone()).await;
        let mut prepared = prepared.transpose()?;
        let steps = prepared.as_ref().map_or(&[][..], |prepared| &prepared.steps);
        let progress = |done| self.tell(Msg::Planning(done, steps.len()));
        progress(0);
        let mut steps = foresee(steps, &progress).await;
        // A repair that only waits for components cannot know its result yet.
        let only_waits = matches!(self.task.goal, Goal::Repair(_)) && steps.iter().all(|step| step.question.is_none());
        let prospect = match &prepared {
            Some(prepared) if !only_waits && !steps.is_empty() => prepared.rehearse(Answers::Person).await.prospect,
            _ => Prospect::Completes,
        };
        if matches!(prospect, Prospect::EndsAtStart(..)) {
            judged.block(prospect.blockers());
            prepared = None;
            steps.clear();
        }
        let unsolved = if let Prospect::Incomplete(findings) = prospect { findings } else { Vec::new() };
        let later = prepared.as_ref().map(|prepared| prepared.forecast.clone()).unwrap_or_default();
        let title = prepared.as_ref().and_then(|prepared| prepared.title.clone());
        let outline = Outline { title, unsolved, ..self.outline(&judged, steps, later) };
        Ok(Ready { hosts: self.hosts, session: self.session, checked, prepared, outline })
    }

    /// Shows nothing for a task that is blocked or fails here: the plan says why, from the live hosts.
    async fn show_estimate(&self, session: &Session, checked: Checked) {
        let judged = self.task.goal.judge(checked);
        if judged.observed.blocking().is_empty()
            && let Ok(prepared) = session.prepare(&self.task, &judged).await
        {
            let outline = self.outline(&judged, sketch(&prepared.steps), prepared.forecast);
            self.tell(Msg::Outline(Box::new(Outline { is_complete: false, ..outline })));
        }
    }

    fn outline(&self, judged: &Checked, steps: Vec<Foreseen>, later: Forecast) -> Outline {
        Outline {
            title: None,
            cluster: judged.cluster.clone(),
            findings: judged.observed.findings.clone(),
            steps,
            earlier: self.earlier,
            later,
            unsolved: Vec::new(),
            file: self.file.clone(),
            is_complete: true,
        }
    }

    fn tell(&self, msg: Msg) {
        let _ = self.screen.to.send(Inner::Msg(msg));
    }
}

/// A check of the cluster file `old`, with the masters that `new` adds or removes. Their hosts were not read for this, so it
/// serves only for an estimate.
fn with_edits(mut checked: Checked, old: &Cluster, new: &Cluster) -> Checked {
    let masters = &mut Arc::make_mut(&mut checked.cluster).masters;
    for removed in new.masters.remove.iter().filter(|node| !old.masters.remove.contains(node)) {
        let Some(at) = masters.keep.iter().position(|node| node.address == removed.address) else { continue };
        let name = masters.keep.remove(at).name;
        masters.remove.push(removed.clone());
        // A dead master does not block its own removal.
        Arc::make_mut(&mut checked.observed).findings.retain(|finding| finding.host.as_ref() != Some(&name));
    }
    for node in new.masters.target() {
        if masters.target().all(|known| known.name != node.name) {
            masters.add.push(Node { role: Role::New, ..node.clone() });
        }
    }
    checked
}
