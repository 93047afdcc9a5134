//! `banister add`, `remove` and `replace`.

use banister::{
    cluster::file::{self, Edit},
    procedures::{Goal, Masters, NamedChange, Undo},
};

use super::shell::{Home, assert_has, exits, offline};
use crate::support::{
    harness::TestCluster,
    terminal::{Terminal, banister},
};

fn change(remove: &[&str], add: &str) -> NamedChange {
    let add = Edit::adding(add, None).unwrap_or_default().add;
    NamedChange { add, remove: remove.iter().map(|host| (*host).into()).collect(), endpoint: None }
}

#[test]
fn a_dead_master_is_removed_from_a_script() {
    let out = exits(&Home::new(), "remove practice:dead-master 10.10.33.39 --no-tui --auto-approve all", 0).out;
    assert_has(&out, &["master.remove@master03: done", "[result] verified: ", "[next] Wipe master03"]);
    assert_has(&out, &["[result] not tested: the failure of a master", "[result] rollback: none: removing a master"]);
    assert!(!out.contains("master04"), "{out}");
}

#[test]
#[ignore = "gate"]
fn a_running_master_is_removed_from_a_practice_cluster() {
    let out = exits(&Home::new(), "remove practice:no-backup master03 --no-tui --auto-approve all", 0).out;
    assert_has(&out, &["master.retire@master03: done", "can lose 0 of 2 masters"]);
}

#[test]
fn a_misspelled_host_is_a_usage_error_with_a_suggestion() {
    for line in [
        "apply practice:dead-master --no-tui --powered-off mastr03",
        "remove practice:dead-master master03 --dry-run --powered-off master03,mastr03",
        "remove practice:dead-master mastr03 --dry-run",
        "repair practice:lost-quorum --no-tui --powered-off mastr03",
    ] {
        assert_has(&exits(&Home::new(), line, 2).err, &["unknown host mastr03; did you mean master03?"]);
    }
    let err = exits(&offline(), "restore f.yaml --no-tui --snapshot m22:/root/etcd.db", 2).err;
    assert_has(&err, &["--snapshot: unknown host m22; did you mean m2?"]);
}

#[test]
fn a_full_etcd_blocks_a_change_that_needs_the_api_before_it_starts() {
    let out = exits(&Home::new(), "san add practice:full-etcd new.example.com --no-tui --auto-approve all", 4).out;
    assert_has(&out, &["NOSPACE", "banister defrag", "nothing was changed"]);
}

#[test]
fn only_the_named_master_is_added() {
    let line = "add practice:etcd-3.4 master05=10.10.33.41 --dry-run --stop-after etcd";
    let out = exits(&Home::new(), line, 0).out;
    assert!(out.contains("etcd.join@master05") && !out.contains("@master04"), "{out}");
}

#[test]
fn a_replacement_opens_on_its_plan_at_the_chosen_pace() {
    let args = ["replace", "practice:dead-master", "master03", "master04=10.10.33.40", "--step"];
    let terminal = Terminal::start(&banister(), &args, (80, 24), &[]);
    terminal.sees("Replace master03 with master04");
    terminal.sees("step pace");
}

#[test]
fn dry_blocked_and_invalid_runs_leave_the_cluster_file_alone() {
    let home = offline();
    let before = std::fs::read(home.path("f.yaml")).unwrap();
    for target in ["f.yaml", "prod", "-i hosts.ini"] {
        let plan = exits(&home, &format!("remove {target} m2 m3 --dry-run"), 4).out;
        assert_has(&plan, &["remove: true, name: m2", "remove: true, name: m3"]);
    }
    assert_eq!(home.path(".config/banister").read_dir().unwrap().count(), 1);
    exits(&home, "remove f.yaml m3 --no-tui --auto-approve all --powered-off m3", 4);
    for (line, why) in [
        ("remove f.yaml m7", "m1, m2, m3"),
        ("remove f.yaml m1 m2 m3", "keep one of them"),
        ("add f.yaml m4=10.0.0.1", "same address"),
        ("add f.yaml 10.0.0.4", "master04=10.0.0.14"),
    ] {
        assert_has(&exits(&home, line, 2).err, &[why]);
    }
    assert_eq!(std::fs::read(home.path("f.yaml")).unwrap(), before);
}

#[test]
fn repeating_a_command_does_not_edit_the_file_again() {
    let text =
        "cluster: c\ndomain: lan\nmasters:\n- { name: m1, address: 10.0.0.1 }\n- { name: m2, address: 10.0.0.2 }\n";
    let read = |text: &str| file::parse(text, "c.yaml".as_ref(), None).unwrap();
    for change in [
        change(&[], "m3 10.0.0.3 m4 10.0.0.4"),
        change(&["m2.lan", "10.0.0.2"], ""),
        change(&["m2"], "m2 10.0.0.2"),
        change(&["m2"], "m2 10.0.0.3"),
        change(&["10.0.0.2"], "m3 10.0.0.2"),
    ] {
        let edited = read(&change.edit(&read(text)).unwrap().apply(text).unwrap());
        assert_eq!(edited.masters.all().count(), 2 + change.add.len(), "{change:?}");
        assert_eq!(edited.masters.remove.len(), change.remove.len().min(1), "{change:?}");
        assert_eq!(change.edit(&edited), Ok(Edit::default()), "{change:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn another_pending_change_in_the_file_is_a_blocker() {
    let checked = TestCluster::new("dead-master").look().await;
    let new = "master04 10.10.33.40";
    assert_has(&change(&[], new).other_changes(&checked).unwrap().what, &["master03"]);
    assert_has(&change(&["master03"], "").other_changes(&checked).unwrap().what, &["master04"]);
    assert_eq!(change(&["master03"], new).other_changes(&checked), None);
}

#[tokio::test(start_paused = true)]
async fn a_resumed_replacement_still_says_to_wipe_the_old_master() {
    let checked = TestCluster::new("dead-master").look().await;
    let goal = Goal::from(Masters);
    let resumed = goal.afterwards(&checked.cluster, &|node| node.name.as_str() == "master04");
    assert!(resumed.concat().starts_with("Wipe master03"), "{resumed:?}");
    assert!(goal.afterwards(&checked.cluster, &|_| false).is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_undo_of_a_removal_says_to_add_the_master_back_to_the_load_balancer() {
    let checked = TestCluster::new("dead-master").look().await;
    let after_undo_on = |host: &str| Goal::from(Undo).afterwards(&checked.cluster, &|node| node.name.as_str() == host);
    assert_has(&after_undo_on("master03").concat(), &["master03 out of a load balancer", "add it back"]);
    assert_eq!(after_undo_on("master04"), [""; 0]);
}
