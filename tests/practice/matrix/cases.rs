//! One case: disturbed, repaired, run again, compared.

use std::{
    path::Path,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use banister::{
    engine::Ending,
    engine::{
        Phase,
        confirm::Choice,
        event::Outcome,
        run_log::{Line, Record},
    },
    inspect::Checked,
    procedures::history::begun,
    remote::script::lock,
};
use etcd_client::proto::PbRangeRequest;
use tokio::sync::mpsc;

use super::{
    Stage,
    strike::{Ended, Strike, Striker},
};
use crate::support::harness::{Agreeable, TestCluster, differences};

/// How long what was repaired is given to be found healthy, by the operator's clock.
const SETTLES: Duration = Duration::from_mins(1);

/// Runs it; how the disturbed run ended, or what is wrong afterwards.
pub async fn case(stage: &Stage, strike: Strike, at: usize) -> Result<Ended, String> {
    let desk = stage.desk();
    let written = keys(&desk, "/seed");
    let striker = Striker::new(&desk.practice, strike, at);
    let ended = disturbed(&desk, stage, strike, at, &striker).await?;
    striker.fix();
    if strike == Strike::NoPlaceForBackup {
        std::fs::remove_file(desk.home.path().join("backups")).map_err(|e| e.to_string())?;
    }
    desk.paper.room.store(usize::MAX, Ordering::SeqCst);
    desk.practice.set_hook(None);
    let was = |name| stage.world.lock().unwrap().hosts[&name].power;
    let up = desk.practice.with(|w| w.hosts.values().all(|h| h.power == was(h.name.clone())));
    if !up {
        return Err("the fault was not repaired".into());
    }
    // A run that was killed leaves its lock behind until the lease runs out.
    desk.lapse();
    let looked = settled(&desk).await?;
    // What the engine calls undone is as before.
    let undone = |l: &Line| matches!(&l.record, Record::Outcome { step, error: None, .. } if step.starts_with("undo:"));
    let undone = if desk.run_log().iter().any(undone) { as_before(&desk, stage).await } else { Vec::new() };
    // A promotion is not undone alone: the undo of the join includes it. `banister undo` finishes an incomplete undo.
    let back = strike == Strike::KilledAndTakenBack || strike.choices().contains(&Choice::Undo);
    let back = back && !begun(&desk.run_log()).is_empty();
    if strike == Strike::FinishedNextDayAndTakenBack {
        *desk.later.lock().unwrap() = Duration::from_hours(25);
    }
    // The run log of a case has only this step. Without an undo in it, the next day has a new backup.
    let days = if strike == Strike::FinishedNextDayAndTakenBack
        && ["kubeadm.ready", "leave.etcd-pod"].iter().any(|kind| stage.step.starts_with(kind))
    {
        2
    } else {
        1
    };
    let mut wrong = if back {
        taken_back(&desk, stage).await?
    } else {
        let (prepared, steps) = desk.steps_for(looked).await;
        // A master that has left halfway changes the order of the steps.
        let steps = match steps.iter().position(|step| step.id().to_string() == stage.step) {
            Some(index) => &steps[if strike.walks_all() { 0 } else { index }..=index + stage.until - stage.index],
            // A master that votes and serves has no steps for its join.
            None if stage.step.starts_with("kubeadm.etcd") => &[],
            None => return Err("the step is gone".into()),
        };
        let ran = desk.run_through(&prepared, steps, Choice::Stop, Phase::WORKERS).await;
        if ran.outcome != Outcome::Done {
            return Err(format!("the second run: {}", ran.why));
        }
        desk.rest().await;
        differences(&stage.after, &desk.state())
            .into_iter()
            // Until its etcd runs, the new apiserver starts and ends again and again. The next step waits for it.
            .filter(|d| {
                !(["kubeadm.kubelet", "kubeadm.etcd"].iter().any(|kind| stage.step.starts_with(kind))
                    && d.starts_with("pod kube-apiserver on master04"))
            })
            // Without the apiserver on its host, a kubelet that has restarted cannot register.
            .filter(|d| {
                !(strike == Strike::Rebooted
                    && stage.step == "master.stop@master01"
                    && d.starts_with("kubelet of master01"))
            })
            // What is enabled runs after a reboot.
            .filter(|d| strike != Strike::Rebooted || !(d.contains(" unit ") && d.contains(": None → Some(")))
            .collect()
    };
    let finished = [Strike::KilledFinishedAndTakenBack, Strike::FinishedNextDayAndTakenBack].contains(&strike);
    if finished && !begun(&desk.run_log()).is_empty() {
        wrong.extend(taken_back(&desk, stage).await?);
    }
    wrong.extend(undone);
    wrong.extend(left_over(&desk, days));
    wrong.extend(striker.lost.lock().unwrap().drain(..));
    if written.is_empty() || written != keys(&desk, "/seed") {
        wrong.push("an acknowledged write is lost".into());
    }
    let taken = striker.acknowledged.lock().unwrap().len();
    let left = keys(&desk, "/live").len();
    if taken != left {
        wrong.push(format!("{left} of {taken} writes made meanwhile are there"));
    }
    if wrong.is_empty() { Ok(ended) } else { Err(wrong.join("; ")) }
}

/// Undoes everything, and returns the differences from the state before the step.
async fn taken_back(desk: &TestCluster, stage: &Stage) -> Result<Vec<String>, String> {
    let ran = desk.undo_step().await;
    if ran.outcome != Outcome::Done {
        return Err(format!("the way back: {}", ran.why));
    }
    Ok(as_before(desk, stage).await)
}

/// Differences from the state before the step.
async fn as_before(desk: &TestCluster, stage: &Stage) -> Vec<String> {
    desk.rest().await;
    let wrong = differences(&stage.before, &desk.state())
        .into_iter()
        // systemd has heard of units that were started.
        .filter(|d| !(d.contains(" unit ") && d.contains(": None → Some(")))
        // The undo of kubelet's start ends the pods and deletes the Node that came with etcd. The empty data directory stays.
        .filter(|d| {
            let is_kubelets = ["pod ", "node master04", "kubelet of master04"].iter().any(|start| d.starts_with(start));
            !(stage.step.starts_with("kubeadm.etcd") && (is_kubelets || d.contains(":/var/lib/etcd: ")))
        })
        // An undo of phase 3 also removes the files that kubelet created in its directory.
        .filter(|d| !(d.contains(":/var/lib/kubelet/") && d.contains(": None → Some(")));
    wrong.collect()
}

async fn disturbed(
    desk: &TestCluster,
    stage: &Stage,
    strike: Strike,
    at: usize,
    striker: &Arc<Striker>,
) -> Result<Ended, String> {
    let etcd = desk.etcd().await?;
    let (prepared, steps) = desk
        .steps_for(Checked { cluster: stage.cluster.clone(), observed: stage.observed.clone(), etcd: Some(etcd) })
        .await;
    let (events, _unread) = mpsc::unbounded_channel();
    let mut engine = desk.engine(&prepared, Choice::Stop, events);
    // A case is about one step, and its second run must find that step again.
    engine.mark = None;
    engine.operator = Arc::new(Agreeable::choosing(strike.choices()));
    desk.practice.set_hook(Some(striker.clone()));
    if strike == Strike::NoPlaceForBackup {
        std::fs::write(desk.home.path().join("backups"), "a file").map_err(|e| e.to_string())?;
    }
    if strike == Strike::NoRoomForJournal {
        // The engine's own line, the run's, is written already.
        desk.paper.room.store(at, Ordering::SeqCst);
    }
    let step = &steps[stage.index..=stage.index];
    let ended = tokio::select! {
        biased;
        Ending { outcome, .. } = engine.run(step) => match outcome {
            Outcome::Done => Ended::Well,
            _ => Ended::Failed,
        },
        () = striker.killed.notified() => Ended::Killed,
    };
    drop(engine);
    if !strike.at_home() && !striker.hit.load(Ordering::SeqCst) {
        return Err("the fault never struck".into());
    }
    Ok(ended)
}

/// A look that nothing blocks any more.
async fn settled(desk: &TestCluster) -> Result<Checked, String> {
    let began = tokio::time::Instant::now();
    loop {
        let looked = desk.look().await;
        let blocking = looked.observed.blocking();
        if blocking.is_empty() && looked.etcd.is_some() {
            return Ok(looked);
        }
        if began.elapsed() > SETTLES {
            let said: Vec<_> = blocking.iter().map(|f| format!("{:?} {}", f.host, f.what)).collect();
            return Err(format!("the preflight check before the second run is blocked: {}", said.join("; ")));
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// Keys in etcd with this prefix, with their revisions.
fn keys(desk: &TestCluster, below: &str) -> Vec<String> {
    let key = format!("{below}/").into();
    let range_end = format!("{below}0").into();
    let request = PbRangeRequest { key, range_end, ..PbRangeRequest::default() };
    desk.practice.with(|w| {
        let cluster = w.etcd.clusters.values().max_by_key(|c| c.members.len());
        let kvs = cluster.map(|c| c.store.range(&request).kvs).unwrap_or_default();
        kvs.iter().map(|kv| format!("{:?} {:?} {}", kv.key, kv.value, kv.mod_revision)).collect()
    })
}

/// Leftovers: temporary files and directories, more dated directories than `days`, a lock.
fn left_over(desk: &TestCluster, days: usize) -> Vec<String> {
    let mut left = Vec::new();
    desk.practice.with(|w| {
        for (name, host) in &w.hosts {
            if host.files.entry(Path::new(lock::PATH)).is_some() {
                left.push(format!("{name}: the lock is left over"));
            }
            for (path, _) in host.files.below(Path::new("/")) {
                let text = path.display().to_string();
                let ours = text.contains(".banister") || text.contains("tls-test") || text.contains("scratch");
                let partial = path.extension().is_some_and(|e| e == "part" || e == "partial");
                if ours || partial || text.contains("/trial") {
                    left.push(format!("{name}:{text} is left over"));
                }
            }
            let mut dated = host.files.children(Path::new("/root/backup"));
            // The mark of a complete procedure or undo is no backup.
            dated.retain(|path| path.extension().is_none_or(|end| end != "complete"));
            if dated.len() > days {
                left.push(format!("{name}: {} dated directories", dated.len()));
            }
        }
    });
    left
}
