//! Retention, the choice of a source and the age of backups only compare data of the same history.

mod choice;
mod cron;
mod retention;
mod team;
pub mod undo;
mod upload;
