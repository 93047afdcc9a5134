//! `banister restore`. The [`witness`] judges each command of these tests by the state of the simulator.

mod blocked;
mod command;
mod guard;
mod interrupted;
mod outage;
mod runs;
mod sources;
pub mod witness;
