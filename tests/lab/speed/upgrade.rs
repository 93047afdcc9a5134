//! Three masters and a worker are upgraded from 1.33 to 1.34. etcd keeps its version.

use std::time::Duration;

use super::ratio::{report, time_of};
use crate::{hosts::Lab, identity::story::Story};

pub fn a_minor_upgrade_beside_a_script() {
    let ours = on_a_new_cluster(|story| story.run_with(&["upgrade"], &["1.34.3"]).with_code(0).took);
    let theirs = on_a_new_cluster(|_| time_of("upgrade-by-hand.sh", &["1.34.3"]));
    report("upgrade", ours, theirs, 0.5);
}

fn on_a_new_cluster(upgrade: fn(&Story) -> Duration) -> Duration {
    let story =
        Story::on(Lab::without_applications(&["--kubeadm", "--kubernetes", "1.33", "--bare", "0", "--workers", "1"]));
    story.lab.lab(["release", "1.34"]);
    story.assert_healthy();
    let took = upgrade(&story);
    story.assert_healthy();
    took
}
