//! The dead first master of kubeadm's cluster is replaced.

use std::time::Duration;

use super::ratio::{report, time_of};
use crate::{
    discover::Operator,
    hosts::{Lab, say},
    masters,
    renew::KUBECTL,
};

const ROUNDS: usize = 5;

pub fn a_dead_master_is_replaced() {
    let (ours, theirs) = (0..ROUNDS).map(|_| (after_the_death(by_banister), after_the_death(by_hand))).unzip();
    report("replacement, median", median(ours), median(theirs), 0.9);
}

/// The name of the endpoint leads to a living master before the time begins, as with a load balancer.
fn after_the_death(replace: fn(&Lab, &Operator) -> Duration) -> Duration {
    let lab = Lab::fresh(&["--kubeadm", "--bare", "1", "--workers", "1"]);
    let operator = masters::operator(&lab);
    let living = lab.masters[1].address;
    for host in lab.all() {
        let edit = format!("sed -E '/api.example.com/s/^[0-9.]+/{living}/' /etc/hosts >/tmp/hosts");
        lab.on(&host.name, &format!("{edit} && cat /tmp/hosts >/etc/hosts"));
    }
    lab.lab(["kill", "master01"]);
    // A write succeeds when etcd has a leader again.
    let write = format!("{KUBECTL} annotate --overwrite namespace default outage=yes");
    lab.on("master02", &format!("for _ in $(seq 30); do {write} && exit; done"));
    // No operator begins within the 15 s that the controllers need for a new leader.
    let leader =
        format!("{KUBECTL} -n kube-system get lease kube-controller-manager -o jsonpath={{.spec.holderIdentity}}");
    lab.on(
        "master02",
        &format!("for _ in $(seq 120); do {leader} | grep 'master0[23]' && exit; sleep 0.5; done; false"),
    );
    let took = replace(&lab, &operator);
    lab.check_masters(&["master02", "master03", "master04"]);
    took
}

fn by_banister(lab: &Lab, operator: &Operator) -> Duration {
    masters::remove(operator, &lab.masters[0]);
    masters::add(operator, &lab.new_masters[0]);
    let took = masters::apply_alone(operator, &["--powered-off", "master01"]).took;
    say(format!("banister's replacement: {took:.1?}"));
    took
}

fn by_hand(lab: &Lab, _: &Operator) -> Duration {
    time_of("replace-by-hand.sh", &[&lab.new_masters[0].address.to_string()])
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}
