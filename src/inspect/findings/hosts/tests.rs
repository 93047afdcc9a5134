use Severity::{Block, Warn};

use super::*;
use crate::cluster::FirewallChoice;
use crate::{
    cluster::HostName,
    inspect::findings::fixture::{Base, NOW},
};

#[test]
fn an_unreachable_master_or_new_master_blocks_and_a_worker_warns() {
    for (name, severity) in [("master02", Block), ("master05", Block), ("node01", Warn)] {
        let found = Base::with(|b| b.down(name))
            .only(severity, "check failed: cannot be reached at 10.0.0.1:22: no route to host");
        assert_eq!(found.host, Some(HostName::new(name)));
        assert!(found.fix.contains("sshd"));
        assert!(!found.what.contains("check that"), "the advice stands in its own column: {}", found.what);
    }
}

#[test]
fn a_changed_host_key_is_never_advised_away() {
    let mut base = Base::healthy();
    base.hosts[0].seen = Err(RemoteError::ChangedHostKey {
        host: HostName::new("master01"),
        fingerprint: "SHA256:x".into(),
        known_hosts: "/root/.ssh/known_hosts".into(),
        line: 3,
    });
    let found = base.only(Block, "the host key has CHANGED");
    assert!(found.fix.starts_with("Find out whether") && found.fix.contains("/root/.ssh/known_hosts"));
}

#[test]
fn a_refused_login_passes_on_its_own_advice() {
    let error = RemoteError::Auth {
        host: HostName::new("master01"),
        user: "ops".into(),
        why: "key a: refused; key b: refused".into(),
        fix: "set `sudo: true` under ssh, or log in as root".into(),
    };
    let found = Base::with(|b| b.hosts[0].seen = Err(error)).only(Block, "login as ops refused");
    assert_eq!(found.what, "check failed: login as ops refused: key a: refused; key b: refused");
    assert_eq!(found.fix, "Set `sudo: true` under ssh, or log in as root.");
}

#[test]
fn a_user_who_is_not_root_gets_the_sudo_hint() {
    Base::with(|b| b.facts("master04").uid = 1000).assert_found(Block, "user 1000", "sudo: true");
    Base::with(|b| b.facts("node01").uid = 1000).only(Warn, "user 1000");
}

#[test]
fn missing_programs_are_named_in_one_finding() {
    let without = |host: &str, programs: &[&str]| {
        Base::with(|b| b.facts(host).programs.retain(|name, _| !programs.contains(&name.as_str())))
    };
    let found = without("master04", &["useradd", "sha256sum"]).only(Block, "binaries are missing");
    assert!(found.what.contains("sha256sum, useradd") && found.fix.contains("sha256sum, useradd"), "{found:?}");
    without("master02", &["/usr/local/bin/etcdctl"]).assert_found(Block, "binaries are missing", "etcd.bin");
    without("master02", &["journalctl"]).only(Warn, "journalctl");

    // etcdutl is needed from etcd 3.6 on.
    let mut base = without("master01", &["/usr/local/bin/etcdutl"]);
    base.assert_quiet();
    for member in ["master01", "master02", "master03"] {
        base.status(member).version = "3.6.1".into();
    }
    assert!(base.only(Block, "binaries are missing").what.contains("etcdutl"));
}

#[test]
fn clocks_are_judged_against_the_hosts_median() {
    for (offset, severity) in [(30_900, Block), (-31_000, Block), (6_000, Warn)] {
        let base = Base::with(|b| b.facts("master03").clock_offset_ms = offset);
        let way = if offset > 0 { "ahead of the median of all hosts" } else { "behind the median of all hosts" };
        base.assert_found(severity, way, "chronyd");
    }
    let mut base = Base::with(|b| b.facts("master03").clock_offset_ms = 4_000);
    base.assert_quiet();
    base.facts("node01").clock_offset_ms = 60_000;
    base.only(Warn, "the median of all hosts");
}

#[test]
fn when_all_hosts_agree_it_is_this_machines_clock_that_is_wrong() {
    let mut base = Base::healthy();
    for name in ["master01", "master02", "master03", "master04", "master05", "node01"] {
        base.facts(name).clock_offset_ms = 120_000;
    }
    base.assert_found(Warn, "this machine's clock is 120 s behind", "timedatectl");
    base.assert_unblocked();
}

#[test]
fn too_little_space_blocks_with_what_is_needed() {
    // The database is 25 MiB: 2 × 25 + 64 = 114 MiB for the backup, 3 × 25 + 256 = 331 MiB for the data.
    for (host, path, need) in [
        ("master01", "/root/backup", 114 * MIB),
        ("master04", "/var/lib/etcd", 331 * MIB),
        ("master04", "/usr/local/bin", 100 * MIB),
    ] {
        let mut base = Base::healthy();
        base.facts(host).free.insert(path.into(), need);
        base.assert_quiet();
        base.facts(host).free.insert(path.into(), need - 1);
        base.assert_found(Block, &format!("free in {path}, {} MiB needed", need / MIB), path);
        base.facts(host).free.clear();
        assert!(base.findings().iter().any(|f| f.what.contains("is unknown") && f.fix.contains("df -h")));
    }
    // A new master that already has the database needs no more space.
    let mut base = Base::healthy();
    base.joined("master04");
    base.facts("master04").free = [("/var/lib/etcd".into(), 1), ("/usr/local/bin".into(), 1)].into();
    base.assert_unblocked();
}

#[test]
fn a_firewall_warns_only_where_nothing_will_be_done_about_it() {
    let mut base = Base::healthy();
    base.facts("master04").firewalld = "active".into();
    base.facts("master04").selinux = "Enforcing".into();
    base.assert_quiet();
    base.cluster.firewall = FirewallChoice::OpenPorts;
    base.assert_quiet();
    base.cluster.firewall = FirewallChoice::Keep;
    let found = base.only(Warn, "firewalld, SELinux active");
    assert!(found.fix.contains("2379 and 2380") && found.fix.contains("firewall: open-ports"));
}

#[test]
fn a_stopped_firewalld_that_starts_at_boot_warns_unless_banister_changes_it() {
    let masters = ["master01", "master02", "master03"];
    for (choice, protected_masters, warns) in [
        (FirewallChoice::Match, 0, false),
        (FirewallChoice::Match, 1, true),
        (FirewallChoice::Match, 3, false),
        (FirewallChoice::Disable, 3, false),
        (FirewallChoice::OpenPorts, 0, true),
        (FirewallChoice::Keep, 0, true),
    ] {
        let mut base = Base::healthy();
        base.cluster.firewall = choice;
        for master in &masters[..protected_masters] {
            base.facts(master).firewalld = "active".into();
        }
        base.facts("master04").firewalld = "inactive".into();
        base.facts("master05").firewalld = "inactive".into();
        base.facts("master04").off_until_reboot.firewalld = true;
        if warns {
            base.assert_found(Warn, "will start at the next boot", "systemctl disable firewalld");
        } else {
            base.assert_quiet();
        }
    }
}

#[test]
fn protections_that_a_reboot_would_turn_on_are_reported_on_existing_masters() {
    let mut base = Base::healthy();
    base.facts("master01").off_until_reboot.firewalld = true;
    base.facts("master02").off_until_reboot.selinux = true;
    base.assert_found(Warn, "will start at the next boot", "systemctl disable firewalld");
    base.assert_found(Warn, "will be enforcing after the next boot", "SELINUX=permissive");
    base.assert_unblocked();
}

#[test]
fn a_new_master_without_the_protection_of_the_others_is_a_warning() {
    let mut base = Base::healthy();
    for master in ["master01", "master02", "master03", "master05"] {
        base.facts(master).selinux = "Enforcing".into();
    }
    base.assert_found(Warn, "lacks SELinux, which all existing masters have enabled", "firewall: keep");
    base.cluster.firewall = FirewallChoice::Disable;
    base.assert_quiet();
}

#[test]
fn another_architecture_blocks_when_binaries_come_from_an_existing_master() {
    let mut base = Base::with(|b| b.facts("master05").arch = "aarch64".into());
    base.assert_found(Block, "architecture is aarch64", "tarball for aarch64");
    base.cluster.binaries = BinarySource::Tarball { path: "/tmp/etcd.tar.gz".into(), sha256: "0".repeat(64) };
    base.only(Warn, "architecture is aarch64");
    base.assert_unblocked();
}

#[test]
fn certificates_are_judged_by_the_hosts_clocks() {
    // This machine's clock is 11 years ahead. By the hosts' clocks, nothing has expired.
    let mut base = Base::healthy();
    let years = 11 * 365 * 86_400;
    for host in &mut base.hosts {
        host.seen.as_mut().unwrap().facts.clock_offset_ms = -years * 1000;
    }
    let found = super::super::findings(&base.cluster, &base.observed(), NOW + years);
    assert!(!found.iter().any(|f| f.severity == Block), "{found:#?}");
}

#[test]
fn an_unreadable_process_list_is_not_taken_for_an_empty_one() {
    let error = RemoteError::Failed {
        host: HostName::new("master01"),
        what: "x".into(),
        status: 1,
        stderr: "find: /proc: Permission denied".into(),
    };
    let base = Base::with(|b| b.seen("master01").unread = Some(error));
    base.assert_found(Block, "its processes cannot be read", "run commands as root");
}
