//! Benchmarks with many hosts, and with distant ones. They show times, and do not judge them.

#[path = "../../ssh/acting.rs"]
mod acting;
mod ansible;
#[path = "../../support/delay.rs"]
mod delay;
mod distance;
