//! The guard: each rule against a step that breaks it, and undos after the cluster has changed.

pub mod jump_host;
mod old_logs;
mod released_logs;
pub mod rules;
mod undos;
