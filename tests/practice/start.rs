//! What a late step would refuse blocks the whole run at its start, and `check` shows it.

use std::sync::Arc;

use banister::{
    app::{Home, Session},
    cluster::PackageChoice,
    engine::Phase,
    inspect::{Checked, Finding},
    procedures::{Masters, Task},
};

use super::{
    joining::{edit, lay},
    matrix::in_still_time,
};
use crate::support::harness::{TestCluster, differences};

fn session(desk: &TestCluster, dir: &tempfile::TempDir) -> Session {
    let home = Home { state: dir.path().join("state"), data: dir.path().join("data") };
    Session::simulated(desk.cluster().clone(), desk.remote(), home, jiff::Timestamp::now())
}

fn blockers(checked: &Checked) -> Vec<String> {
    checked.observed.blocking().iter().map(Finding::headline).collect()
}

#[test]
fn faults_that_only_late_steps_meet_block_the_check_and_the_run_but_not_the_phases_before() {
    in_still_time(async {
        let mut desk = TestCluster::new("etcd-3.4");
        lay(&desk, "master04", "/proc/swaps", "Filename Type Size Used Priority\n/swap file 1024 0 -2\n");
        lay(&desk, "master02", "/etc/kubernetes/manifests/notes.txt", "restarted in May\n");
        edit(&desk, &["node01"], "/opt/nginx/nginx.conf", ":6443;", ":7443;");
        let dir = tempfile::tempdir().unwrap();
        let before = desk.state();

        let open = session(&desk, &dir);
        let checked = open.check().await;
        let start = open.start(&Task::whole(Masters), checked.clone()).await;
        let found = blockers(&start.checked);
        assert!(start.prepared.is_none() && found.len() == 3, "{found:#?}");
        for (blocker, words) in found.iter().zip(["master04: swap is on", "notes.txt", "node01"]) {
            assert!(blocker.contains(words), "{found:#?}");
        }
        assert_eq!(blockers(&open.with_blockers_of_steps(checked.clone()).await), found);
        let only_etcd = Task { goal: Masters.into(), stop_after: Some(Phase::ETCD) };
        assert!(open.start(&only_etcd, checked).await.prepared.is_some());
        assert_eq!(differences(&before, &desk.state()), [""; 0]);

        Arc::make_mut(&mut desk.practice.cluster).packages = PackageChoice::Preinstalled;
        let open = session(&desk, &dir);
        let found = blockers(&open.with_blockers_of_steps(open.check().await).await);
        assert!(
            found.iter().any(|blocker| blocker.starts_with("master05: kubelet must be preinstalled")),
            "{found:#?}"
        );
    });
}

#[test]
fn no_step_blocks_a_scenario_that_can_run() {
    for name in ["etcd-3.4", "kubeadm", "dead-master", "production"] {
        in_still_time(async {
            let desk = TestCluster::new(name);
            let dir = tempfile::tempdir().unwrap();
            let open = session(&desk, &dir);
            let start = open.start(&Task::whole(Masters), open.check().await).await;
            assert!(matches!(start.prepared, Some(Ok(_))), "{name}: {:#?}", blockers(&start.checked));
        });
    }
}
