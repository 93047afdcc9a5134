//! Connects to the hosts of a cluster file and runs the preflight check. All commands use it.

use std::{collections::HashMap, path::PathBuf, sync::Arc, time::Duration};

use tokio::sync::mpsc::UnboundedSender;

use super::{Home, debug::Logged, paths};
use crate::{
    change::repair::{Agenda, Tried},
    cluster::{Cluster, Evictions, HostName, MaxUnavailable, Node, SshSettings},
    inspect::{Checked, Code, Finding, backup::Limits, check_with, configuration::Report, upgrade::Versions},
    practice::Practice,
    procedures::Upgrade,
    procedures::{
        self, Examination, Goal, Masters, Prepared, RoutineLogs, RunLogDir, RunLogs, Task, Workplace,
        history::{self, Fetched},
        pending_change,
    },
    remote::{
        Asker, Attended, Reader, RemoteError, SharedRemote,
        ssh::{ConnectState, Connected, Environment, SshRemote},
    },
    steps::upgrade::Route,
};
use crate::{inspect::Subject, procedures::Repair};

/// The limit for the check after a run. The run has succeeded even without it.
const RECORDS_WITHIN: Duration = Duration::from_secs(20);

#[derive(Clone)]
pub(super) enum Hosts {
    /// Hosts of a cluster file, over SSH.
    Real(Arc<Cluster>),
    /// Simulated hosts in memory.
    Practice(Practice),
}

impl Hosts {
    pub fn cluster(&self) -> &Arc<Cluster> {
        match self {
            Self::Real(cluster) => cluster,
            Self::Practice(practice) => &practice.cluster,
        }
    }

    /// The same hosts with the value of `--max-unavailable`.
    pub fn limited(mut self, limit: Option<MaxUnavailable>) -> Self {
        let (Self::Real(cluster) | Self::Practice(Practice { cluster, .. })) = &mut self;
        Arc::make_mut(cluster).max_unavailable = limit;
        self
    }

    /// The same hosts with the operator's choice of evictions.
    pub fn evicting(mut self, evictions: Evictions) -> Self {
        let (Self::Real(cluster) | Self::Practice(Practice { cluster, .. })) = &mut self;
        Arc::make_mut(cluster).evictions = evictions;
        self
    }

    /// Nobody can log in to the load balancer of a practice cluster, so it follows the run that starts.
    pub fn begin_run(&self, prepared: &Prepared) {
        if let Self::Practice(practice) = self {
            practice.with(|world| crate::practice::take_out_of_balancer(world, &prepared.cx.cluster));
        }
    }

    pub fn home(&self) -> Home {
        if self.practice() { Home::of_practice(self.cluster()) } else { Home::of_process() }
    }

    pub fn practice(&self) -> bool {
        matches!(self, Self::Practice(_))
    }
}

/// Access to the hosts of one cluster file.
#[derive(Clone)]
pub struct Session {
    pub cluster: Arc<Cluster>,
    /// `None` for simulated hosts.
    ssh: Option<SshRemote>,
    progress: Option<Progress>,
    remote: SharedRemote,
    home: Home,
    /// The file with the last working states. A practice cluster has none, because it is new each time.
    record: Option<PathBuf>,
    /// The time in the names of backup directories and run logs, if not the current one.
    date: Option<jiff::Timestamp>,
}

/// A task before its first change.
pub struct Start {
    /// With the findings as severe as they are for this task, and with the blockers of its steps.
    pub checked: Checked,
    pub examination: Examination,
    /// `None` if it is blocked.
    pub prepared: Option<Result<Prepared, String>>,
}

/// Receives the state of each connection.
type Progress = UnboundedSender<(HostName, ConnectState)>;

impl Session {
    /// Does not connect yet.
    pub(super) fn new(hosts: &Hosts, asker: Arc<dyn Asker>, progress: Option<Progress>) -> Self {
        let cluster = hosts.cluster().clone();
        let (ssh, remote): (_, SharedRemote) = match hosts {
            Hosts::Real(_) => {
                let env = Environment::of_process(paths::known_hosts());
                let ssh = SshRemote::new(&cluster, Arc::new(Attended(asker)), progress.clone(), env);
                (Some(ssh.clone()), Arc::new(ssh))
            }
            Hosts::Practice(practice) => (None, Arc::new(practice.clone())),
        };
        let remote = Logged::remote(remote);
        let home = hosts.home();
        let record = (!hosts.practice()).then(|| home.working_states(&cluster));
        Self { cluster, ssh, progress, remote, home, record, date: None }
    }

    /// One of several commands on the same simulated hosts, given at `date` on the machine that has `home`.
    pub fn simulated(cluster: Arc<Cluster>, remote: SharedRemote, home: Home, date: jiff::Timestamp) -> Self {
        let record = Some(home.working_states(&cluster));
        Self { cluster, ssh: None, progress: None, remote, home, record, date: Some(date) }
    }

    /// Connects to all hosts in parallel. Returns the workers that do not answer, so that the check does not wait for them again.
    async fn connect(&self) -> HashMap<HostName, RemoteError> {
        let mut silent = HashMap::new();
        if let Some(ssh) = &self.ssh {
            for (host, login) in ssh.connect_all().await {
                if let Err(error @ RemoteError::Unreachable { .. }) = login
                    && self.cluster.is_worker(&host)
                {
                    silent.insert(host, error);
                }
            }
        } else if let Some(progress) = &self.progress {
            // Simulated hosts need no connection. They are only reported as connected.
            for node in self.cluster.hosts() {
                let took = Duration::ZERO;
                let up = Connected { user: "root".into(), method: "practice".into(), via: None, took };
                let _ = progress.send((node.name.clone(), ConnectState::Up(up)));
            }
        }
        silent
    }

    /// See [`SshRemote::way_to`].
    pub async fn way_to(&self, host: &HostName) -> Option<(SshSettings, String)> {
        self.ssh.as_ref()?.way_to(host).await
    }

    pub fn reader(&self) -> Reader {
        Reader::new(self.remote.clone())
    }

    /// Connects to all hosts in parallel, then runs the preflight check on them and on etcd. Changes nothing.
    pub async fn check(&self) -> Checked {
        self.check_with(&|_| ()).await
    }

    /// Like [`Self::check`], and calls `progress` for each host that was read.
    pub async fn check_with(&self, progress: &(dyn Fn(&HostName) + Sync)) -> Checked {
        self.check_after(false, progress).await
    }

    async fn check_after(&self, is_undo: bool, progress: &(dyn Fn(&HostName) + Sync)) -> Checked {
        let silent = self.connect().await;
        let mut checked = check_with(&self.cluster, &self.reader(), silent, progress).await;
        let now = self.date.unwrap_or_else(jiff::Timestamp::now).as_second();
        let dir = self.home.backups(&self.cluster);
        let reached = checked.cluster.masters.target().filter(|node| checked.observed.host(&node.name).is_some());
        let fetched = self.fetch_history(reached.map(|node| node.name.clone()).collect()).await;
        if let Some(backup) = fetched.as_ref().and_then(|fetched| fetched.backup.clone()) {
            Arc::make_mut(&mut checked.observed).backup_elsewhere = Some(backup);
        }
        Box::pin(checked.read_history(&dir, &self.reader())).await;
        checked.read_backups(&dir, Limits::default(), now);
        let last_run = crate::inspect::configuration::LastRun { name: self.last_run(), is_undo };
        Box::pin(checked.review_configuration(&self.reader(), self.record.as_deref(), last_run, now)).await;
        checked.order_by_consequence();
        Box::pin(Agenda::read(&checked, &self.reader(), &dir, None, &Tried::new())).await.recommend(&mut checked);
        Box::pin(checked.advise_waiting_for_reboots(&self.reader())).await;
        pending_change::name_preflight_blocker(&mut checked);
        if let Some(fetched) = &fetched {
            history::add_findings(&mut checked, fetched, &RunLogDir(self.home.run_logs(&self.cluster)));
        }
        checked
    }

    /// Fetches the run logs of all operators from these masters. A practice cluster has none, because it is new each time.
    pub(super) async fn fetch_history(&self, masters: Vec<HostName>) -> Option<Fetched> {
        self.record.as_ref()?;
        let (run_logs, backups) = (self.home.run_logs(&self.cluster), self.home.backups(&self.cluster));
        Some(Box::pin(history::fetch(&masters, &self.reader(), &run_logs, &backups)).await)
    }

    /// The name of the newest run log.
    fn last_run(&self) -> Option<String> {
        let newest = RunLogDir(self.home.run_logs(&self.cluster)).names().ok()?.pop()?;
        Some(newest.file_name()?.to_string_lossy().into_owned())
    }

    /// Records the working state that a successful run has left. A routine task or a recovery changes no configuration.
    pub async fn record_after(&self, goal: &Goal) {
        if self.record.is_some() && !goal.is_routine() && !matches!(goal, Goal::Recover(_)) {
            let _ = tokio::time::timeout(RECORDS_WITHIN, Box::pin(self.check_after(goal.is_undo(), &|_| ()))).await;
        }
    }

    /// Compares the configuration of the hosts with its references. It changes nothing, and records nothing.
    pub async fn compare_configuration(&self) -> Report {
        let checked = self.look().await;
        let now = self.date.unwrap_or_else(jiff::Timestamp::now).as_second();
        Box::pin(Report::read(&checked, &self.reader(), self.record.as_deref(), now)).await
    }

    /// The preflight check alone. It records nothing.
    pub async fn look(&self) -> Checked {
        let silent = self.connect().await;
        Box::pin(check_with(&self.cluster, &self.reader(), silent, &|_| ())).await
    }

    /// The route of an upgrade, and the preflight check with its obstacles. It changes and records nothing.
    /// Without a route, it returns the versions that it can read.
    pub async fn survey(&self, upgrade: &Upgrade) -> (Checked, Result<Route, Versions>) {
        let mut checked = Box::pin(self.look()).await;
        checked.dismiss_suspects();
        let workplace = self.workplace(&Task::whole(upgrade.clone()));
        let route = match Box::pin(upgrade.route(&mut checked, &workplace)).await {
            Some(route) => Ok(route),
            None => {
                let remote = Reader::new(workplace.remote);
                Err(Versions::read(&checked.cluster, &checked.observed, &remote, Vec::new()).await.unwrap_or_default())
            }
        };
        (Goal::from(upgrade.clone()).judge(checked), route)
    }

    /// Finds all that blocks a task before its first change, and makes its steps if nothing does.
    pub async fn start(&self, task: &Task, mut checked: Checked) -> Start {
        if checked.observed.findings.iter().any(Finding::is_about_no_connection) {
            return Start { checked: task.goal.judge(checked), examination: Examination::default(), prepared: None };
        }
        if !matches!(task.goal, Goal::Repair(_)) {
            checked.dismiss_suspects();
        }
        let examination = task.goal.examine(&mut checked, &self.workplace(task)).await;
        let mut checked = task.goal.judge(checked);
        if !checked.observed.blocking().is_empty() || checked.etcd.is_none() {
            return Start { checked, examination, prepared: None };
        }
        let prepared = Box::pin(self.prepare_examined(task, &checked, &examination)).await;
        if let Ok(prepared) = &prepared {
            checked.block(prepared.blockers().await);
        }
        let prepared = checked.observed.blocking().is_empty().then_some(prepared);
        Start { checked, examination, prepared }
    }

    /// If the repair that the findings recommend would be blocked, they get the way forward of its blocker instead.
    pub async fn with_blockers_of_repair(&self, mut checked: Checked) -> Checked {
        if checked.observed.has_active_run()
            || !checked
                .observed
                .findings
                .iter()
                .any(|finding| finding.is_repairable() && !matches!(finding.subject, Some(Subject::File(_))))
        {
            return checked;
        }
        let start = Box::pin(self.start(&Task::whole(Repair::default()), checked.clone())).await;
        let Some(blocker) = start.checked.observed.blocking().into_iter().next() else { return checked };
        for finding in &mut Arc::make_mut(&mut checked.observed).findings {
            if finding.fix_by_hand.take().is_some() {
                finding.fix =
                    tr!("`banister repair` is blocked: {what}. {fix}", what = blocker.headline(), fix = blocker.fix);
            }
        }
        checked
    }

    /// Adds the blockers of the steps that would change the masters as the cluster file says.
    pub async fn with_blockers_of_steps(&self, mut checked: Checked) -> Checked {
        let masters = &checked.cluster.masters;
        let has_kubelet = |node: &Node| checked.observed.host(&node.name).is_some_and(|seen| seen.kubelet.is_some());
        if checked.observed.has_active_run() {
            return checked;
        }
        // Without Kubernetes, only the phases of etcd make sense.
        let changes_hosts = checked.cluster.changes_hosts();
        if !(changes_hosts || pending_change::is_recommended(&checked)) || !masters.keep.iter().any(has_kubelet) {
            return checked;
        }
        let mut blockers = self.start(&Task::whole(Masters), checked.clone()).await.checked.observed.blocking();
        let is_of_step = |code| code == Code::StepUnsafe || Code::OF_DRAIN.contains(&code);
        blockers.retain(|finding| is_of_step(finding.code) && !checked.observed.findings.contains(finding));
        pending_change::name_blocker(&mut checked, &blockers);
        if changes_hosts {
            checked.block(blockers);
        }
        checked
    }

    /// Prepares a task from the preflight check alone.
    pub async fn prepare(&self, task: &Task, checked: &Checked) -> Result<Prepared, String> {
        self.prepare_examined(task, checked, &Examination::default()).await
    }

    /// See [`procedures::prepare`].
    pub(super) async fn prepare_examined(
        &self,
        task: &Task,
        checked: &Checked,
        examination: &Examination,
    ) -> Result<Prepared, String> {
        procedures::prepare(task, checked, examination, self.workplace(task)).await
    }

    /// See [`procedures::Procedure::instead`].
    pub fn instead(&self, goal: &Goal, checked: &Checked) -> Option<Goal> {
        goal.instead(checked, &self.home.backups(&self.cluster))
    }

    pub fn workplace(&self, task: &Task) -> Workplace {
        let dir = self.home.run_logs(&self.cluster);
        let run_logs: Arc<dyn RunLogs> = if task.goal.is_routine() {
            Arc::new(RoutineLogs(RunLogDir(dir.join(task.goal.id()))))
        } else {
            Arc::new(RunLogDir(dir))
        };

        Workplace { remote: self.remote.clone(), run_logs, backups: self.home.backups(&self.cluster), date: self.date }
    }
}
