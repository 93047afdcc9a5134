//! The menu of the cluster view.

use std::sync::Arc;

use banister::{
    inspect::Finding,
    procedures::history::Summary,
    ui::{Effect, Msg},
};

use crate::{
    support::{
        fixtures::{cluster, host, observed},
        harness::TestCluster,
    },
    ui::small::{small, small_with},
};

const ACTIONS: [&str; 9] =
    ["1 Replace", "2 Add", "3 Remove", "4 Renew", "5 Undo", "6 Apply", "7 Free up", "8 Restore", "9 Back up"];

#[tokio::test(start_paused = true)]
async fn each_action_keeps_its_digit_and_the_cursor_is_on_the_recommended_one() {
    for (scenario, recommended) in [("full-etcd", "▶ 7"), ("lost-quorum", "▶ 8"), ("dead-master", "▶ 1")] {
        let mut seat = small_with(TestCluster::new(scenario).look().await);
        for action in ACTIONS {
            seat.has_row(&[action]);
        }
        seat.has_row(&[recommended, "recommended"]).omits("3/3 healthy");
    }
}

#[test]
fn an_unavailable_action_gives_its_reason() {
    let mut seat = small("cluster");
    seat.has_row(&["7 Free up space", "not needed"]).types("j").has_row(&["7 not needed: etcd has enough space"]);
    assert_eq!(seat.types("\r").has_row(&["▶ 7"]).did(), []);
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
