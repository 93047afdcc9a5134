//! The canary: a test pod that proves that the cluster can start one. Any procedure can end with it.

mod place;
mod step;

pub(super) use place::in_maintenance;
pub(super) use step::OBSTACLES;
pub use step::{ABOUT, Canary};
