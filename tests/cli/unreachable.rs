//! Hosts that cannot be reached, and hosts of an inventory that banister leaves out.

use banister::{
    cluster::{
        Role,
        inventory::{Inventory, ListedHosts},
    },
    inspect::{
        Code, Severity, check,
        discover::{for_logins, identify},
    },
};

use super::shell::{Home, assert_has, exits, offline, write};
use crate::support::harness::TestCluster;

fn listed(text: &str) -> ListedHosts {
    let home = Home::new();
    write(&home.path("hosts"), text);
    Inventory::load(&home.path("hosts")).unwrap().hosts(None).unwrap()
}

#[test]
fn without_any_connection_there_is_one_finding_and_quorum_is_unknown() {
    let home = offline();
    for command in ["check", "check -o json", "backup", "renew", "restore --no-tui", "plan -o markdown"] {
        let out = exits(&home, &format!("{command} prod"), 4).out;
        assert_eq!(out.matches("VPN").count(), 1, "{out}");
        assert!(!out.contains("Start the host") && !out.contains("no quorum"), "{out}");
    }
    assert_has(&exits(&home, "check prod", 4).out, &["prod: 1 blocker,", "Quorum is unknown"]);
}

#[test]
fn common_group_names_work_and_specific_ones_win() {
    for text in [
        "[kube-master]\nm\n[kube-worker]\nw",
        "[master]\nm\n[node]\nw",
        "[control_plane]\nm\n[worker_nodes]\nw",
        "[k8s-masters]\nm\n[workers]\nw\n[master]\ndatabase",
        "[kube_master]\nm\n[kube_node]\nw\n[nodes]\nweb",
    ] {
        let hosts = listed(text).hosts;
        let roles: Vec<_> = hosts.iter().map(|host| (host.node_name.as_str(), host.role)).collect();
        assert_eq!(roles, [("m", Role::Existing), ("w", Role::Worker)], "{text}");
    }
}

#[test]
fn ignored_hosts_are_reported_and_a_flag_includes_them() {
    let home = offline();
    assert_has(&exits(&home, "check -i hosts.ini", 4).err, &["ignored 1 host in [gpu]: g1", "--workers-group"]);
    assert_has(&exits(&home, "check -i hosts.ini --workers-group gpu", 4).out, &["3 masters, 1 worker"]);
    assert_has(&exits(&home, "check -i hosts.ini --workers-group cpu", 2).err, &["no group `cpu`", "gpu"]);
}

#[tokio::test(start_paused = true)]
async fn a_worker_without_an_address_is_a_warning() {
    let desk = TestCluster::new("no-backup");
    let hosts = listed("[master]\nmaster0[1:3]\n[node]\nnode0[1:2]\ngone.invalid").hosts;
    let cluster = identify(&for_logins("prod", &hosts).unwrap(), &hosts, &desk.reader()).await.unwrap();
    let checked = check(&cluster, &desk.reader()).await;
    let worst = &checked.observed.findings[0];
    assert_eq!((worst.code, worst.severity, cluster.workers.len()), (Code::HostUnresolved, Severity::Warn, 2));
    assert_has(&worst.what, &["gone.invalid"]);
}
