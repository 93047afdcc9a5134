//! Runs some parts of a long story, on the cluster that is up.

use crate::hosts::Lab;

/// Names parts, with commas between them.
const ONLY: &str = "BANISTER_LAB_PARTS";

/// All parts on a new lab, or those that [`ONLY`] names on the one that is up.
pub fn select<P>(all: &[P], name: fn(&P) -> &str, create: impl FnOnce() -> Lab) -> (Lab, Vec<&P>) {
    let Ok(names) = std::env::var(ONLY) else { return (create(), all.iter().collect()) };
    let parts: Vec<_> = all.iter().filter(|part| names.split(',').any(|wanted| wanted == name(part))).collect();
    assert!(!parts.is_empty(), "{ONLY} names no part");
    (Lab::running(), parts)
}
