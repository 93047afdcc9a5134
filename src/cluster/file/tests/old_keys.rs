//! Files with the keys and values of [`crate::old_names`].

use super::samples::{SMALL, errors, read, refusal, with};
use crate::cluster::{HostName, Node, file::Edit};

const MASTERS: &str = "masters:\n  - { name: m1, address: 10.0.0.1 }\n  - { name: m2, address: 10.0.0.2 }\n";
const JOIN: &str = "join:\n  - name: m3\n    address: 10.0.0.3\n  - { name: m4, address: 10.0.0.4 }\n";

fn names(nodes: &[Node]) -> String {
    nodes.iter().map(|node| node.name.as_str()).collect()
}

#[test]
fn they_give_the_same_cluster_as_those_of_today() {
    let tarball = format!("{{ tarball: /etcd.tgz, sha256: {} }}", "a".repeat(64));
    let worker = |ssh: &str| format!("workers: [{{ name: w, address: 10.1.1.1, ssh: {{ {ssh} }} }}]");
    for (old, today) in [
        ("firewall: off", "firewall: disable"),
        ("firewall: False", "firewall: disable"),
        ("firewall: OPEN", "firewall: open-ports"),
        ("packages: present", "packages: preinstalled"),
        ("binaries: Original", "etcd_binaries: copy"),
        (format!("binaries: {tarball}").as_str(), format!("etcd_binaries: {tarball}").as_str()),
        ("two_key: yes", "two_person_approval: true"),
        ("ssh: { identity: ~/k, jump: b }", "ssh: { identity_file: ~/k, proxy_jump: b }"),
        (worker("identity: /k, jump: b").as_str(), worker("identity_file: /k, proxy_jump: b").as_str()),
        ("join: [{ name: a6, address: 10.0.0.6 }]", "  - { name: a6, address: 10.0.0.6 }"),
        ("join: []", ""),
    ] {
        assert_eq!(with(old), with(today), "{old}");
    }
}

#[test]
fn both_spellings_of_a_key_are_an_error() {
    insta::assert_snapshot!(refusal("two_key: true\nssh: { proxy_jump: a,\n  jump: b }\ntwo_person_approval: false\n"), @"
    cluster.yaml:11: `ssh.jump` is an alias for `ssh.proxy_jump`, which is set on line 10; remove one of the two
    cluster.yaml:12: `two_person_approval` is an alias for `two_key`, which is set on line 9; remove one of the two
    ");
}

#[test]
fn a_problem_names_the_key_as_it_is_written() {
    let more = "two_key: maybe\njoin: [{ name: a6, address: 10.0.0.6 }, { name: a6, address: 10.0.0.6 }, a7]\n";
    insta::assert_snapshot!(refusal(more), @"
    cluster.yaml:9: `two_key` is `maybe`, which is not a boolean; write `true` or `false`
    cluster.yaml:10: an entry of `join` has no name and address; write `- { name: …, address: … }`
    cluster.yaml:10: `a6` is already listed under `join` (line 10); remove one of the two
    ");
    assert!(errors(&format!("cluster: prod\n{JOIN}")).contains("`masters` is missing"));
}

#[test]
fn they_count_only_in_their_own_mapping() {
    for more in ["jump: b", "ssh: { two_key: true }", "layout: { join: [] }"] {
        assert!(errors(&format!("{SMALL}{more}")).contains("unknown key"), "{more}");
    }
}

#[test]
fn an_edit_finds_a_master_in_both_lists() {
    for lists in [format!("{MASTERS}{JOIN}"), format!("{JOIN}{MASTERS}")] {
        for removed in ["m1", "m2", "m3", "m4"] {
            let edit = Edit::adding("m5 10.0.0.5", Some(HostName::new(removed))).unwrap();
            let text = edit.apply(&format!("cluster: prod\n{lists}two_key: true\n")).unwrap();
            let masters = read(&text).unwrap_or_else(|e| panic!("{e}\n{text}")).masters;
            assert_eq!(names(&masters.remove), removed, "{text}");
            assert_eq!(names(&masters.keep), "m1m2m5m3m4".replace(removed, ""), "{text}");
        }
    }
}
