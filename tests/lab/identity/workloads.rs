//! What a change of the CAs does to the lab's applications.

use std::time::Duration;

use super::story::Story;
use crate::{applications::NAMESPACE, hosts::wait_for};

/// The value of `--restart` or `--accept-old-ca` for these applications.
pub fn selection(names: &[&str]) -> String {
    names.iter().map(|name| format!("{NAMESPACE}/{name}")).collect::<Vec<_>>().join(",")
}

#[track_caller]
pub fn assert_named(text: &str, names: &[&str]) {
    let missing: Vec<_> = names.iter().filter(|name| !text.contains(&selection(&[name]))).collect();
    assert!(missing.is_empty(), "{missing:?} are not named in:\n{text}");
}

/// The UID of each pod, and the ID of its container.
pub fn containers(story: &Story) -> String {
    story.kubectl(&format!("k -n {NAMESPACE} get pods -o 'jsonpath={{.items[*].metadata.uid}} {{..containerID}}'"))
}

/// Each pod can use the API with its token and with the CA that it has read at startup, unless it is one of these.
pub fn assert_only_cut_off(story: &Story, accepted: &[&str]) {
    wait_for("the API clients", Duration::from_mins(3), || {
        let pods = story.lab.lab(["apps", "cut-off"]);
        let is_accepted = |line: &str| line.split(' ').next().is_some_and(|name| accepted.contains(&name));
        if pods.lines().all(is_accepted) { Ok(()) } else { Err(pods) }
    });
}
