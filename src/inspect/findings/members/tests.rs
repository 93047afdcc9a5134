use Severity::{Block, Info, Warn};

use super::*;
use crate::{
    cluster::HostName,
    inspect::findings::fixture::{Base, member},
    remote::etcd::Alarm,
};

#[test]
fn an_existing_master_that_is_not_healthy_blocks_with_what_it_says() {
    let base = Base::with(|b| b.member("master02").status = Err("connection refused".into()));
    let found = base.only(Block, "not healthy: connection refused");
    assert_eq!(found.host, Some(HostName::new("master02")));
    assert!(found.fix.contains("systemctl status etcd"));
    let base = Base::with(|b| b.status("master02").errors = vec!["etcdserver: no leader\u{1b}[2J".into()]);
    assert!(base.only(Block, "not healthy").what.ends_with("no leader"));
    Base::with(|b| b.status("master02").leader = 0).only(Block, "it reports no leader");
}

#[test]
fn an_existing_master_that_never_started_or_is_a_learner_blocks() {
    Base::with(|b| b.member("master02").name.clear()).assert_found(Block, "never started", "Start etcd");
    let base = Base::with(|b| b.member("master02").learner = true);
    base.assert_found(Block, "its etcd member is a learner", "member promote 2");
}

/// Makes a new master a member that has not started.
fn add_unstarted<'b>(base: &'b mut Base, name: &str) -> &'b mut Member {
    base.joined(name);
    base.on(name).data_entries = Some(0);
    let member = base.member(name);
    member.name.clear();
    member.status = Err("connection refused".into());
    member
}

#[test]
fn a_half_done_new_master_of_an_earlier_run_does_not_block() {
    for base in [
        Base::with(|b| b.joined("master04").learner = true),
        Base::with(|b| add_unstarted(b, "master04").learner = true),
    ] {
        base.assert_found(Info, "is already a learner", "promotes");
        base.assert_quiet();
    }
    // Added as a voter and not started: 3 of 4 voters are healthy and quorum is 3, which is worth a warning.
    let mut base = Base::healthy();
    add_unstarted(&mut base, "master04");
    base.only(Warn, "was added but has not started");
    base.assert_unblocked();
}

#[test]
fn a_new_master_that_votes_already_is_recognized_unless_it_is_down() {
    let mut base = Base::healthy();
    base.joined("master04");
    base.only(Info, "is already a healthy voter");
    base.assert_quiet();
    base.member("master04").status = Err("connection refused".into());
    assert_eq!(base.only(Block, "not healthy").host, Some(HostName::new("master04")));
}

#[test]
fn the_same_half_done_state_on_a_stranger_blocks() {
    let stranger = |change: fn(&mut Member)| {
        Base::with(|b| {
            let mut new = member(&b.cluster, &b.node("master04"), 0xab);
            (new.host, new.name, new.peer_urls) = (None, "other".into(), vec!["https://10.9.9.9:2380".into()]);
            change(&mut new);
            b.membership().members.push(new);
        })
    };
    let found = stranger(|m| m.learner = true).only(Block, "other (https://10.9.9.9:2380) is a learner");
    assert!(found.fix.contains("member remove") && found.fix.contains("ID: ab"), "{}", found.fix);
    let unstarted = stranger(|m| m.name.clear());
    unstarted.assert_found(Block, "without a name (https://10.9.9.9:2380) has never", "member remove");
    stranger(|_| {}).assert_found(Block, "is not on any host in the cluster file", "`masters`");
}

#[test]
fn a_new_master_that_is_a_member_under_another_name_keeps_it() {
    let mut base = Base::with(|b| b.joined("master04").name = "etcd-4".into());
    assert_eq!(base.only(Info, "its etcd member name is etcd-4").host, Some(HostName::new("master04")));
    base.only(Info, "is already a healthy voter");
    base.assert_quiet();
    base.member("etcd-4").status = Err("connection refused".into());
    base.only(Block, "not healthy");
}

#[test]
fn a_member_by_dns_name_is_found_by_its_name() {
    let mut base = Base::healthy();
    let m = base.member("master03");
    m.host = None;
    m.peer_urls = vec!["https://master03.example.com:2380".into()];
    base.only(Warn, "its peer URL is https://master03.example.com:2380");
    base.assert_unblocked();
    let address = base.cluster.masters.keep[2].address;
    base.cluster.dns_names.add(address, "master03.example.com".into());
    base.assert_quiet();
    // The same name at another address is a different host.
    base.member("master03").peer_urls = vec!["https://10.9.9.9:2380".into()];
    base.only(Block, "is not on any host in the cluster file");
}

#[test]
fn swapped_and_other_names_are_told_apart() {
    let named = |name: &str| Base::with(|b| b.member("master02").name = name.into());
    named("etcd-2").only(Info, "its etcd member name is etcd-2");
    named("etcd-2").assert_quiet();
    assert!(named("node01").only(Warn, "another host in the cluster file").why.contains("swapped"));
    named("master04").only(Block, "another host in the cluster file");
}

#[test]
fn a_member_without_tls_or_on_a_worker_blocks() {
    let base = Base::with(|b| b.member("master01").peer_urls = vec!["http://10.10.33.37:2380".into()]);
    base.assert_found(Block, "without TLS", "https");
    let mut base = Base::healthy();
    let worker = member(&base.cluster, &base.node("node01"), 9);
    base.membership().members.push(worker);
    base.assert_found(Block, "on a worker", "`masters`");
}

#[test]
fn every_alarm_blocks_with_its_own_fix() {
    for (kind, fix) in [("NOSPACE", "defrag"), ("CORRUPT", "Do not add masters"), ("NEW", "documentation")] {
        let base = Base::with(|b| b.membership().alarms.push(Alarm { member: 2, kind: kind.into() }));
        let found = base.only(Block, &format!("alarm {kind} is active"));
        assert_eq!(found.host, Some(HostName::new("master02")));
        assert!(found.fix.contains(fix));
        let disarms_by_hand = found.fix.contains("alarm disarm");
        assert_eq!(disarms_by_hand, kind != "NOSPACE");
        assert!(
            !disarms_by_hand || kind == "CORRUPT" || found.fix.contains("shows no CORRUPT"),
            "`alarm disarm` clears all alarms"
        );
    }
}

#[test]
fn members_that_do_not_agree_on_a_leader_block() {
    Base::with(|b| b.status("master03").leader = 2).assert_found(Block, "do not agree on a leader", "election");
}

/// Sets the version of running members and of their binaries.
fn set_version(base: &mut Base, hosts: &[&str], version: &str) {
    for host in hosts {
        base.status(host).version = version.into();
        base.on(host).version = Some(version.into());
    }
}

#[test]
fn versions_that_differ_warn_by_patch_and_block_by_minor() {
    let mut base = Base::with(|b| set_version(b, &["master03"], "3.4.24"));
    let what = "different versions: master01 3.4.23, master02 3.4.23, master03 3.4.24";
    base.assert_found(Warn, what, "same version");
    set_version(&mut base, &["master03"], "3.5.1");
    base.only(Block, "different versions");
}

#[test]
fn versions_that_forget_a_promotion_are_named() {
    let with = |version| Base::with(|b| set_version(b, &["master01", "master02", "master03"], version));
    with("3.5.19").assert_found(Warn, "learner promotions", "3.5.32");
    with("3.5.20").assert_quiet();
}

#[test]
fn without_learners_the_voter_path_is_said_aloud() {
    let existing = ["master01", "master02", "master03"];
    let mut base = Base::with(|b| set_version(b, &existing, "3.3.25"));
    let found = base.only(Warn, "etcd 3.3.25 does not support learners");
    assert!(found.why.contains("4 voters (3 healthy), quorum 3, can lose 0"), "{}", found.why);
    base.assert_unblocked();
    set_version(&mut base, &existing, "3.1.9");
    base.only(Warn, "certificates only at start");
    // When all have joined, it does not matter any more.
    base.joined("master04");
    base.joined("master05");
    set_version(&mut base, &["master01", "master02", "master03", "master04", "master05"], "3.3.25");
    base.assert_quiet();
}

#[test]
fn an_even_result_is_explained() {
    let mut base = Base::healthy();
    base.cluster.masters.add.pop();
    base.hosts.retain(|h| h.name.as_str() != "master05");
    let found = base.only(Warn, "4 voters, an even number");
    assert!(found.why.contains("Quorum is 3, so etcd can lose 1"), "{}", found.why);
    base.assert_unblocked();
    let node = base.cluster.masters.add.remove(0);
    base.cluster.masters.keep.push(node);
    base.only(Warn, "etcd has 4 voters, an even number");
}
