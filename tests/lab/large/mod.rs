//! Many hosts, and distant ones. The benchmarks show times, and do not judge them.

#[path = "../../ssh/acting.rs"]
mod acting;
mod ansible;
mod batches;
#[path = "../../support/delay.rs"]
mod delay;
mod distance;
