//! Three hand-built masters become five.

use std::time::{Duration, Instant};

use super::ratio::report;
use crate::{banister::Desk, bar::Figures, hosts::Lab, masters::APPLY, writer::Writer};

pub fn three_masters_become_five() {
    compare(|| Lab::kubernetes(3, 2, 2));
}

/// In both benchmarks, Docker is stopped on the new hosts. Here, kubelet must also confirm the end of each Calico pod.
pub fn the_same_with_the_default_grace_period() {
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
    let (script, figures) = runbook(&lab);
    lab.check(5);
    figures.report("runbook's script, all chapters");
    report("without Calico's pods", took.saturating_sub(calico), script, 0.5);
    report("Calico's pods", calico, script, 0.2);
}

/// Runs the whole written runbook as a script on a new lab, and measures its time.
fn runbook(lab: &Lab) -> (Duration, Figures) {
    lab.lab(["tarball"]);
    let writer = Writer::start(lab);
    let mut said = lab.lab(["runbook-etcd"]);
    let etcd_added = Instant::now();
    said += &lab.lab(["runbook-kube"]);
    let written = writer.end();
    written.assert_on_each(lab, &lab.all_masters());
    let totals: Vec<u64> =
        said.lines().filter_map(|l| l.strip_prefix("runbook: ")?.split_once("total_ms=")?.1.parse().ok()).collect();
    assert_eq!(totals.len(), 2, "the script's own figures:\n{said}");
    let total = Duration::from_millis(totals.iter().sum());
    (total, Figures::of(total, &written, Some(etcd_added)))
}
