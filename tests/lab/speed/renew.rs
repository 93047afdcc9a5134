//! The certificates of kubeadm's cluster are renewed.

use super::ratio::{report, time_of};
use crate::{
    hosts::Lab,
    masters::{self, UNDO},
    renew::RENEW_ALL,
};

const CLUSTER: [&str; 5] = ["--kubeadm", "--bare", "0", "--workers", "1"];

pub fn an_expired_cluster_is_renewed() {
    let lab = Lab::fresh(&CLUSTER);
    let operator = masters::operator(&lab);
    lab.lab(["expire"]);
    let renewal = operator.desk.run(&RENEW_ALL, "prod".as_ref()).with_code(0).took;
    lab.check(3);
    drop(lab);

    let lab = Lab::fresh(&CLUSTER);
    lab.lab(["expire"]);
    report("renewal", renewal, time_of("renew-by-hand.sh", &[]), 0.3);
}

/// An undo restores no expired certificate, so these are valid.
pub fn a_renewal_is_undone() {
    let lab = Lab::fresh(&CLUSTER);
    let operator = masters::operator(&lab);
    let renewal = operator.desk.run(&RENEW_ALL, "prod".as_ref()).with_code(0).took;
    let undo = operator.desk.run(&UNDO, "prod".as_ref()).with_code(0).took;
    lab.check(3);
    report("undo of a renewal", undo, renewal, 1.0);
}
