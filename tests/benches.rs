//! `cargo bench [-- WORD]` runs the benchmarks that have this word in their name.

#![expect(clippy::unwrap_used, reason = "a benchmark that cannot set up its terminal has failed")]

#[expect(dead_code, reason = "the tests use all of it")]
mod support {
    pub mod binary;
    pub mod fixtures;
    pub mod harness;
    pub mod live;
    pub mod terminal;
}
mod timing;

const BENCHMARKS: [(&str, fn()); 9] = [
    ("frame", timing::frames),
    ("flood", timing::flood),
    ("start", timing::start),
    ("scale-out", timing::scale_out),
    ("idle", timing::idle),
    ("memory", timing::memory),
    ("workers", timing::workers),
    ("batches", timing::batches),
    ("silent", timing::silent),
];

fn main() {
    // `cargo bench` adds `--bench`.
    let words: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    for (name, run) in BENCHMARKS {
        if words.is_empty() || words.iter().any(|word| name.contains(word)) {
            run();
        }
    }
}
