//! The result of the check as text, and as JSON.

pub mod json;
pub mod show;
