//! Tells the operator what to change in the installer's inventory after a change of hosts. Only this advice depends on the
//! installer: steps follow what the hosts have.

mod advice;
mod edits;
mod roster;
#[cfg(test)]
mod tests;
mod traces;

pub use advice::{Advice, InventoryEdit, Verb};
pub use roster::Roster;
pub use traces::Installer;
