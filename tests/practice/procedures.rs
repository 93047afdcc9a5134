//! The rules of the procedures: what they offer, and when they count as complete.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use banister::{
    engine::{Outcome, Phase, confirm::Choice},
    inspect::{Checked, Code, Severity},
    practice::{
        Practice, Scenario,
        hook::{Hook, Mutation, Reply},
    },
    procedures::{Goal, Masters, history::Summary, offer::Situation},
    remote::script::lock,
};
use serde_json::{Value, json};

use crate::support::harness::{SPEED, TestCluster};

/// A cluster of kubeadm whose certificates have this number of days left.
fn expiring_in(days: i64) -> TestCluster {
    // The simulated certificates are 400 days old.
    TestCluster::of(&Scenario { certificates_last: Some(400 + days), ..Scenario::find("kubeadm").unwrap() }, SPEED)
}

fn actions(Checked { cluster, observed, .. }: &Checked) -> Vec<Value> {
    let time = jiff::Timestamp::now().as_second();
    Situation { cluster, observed, history: &Summary::default(), time }.as_json()
}

#[tokio::test(start_paused = true)]
async fn json_calls_add_possible_if_apply_would_run() {
    let cluster = expiring_in(3);
    let checked = cluster.look().await;
    let blockers = checked.observed.blocking();
    assert!(!blockers.is_empty() && blockers.iter().all(|finding| finding.code == Code::CertExpiresSoon));
    assert_eq!(
        actions(&checked),
        [
            json!({ "id": "add", "possible": true, "why": null }),
            json!({ "id": "backup", "possible": true, "why": null }),
            json!({ "id": "config", "possible": true, "why": null }),
            json!({ "id": "defrag", "possible": false, "why": "not needed: etcd has enough space" }),
            json!({ "id": "encryption", "possible": true, "why": null }),
            json!({ "id": "extend", "possible": true, "why": null }),
            json!({ "id": "reboot", "possible": true, "why": null }),
            json!({ "id": "recover", "possible": true, "why": null }),
            json!({ "id": "renew", "possible": true, "why": null }),
            json!({ "id": "repair", "possible": false, "why": "blocked: fix the first finding of the check" }),
            json!({ "id": "restore", "possible": false, "why": "not needed: etcd has quorum" }),
            json!({ "id": "rotate", "possible": true, "why": null }),
            json!({ "id": "san", "possible": true, "why": null }),
            json!({ "id": "undo", "possible": false, "why": "nothing to roll back" }),
            json!({ "id": "add-masters", "possible": true, "why": null }),
            json!({ "id": "rejoin", "possible": false, "why": "no master is empty, or another one is dead" }),
            json!({ "id": "remove", "possible": true, "why": null }),
            json!({ "id": "replace", "possible": false, "why": "not needed: no master is dead" }),
        ]
    );
    let (prepared, steps) = cluster.steps_for(checked).await;
    let ran = cluster.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
}

#[tokio::test(start_paused = true)]
async fn json_names_the_blocker_of_apply() {
    let checked = expiring_in(-3).look().await;
    let judged = Goal::from(Masters).judge(checked.clone());
    let first = &judged.observed.findings[0];
    assert_eq!(first.severity, Severity::Block);
    assert_eq!(actions(&checked)[0], json!({ "id": "add", "possible": false, "why": first.what }));
}

#[tokio::test(start_paused = true)]
async fn a_rotation_is_not_offered_while_a_master_is_dead() {
    let offered = actions(&TestCluster::new("dead-master").look().await);
    let refusal = json!({ "id": "rotate", "possible": false, "why": "blocked: start or replace master03 first" });
    assert!(offered.contains(&refusal), "{offered:#?}");
}

/// Notes at each change of a mark whether its host has the cluster lock.
struct MarkWatch {
    practice: Practice,
    locked: Mutex<Vec<bool>>,
}

#[async_trait]
impl Hook for MarkWatch {
    async fn before(&self, change: &Mutation) {
        if change.what.contains(".complete") {
            let is_locked = self.practice.read_text(&format!("master01:{}", lock::PATH)).is_ok();
            self.locked.lock().unwrap().push(is_locked);
        }
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[tokio::test(start_paused = true)]
async fn masters_are_marked_after_the_last_phase_while_the_lock_is_held() {
    let cluster = TestCluster::new("kubeadm");
    let watch = Arc::new(MarkWatch { practice: cluster.practice.clone(), locked: Mutex::default() });
    cluster.practice.set_hook(Some(watch.clone()));
    assert_eq!(cluster.add_through(Phase::START).await.outcome, Outcome::Done);
    assert!(watch.locked.lock().unwrap().is_empty());
    assert_eq!(cluster.add_through(Phase::WORKERS).await.outcome, Outcome::Done);
    assert_eq!(*watch.locked.lock().unwrap(), vec![true; cluster.cluster().masters.target().count()]);
}
