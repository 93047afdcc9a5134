//! Layouts other than that of the written runbook, in `assets/practice/layouts`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use serde::Deserialize;
use serde_yaml::{Mapping, Value};

use super::{
    certificates::CertSpec,
    kube::layout::KubeParts,
    scenario::{FileSpec, RoleLayout, ScenarioError, read_yaml},
};

const OTHERS: [(&str, &str); 6] = [
    ("static-pods", include_str!("../../assets/practice/layouts/static-pods.yaml")),
    ("static-pods-etcd-unit", include_str!("../../assets/practice/layouts/static-pods-etcd-unit.yaml")),
    ("static-pods-etcd-shared", include_str!("../../assets/practice/layouts/static-pods-etcd-shared.yaml")),
    ("static-pods-edited", include_str!("../../assets/practice/layouts/static-pods-edited.yaml")),
    ("static-pods-etcd-hosts", include_str!("../../assets/practice/layouts/static-pods-etcd-hosts.yaml")),
    ("units", include_str!("../../assets/practice/layouts/units.yaml")),
];

/// Replaces parts of `layout.yaml` and `kubernetes.yaml`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Other {
    /// For the hosts that run etcd.
    pub etcd: RoleLayout,
    /// What masters have of etcd, also if they do not run it.
    #[serde(default)]
    pub etcd_client: Vec<FileSpec>,
    pub kubernetes: KubeParts,
    /// Name of an etcd member, with placeholders.
    pub member: Option<String>,
    #[serde(default)]
    pub certificates: Vec<CertSpec>,
    /// A list of their own, so that a variant can replace them.
    #[serde(default)]
    pub etcd_certificates: Vec<CertSpec>,
    /// File that signs service account tokens, if it is not `sa.key`.
    pub token_key: Option<String>,
    /// Parts that several files or objects have.
    #[serde(default)]
    pub texts: BTreeMap<String, String>,
    #[serde(default)]
    pub preinstalled: Preinstalled,
}

/// Files and directories of a node that other hosts have, too.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Preinstalled {
    /// On new masters; `None` for all that kubeadm does not create.
    pub master: Option<Vec<PathBuf>>,
    /// On the hosts of `etcd:`, old and new.
    pub etcd: Vec<PathBuf>,
}

/// A layout's file. It can be like another one.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Variant {
    like: Option<String>,
    /// Texts in the other layout, and their replacements, in this order.
    replace: Mapping,
    /// Directories of the other layout that this one lacks.
    without: Vec<PathBuf>,
    /// Is merged into the other layout. Of two files with the same path, the later one counts.
    add: Mapping,
    /// Keys that replace those of the other layout.
    #[serde(flatten)]
    own: Mapping,
}

impl Other {
    pub fn find(name: &str) -> Result<Self, ScenarioError> {
        let malformed = |e: serde_yaml::Error| ScenarioError::Malformed { name: name.to_owned(), why: e.to_string() };
        serde_yaml::from_value(load(name, &[])?.into()).map_err(malformed)
    }
}

/// `replacements` are those of the layouts that are like this one.
fn load(name: &str, replacements: &[(&str, &str)]) -> Result<Mapping, ScenarioError> {
    let Some((_, text)) = OTHERS.iter().find(|(known, _)| *known == name) else {
        return Err(ScenarioError::Unknown { name: name.to_owned(), known: OTHERS.map(|(name, _)| name).join(", ") });
    };
    // A path that gets a placeholder needs quotes, which the other layout must have.
    let text = replacements.iter().fold((*text).to_owned(), |text, (old, new)| text.replace(old, new));
    let Variant { like, replace, without, add, own } = read_yaml(name, &text)?;
    let Some(like) = like else { return Ok(own) };
    let first = replace.iter().filter_map(|(old, new)| old.as_str().zip(new.as_str()));
    let mut layout = load(&like, &first.chain(replacements.iter().copied()).collect::<Vec<_>>())?;
    leave_out(&mut layout, &without);
    layout.extend(own);
    merge(&mut layout, add);
    Ok(layout)
}

fn leave_out(layout: &mut Mapping, dirs: &[PathBuf]) {
    let is_left_out = |path: &str| dirs.iter().any(|dir| Path::new(path).starts_with(dir));
    for value in layout.values_mut() {
        match value {
            Value::Mapping(part) => leave_out(part, dirs),
            Value::Sequence(files) => files.retain(|file| !file["path"].as_str().is_some_and(is_left_out)),
            _ => {}
        }
    }
}

fn merge(layout: &mut Mapping, more: Mapping) {
    for (key, value) in more {
        match (layout.entry(key).or_insert(Value::Null), value) {
            (Value::Mapping(old), Value::Mapping(new)) => merge(old, new),
            (Value::Sequence(old), Value::Sequence(new)) => old.extend(new),
            (old, new) => *old = new,
        }
    }
}
