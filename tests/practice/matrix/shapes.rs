//! Clusters of other sizes than three masters that become five: one, two or four existing masters, and an even total.

use std::fmt::Write as _;

use banister::{
    engine::{Phase, event::Outcome},
    practice::Scenario,
};

use super::{cases_of, in_still_time, strike::Strike, walked};
use crate::support::harness::{SPEED, TestCluster, differences};
use crate::support::sample::quick_or_full;

/// Existing and new masters, and etcd's version.
const SHAPES: [&str; 4] = ["1+1 3.3.25", "1+2 3.4.23", "2+2 3.4.23", "4+1 3.3.25"];

/// A scenario of the program, or one of [`SHAPES`].
pub fn scenario(name: &str) -> Scenario {
    if let Some(scenario) = super::removals::scenario(name) {
        return scenario;
    }
    let Some((masters, etcd)) = name.split_once(' ') else { return Scenario::find(name).unwrap() };
    let (existing, new) = masters.split_once('+').unwrap();
    let (existing, new): (usize, usize) = (existing.parse().unwrap(), new.parse().unwrap());
    let hosts = |from: usize, to: usize| {
        (from..to).fold(String::new(), |mut list, n| {
            let _ = write!(list, "{{ name: master0{n}, address: 10.10.33.{} }}, ", 36 + n);
            list
        })
    };
    let text = format!(
        "about: {name}\netcd: {etcd}\nkeys: 40\nnew: [{}]\ncluster:\n  cluster: sizes\n  domain: example.com\n  masters: [{}]\n  workers: [{{ name: node01, address: 10.10.33.51 }}]\nhosts:\n{}",
        (existing + 1..=existing + new).map(|n| format!("master0{n}")).collect::<Vec<_>>().join(", "),
        hosts(1, existing + new + 1),
        (existing + 1..=existing + new)
            .fold(String::new(), |all, n| all + &format!("  master0{n}: {{ firewalld: true }}\n")),
    );
    Scenario::parse(name, &text).unwrap()
}

const STRIKES: [Strike; 4] = [Strike::KilledDuring, Strike::KilledFinishedAndTakenBack, Strike::Cut, Strike::Rebooted];

/// The tests of the gate share one shape, because each needs a run without faults to compare with.
fn quick_shapes() -> Vec<&'static str> {
    quick_or_full(&SHAPES[..1], &SHAPES).to_vec()
}

#[test]
#[ignore = "gate"]
fn a_cluster_of_any_size_ends_as_an_undisturbed_one_whatever_happens() {
    for (shape, strike) in quick_shapes().into_iter().zip(STRIKES) {
        cases_of(shape, &[strike], usize::MAX, |_| true);
    }
}

#[test]
#[ignore = "on request: every fault at every operation"]
fn every_case_of_any_size() {
    for shape in SHAPES {
        cases_of(shape, &STRIKES, 1, |_| true);
    }
}

#[test]
#[ignore = "gate"]
fn a_cluster_of_any_size_is_as_before_once_its_new_masters_are_taken_back() {
    for shape in quick_shapes() {
        let end = &walked(shape).last().unwrap().after;
        in_still_time(async {
            let desk = TestCluster::of(&scenario(shape), SPEED);
            let before = desk.state();
            let ran = desk.add_through(Phase::WORKERS).await;
            assert_eq!(ran.outcome, Outcome::Done, "{shape}: {}", ran.why);
            desk.rest().await;
            // One run is what its steps are, one by one.
            assert_eq!(differences(end, &desk.state()), Vec::<String>::new(), "{shape}");
            let again = desk.add_through(Phase::WORKERS).await;
            assert!(again.why.starts_with("nothing to do"), "{shape}: {}", again.why);
            let back = desk.undo_step().await;
            assert_eq!(back.outcome, Outcome::Done, "{shape}: {}", back.why);
            desk.rest().await;
            // systemd has heard of the new masters' units by then.
            let left = differences(&before, &desk.state()).into_iter().filter(|d| !d.contains(": None → Some("));
            assert_eq!(left.collect::<Vec<_>>(), Vec::<String>::new(), "{shape}");
        });
    }
}
