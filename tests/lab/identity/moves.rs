//! `banister repair` after masters have rebooted with new addresses.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{sans, story::Story};
use crate::{discover::Operator, hosts::Lab, masters::APPROVED};

const SETTINGS: &str = "/etc/hosts /etc/kubernetes/{*.conf,kube*config,kubelet,manifests} /etc/{etcd,calico,cni} \
    /opt/nginx/nginx.conf /var/lib/kubelet/{kubeadm-flags.env,config.yaml}";

const REDIRECTS: &str = "(iptables-legacy-save; iptables-nft-save; nft list ruleset) | grep 'dport 2380'; true";

/// The cluster ID and the member IDs of etcd. A restore or a rejoin would change them.
fn etcd_ids(lab: &Lab) -> (u64, BTreeSet<u64>) {
    let list: Value = lab.lab(["etcdctl", "member", "list", "-w", "json"]).parse().expect("JSON");
    let members = list["members"].as_array().expect("members");
    let ids = members.iter().map(|member| member["ID"].as_u64().expect("a member ID")).collect();
    (list["header"]["cluster_id"].as_u64().expect("a cluster ID"), ids)
}

/// No setting, ConfigMap or served certificate has one of these addresses.
fn assert_forgotten(story: &Story, old: &[String]) {
    let lab = &story.lab;
    let grep = format!("grep -Fw -e {}", old.join(" -e "));
    for node in lab.nodes() {
        // A member that has data ignores this flag, and an edit of its manifest would restart it.
        let found = lab.on(&node.name, &format!("{grep} -rs {SETTINGS} | grep -v initial-cluster=; true"));
        assert_eq!(found, "", "{} has an old address", node.name);
    }
    let script = format!("k get configmaps -A -o json | jq -r '.items[].data[]?' | ({grep} || true)");
    assert_eq!(story.kubectl(&script), "", "a ConfigMap has an old address");
    for master in &lab.masters {
        for port in [2379, 2380, 6443] {
            let names = sans::served(lab, master, port);
            assert!(!old.iter().any(|address| names.contains(address)), "{}:{port} serves {names:?}", master.name);
        }
    }
}

/// Moves the first `count` masters, and judges what `repair` has done about it.
fn move_masters(story: &mut Story, count: usize, repair: impl FnOnce(&Story)) {
    let ids = etcd_ids(&story.lab);
    let old: Vec<_> = story.lab.masters[..count].iter().map(|master| master.address.to_string()).collect();
    story.lab.lab(["etcdctl", "put", "/last-write", old[0].as_str()]);
    story.lab.move_masters(count);
    repair(story);

    assert_eq!(story.on_masters(REDIRECTS).concat(), "", "a NAT rule is left");
    story.assert_healthy();
    assert_eq!(etcd_ids(&story.lab), ids);
    for master in &story.lab.masters {
        assert_eq!(story.lab.etcdctl_on(master, &["get", "/last-write", "--print-value-only"]).trim(), old[0].as_str());
    }
    assert_forgotten(story, &old);
}

pub fn the_first_master_moves(story: &mut Story) {
    move_masters(story, 1, |story| {
        story.run(&["repair"]).with_code(0);
    });
}

/// The operator has neither a cluster file nor earlier runs.
pub fn the_new_address_is_enough(story: &mut Story) {
    move_masters(story, 1, |story| {
        let target = format!("ops@{}:2222", story.lab.masters[0].address);
        Operator::of(&story.lab).desk.run(&[&["repair"][..], &APPROVED[..]].concat(), target.as_ref()).with_code(0);
    });
}

/// banister is killed while its NAT rules are in place.
pub fn all_masters_move_despite_a_crash(story: &mut Story) {
    let count = story.lab.masters.len();
    move_masters(story, count, |story| {
        story.kill_in("move.members", &["repair"]);
        story.run(&["repair"]).with_code(0);
    });
}
