//! Decides what to change, from what `inspect` has found. It can read more, and it signs certificates in memory, but it changes
//! nothing on a host.

mod file;
pub mod in_place;
mod proof;
pub mod rebuild;
pub mod repair;
mod rollout;
pub mod settings;
pub mod signing;

pub use file::{Diff, FileChange, NewCert};
pub use proof::{ApiTest, Claim, Proof};
pub use rollout::{Order, Rollout, WayBack};
