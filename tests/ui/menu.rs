//! The menu of the cluster view.

use std::sync::Arc;

use banister::{
    inspect::{Finding, Severity},
    procedures::history::Summary,
    ui::{Effect, Msg},
};

use crossterm::event::KeyCode;

use crate::{
    support::{
        fixtures::{cluster, host, key, observed},
        harness::TestCluster,
    },
    ui::small::{small, small_with},
};

const ACTIONS: [&str; 9] = ["Replace", "Add", "Remove", "Renew", "Undo", "Apply", "Free up", "Restore", "Back up"];

#[tokio::test(start_paused = true)]
async fn each_action_keeps_its_digit_and_the_recommended_one_comes_first() {
    for (scenario, recommended) in [("full-etcd", "▶ 7"), ("lost-quorum", "▶ 8"), ("dead-master", "▶ 1")] {
        let checked = TestCluster::new(scenario).look().await;
        let page = small_with(checked.clone()).omits("3/3 healthy").small_page();
        let first = page.lines().skip_while(|row| !row.contains("Actions")).nth(1).unwrap();
        assert!(first.contains(recommended) && first.contains("recommended"), "{page}");
        for (digit, action) in (1..).zip(ACTIONS) {
            if !page.contains(&format!("{digit} {action}")) {
                assert_eq!(small_with(checked.clone()).types(&digit.to_string()).has_row(&[action, ": "]).did(), []);
            }
        }
    }
}

#[test]
fn an_unavailable_action_is_left_out_and_gives_its_reason() {
    let mut seat = small("cluster");
    assert_eq!(seat.omits("Free up space").types("7").has_row(&["not needed: etcd has enough space"]).did(), []);
    small("cluster").types(":defrag").has_row(&["Free up space", "not needed: etcd has enough space"]).omits("Renew");
}

#[test]
fn the_arrow_keys_and_typing_reach_an_action_without_a_digit() {
    let mut seat = small("cluster");
    seat.has_row(&["Masters", "2 Add masters", "3 Remove a master"]).types("jjjj").has_row(&["Settings", "▶ · Change"]);
    seat.send(key(KeyCode::Right)).has_row(&["▶ · Encrypt"]).types("k").has_row(&["Certificates", "▶ 4 Renew"]);
    seat.types(":rollback").has_row(&["Undo the last change"]).types("\x1b");
    seat.types(":nothing like it").has_row(&["No action contains"]).types("\x1b:upgrade\r").has_row(&["Choose what"]);
}

#[test]
fn many_hosts_with_the_same_problem_are_one_finding() {
    let mut observed = observed(false);
    let warning = |name| Finding {
        severity: Severity::Warn,
        ..Finding::block(Some(&host(name)), "swap is on", "", format!("Turn it off on {name}."))
    };
    observed.findings = ["master01", "master02", "master03"].map(warning).into();
    let mut seat = small("cluster");
    seat.send(Msg::Checked(Arc::new(cluster()), Arc::new(observed), Summary::default()));
    seat.has_row(&["! 1 warning"]).has_row(&["3 hosts (master01-03): swap is on"]);
    seat.types("gj\r").has_row(&["Host master01"]).types("G").has_row(&["Turn it off on master01."]);
}

#[test]
fn without_a_recommendation_enter_starts_no_action() {
    let mut seat = small("cluster");
    seat.send(Msg::Checked(Arc::new(cluster().as_it_is()), Arc::new(observed(false)), Summary::default()));
    assert_eq!(seat.omits("recommended").has_row(&["▶! master02"]).types("\r").has_row(&["Finding "]).did(), []);
}

#[test]
fn the_blocker_of_a_step_is_counted_and_blocks_only_its_own_action() {
    let swap = Finding::block(Some(&host("master04")), "swap is on", "kubelet would not start.", "Turn it off.");
    let mut seat = small("cluster");
    seat.send(Msg::StepBlockers(vec![swap])).has_row(&["1 blocker · 1 warning"]).has_row(&["▶✗ master04: swap is on"]);
    assert_eq!(seat.types("6").has_row(&["blocked: fix the problem on master04 first"]).did(), []);
    assert!(matches!(seat.types("4").did()[..], [Effect::Plan(_)]));
    seat.types("\x1b").send(Msg::StepBlockers(Vec::new())).has_row(&["▶ 6 Apply"]).omits("swap");
}
