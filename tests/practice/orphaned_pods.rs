//! Kubernetes keeps the pods of a deleted Node for about a minute, while the simulator removes them immediately.

use std::sync::Arc;

use async_trait::async_trait;
use banister::{
    engine::{Outcome, Phase},
    practice::{
        Practice,
        hook::{Hook, Mutation, Reply},
        kube::calico::Agent,
    },
};

use super::restore::referee;
use crate::support::harness::TestCluster;

const NODE: &str = "master04.example.com";

/// Puts a Calico pod back after its Node was deleted.
struct KeepsPod {
    practice: Practice,
    pod: Agent,
}

#[async_trait]
impl Hook for KeepsPod {
    async fn before(&self, _: &Mutation) {}

    async fn after(&self, change: &Mutation) -> Reply {
        if change.what.starts_with(&format!("DELETE /api/v1/nodes/{NODE}")) {
            self.practice.with(|world| {
                let id = referee::current(world).id;
                world.kube.stores.get_mut(&id).unwrap().agents.insert(NODE.into(), self.pod.clone());
            });
        }
        Reply::Given
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_undo_does_not_wait_for_calico_on_a_node_that_it_has_deleted() {
    let desk = TestCluster::new("etcd-3.4");
    let pod = || desk.practice.with(|world| world.kube.stores[&referee::current(world).id].agents[NODE].clone());
    assert_eq!(desk.add_through(Phase::WORKERS).await.outcome, Outcome::Done);
    let before = pod();
    desk.practice.set_hook(Some(Arc::new(KeepsPod { practice: desk.practice.clone(), pod: before.clone() })));

    let ran = desk.undo_step().await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    assert_eq!(pod().uid, before.uid, "the pod is left to the garbage collector");
}
