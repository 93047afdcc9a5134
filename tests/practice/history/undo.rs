//! Which change `banister undo` rolls back, and what a damaged run log affects.

use std::{fs, path::PathBuf};

use banister::{
    engine::Outcome,
    procedures::{Defrag, Goal, Masters, Renew, Rollback, RunLogDir, RunLogs, Undo, history},
};

use crate::practice::restore::outage::{Kill, Outage};

fn cluster() -> Outage {
    let mut outage = Outage::new("kubeadm");
    outage.has_referee = false;
    outage
}

fn certificate(outage: &Outage) -> String {
    outage.desk.practice.read_text("master01:/etc/kubernetes/pki/apiserver.crt").unwrap()
}

pub fn run_logs(outage: &Outage) -> RunLogDir {
    RunLogDir(outage.desk.home.path().join("a/state").join(&outage.file.name))
}

/// Renews all certificates, and returns the run log.
async fn renew(outage: &mut Outage) -> PathBuf {
    outage.run_all(Renew::ALL).await.ends(Outcome::Done);
    run_logs(outage).names().unwrap().pop().unwrap()
}

/// The command that a refused undo recommends.
async fn advised_undo(outage: &mut Outage, reason: &str) -> Rollback {
    let told = outage.run_in_vain(Undo).await;
    let advice = told.ends(Outcome::Refused).says(reason).text.split_once("--change ").unwrap().1;
    Rollback::UndoEarlier(advice.split('`').next().unwrap().into())
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn after_a_defragmentation_an_earlier_change_must_be_named() {
    let mut outage = cluster();
    let before = certificate(&outage);
    renew(&mut outage).await;
    outage.run_all(Defrag { all: true, ..Defrag::default() }).await.ends(Outcome::Done);
    assert_eq!(history::summary(&run_logs(&outage), &outage.file).undoable, 0);
    outage.assert_blocked(Rollback::UndoEarlier("renew".into()), "renew is not a change").await;
    let earlier = advised_undo(&mut outage, "the last change has no rollback").await;
    outage.run_all(earlier).await.ends(Outcome::Done);
    assert_eq!(certificate(&outage), before);
    outage.assert_blocked(Undo, "No earlier change can be rolled back").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_damaged_run_log_prevents_only_its_own_undo() {
    for damaged in [0, 3] {
        let mut outage = cluster();
        renew(&mut outage).await;
        let log = renew(&mut outage).await;
        let text = fs::read_to_string(&log).unwrap();
        fs::write(&log, text.replacen(text.lines().nth(damaged).unwrap(), "{\"v\":4,", 1)).unwrap();
        let before = certificate(&outage);
        renew(&mut outage).await;
        outage.run_all(Undo).await.ends(Outcome::Done);
        assert_eq!(certificate(&outage), before);

        let reason = format!("{}, line {}", log.display(), damaged + 1);
        advised_undo(&mut outage, &reason).await;
        let run_logs = run_logs(&outage);
        let report = history::FullReport::open(&run_logs, &outage.file, "backups".as_ref()).unwrap().unwrap();
        let mut findings = Vec::new();
        let listed = report.for_each_run(|run| {
            findings.push(run.findings.concat().contains(&reason));
            Ok(())
        });
        listed.unwrap();
        assert_eq!(findings, [false, true, false, false]);
    }
}

/// Kills a command after an operation, and edits a file at once.
async fn assert_edit_is_noticed(mut outage: Outage, goal: impl Into<Goal>, last: &'static str, file: &str, why: &str) {
    outage.kill = Some(Kill::After(last));
    assert_eq!(outage.run_all(goal).await.outcome, None);
    let practice = outage.desk.practice.clone();
    let text = practice.read_text(file).unwrap();
    practice.write_text(file, &format!("{text}# mine\n")).unwrap();
    let (host, path) = file.split_once(':').unwrap();
    outage.assert_blocked(Undo, &format!("{path} on {host} {why}")).await;
    practice.write_text(file, &text).unwrap();
    outage.run_all(Undo).await.ends(Outcome::Done);
}

#[tokio::test(start_paused = true)]
async fn an_edit_right_after_a_crash_is_not_taken_for_a_renewed_file() {
    let path = "/etc/kubernetes/scheduler.conf";
    assert_edit_is_noticed(
        cluster(),
        Renew::ALL,
        path,
        &format!("master01:{path}"),
        "was modified after banister last changed it",
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_edit_right_after_a_crash_is_not_taken_for_a_file_of_kubeadm() {
    let mut outage = Outage::with_empty_hosts("kubeadm", 1);
    outage.has_referee = false;
    assert_edit_is_noticed(
        outage,
        Masters,
        "control-plane-prepare kubeconfig",
        "master04:/etc/kubernetes/scheduler.conf",
        "may have been changed by someone else",
    )
    .await;
}
