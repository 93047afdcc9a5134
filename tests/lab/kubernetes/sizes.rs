//! Other tests of `tests/lab/run --all-faults`: more numbers of masters, and the commands of the written runbook.

use std::time::Instant;

use crate::{
    banister::{ADD_ALL, Desk},
    bar::{self, Figures},
    hosts::{Lab, say},
    writer::Writer,
};

#[test]
#[ignore = "10 minutes; tests/lab/run --all-faults"]
fn one_becomes_three_and_three_become_six() {
    let lab = Lab::kubernetes(1, 5, 2);
    let desk = Desk::new();
    for (masters, join) in [(1, 2), (3, 3)] {
        let file = lab.cluster_file_of(masters + join, "");
        let writer = Writer::start(&lab);
        let ran = desk.add_all(&file, "all").with_code(0);
        let even = (masters + join).is_multiple_of(2);
        assert_eq!(ran.said.contains("an even number"), even, "the warning about it\n{}", ran.last());
        let written = writer.end();
        lab.check(masters + join);
        written.assert_on_each(&lab, &lab.all_masters()[..masters + join]);
        desk.add_all(&file, "all").with_code(0).saying("nothing to do");
        say(format!("{masters} masters became {}; longest wait {} ms", masters + join, written.stall.as_millis()));
    }
}

/// How long both take, and how long a write waits. Shown, not judged: what else the machine does is in both.
#[test]
#[ignore = "10 minutes; tests/lab/run --all-faults"]
fn beside_the_runbooks_commands() {
    let lab = Lab::kubernetes(3, 2, 2);
    let desk = Desk::new();
    let writer = Writer::start(&lab);
    let mut etcd_added = None;
    let ran = desk.until(&[&ADD_ALL[..], &["all"]].concat(), &lab.cluster_file(), |line| {
        if line.contains("] kube.") {
            etcd_added.get_or_insert_with(Instant::now);
        }
        false
    });
    let ran = ran.with_code(0);
    let figures = Figures::of(ran.took, &writer.end(), etcd_added);
    drop(lab);

    let lab = Lab::kubernetes(3, 2, 2);
    let script = bar::runbook(&lab);
    lab.check(5);
    figures.report("banister, all phases");
    script.report("runbook's script, all chapters");
}
