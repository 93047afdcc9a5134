//! Changes the settings of components, and keeps manual edits. [`plan`] and [`adopt::plan`] decide everything before the first
//! change.

pub mod adopt;
pub mod apply;
mod draft;
mod effects;
mod fields;
mod flags;
mod nodes;
mod paths;
mod plan;
mod proofs;
pub mod proxy;
mod refusal;
mod room;
pub mod store;
mod trial;
mod units;
pub mod verify;

pub(super) use draft::{Draft, in_order};
pub(super) use flags::Flag;
pub use plan::{Planned, plan};
pub(super) use proofs::Prover;
pub(super) use refusal::refuse;
pub(super) use trial::test_flags;
