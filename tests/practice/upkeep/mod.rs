//! `banister reboot` and `banister upgrade`.

mod reboot;
mod upgrade;

use std::sync::Arc;

use banister::{
    practice::world::World,
    procedures::{Goal, Reboot, Task, Upgrade},
    steps::upgrade::Request,
};

use super::{restore::outage::Outage, settings};

/// The versions of a simulated kubeadm cluster: its own, the newer patch release, and the next minor version.
const OWN: &str = "1.36.3";
pub const PATCH: &str = "1.36.4";
const MINOR: &str = "1.37.4";

pub fn to(version: &str) -> Upgrade {
    Upgrade(Request { version: Some(version.parse().unwrap()), ..Request::default() })
}

/// The tests' applications are all on one node, so their budgets would allow no drain.
pub fn remove_budgets(world: &mut World) {
    for store in world.kube.stores.values_mut() {
        let budgets: Vec<_> =
            store.objects.keys().filter(|path| path.contains("/poddisruptionbudgets/")).cloned().collect();
        for path in budgets {
            store.remove(&path);
        }
    }
}

fn without_budgets(outage: Outage) -> Outage {
    outage.desk.practice.with(remove_budgets);
    outage
}

fn cluster(name: &str) -> Outage {
    without_budgets(settings::cluster(name))
}

/// The Nodes that are cordoned, or marked as being in maintenance.
fn held(outage: &Outage) -> Vec<String> {
    outage.objects(|store| {
        let held = store
            .nodes
            .values()
            .filter(|node| node.unschedulable || node.annotations.contains_key("banister/maintenance"));
        held.map(|node| node.name.clone()).collect()
    })
}

#[tokio::test(start_paused = true)]
async fn nothing_is_planned_if_only_the_preflight_check_missed_the_nodes() {
    let mut outage = cluster("upgrade");
    let goals: [Goal; 3] = [Reboot::default().into(), to(PATCH).into(), settings::set("kubelet.maxPods=200").into()];
    for goal in goals {
        let session = outage.session();
        let mut checked = Box::pin(session.check()).await;
        Arc::make_mut(&mut checked.observed).nodes = Err(Vec::new());
        let start = Box::pin(session.start(&Task::whole(goal), checked)).await;
        assert!(start.prepared.is_none());
        assert!(
            start.checked.observed.blocking().iter().any(|one| one.headline().contains("could not list the Nodes"))
        );
    }
}
