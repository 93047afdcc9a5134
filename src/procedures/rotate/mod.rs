//! Replaces the CAs and the service account key in three rounds. Each round is one run, and begins with a new check.
//! `rounds` has their order, and `menu` what the wizard offers.

mod menu;
mod procedure;
mod rounds;

pub use menu::WorkloadChoice;
pub use procedure::Rotate;
pub use rounds::RoundChoice;
