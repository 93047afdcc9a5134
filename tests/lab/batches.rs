//! Several workers of a real cluster change at the same time.

use crate::{
    banister::Desk,
    hosts::Lab,
    masters::{APPLY, UNDO},
    renew::RENEW_ALL,
};

#[test]
#[ignore = "on request"]
fn workers_change_in_batches_and_the_cluster_stays_whole() {
    let lab = Lab::kubernetes(3, 1, 3);
    let desk = Desk::new();
    let run = |command: &[&str], masters| {
        let arguments = [command, &["--max-unavailable", "2"]].concat();
        desk.run(&arguments, &lab.cluster_file_of(masters, "")).with_code(0)
    };

    run(&APPLY, 4).saying("2 hosts in parallel: write").saying("worker 2 to 3 of 3");
    lab.check(4);
    run(&UNDO, 4).saying("2 hosts in parallel: restore");
    lab.check(3);
    run(&RENEW_ALL, 3).saying("2 hosts in parallel");
    lab.check(3);
}
