use Severity::{Block, Info, Warn};

use super::*;
use crate::{formats::etcd_conf, inspect::findings::fixture::Base, remote::UnitState};

#[test]
fn an_existing_masters_unit_has_to_exist_and_to_be_enabled() {
    let unit = |change: fn(&mut UnitState)| Base::with(|b| change(&mut b.on("master02").unit));
    let disabled = unit(|u| u.enabled = "disabled".into());
    disabled.assert_found(Warn, "etcd.service is disabled", "systemctl enable etcd");
    unit(|u| u.load = "not-found".into()).assert_found(Block, "etcd.service does not exist", "etcd.unit");
    unit(|u| u.restarts = 3).only(Info, "restarts of etcd.service: 3");
}

#[test]
fn what_could_not_be_read_on_an_existing_master_is_a_warning() {
    let base = Base::with(|b| b.on("master02").unit_text = None);
    base.assert_found(Warn, "etcd.service cannot be read", "systemctl cat etcd");
    let base = Base::with(|b| b.on("master02").version = None);
    base.assert_found(Warn, "the version of /usr/local/bin/etcd is unknown", "--version");
    let base = Base::with(|b| b.on("master02").files.clear());
    base.assert_found(Warn, "the permissions of the private keys are unknown", "ls -l");
}

#[test]
fn an_existing_master_without_configuration_or_data_where_the_file_says_blocks() {
    let base = Base::with(|b| b.on("master03").flags = None);
    base.assert_found(Block, "/etc/etcd/etcd.conf cannot be read", "etcd.config");
    let base = Base::with(|b| b.on("master03").data_entries = None);
    base.assert_found(Block, "/var/lib/etcd is empty or missing", "etcd.data");
}

#[test]
fn dangerous_options_are_found() {
    let set = |options: &str| Base::with(|b| b.on("master01").flags = Some(etcd_conf::flags(options)));
    let what = "data directory is /data/etcd";
    set("--data-dir=/data/etcd --x").assert_found(Warn, what, "in /data/etcd. Then set `layout.etcd.data`");
    for (options, severity, what) in [
        ("--force-new-cluster", Block, "--force-new-cluster"),
        ("--strict-reconfig-check=false", Warn, "strict-reconfig-check is off"),
        (
            "--initial-cluster master02=https://10.10.33.38:2378,x=https://10.10.33.99:2380",
            Warn,
            "says master02=https://10.10.33.38:2378, but etcd says master02=https://10.10.33.38:2380",
        ),
        (
            "--initial-cluster etcd-2=https://10.10.33.38:2380",
            Warn,
            "says etcd-2=https://10.10.33.38:2380, but etcd says master02=https://",
        ),
        ("--initial-cluster-state new", Info, "initial-cluster-state is new on master01"),
    ] {
        set(options).only(severity, what);
    }
    for harmless in [
        "--data-dir=/var/lib/etcd/",
        "--data-dir=${DATA}",
        "--force-new-cluster=false",
        "--initial-cluster master02=https://10.10.33.38:2380",
    ] {
        set(harmless).assert_quiet();
    }
}

#[test]
fn a_program_on_disk_that_is_not_the_one_that_runs_is_noticed() {
    let installed = |host: &str| Base::with(|b| b.on(host).version = Some("3.5.16".into()));
    let what = "is version 3.5.16, but 3.4.23 is running";
    installed("master02").assert_found(Warn, what, "Restore etcd 3.4.23");
    installed("master04").only(Info, "etcd 3.5.16 is installed");
    installed("master04").assert_unblocked();
}

#[test]
fn old_data_on_a_new_master_that_is_no_member_blocks() {
    let mut base = Base::with(|b| b.on("master04").data_entries = Some(1));
    base.assert_found(Block, "/var/lib/etcd is not empty (1 entry)", "mv /var/lib/etcd");
    base.on("master04").data_entries = Some(0);
    base.assert_quiet();
    // A member's data is its own, but data without a start may be from another cluster.
    base.joined("master04");
    base.assert_quiet();
    base.member("master04").name = String::new();
    base.only(Warn, "/var/lib/etcd is not empty");
    base.assert_unblocked();
}

#[test]
fn an_etcd_on_a_new_master_that_is_no_member_blocks() {
    let mut base = Base::healthy();
    base.on("master04").unit = UnitState { load: "loaded".into(), active: "active".into(), ..UnitState::default() };
    base.facts("master04").listeners = vec![(2379, "etcd".into())];
    base.assert_found(Block, "etcd is running, but not as a member", "disable --now etcd");
    assert_eq!(base.findings().iter().filter(|f| f.severity == Block).count(), 1);
}

#[test]
fn a_port_taken_on_a_new_master_blocks_with_who_has_it() {
    let mut base = Base::with(|b| b.facts("master04").listeners = vec![(2380, "nginx".into()), (22, "sshd".into())]);
    base.assert_found(Block, "port 2380 is in use by nginx", "ss -ltnp");
    base.facts("master04").listeners = vec![(2380, String::new())];
    base.only(Block, "port 2380 is in use by another process");
    base.joined("master04");
    base.facts("master04").listeners = vec![(2379, String::new())];
    base.assert_quiet();
}
