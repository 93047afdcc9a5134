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
    let lab = Lab::kubernetes(3, 2, 2);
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

    let lab = Lab::kubernetes(3, 2, 2);
    let script = bar::runbook(&lab);
    lab.check(5);
    script.report("runbook's script, all chapters");
    report("without Calico's pods", took.saturating_sub(calico), script.total, 0.5);
    report("Calico's pods", calico, script.total, 0.2);
}
