//! Three hand-built masters become five.

use std::time::{Duration, Instant};

use super::ratio::report;
use crate::{
    banister::Desk,
    bar::{self, Figures},
    hosts::Lab,
    masters::APPLY,
    writer::Writer,
};

#[test]
#[ignore = "a benchmark; tests/lab/run --all-faults"]
fn three_masters_become_five() {
    compare(|| Lab::kubernetes(3, 2, 2));
}

/// In both benchmarks, Docker is stopped on the new hosts. Here, kubelet must also confirm the end of each Calico pod.
#[test]
#[ignore = "a benchmark; tests/lab/run --all-faults"]
fn the_same_with_the_default_grace_period() {
    compare(|| {
        let lab = Lab::kubernetes(3, 2, 2);
        let patch = r#"{"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 30}}}}"#;
        lab.lab(["kubectl", "-n", "kube-system", "patch", "daemonset/calico-node", "-p", patch]);
        lab.lab(["kubectl", "-n", "kube-system", "rollout", "status", "daemonset/calico-node", "--timeout=5m"]);
        lab
    });
}

fn compare(create: fn() -> Lab) {
    let lab = create();
    let writer = Writer::start(&lab);
    let mut etcd_added = None;
    let mut calico = Duration::ZERO;
    let mut last_line = Instant::now();
    let ran = Desk::new().until(&APPLY, &lab.cluster_file(), |line| {
        if line.contains("] kube.") && line.contains(": action ") {
            etcd_added.get_or_insert_with(Instant::now);
        }
        if line.contains("] calico.pods") {
            calico += last_line.elapsed();
        }
        last_line = Instant::now();
        false
    });
    let took = ran.with_code(0).took;
    Figures::of(took, &writer.end(), etcd_added).report("banister, all phases");
    lab.check(5);
    drop(lab);

    let lab = create();
    let script = bar::runbook(&lab);
    lab.check(5);
    script.report("runbook's script, all chapters");
    report("without Calico's pods", took.saturating_sub(calico), script.total, 0.5);
    report("Calico's pods", calico, script.total, 0.2);
}
