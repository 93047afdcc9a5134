//! The work behind the screens: check, plan and run.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Instant,
};

use tokio::{sync::mpsc, task::JoinSet};

use super::{
    Inner,
    event_loop::{Stages, Tui},
    planner::{Known, Planner, Ready},
};
use crate::{
    app::{
        address,
        commands::report,
        edit, paths,
        session::{Hosts, Session},
        tui::{two_person_approval::TwoPersonApproval, welcome},
    },
    cluster::Cluster,
    engine::{Confirmed, Ending, Event, Pace, Risk, StepId, event::Outcome, questions::Ahead},
    inspect::{Checked, Finding, Severity},
    procedures::{Goal, Recover, Task, history::Summary, offer::Intent},
    ui::{Msg, Picks},
};

impl Tui<'_> {
    fn work(&mut self, job: impl Future<Output = Option<Inner>> + Send + 'static) {
        let to = self.asker.to.clone();
        self.job = JoinSet::new();
        self.job.spawn(async move {
            if let Some(done) = job.await {
                let _ = to.send(done);
            }
        });
    }

    /// Reads the cluster file and all hosts.
    pub fn check(&mut self) {
        match (&self.visit.hosts, self.visit.address.clone()) {
            (Some(hosts), _) => match edit::read_again(hosts) {
                Ok(hosts) => {
                    let session = self.session_for(&hosts);
                    self.tell(Msg::Checking(hosts.cluster().clone()));
                    self.use_hosts(hosts, session.clone());
                    let to = self.asker.to.clone();
                    self.work(async move {
                        let checked = session.check().await;
                        let _ = to.send(Inner::Checked(checked.clone()));
                        // A plan that opens at once replaces this job.
                        tokio::task::yield_now().await;
                        let known = checked.observed.clone();
                        let mut blockers = Box::pin(session.with_blockers_of_steps(checked)).await.observed.blocking();
                        blockers.retain(|blocker| !known.findings.contains(blocker));
                        Some(Inner::Msg(Msg::StepBlockers(blockers)))
                    });
                }
                Err(why) => self.tell(Msg::Problem(why)),
            },
            (None, Some(address)) => {
                self.tell(Msg::Checking(Arc::new(Cluster { name: address.clone(), ..Cluster::default() })));
                let asker = self.asker.clone();
                self.work(async move {
                    let found = address::visit(&address, asker).await;
                    Some(found.map_or_else(|why| Inner::Msg(Msg::Problem(why)), |visit| Inner::Found(Box::new(visit))))
                });
            }
            (None, None) => self.tell(Msg::Start(welcome::read())),
        }
    }

    fn use_hosts(&mut self, hosts: Hosts, session: Session) {
        if (self.taken.extras.two_person_approval || hosts.cluster().two_person_approval) && self.approver.is_none() {
            self.asker.two_person_approval.store(true, Ordering::SeqCst);
            self.approver = Some(TwoPersonApproval::pair(self.asker.clone()));
        }
        self.visit.hosts = Some(hosts);
        self.session = Some(session);
    }

    /// Shows the result of a check, and follows this cluster on the live pages.
    pub fn show(&mut self, checked: Checked) {
        let (Some(hosts), Some(session)) = (&self.visit.hosts, &self.session) else { return };
        // A simulated cluster is new: only the runs of this visit count.
        let history = if hosts.practice() && self.events.is_none() {
            Summary::default()
        } else {
            paths::history(&checked.cluster)
        };
        if !hosts.practice() {
            welcome::keep_check(&checked.for_report(jiff::Timestamp::now().as_second()));
        }
        if let Some(sources) = self.live.follow(&checked, &session.reader(), self.began, &self.asker.to) {
            self.tell(Msg::Sources(sources));
        }
        self.tell(Msg::Checked(checked.cluster.clone(), checked.observed.clone(), history));
        let is_first = self.checked.replace((checked, Instant::now())).is_none();
        if is_first && let Some(task) = &self.visit.task {
            self.tell(Msg::Intend(Intent { goal: task.goal.clone(), edit: self.visit.edit.clone() }));
        } else if let Some(next) = self.stages.then.take() {
            self.continue_with(next);
        }
    }

    /// Lists the objects that can be recovered. It runs beside a check, which would otherwise never end.
    pub fn compare(&mut self) {
        let (Some(session), Some((mut checked, _))) = (self.session.clone(), self.checked.clone()) else { return };
        let to = self.asker.to.clone();
        tokio::spawn(async move {
            let workplace = session.workplace(&Task::whole(Recover::default()));
            let comparison = Box::pin(Recover::compare(&mut checked, &workplace, None, None)).await;
            let remark = match comparison.as_ref().map(|comparison| &comparison.backup) {
                Some(Ok((path, _))) => {
                    tr!(
                        "Compared with {file} and etcd's history.",
                        file = path.file_name().unwrap_or_default().display()
                    )
                }
                Some(Err(why)) => tr!("This list has only the last five to ten minutes: {why}.", why = why.0.what),
                None => checked.observed.blocking().first().map(Finding::headline).unwrap_or_default(),
            };
            let all = comparison.iter().flat_map(Recover::picks).collect();
            let _ = to.send(Inner::Msg(Msg::Compared(Picks { remark, all })));
        });
    }

    /// Opens the plan of the next stage of the same command.
    fn continue_with(&mut self, next: Goal) {
        self.stages.continuing = Some(next.clone());
        self.tell(Msg::Intend(Intent::of(next)));
    }

    pub fn plan(&mut self, intent: &Intent) -> Result<(), String> {
        self.ready = None;
        if self.stages.continuing.as_ref() != Some(&intent.goal) {
            self.stages = Stages::default();
        }
        let (Some(open), Some((checked, ended))) = (&self.visit.hosts, self.checked.clone()) else { return Ok(()) };
        if let Some(first) = self.session_for(open).instead(&intent.goal, &checked) {
            // `--stop-after` holds for it, too.
            if let Some(task) = self.visit.task.as_mut().filter(|task| task.goal == intent.goal) {
                task.goal = first.clone();
            }
            self.continue_with(first);
            return Ok(());
        }
        let (hosts, file) = edit::preview(open, &intent.edit)?;
        let given = self.visit.task.clone().filter(|task| task.goal == intent.goal);
        let task = given.unwrap_or_else(|| Task::whole(intent.goal.clone()));
        let known = Known { checked, ended, session: self.session_for(open) };
        let session = self.session_for(&hosts);
        let planner = Planner { hosts, session, task, earlier: self.stages.finished, file, screen: self.asker.clone() };
        self.work(async move {
            Some(match Box::pin(planner.plan(known)).await {
                Ok(ready) => Inner::Planned(Box::new(ready)),
                Err(why) => Inner::Msg(Msg::Problem(why)),
            })
        });
        Ok(())
    }

    pub fn planned(&mut self, ready: Box<Ready>) {
        // A stage with nothing to do cannot be started, so the following one takes its place.
        if let Some(next) = ready.prepared.as_ref().and_then(|prepared| prepared.then.clone())
            && ready.outline.steps.iter().all(|step| matches!(step.ahead, Ahead::Done(_)))
        {
            self.stages.finished.steps += ready.outline.steps.len();
            return self.continue_with(next);
        }
        self.outcome = match ready.prepared {
            None => Outcome::Refused,
            Some(_) if ready.outline.steps.iter().all(|step| step.question.is_none()) => Outcome::Done,
            Some(_) => Outcome::Stopped,
        };
        let outline = Box::new(ready.outline.clone());
        // First: the model can start the run as soon as it has the outline.
        self.ready = Some(ready);
        self.tell(Msg::Outline(outline));
    }

    pub fn start(&mut self, pace: Pace) {
        let Some(ready) = &mut self.ready else { return };
        let done = ready.outline.steps.iter().take_while(|step| matches!(step.ahead, Ahead::Done(_))).count();
        let Some(prepared) = ready.prepared.take() else { return };
        let hosts = ready.hosts.clone();
        // A file that only the operator edits stays as it is.
        let is_own_file = ready.outline.file.is_some() || hosts.cluster().path.starts_with(paths::config());
        self.stages.removed = if is_own_file && !hosts.practice() { prepared.removed_hosts() } else { Vec::new() };
        hosts.begin_run(&prepared);
        let session = ready.session.clone();
        let checked = ready.checked.clone();
        self.use_hosts(hosts, session);
        self.show(checked);
        self.stages.then.clone_from(&prepared.then);
        self.stages.conclusion.clone_from(&prepared.conclusion);
        let (events, arriving) = mpsc::unbounded_channel();
        self.events = Some(arriving);
        self.stop = Arc::default();
        self.asker.pace.send_replace(pace);
        self.asker.pause.store(false, Ordering::SeqCst);
        let engine = prepared.engine(self.asker.clone(), events, self.stop.clone());
        let to = self.asker.to.clone();
        tokio::spawn(async move {
            let ending = match engine {
                Ok(mut engine) => engine.run_after(done, &prepared.steps).await,
                Err(why) => Outcome::Failed.because(why),
            };
            let _ = to.send(Inner::Over(ending));
        });
    }

    /// Closes the open prompt, if there is one. The engine then asks again at the new pace.
    pub fn change_pace(&mut self, pace: Pace) {
        self.asker.pace.send_replace(pace);
        self.asker.pause.store(true, Ordering::SeqCst);
        self.replies.confirm = None;
    }

    pub fn approve(&mut self, step: &StepId, typed: &str) {
        let Some((request, reply)) = self.replies.confirm.take() else { return };
        // Before the first change of a host: a stopped run continues from the cluster file.
        if let Some(file) = self.ready.as_mut().map(|ready| &mut ready.outline.file) {
            if let Some(Err(why)) = file.as_ref().map(edit::save) {
                self.inner(Inner::Confirm(request, reply));
                return self.tell(Msg::Say(why));
            }
            self.saved_edit = file.take().or(self.saved_edit.take());
        }
        let confirmed = if request.step == *step { Confirmed::by_operator(&request, typed) } else { None };
        let approver = if request.risk == Risk::Quorum { self.approver.clone() } else { None };
        // The engine waits for both people.
        tokio::spawn(async move {
            let confirmed = match (confirmed, approver) {
                (Some(confirmed), Some(approver)) => {
                    approver.second(&request.step).await.map(|second| confirmed.with_second(&second))
                }
                (confirmed, _) => confirmed,
            };
            let _ = reply.send(confirmed);
        });
    }

    /// Checks the hosts after a failure: a full disk explains more than the error of a command.
    pub fn find_cause(&mut self) {
        let (Some(session), Some((before, _))) = (self.session.clone(), self.checked.clone()) else { return };
        self.work(async move {
            let is_new = |now: &Finding| {
                before
                    .observed
                    .findings
                    .iter()
                    .all(|old| (old.code, &old.host, old.severity) != (now.code, &now.host, now.severity))
            };
            let is_cause =
                |now: &&Finding| now.severity == Severity::Block && now.code.word().starts_with("host.") && is_new(now);
            session.check().await.observed.findings.iter().find(is_cause).cloned().map(Msg::Cause).map(Inner::Msg)
        });
    }

    pub fn finish(&mut self, ending: Ending) {
        let stages = &mut self.stages;
        let Ending { outcome, why } = stages.finished.add(self.model.counts(), ending, stages.conclusion.as_deref());
        let removed = std::mem::take(&mut stages.removed);
        let is_followed = outcome == Outcome::Done && stages.then.is_some();
        if !is_followed {
            *stages = Stages::default();
        }
        // An operator who quits between two stages has stopped the command.
        self.outcome = if is_followed { Outcome::Stopped } else { outcome };
        self.tell(Msg::Engine(Event::Finished(outcome, why)));
        // The cluster lock is acquired after the first approval, so it can still block the whole run.
        if let Some(file) = self.saved_edit.take().filter(|_| outcome != Outcome::Done)
            && let Err(why) = edit::revert(&file)
        {
            self.tell(Msg::Say(why));
        }
        if let Some(hosts) = self.visit.hosts.as_ref().filter(|_| outcome == Outcome::Done && !removed.is_empty()) {
            let path = &hosts.cluster().path;
            match edit::forget(path, &removed) {
                Ok(false) => {}
                Ok(true) => {
                    self.tell(Msg::Say(tr!("The removed hosts are no longer in {path}.", path = path.display())));
                }
                Err(why) => self.tell(Msg::Say(why)),
            }
        }
        match self.visit.hosts.as_ref().map(|hosts| report::write(&hosts.home(), hosts.cluster())) {
            Some(Ok(Some(path))) => self.tell(Msg::Report(path)),
            Some(Err(why)) => self.tell(Msg::Say(tr!("cannot write the report: {why}", why))),
            _ => {}
        }
        self.check();
    }
}
