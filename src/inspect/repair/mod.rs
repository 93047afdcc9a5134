//! Decides how to repair what the check has found, and prefers the remedy that loses least. It changes nothing.

mod agenda;
mod credentials;
mod files;
mod library;
mod manifests;
mod members;
mod services;
mod verdict;

pub use agenda::{Agenda, Attempt, Stage, Tried};
pub use files::NewFile;
pub(super) use members::lacks_data;
pub use services::{Kick, Service};
pub use verdict::{may_pass, problems};
