//! The story of a cluster of kubeadm. A cluster costs more than most tests on it, so extend this story instead of creating
//! another cluster. Each part starts with what the one before has left.

use serde_json::Value;

use super::{
    discover::{self, Operator},
    guard,
    hosts::{Lab, say},
    masters::{self, APPLY, UNDO, assert_done},
    renew::{self, KUBECTL, succeeds},
    writer::Writer,
};

#[test]
fn is_checked_and_renewed_then_masters_are_added_removed_and_replaced() {
    let lab = Lab::fresh(&["--kubeadm", "--balancer", "--masters", "3", "--bare", "2", "--workers", "1"]);
    prepare_the_empty_hosts(&lab);
    let first = masters::operator(&lab);
    let second = masters::operator(&lab);

    say("=== check");
    discover::finds_the_cluster_from_each_host(&lab, &first);

    say("=== renew");
    renew::while_valid_and_after_expiry_and_a_reboot(&lab);
    let writer = Writer::start(&lab);
    guard::a_renewal_keeps_the_pair_that_kubelet_needs(&lab, &first);
    guard::no_old_certificate_returns_to_a_new_key(&lab, &first);

    say("=== add master04");
    guard::an_add_that_another_machine_has_finished_is_not_undone(&lab, &first, &second);
    first.desk.run(&APPLY, "prod".as_ref()).with_code(0);

    say("=== remove master02");
    guard::a_living_master_with_a_dns_name_leaves_unnoticed(&lab, &first);
    succeeds(&lab, &format!("[ $({KUBECTL} get nodes | grep -cw Ready) = 4 ]"));
    masters::delete_old_entries(&first);

    say("=== replace master03 with master05");
    a_dead_master_is_found_and_replaced(&lab, &first);

    say("=== undo");
    the_undo_removes_the_new_master(&lab, &first);
    writer.end().assert_on_each(&lab, &[&lab.masters[0], &lab.new_masters[0]]);
    the_report_has_every_change(&first);

    // Without quorum, etcd still names its members.
    discover::blockers_after_the_death_of(&lab, &first, &lab.new_masters[0]);
}

/// They resolve the name in master02's peer URL. Their kubelets stop, because each restarts every 3 s until it has a cluster.
fn prepare_the_empty_hosts(lab: &Lab) {
    let names = lab.on("master01", "grep master02 /etc/hosts");
    for host in &lab.new_masters {
        lab.on(&host.name, &format!("echo '{}' >>/etc/hosts; systemctl stop kubelet", names.trim()));
    }
}

fn a_dead_master_is_found_and_replaced(lab: &Lab, operator: &Operator) {
    let dead = &lab.masters[2];
    discover::finds_the_cluster_from_a_master_without_etcd(lab, operator, dead);
    let blockers = discover::blockers_after_the_death_of(lab, operator, dead);
    assert_eq!(blockers.len(), 1, "a dead host is one finding: {blockers:#?}");
    // Its kubelet runs, as after the installation of the package.
    lab.on("master05", "systemctl start kubelet");
    masters::replace(lab, operator, dead, &lab.new_masters[1]);
    assert_done(lab, operator, &["master01", "master04", "master05"]);
}

/// It goes back to the removal of the dead member, not further.
fn the_undo_removes_the_new_master(lab: &Lab, operator: &Operator) {
    let new = &lab.new_masters[1];
    masters::edit_balancer(lab, &format!("server {}:6443;", new.address), "");
    operator.desk.run(&UNDO, "prod".as_ref()).with_code(0);
    assert_eq!(lab.members().0, ["master01", "master04"]);
    assert!(!lab.on("master01", &format!("{KUBECTL} get nodes")).contains(&new.name));
    assert_eq!(lab.on(&new.name, "find /etc/kubernetes -type f; pidof etcd kube-apiserver; true"), "");
}

fn the_report_has_every_change(operator: &Operator) {
    let report = operator.desk.run(&["report", "-o", "json"], "prod".as_ref()).with_code(0);
    let report: Value = serde_json::from_str(&report.said).expect("JSON");
    let runs = report["runs"].as_array().expect("runs");
    let steps: Vec<_> =
        runs.iter().flat_map(|run| run["steps"].as_array().expect("steps")).map(|s| &s["step"]).collect();
    for step in ["certs.renew", "kubeadm.kubelet@master04", "master.retire@master02", "master.remove@master03"] {
        assert!(steps.contains(&&Value::from(step)), "{step} is missing in {steps:?}");
    }
}
