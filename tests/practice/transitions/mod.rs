//! SANs, changed addresses, and the extension and rotation of the CAs. `tests/lab/identity` does the same on real hosts.

mod addresses;
mod extension;
mod rotation;
mod sans;
mod workloads;

use std::time::Duration;

use banister::{
    engine::event::Outcome,
    formats::pem::{self, Block},
    inspect::workloads::Accepted,
    pki::CertInfo,
    practice::{Fault, Scenario, kube::tokens},
    procedures::{Goal, Rotate, RoundChoice},
};

use super::restore::{
    outage::{Kill, MASTERS, Outage},
    referee,
};

const CA: &str = "/etc/kubernetes/pki/ca.crt";

fn scenario(name: &str) -> Scenario {
    println!("scenario {name}");
    let mut scenario = Scenario { keys: 3, ..Scenario::find(name).unwrap().unchanged() };
    scenario.cluster["workers"].as_sequence_mut().unwrap().truncate(1);
    scenario
}

fn cluster_of(scenario: &Scenario) -> Outage {
    let mut outage = Outage::of(scenario);
    outage.has_referee = false;
    outage
}

fn cluster(name: &str) -> Outage {
    cluster_of(&scenario(name))
}

fn text(outage: &Outage, host: &str, path: &str) -> String {
    outage.desk.practice.read_text(&format!("{host}:{path}")).unwrap()
}

fn certs(outage: &Outage, host: &str, path: &str) -> Vec<CertInfo> {
    pem::blocks(&text(outage, host, path)).iter().filter_map(Block::cert).cloned().collect()
}

/// A rotation that leaves the pods alone that banister does not restart by itself.
pub fn rotate() -> Rotate {
    let mut rotate = Rotate::default();
    rotate.options.accept_old_ca.push(Accepted::All);
    rotate
}

pub fn round(round: RoundChoice) -> Rotate {
    Rotate { round: Some(round), ..rotate() }
}

/// The number of apiservers that accept a token.
fn accepting(outage: &Outage, token: &str) -> usize {
    outage.desk.practice.with(|world| {
        let keys = world.kube.processes.iter().filter_map(|process| process.api.as_ref()?.sa_key.as_ref());
        keys.filter(|keys| tokens::user(token, keys, "", 0).is_some()).count()
    })
}

/// Open connections hide mistakes, so all hosts reboot before the cluster is judged.
async fn assert_survives_a_reboot(outage: &mut Outage) {
    let hosts: Vec<_> = outage.file.hosts().map(|host| host.name.as_str()).collect();
    outage.strike(&hosts, |host| Fault::HostDown { host });
    outage.fix(&hosts, |host| Fault::HostDown { host });
    outage.desk.practice.pass(Duration::from_mins(1));
    assert_eq!(outage.desk.practice.with(|world| referee::flaw(world)), None);
    let blockers = Box::pin(outage.session().check()).await.observed.blocking();
    assert!(blockers.is_empty(), "{blockers:#?}");
}

/// Kills a command again and again, each time a little later, and repeats it from the other machine until it ends.
async fn finish_despite_crashes(outage: &mut Outage, goal: impl Into<Goal> + Clone) {
    for attempt in 0.. {
        outage.machine = ["a", "b"][attempt % 2];
        outage.kill = Some(Kill::AfterNumber(MASTERS.len() + 1 + 6 * attempt));
        let told = outage.run_all(goal.clone()).await;
        if told.outcome.is_some() {
            told.ends(Outcome::Done);
            assert!(attempt > 0, "the command was never killed");
            return;
        }
    }
}
