//! A step reuses the answers of hosts only until its prompt.

use std::{path::Path, sync::Arc};

use async_trait::async_trait;
use banister::{
    cluster::HostName,
    engine::{
        Confirmed, Operator, Outcome, Risk,
        confirm::{Choice, ConfirmRequest, Failure},
    },
    practice::{
        Practice,
        files::{Entry, Kind},
    },
    remote::{op::Owner, script::lock::Lock},
};
use tokio::sync::mpsc;

use crate::support::harness::TestCluster;

const STRAY: &str = "/etc/kubernetes/stray.conf";

/// Approves every step. During one prompt, it gives the new master a file with the address of the source master.
struct Meddler(Practice);

#[async_trait]
impl Operator for Meddler {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        if request.step.to_string() == "kube.addresses@master04" {
            let kind = Kind::File("listen: 10.10.33.37\n".to_owned().into());
            let entry = Entry { kind, mode: 0o600, owner: Owner::root(), mtime: jiff::Timestamp::UNIX_EPOCH };
            let master = HostName::new("master04");
            self.0.with(|world| world.hosts.get_mut(&master).unwrap().files.lay(Path::new(STRAY), entry));
        }
        Confirmed::by_flag(Risk::Quorum, &request.step, request.risk)
    }

    async fn failed(&self, _: Failure) -> Choice {
        Choice::Stop
    }

    async fn take_over(&self, _: Lock) -> bool {
        false
    }
}

#[tokio::test(start_paused = true)]
async fn the_safety_check_notices_a_file_that_appears_during_the_prompt() {
    let desk = TestCluster::new("etcd-3.4");
    let (prepared, steps) = desk.steps().await;
    let (events, _arriving) = mpsc::unbounded_channel();
    let mut engine = prepared.engine(Arc::new(Meddler(desk.practice.clone())), events, Arc::default()).unwrap();
    let ending = engine.run(&steps).await;
    assert_eq!(ending.outcome, Outcome::Refused, "{}", ending.why);
    assert!(ending.why.starts_with("kube.addresses@master04 changed nothing"), "{}", ending.why);
    assert!(ending.why.contains(STRAY), "{}", ending.why);
}
