//! Connects to the hosts of a cluster file and runs the preflight check. All commands use it.

use std::{
    path::Path,
    sync::{Arc, atomic::AtomicBool},
};

use tokio::sync::mpsc::UnboundedSender;

use super::{
    Home, Task,
    debug::Logged,
    history::{Logs, ScaleOut},
    paths,
};
use crate::{
    actions::{Lease, lock::Claim},
    cluster::{Cluster, HostName, Node, SshSettings, Stamp},
    engine::{
        Engine, Event, Operator, RunLog,
        event::Outcome,
        ledger,
        run_log::{Record, RunLogError},
        step::SharedStep,
        undo::{self, Begun},
    },
    guard::{Guard, Identity, Ledger},
    inspect::{Checked, Finding, Observed, Severity, check_with},
    practice::Practice,
    procedures::{ADD, RENEW},
    remote::{
        Asker, Reader, SharedRemote, clean,
        etcd::EtcdApi,
        ssh::{ConnectState, Connected, Environment, SshRemote},
    },
    steps::{self, Ctx, stamp},
    ui::Goal,
};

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
    /// The time in the names of backup directories and run logs, if not the current one.
    date: Option<jiff::Timestamp>,
}

/// Receives the state of each connection.
type Progress = UnboundedSender<(HostName, ConnectState)>;

/// The steps of a task, and what the engine needs to run them.
pub struct Steps {
    pub cx: Arc<Ctx>,
    pub list: Vec<SharedStep>,
    identity: Identity,
    /// Of the earlier runs of the same procedure.
    ledger: Ledger,
    earlier: Vec<Begun>,
}

/// A task that is ready to run.
pub struct Run {
    engine: Engine,
    steps: Vec<SharedStep>,
    cx: Arc<Ctx>,
    task: Task,
}

impl Run {
    pub fn run_log(&self) -> &Path {
        self.engine.run_log.path()
    }

    /// Runs the steps, see [`Engine::run_after`]. Returns the outcome, and the reason or a summary.
    pub async fn go(mut self, done: usize) -> (Outcome, String) {
        let remote = self.engine.remote.clone();
        let before: usize = self.engine.earlier.iter().map(|step| step.undo.len()).sum();
        let (outcome, why) = self.engine.run_after(done, &self.steps, self.task.through).await;
        let complete = match self.task.goal {
            Goal::Undo if changes_masters(&self.cx) => {
                complete_after_undo(before, self.undone().map(|undone| before.saturating_sub(undone)))
            }
            // Only a scale-out that was unfinished gets the mark.
            Goal::Apply => {
                let added = self.task == Task::ALL && !self.cx.cluster.masters.add.is_empty();
                (added && outcome == Outcome::Done).then_some(true)
            }
            Goal::Undo | Goal::Renew(_) => None,
        };
        if let Some(complete) = complete {
            stamp::mark(&remote, &self.cx, complete).await;
        }
        (outcome, why)
    }

    /// Number of undo actions that this run has completed. `None` if its run log cannot be read.
    fn undone(&self) -> Option<usize> {
        let lines = RunLog::read(self.run_log()).ok()?;
        Some(lines.iter().filter(|line| matches!(line.record, Record::ActionUndone { .. })).count())
    }
}

/// Whether this procedure adds or removes masters. Others need no mark on the hosts.
fn changes_masters(cx: &Ctx) -> bool {
    Stamp::of_cluster(&cx.stamp, &cx.cluster).is_some_and(|stamp| !stamp.hosts.is_empty())
}

/// Whether a scale-out counts as complete after an undo, so that the next run does not continue it. `None` if the undo
/// changed nothing: then the mark on the hosts stays as it is.
fn complete_after_undo(before: usize, left: Option<usize>) -> Option<bool> {
    let left = left?;
    (left < before).then_some(left == 0)
}

impl Session {
    /// Does not connect yet.
    pub(super) fn new(hosts: &Hosts, asker: Arc<dyn Asker>, progress: Option<Progress>) -> Self {
        let cluster = hosts.cluster().clone();
        let (ssh, remote): (_, SharedRemote) = match hosts {
            Hosts::Real(_) => {
                let env = Environment::of_process(paths::known_hosts());
                let ssh = SshRemote::new(&cluster, asker, progress.clone(), env);
                (Some(ssh.clone()), Arc::new(ssh))
            }
            Hosts::Practice(practice) => (None, Arc::new(practice.clone())),
        };
        let remote = Logged::remote(remote);
        let home = Home::of_process();
        Self { cluster, ssh, progress, remote, home, date: None }
    }

    /// One of several commands on the same simulated hosts, given at `date` on the machine that has `home`.
    pub fn simulated(cluster: Arc<Cluster>, remote: SharedRemote, home: Home, date: jiff::Timestamp) -> Self {
        Self { cluster, ssh: None, progress: None, remote, home, date: Some(date) }
    }

    fn now(&self) -> jiff::Timestamp {
        self.date.unwrap_or_else(jiff::Timestamp::now)
    }

    /// Connects to all hosts in parallel. The preflight check reports the hosts that failed.
    async fn connect(&self) {
        if let Some(ssh) = &self.ssh {
            let _ = ssh.connect_all().await;
        } else if let Some(progress) = &self.progress {
            // Simulated hosts need no connection. They are only reported as connected.
            for node in self.cluster.hosts() {
                let took = std::time::Duration::ZERO;
                let up = Connected { user: "root".into(), method: "practice".into(), via: None, took };
                let _ = progress.send((node.name.clone(), ConnectState::Up(up)));
            }
        }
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
        self.connect().await;
        check_with(&self.cluster, &self.reader(), progress).await
    }

    /// Gives each finding the severity that it has for the task. None blocks an undo, because that can fix the cluster.
    pub fn for_task(mut checked: Checked, task: Task) -> Checked {
        let findings = &mut Arc::make_mut(&mut checked.observed).findings;
        for finding in &mut *findings {
            finding.severity = match task.goal {
                Goal::Apply => (ADD.severity)(finding),
                Goal::Renew(_) => (RENEW.severity)(finding),
                Goal::Undo => finding.severity.min(Severity::Warn),
            };
        }
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
        checked
    }

    /// Creates the steps of the task from the results of the preflight check.
    pub async fn steps(&self, checked: &Checked, task: Task) -> Result<Steps, String> {
        let renews = matches!(task.goal, Goal::Renew(_));
        let cluster = &Arc::new(if renews { checked.cluster.as_it_is() } else { checked.cluster.resuming() });
        let etcd = checked.etcd.clone().ok_or_else(|| checked.observed.etcd.clone().err().unwrap_or_default())?;
        if cluster.masters.keep.is_empty() {
            return Err(trs!("no master in the cluster file is part of this cluster").into());
        }
        let procedure = if renews { &RENEW } else { &ADD };
        let remote = self.reader();
        let now = self.now();
        let identity = Identity::read(&checked.cluster, &checked.observed, &remote).await;
        let logs = Logs::read(&self.home.run_logs(cluster), cluster, &identity, &remote).await?;
        let mistaken = logs.mistaken().filter(|_| task.goal == Goal::Undo);
        let begun = match task.goal {
            Goal::Undo => logs.latest(),
            // The backups of a renewal from long ago have other certificates than those to replace now.
            _ => logs.unfinished(procedure, cluster).filter(|run| !renews || stamp::is_recent(&run.stamp, now)),
        };
        let stamp = match begun {
            Some(scale_out) => scale_out.stamp.clone(),
            None => stamp::choose(procedure.id, cluster, &remote, now).await,
        };
        // The guard refuses an undo with another cluster's run logs, and says why.
        let earlier = mistaken.map(|(run, _)| run).or(logs.with_stamp(&stamp));
        let mut ledger = ledger(earlier.map(|run| run.lines.as_slice()).unwrap_or_default());
        if let Some((_, why)) = mistaken {
            ledger.is_foreign(why.clone());
        }
        let earlier = earlier.map(ScaleOut::begun).unwrap_or_default();
        let cx = Arc::new(Ctx {
            cluster: cluster.clone(),
            remote: self.reader(),
            etcd: etcd.clone(),
            observed: checked.observed.clone(),
            stamp,
            local_dir: self.home.backups(cluster),
            renew_within: if let Goal::Renew(within) = task.goal { within } else { None },
        });
        let steps = match task.goal {
            Goal::Apply | Goal::Renew(_) => (procedure.steps)(&cx),
            Goal::Undo => undo::steps(&cx.through_current_master(earlier.clone()), &etcd, steps::about),
        };
        let list = steps.into_iter().take_while(|step| step.about().phase <= task.through).collect();
        Ok(Steps { cx, list, identity, ledger, earlier })
    }

    /// Creates the engine, and starts the run log.
    pub fn prepare(
        &self,
        Steps { cx, list: steps, identity, ledger, earlier }: Steps,
        task: Task,
        operator: Arc<dyn Operator>,
        events: UnboundedSender<Event>,
        stop: Arc<AtomicBool>,
    ) -> Result<Run, String> {
        let run_logs = self.home.run_logs(&cx.cluster);
        let name = format!("{}-{}.jsonl", self.now().strftime("%Y%m%dT%H%M%S%.3fZ"), std::process::id());
        let in_words = |e: RunLogError| e.to_string();
        let mut run_log = RunLog::create(&run_logs.join(&name)).map_err(in_words)?;
        let run = Record::Run {
            cluster: cx.cluster.name.clone(),
            // An absolute path, so that the file is found from any directory.
            file: std::path::absolute(&cx.cluster.path).unwrap_or_else(|_| cx.cluster.path.clone()),
            operator: operator_name(),
            banister: env!("CARGO_PKG_VERSION").into(),
            stamp: cx.stamp.clone(),
        };
        run_log.write(run).and_then(|()| run_log.write(preflight_record(&cx.observed))).map_err(in_words)?;
        let run = format!("{} {name}", cx.cluster.name);
        // An undo must work when the masters that it removes are down.
        let removed = Stamp::of_cluster(&cx.stamp, &cx.cluster)
            .filter(|_| task.goal == Goal::Undo)
            .map(|s| s.hosts)
            .unwrap_or_default();
        let locked = cx.cluster.by_address().filter(|n| !removed.contains(&n.name));
        let claim = |n: &Node| Claim::new(self.remote.clone(), n.name.clone(), &operator_name(), &run);
        let engine = Engine {
            remote: self.remote.clone(),
            etcd: Arc::new(EtcdApi::new(self.remote.clone(), cx.etcd.access().clone())),
            guard: Arc::new(Guard::new(cx.site(identity), ledger)),
            operator,
            events,
            run_log,
            lock: Lease::of(locked.map(claim)),
            stop,
            earlier,
        };
        Ok(Run { engine, steps, cx, task })
    }
}

fn preflight_record(observed: &Observed) -> Record {
    let etcd = match &observed.etcd {
        Ok(seen) => seen.voters().sentence(),
        Err(why) => why.clone(),
    };
    let word = |s: Severity| match s {
        Severity::Block => "blocking",
        Severity::Warn => "warning",
        Severity::Info => "note",
    };
    let finding = |f: &Finding| format!("{}: {}", word(f.severity), f.headline());
    Record::Preflight { etcd: clean::line(&etcd), findings: observed.findings.iter().map(finding).collect() }
}

/// `user@host` of the operator's machine.
pub(super) fn operator_name() -> String {
    let user = std::env::var("SUDO_USER").or_else(|_| std::env::var("USER")).unwrap_or_else(|_| "unknown".into());
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    clean::line(&format!("{user}@{}", host.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_undo_that_changed_nothing_leaves_the_mark() {
        for (before, left, complete) in [
            (0, Some(0), None),
            (5, Some(5), None),
            (5, Some(2), Some(false)),
            (5, Some(0), Some(true)),
            (5, None, None),
        ] {
            assert_eq!(complete_after_undo(before, left), complete, "{before:?} {left:?}");
        }
    }
}
