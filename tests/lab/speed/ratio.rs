//! Times a script, and compares two times.

use std::{
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use crate::hosts::{say, text};

/// Runs a script of this directory.
pub fn time_of(script: &str, arguments: &[&str]) -> Duration {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/speed").join(script);
    let began = Instant::now();
    let out = Command::new(path).args(arguments).output().expect(script);
    assert!(out.status.success(), "{script}: {}", text(&out.stderr));
    say(format!("{script}: {:.1?}", began.elapsed()));
    began.elapsed()
}

pub fn report(what: &str, time: Duration, other: Duration, goal: f64) {
    let ratio = time.div_duration_f64(other);
    say(format!("{what}: {time:.1?} against {other:.1?}, ratio {ratio:.2}; the goal is {goal}"));
}
