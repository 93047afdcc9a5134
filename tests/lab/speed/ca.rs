//! The CAs of a kubeadm cluster are extended, then rotated. All four runs share one cluster.

use super::ratio::{report, time_of};
use crate::{
    hosts::Lab,
    masters::{self, APPROVED},
};

pub fn the_cas_are_extended_and_rotated() {
    // The scripts restart all pods.
    let lab = Lab::without_applications(&["--kubeadm", "--bare", "0", "--workers", "1"]);
    let operator = masters::operator(&lab);
    let compare = |what: &str, command: &[&str], script: &str, arguments: &[&str]| {
        let took = operator.desk.run(&[command, &APPROVED[..]].concat(), "prod".as_ref()).with_code(0).took;
        lab.check(3);
        report(what, took, time_of(script, arguments), 1.0);
        lab.check(3);
    };
    compare("extension", &["ca", "extend", "--days", "7300"], "extend-ca-by-hand.sh", &["+30 years"]);
    compare("rotation", &["ca", "rotate"], "rotate-ca-by-hand.sh", &[]);
}
