//! A renewal restarts a component that started just before its certificate was replaced.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use async_trait::async_trait;
use banister::practice::{
    Practice,
    files::Entry,
    hook::{Hook, Mutation, Reply},
    kube::process::Process,
    world::World,
};

use super::renew_limits::assert_done;
use crate::support::harness::TestCluster;

const KUBECONFIG: &str = "/etc/kubernetes/scheduler.conf";

fn scheduler(world: &mut World) -> &mut Process {
    let is_it = |one: &&mut Process| one.host.as_str() == "master01" && one.program() == "kube-scheduler";
    world.kube.processes.iter_mut().find(is_it).unwrap()
}

const LATE_PID: u32 = 99_999;

/// Replaces the scheduler's process immediately before its kubeconfig is written, and notes that.
struct StartsJustBefore(Practice, AtomicBool);

#[async_trait]
impl Hook for StartsJustBefore {
    async fn before(&self, change: &Mutation) {
        if change.host.as_str() == "master01" && change.what.contains(KUBECONFIG) {
            self.0.with(|world| {
                let now = world.hosts[&change.host].clock.ticks();
                let process = scheduler(world);
                (process.pid, process.start) = (LATE_PID, now);
            });
            self.1.store(true, Ordering::SeqCst);
        }
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[tokio::test(start_paused = true)]
async fn a_component_that_starts_just_before_the_write_is_restarted() {
    let desk = TestCluster::unchanged("kubeadm");
    let hook = Arc::new(StartsJustBefore(desk.practice.clone(), AtomicBool::new(false)));
    desk.practice.set_hook(Some(hook.clone()));
    assert_done(&desk.renew(None).await);
    assert!(hook.1.load(Ordering::SeqCst));
    assert_ne!(desk.practice.with(|world| scheduler(world).pid), LATE_PID);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn after_a_change_by_another_tool_only_a_process_that_is_certainly_newer_keeps_running() {
    // The file is older, of the same second, newer, or from before the clock was set back.
    for (ms_after_start, restarts) in [(-2000, false), (-300, true), (300, true), (2000, true), (7_200_000, true)] {
        let desk = TestCluster::unchanged("kubeadm");
        let start = desk.host("master01", |host| (host.clock.ticks() / 100 - 60) * 100 + 50);
        let old = desk.practice.with(|world| {
            scheduler(world).start = start;
            scheduler(world).pid
        });
        desk.host("master01", |host| {
            let path = Path::new(KUBECONFIG);
            let mtime = host.clock.started_at(start) + jiff::SignedDuration::from_millis(ms_after_start);
            host.files.lay(path, Entry { mtime, ..host.files.entry(path).unwrap().clone() });
        });
        assert_done(&desk.renew(Some(30)).await);
        assert_eq!(desk.practice.with(|world| scheduler(world).pid) != old, restarts, "{ms_after_start} ms");
    }
}
