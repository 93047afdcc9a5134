//! Two-person approval: a quorum change needs a second person, and both names are recorded.

use std::sync::Arc;

use async_trait::async_trait;
use banister::{
    engine::Ending,
    engine::phase::up_to,
    engine::{
        Confirmed, Operator, Phase, Risk,
        approval::{Pairing, number},
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
        report::report,
        run_log::Record,
    },
    remote::script::lock::Lock,
};
use tokio::sync::mpsc;

use crate::support::harness::TestCluster;

/// Approves everything. Asks for the second person's approval as the screen does, or skips it.
struct AtScreen {
    second: Option<Pairing>,
}

#[async_trait]
impl Operator for AtScreen {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        let confirmed = Confirmed::by_flag(Risk::Quorum, &request.step, request.risk)?;
        match &self.second {
            Some(pairing) if request.risk == Risk::Quorum => {
                let number = number().unwrap();
                // What the second person's terminal says.
                let code = pairing.code(&request.step.to_string(), &number);
                let there = Pairing::parse(&pairing.line()).unwrap();
                Some(confirmed.with_second(&there.check(&request.step, &number, &code).unwrap()))
            }
            _ => Some(confirmed),
        }
    }

    fn two_person_approval(&self) -> bool {
        true
    }

    async fn failed(&self, _: Failure) -> Choice {
        Choice::Stop
    }

    async fn take_over(&self, _: Lock) -> bool {
        false
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_goes_past_a_point_of_no_return_alone_and_both_names_are_on_record() {
    let desk = TestCluster::new("etcd-3.4");
    let (prepared, steps) = desk.steps().await;
    let mut engine = desk.engine(&prepared, Choice::Stop, mpsc::unbounded_channel().0);
    engine.operator = Arc::new(AtScreen { second: None });
    let Ending { outcome, why } = engine.run(up_to(&steps, Phase::ETCD)).await;
    assert_eq!(outcome, Outcome::Stopped, "{why}");
    assert!(why.contains("etcd.promote@master04"), "everything up to there was done: {why}");
    assert_eq!(desk.members().await.voters().total, 3, "nobody was promoted");

    let mut engine = desk.engine(&prepared, Choice::Stop, mpsc::unbounded_channel().0);
    engine.operator = Arc::new(AtScreen { second: Some(Pairing::new("wang@laptop").unwrap()) });
    let Ending { outcome, why } = engine.run(up_to(&steps, Phase::ETCD)).await;
    assert_eq!(outcome, Outcome::Done, "{why}");
    let lines = desk.run_log();
    let by = |kind: &str| {
        let said = lines.iter().find_map(|l| match &l.record {
            Record::Intent { step, confirmed_by, .. } if step.starts_with(kind) => Some(confirmed_by.clone()),
            _ => None,
        });
        said.unwrap_or_else(|| panic!("no {kind}"))
    };
    assert_eq!(by("etcd.promote@master04"), "--auto-approve and wang@laptop (two-person approval)");
    assert_eq!(by("etcd.join@master05"), "--auto-approve", "what can be taken back wants one person");
    let report = report(&lines, String::new(), banister::procedures::history::begun).markdown();
    assert!(report.contains("approved by --auto-approve and wang@laptop (two-person approval)"), "{report}");
}
