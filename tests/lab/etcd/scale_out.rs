//! Three to five without a screen, on the versions of etcd that the Kubernetes tests do not run.

use std::time::{Duration, Instant};

use crate::{
    banister::Desk,
    bar::Figures,
    defrag,
    discover::Operator,
    hosts::{Lab, say, wait_for},
    results::{Processes, assert_added, assert_desk_is_tidy, assert_nothing_left},
    writer::Writer,
};

fn adds(etcd: &str) {
    let lab = Lab::up(etcd);
    let desk = Desk::new();
    let (code, found) = Operator::of(&lab).check(&format!("root@{}", lab.masters[0].address), &[]);
    assert_eq!(code, Some(0), "{found:#?}");
    let before = Processes::of(&lab, &lab.masters);
    let writer = Writer::start(&lab);
    let ran = desk.add(&lab.cluster_file(), "all").with_code(0);
    let written = writer.end();
    assert_eq!(before, Processes::of(&lab, &lab.masters), "etcd was restarted on an original");
    assert_added(&lab, &written);
    assert_desk_is_tidy(&desk, &[&ran]);
    assert_nothing_left(&lab, &desk);
    Figures::of(ran.took, &written, Some(Instant::now())).report(&format!("banister, etcd {etcd}"));
    say(format!("etcd {etcd}: three members became five"));
    defrag::repairs_a_full_etcd(&lab, &desk);
}

#[test]
#[ignore = "release tier"]
fn new_masters_get_the_firewall_of_the_existing_ones() {
    let lab = Lab::up("3.4.23");
    let rules = "for rule in port=2379-2380/tcp port=8472/udp protocol=vrrp; do firewall-offline-cmd --add-$rule; done";
    for master in &lab.masters {
        lab.on(&master.name, &format!("set -e; {rules}; systemctl enable --now firewalld"));
    }
    lab.on("master05", "systemctl disable --now firewalld");
    let desk = Desk::new();
    desk.add(&lab.cluster_file(), "all").with_code(0);
    let state =
        "systemctl is-enabled firewalld; firewall-cmd --query-port 8472/udp; firewall-cmd --query-protocol vrrp; true";
    for host in &lab.new_masters {
        assert_eq!(lab.on(&host.name, state), "enabled\nyes\nyes\n", "{}", host.name);
    }
    desk.run(&["undo", "--no-tui", "--auto-approve", "all"], &lab.cluster_file()).with_code(0);
    assert_eq!(lab.on("master04", state), "enabled\nno\nno\n");
    assert_eq!(lab.on("master05", state), "disabled\n");
}

#[test]
#[ignore = "on request"]
fn a_stopped_firewalld_stays_off_after_a_reboot() {
    let lab = Lab::up("3.4.23");
    lab.on("master04", "systemctl stop firewalld");
    lab.on("master05", "systemctl disable firewalld");
    let state_of = |host| lab.on(host, "systemctl is-enabled firewalld; systemctl is-active firewalld; true");
    let state = || state_of("master04");
    assert_eq!(state(), "enabled\ninactive\n");
    let desk = Desk::new();
    desk.add(&lab.cluster_file(), "all").with_code(0);

    lab.lab(["reboot", "master04"]);
    wait_for("all members to be healthy", Duration::from_mins(1), || {
        let ran = desk.run(&["check"], &lab.cluster_file());
        if ran.code == Some(0) { Ok(()) } else { Err(ran.last()) }
    });
    assert_eq!(state(), "disabled\ninactive\n");

    desk.run(&["undo", "--no-tui", "--auto-approve", "all"], &lab.cluster_file()).with_code(0);
    assert_eq!(state(), "enabled\ninactive\n");
    assert_eq!(state_of("master05"), "disabled\nactive\n");
}

/// No learners: the voter path.
#[test]
#[ignore = "on request"]
fn etcd_3_3_from_three_to_five() {
    adds("3.3.25");
}

#[test]
#[ignore = "release tier"]
fn etcd_3_5_from_three_to_five() {
    adds("3.5.16");
}
