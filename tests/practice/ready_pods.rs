//! Kubelets of Kubernetes 1.34 or older make their pods unready when they restart, so the next batch waits for those pods.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use banister::{
    actions::ActionProgress,
    engine::{Event, Outcome, Phase, confirm::Choice},
    practice::{
        Options, Practice, build,
        hook::{Hook, Mutation, Reply},
        kube::readiness::is_recovering,
    },
    procedures::{Extend, Goal},
};

use crate::support::harness::{Ran, TestCluster, unchanged};

const WARNING: &str = "leave their Services";

/// One node changes at a time, and simulated time passes at its real speed.
fn desk(scenario: &str) -> TestCluster {
    let mut practice = build(&unchanged(scenario), Options { speed: 1, workers: Some(2), seed: 0 }).unwrap();
    Arc::make_mut(&mut practice.cluster).max_unavailable = Some("1".parse().unwrap());
    TestCluster::at(practice)
}

struct Restarts {
    practice: Practice,
    /// For each restart of a kubelet, the number of nodes whose pods had not recovered yet.
    unready: Mutex<Vec<usize>>,
    /// Whether the pod on the first worker fails for good when its kubelet restarts.
    breaks_pod: bool,
}

impl Restarts {
    fn watch(desk: &TestCluster, breaks_pod: bool) -> Arc<Self> {
        let hook = Arc::new(Self { practice: desk.practice.clone(), unready: Mutex::default(), breaks_pod });
        desk.practice.set_hook(Some(hook.clone()));
        hook
    }

    fn assert_took_turns(&self, ran: &Ran) {
        assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
        let unready = std::mem::take(&mut *self.unready.lock().unwrap());
        assert!(unready.len() >= 2 && unready.iter().all(|count| *count == 0), "{unready:?}");
        assert!(warns(ran));
    }
}

#[async_trait]
impl Hook for Restarts {
    async fn before(&self, change: &Mutation) {
        if !change.what.contains("restart kubelet") {
            return;
        }
        let count = self.practice.with(|world| {
            let agents = world.kube.stores.values_mut().flat_map(|store| store.agents.values_mut());
            for agent in agents.filter(|agent| agent.host == change.host && agent.host.as_str() == "node01") {
                agent.ready = agent.ready.filter(|_| !self.breaks_pod);
            }
            world.hosts.keys().filter(|host| is_recovering(world, host)).count()
        });
        self.unready.lock().unwrap().push(count);
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

fn warns(ran: &Ran) -> bool {
    ran.events.iter().any(|event| {
        matches!(event, Event::Preview(_, plan) if plan.notes[..plan.warnings].iter().any(|one| one.contains(WARNING)))
    })
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_renewal_and_its_undo_wait_for_the_pods_of_each_old_kubelet() {
    let desk = desk("etcd-3.4");
    let restarts = Restarts::watch(&desk, false);
    restarts.assert_took_turns(&desk.renew(None).await);
    restarts.assert_took_turns(&desk.undo_step().await);
}

#[tokio::test(start_paused = true)]
async fn a_transition_waits_for_the_pods_of_each_old_kubelet() {
    let desk = desk("etcd-3.4");
    let restarts = Restarts::watch(&desk, false);
    let goal = Goal::from(Extend { days: 7300, ..Extend::default() });
    let (checked, examination) = desk.examine(&goal).await;
    let prepared = desk.prepare_examined(goal, checked, &examination).await;
    restarts.assert_took_turns(&desk.run_through(&prepared, &prepared.steps, Choice::Stop, Phase::WORKERS).await);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_pod_that_stays_unready_is_named_and_does_not_stop_the_restarts() {
    let desk = desk("etcd-3.4");
    let restarts = Restarts::watch(&desk, true);
    let ran = desk.renew(None).await;
    assert!(ran.done().contains(&"certs.nodes".to_owned()), "{}", ran.why);
    assert_eq!(restarts.unready.lock().unwrap().len(), desk.cluster().hosts().count());
    let names_pod = |event: &Event| matches!(event, Event::ActionProgress(_, _, ActionProgress::Line(line)) if line.contains("not Ready again") && line.contains("kube-system/calico-node"));
    assert!(ran.events.iter().any(names_pod));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_current_kubelet_needs_no_warning() {
    let ran = desk("kubeasz").renew(None).await;
    assert_eq!((ran.outcome, warns(&ran)), (Outcome::Done, false), "{}", ran.why);
}
