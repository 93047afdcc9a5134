//! The gate runs a sample of the cases that repeat one behavior on another cluster or at another moment. The release
//! tier sets `BANISTER_ALL_CASES`, and runs them all. Cases that each test a rule of their own are never sampled.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

fn runs_all() -> bool {
    std::env::var_os("BANISTER_ALL_CASES").is_some()
}

/// One of the cases, or all. The name of the test decides which one, so the suite as a whole uses each layout.
pub fn sample<T>(cases: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut cases = Vec::from_iter(cases);
    if runs_all() {
        return cases;
    }
    let mut hasher = DefaultHasher::new();
    std::thread::current().name().hash(&mut hasher);
    vec![cases.swap_remove(usize::try_from(hasher.finish() % cases.len() as u64).unwrap())]
}

/// Chooses between the value for the gate and that for the release tier.
pub fn quick_or_full<T>(quick: T, full: T) -> T {
    if runs_all() { full } else { quick }
}
