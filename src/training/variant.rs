//! Moves a drill from the hand-built cluster to a kubeadm cluster, by replacing its paths and commands.

use serde::Deserialize;
use serde_yaml::{Mapping, Value};

use super::drill::Drill;
use crate::practice::{Scenario, ScenarioError, scenario::read_yaml};

const REPLACEMENTS: &str = include_str!("../../assets/practice/drills-on-kubeadm.yaml");

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Layout {
    #[default]
    HandBuilt,
    Kubeadm,
}

/// How a drill differs on kubeadm.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Variant {
    /// A script that runs before the setup of the drill.
    before: String,
    /// Texts and their replacements. They apply before those that all drills share.
    replace: Mapping,
}

/// Gives the hosts of a scenario the software of the `kubeadm` scenario.
pub(super) fn convert(scenario: &mut Scenario) -> Result<(), ScenarioError> {
    let kubeadm = Scenario::find("kubeadm")?;
    scenario.layout = kubeadm.layout;
    scenario.etcd = kubeadm.etcd;
    scenario.hosts.clear();
    scenario.cluster.remove("domain");
    scenario.cluster.insert("cluster".into(), "practice-drill".into());
    Ok(())
}

pub(super) fn apply(name: &str, text: &str, variant: &Variant) -> Result<Drill, ScenarioError> {
    let mut drill: Value = read_yaml(name, text)?;
    let shared: Mapping = read_yaml("drills-on-kubeadm", REPLACEMENTS)?;
    for (old, new) in variant.replace.iter().chain(&shared).filter_map(|(old, new)| old.as_str().zip(new.as_str())) {
        replace(&mut drill, old, new);
    }
    let mut drill: Drill = serde_yaml::from_value(drill)
        .map_err(|why| ScenarioError::Malformed { name: name.to_owned(), why: why.to_string() })?;
    drill.setup.insert_str(0, &variant.before);
    Ok(drill)
}

fn replace(value: &mut Value, old: &str, new: &str) {
    match value {
        Value::String(text) => *text = text.replace(old, new),
        Value::Sequence(items) => items.iter_mut().for_each(|item| replace(item, old, new)),
        Value::Mapping(fields) => fields.values_mut().for_each(|field| replace(field, old, new)),
        _ => {}
    }
}
