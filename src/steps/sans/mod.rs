//! Adds names to the certificate of each apiserver, or removes them.

mod plan;
pub mod served;
pub mod settings;
mod users;

pub use plan::{CERTS, SanChange, plan};
pub use users::undo_blockers;
