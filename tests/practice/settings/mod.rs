//! `banister config set`, `unset`, `get` and `adopt`, and `banister encryption`.

mod adopt;
mod changes;
mod encryption;
mod presets;
mod refusals;
mod rollback;

use std::time::Duration;

use banister::{
    change::settings::{Preset, Request},
    formats::flags::flag,
    inspect::settings::Values,
    practice::Scenario,
    procedures::Configure,
};

use super::restore::outage::Outage;

pub fn cluster(name: &str) -> Outage {
    without_referee(&small(name))
}

fn small(name: &str) -> Scenario {
    println!("scenario {name}");
    let mut scenario = Scenario { keys: 3, ..Scenario::find(name).unwrap().unchanged() };
    scenario.cluster["workers"].as_sequence_mut().unwrap().truncate(1);
    scenario
}

fn without_referee(scenario: &Scenario) -> Outage {
    let mut outage = Outage::of(scenario);
    outage.has_referee = false;
    outage
}

pub fn set(settings: &str) -> Configure {
    Configure(Request::typed(settings, false, Vec::new()).unwrap())
}

pub fn unset(keys: &str) -> Configure {
    Configure(Request::typed(keys, true, Vec::new()).unwrap())
}

pub fn preset(preset: Preset, settings: &str) -> Configure {
    let settings = settings.split_whitespace().map(|one| one.parse().unwrap()).collect();
    Configure(Request::new(settings, vec![preset]).unwrap())
}

/// The output of `config get` for one key. It is a single line without a comment if all hosts and kubeadm agree.
async fn get(outage: &mut Outage, key: &str) -> String {
    let session = outage.session();
    let values =
        Box::pin(Values::read(&Box::pin(session.look()).await, &session.reader(), &[key.parse().unwrap()])).await;
    assert_eq!(values.unread, [""; 0]);
    values.lines().join("\n")
}

/// The number of processes that serve with this value of a flag. `None` stands for no such flag.
fn serving(outage: &Outage, program: &str, name: &str, value: Option<&str>) -> usize {
    outage.desk.practice.with(|world| {
        let own = world.kube.processes.iter().filter(|one| one.program() == program && one.serves(world.clock.now()));
        own.filter(|one| flag(&one.args, name) == value).count()
    })
}

/// The data of a ConfigMap in kube-system.
fn stored(outage: &Outage, name: &str) -> String {
    let path = format!("/api/v1/namespaces/kube-system/configmaps/{name}");
    outage.objects(|store| store.objects[&path].value["data"].to_string())
}

fn timers(outage: &Outage) -> usize {
    outage.desk.practice.with(|world| world.timers.len())
}

/// Waits until every rollback timer has fired, and its host has recovered.
pub async fn let_timers_fire(outage: &Outage) {
    tokio::time::sleep(Duration::from_secs(181)).await;
    outage.desk.rest().await;
    assert_eq!(timers(outage), 0);
}
