//! Decides how to repair what the check has found, and prefers the remedy that loses least. It changes nothing.

mod agenda;
mod credentials;
mod files;
mod library;
mod manifests;
mod members;
mod services;

pub use agenda::{Agenda, Attempt, Stage, Tried};
pub use files::Replacement;
pub use services::{Kick, Service};
