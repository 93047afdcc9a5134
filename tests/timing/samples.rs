//! Repeats a measurement and prints its distribution.

use std::time::{Duration, Instant};

/// Prints the times of `count` calls, after one that warms the caches. `once` returns its own time.
pub fn measure(name: &str, count: usize, mut once: impl FnMut() -> Duration) {
    once();
    report(name, (0..count).map(|_| once()).collect());
}

pub fn timed(work: impl FnOnce()) -> Duration {
    let began = Instant::now();
    work();
    began.elapsed()
}

pub fn report(name: &str, mut times: Vec<Duration>) {
    times.sort();
    let count = times.len();
    let median = times[count / 2];
    let most = times[count * 99 / 100];
    let worst = times[count - 1];
    println!("{name}: median {median:.2?}, 99 of 100 within {most:.2?}, worst {worst:.2?} ({count} samples)");
}
