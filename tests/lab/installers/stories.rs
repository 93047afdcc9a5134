//! One story for each layout. Each part starts with the hosts that the cluster has then.

use super::{changes, cluster::Cluster, upkeep};
use crate::{
    discover::Operator,
    hosts::{Lab, say},
    parts,
};

struct Part {
    name: &'static str,
    tell: fn(&Cluster<'_>),
}

const CHECK: Part = Part { name: "check", tell: upkeep::an_address_and_each_inventory_lead_to_all_hosts };
const REPLACE: Part = Part { name: "replace", tell: changes::a_dead_master_is_replaced };
const MEMBER: Part = Part { name: "member", tell: changes::a_dead_host_of_etcd_is_replaced };
const ADD: Part = Part { name: "add", tell: changes::a_master_is_added };
const REMOVE: Part = Part { name: "remove", tell: changes::a_living_master_leaves };
const RENEW: Part = Part { name: "renew", tell: upkeep::a_renewal_keeps_copies_identical };
const BACKUP: Part = Part { name: "backup", tell: upkeep::a_backup_is_listed };
const RESTORE: Part = Part { name: "restore", tell: upkeep::a_backup_replaces_destroyed_data };
const EARLIER: Part = Part { name: "earlier", tell: upkeep::an_earlier_backup_keeps_the_current_masters };

fn story(layout: &[&str], all: &[Part]) {
    let (lab, parts) = parts::select(all, |part| part.name, || Lab::fresh(&[layout, &["--workers", "1"]].concat()));
    let operator = Operator::of(&lab);
    for part in parts {
        say(format!("=== {}", part.name));
        (part.tell)(&Cluster::read(&lab, &operator));
    }
}

#[test]
#[ignore = "release tier"]
fn the_first_master_of_kubespray_is_replaced() {
    story(&["--kubespray", "--bare", "1"], &[CHECK, REPLACE]);
}

#[test]
#[ignore = "release tier"]
fn all_of_kubespray() {
    story(&["--kubespray"], &[CHECK, REPLACE, ADD, REMOVE, RENEW, RESTORE]);
}

#[test]
#[ignore = "release tier"]
fn all_of_kubeasz() {
    story(&["--kubeasz"], &[CHECK, REPLACE, ADD, REMOVE, RENEW, RESTORE]);
}

#[test]
#[ignore = "release tier"]
fn external_etcd_of_kubeadm() {
    story(&["--kubeadm", "--external-etcd"], &[CHECK, REPLACE, MEMBER, ADD, REMOVE, RENEW, BACKUP]);
}

#[test]
#[ignore = "release tier"]
fn external_etcd_is_restored() {
    story(&["--kubeadm", "--external-etcd", "--masters", "2", "--bare", "0"], &[RESTORE]);
}

#[test]
#[ignore = "on request"]
fn external_etcd_of_kubespray() {
    story(&["--kubespray", "--external-etcd", "--bare", "1"], &[CHECK, REPLACE, MEMBER, BACKUP]);
}

#[test]
#[ignore = "on request"]
fn backup_replace_and_restore_on_kubespray() {
    story(&["--kubespray", "--bare", "1"], &[BACKUP, REPLACE, EARLIER]);
}

#[test]
#[ignore = "on request"]
fn backup_replace_and_restore_on_kubeasz() {
    story(&["--kubeasz", "--bare", "1"], &[BACKUP, REPLACE, EARLIER]);
}
