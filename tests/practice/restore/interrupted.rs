//! A restore that has stopped or was killed: it continues, or is undone until the API is ready.

use std::collections::BTreeMap;

use banister::{
    engine::Outcome,
    practice::Fault,
    procedures::{Restore, Task, Undo},
};

use super::{
    outage::{Kill, LAYOUTS, Outage, from, newest, overwriting, until},
    referee,
};
use crate::support::sample::sample;
use crate::{practice::guard::jump_host::everything, support::harness::differences};

/// The files and processes, without the copies that a restore makes.
fn state(outage: &Outage) -> BTreeMap<String, String> {
    let mut state = everything(&outage.desk.practice);
    state.retain(|key, _| {
        !["member ", ":/root", ".banister-restore", ".banister-undone"].iter().any(|part| key.contains(part))
    });
    outage.desk.practice.with(|world| {
        for process in &world.etcd.processes {
            state.insert(format!("etcd on {}", process.host), process.cluster.to_string());
        }
        let pods = world.kube.processes.iter().map(|process| format!("{} on {}", process.pod, process.host));
        state.extend(
            pods.chain(world.kube.kubelets.keys().map(|host| format!("kubelet on {host}")))
                .map(|key| (key, String::new())),
        );
    });
    state
}

async fn assert_undone(outage: &mut Outage, before: &BTreeMap<String, String>) {
    let told = outage.run(Task::whole(Undo)).await;
    assert_eq!(differences(before, &state(outage)), [""; 0], "{}", told.text);
    told.ends(Outcome::Done);
}

#[tokio::test(start_paused = true)]
async fn an_undo_leaves_the_survivor_as_it_was() {
    for layout in LAYOUTS {
        let mut outage = Outage::new(layout);
        outage.lose_two();
        let before = state(&outage);
        outage.run(until("etcd", newest())).await.ends(Outcome::Done);
        assert_ne!(before, state(&outage));
        assert_undone(&mut outage, &before).await;
    }
}

/// Runs a restore whose apiserver starts, but does not become ready.
async fn fail_at_the_api(outage: &mut Outage) {
    outage.desk.practice.with(|world| world.kube.unready.extend([banister::cluster::HostName::new("master01")]));
    outage.run(Task::whole(newest())).await.ends(Outcome::Failed).says("`banister undo` can still return");
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_apiserver_that_was_never_ready_allows_the_return_to_the_previous_data() {
    for layout in sample(LAYOUTS) {
        let mut outage = Outage::new(layout);
        outage.lose_two();
        let before = state(&outage);
        fail_at_the_api(&mut outage).await;
        fail_at_the_api(&mut outage).await;
        // The kubelets have written through the apiserver, so the referee would defend the restored etcd.
        outage.has_referee = false;
        assert_undone(&mut outage, &before).await;
        let kept = "/var/lib/etcd/.banister-undone/snap/db";
        assert!(outage.desk.host("master01", |host| host.files.entry(kept.as_ref()).is_some()));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_apiserver_that_becomes_ready_late_ends_the_undo() {
    let mut outage = Outage::new("kubeadm");
    outage.lose_two();
    fail_at_the_api(&mut outage).await;
    outage.desk.practice.with(|world| world.kube.unready.clear());
    outage.assert_blocked(Undo, "the API has started on the restored data").await;
    outage.finish(newest()).await;
}

#[tokio::test(start_paused = true)]
async fn no_undo_follows_the_start_of_the_api() {
    for machine in ["a", "b"] {
        let mut outage = Outage::new("kubeadm");
        outage.lose_two();
        outage.run(until("etcd", newest())).await.ends(Outcome::Done);
        outage.machine = machine;
        outage.run(until("api", newest())).await.ends(Outcome::Done);
        outage.machine = "a";
        outage.assert_blocked(Undo, "the API has started on the restored data").await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_return_of_an_old_member_continues_after_a_kill() {
    for (layout, last) in [("kubeadm", "etcd member promote"), ("etcd-3.3", "etcd member add")] {
        let mut outage = Outage::new(layout);
        outage.lose_two();
        outage.finish(newest()).await;
        outage.fix(&["master02"], |host| Fault::HostDown { host });
        outage.kill = Some(Kill::After(last));
        assert_eq!(outage.run(Task::whole(newest())).await.outcome, None);
        outage.finish(newest()).await.says("continues the restore");
        assert_eq!(outage.voters(), 2);
    }
}

/// With two masters that run, so that one joins again, and with a quorum that an undo must bring back.
async fn rollback(layout: &str) -> (Outage, Restore) {
    let outage = Outage::new(layout);
    outage.write_map("saved");
    let snapshot = outage.save_on("master02", outage.snapshot());
    outage.write_map("newer");
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.desk.rest().await;
    (outage, overwriting(from(snapshot)))
}

/// Kills a run after each `stride`th operation.
async fn kill_across_the_run(layout: &str, stride: usize) {
    let (mut outage, restore) = rollback(layout).await;
    let operations = outage.finish(restore).await.operations;
    let api_starts = operations.iter().position(|operation| operation.contains("api-started")).unwrap();
    let completes = operations.iter().position(|operation| operation.contains("complete")).unwrap();
    for (turn, at) in (stride / 2..completes).step_by(stride).enumerate() {
        for is_undone in [false, true].into_iter().filter(|is_undone| !is_undone || at < api_starts) {
            let (mut outage, restore) = rollback(layout).await;
            let before = state(&outage);
            outage.kill = Some(Kill::AfterNumber(at));
            let killed = outage.run(Task::whole(restore.clone())).await;
            println!("killed after {at}: {:?}; undone: {is_undone}", killed.operations.last());
            assert_eq!(killed.outcome, None);
            if is_undone {
                if turn % 2 == 1 {
                    outage.run(until("etcd", restore)).await.ends(Outcome::Done);
                }
                assert_undone(&mut outage, &before).await;
                assert!(outage.desk.practice.with(|world| referee::current(world).leader.is_some()));
                assert_eq!(outage.maps(), ["newer", "saved"]);
            } else {
                outage.machine = ["a", "b"][turn % 2];
                outage.finish(restore).await;
                assert_eq!(outage.maps(), ["saved"]);
                assert_eq!(outage.voters(), 2);
            }
        }
    }
}

macro_rules! killed {
    ($($name:ident $layout:literal $stride:literal)*) => {$(
        mod $name {
            #[tokio::test(start_paused = true)]
            #[ignore = "gate"]
            async fn a_killed_run_continues_or_is_undone() {
                super::kill_across_the_run($layout, $stride).await;
            }

            #[tokio::test(start_paused = true)]
            #[ignore = "on request: a kill after each operation"]
            async fn after_each_operation() {
                super::kill_across_the_run($layout, 1).await;
            }
        }
    )*};
}

killed! { kubeadm "kubeadm" 17 hand_built "etcd-3.4" 29 units "kubeasz" 23 without_learners "etcd-3.3" 31 }
