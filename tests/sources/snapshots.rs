//! Every file in `snapshots/` is one that a test compares with: what no test names any more is only in the way. Here the
//! name counts, up to the `@` before a size; `.ci/run` compares with what insta itself has read.

use std::collections::BTreeSet;

use crate::sources::tree::{files_ending, root};

/// Snapshots whose name is in no source file.
fn unnamed<'a>(snapshots: &BTreeSet<&'a str>, sources: &[String]) -> Vec<&'a str> {
    let name = |file: &&str| format!("\"{}\"", file.split('@').next().unwrap_or_default());
    snapshots.iter().filter(|file| !sources.iter().any(|s| s.contains(&name(file)))).copied().collect()
}

#[test]
fn every_snapshot_is_named_by_a_test() {
    let root = root();
    let sources: Vec<_> = ["src", "tests"].iter().flat_map(|d| files_ending(&root.join(d), "rs")).collect();
    let sources: Vec<_> = sources.iter().map(|f| std::fs::read_to_string(f).unwrap()).collect();
    let snapshots = files_ending(&root.join("snapshots"), "snap");
    let snapshots: BTreeSet<_> = snapshots.iter().map(|f| f.file_stem().unwrap().to_str().unwrap()).collect();
    assert!(!snapshots.is_empty(), "no snapshots: they are not where they were");
    let left = unnamed(&snapshots, &sources);
    assert!(left.is_empty(), "no test names these snapshots any more; delete them: {left:?}");
}

#[test]
fn a_snapshot_that_no_test_names_is_found() {
    let snapshots = BTreeSet::from(["wizard@80x24", "wizard-old@80x24", "check"]);
    assert_eq!(unnamed(&snapshots, &["(\"wizard\", a), \"check\"".to_owned()]), ["wizard-old@80x24"]);
}
