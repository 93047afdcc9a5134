//! Cluster DNS, flannel, metrics-server and an admission webhook still work after banister has changed the control plane.

use super::{
    hosts::{Lab, say},
    masters::{self, APPLY},
};

const RENEW: [&str; 5] = ["renew", "--all", "--no-tui", "--auto-approve", "disruptive"];

/// Prints the serial number of the certificate with which an apiserver authenticates to metrics-server.
const FRONT_PROXY_SERIAL: &str = "openssl x509 -noout -serial -in /etc/kubernetes/pki/front-proxy-client.crt";

#[test]
#[ignore = "on request"]
fn work_after_a_new_master_and_a_renewal() {
    let lab = Lab::fresh(&["--kubeadm", "--addons", "--masters", "1", "--bare", "1", "--workers", "1"]);
    let new = &lab.new_masters[0];
    let operator = masters::operator(&lab);

    say("=== add");
    masters::add(&operator, new);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    lab.check(2);

    say("=== renew");
    let serial = lab.on(&new.name, FRONT_PROXY_SERIAL);
    operator.desk.run(&RENEW, "prod".as_ref()).with_code(0);
    assert_ne!(lab.on(&new.name, FRONT_PROXY_SERIAL), serial);
    lab.check(2);
}
